import { asset } from '../engine/asset.ts';

/**
 * A readiness probe script that fails if a volume is nearly full. Its arguments are the mount path and, optionally, a
 * command to run afterward. The failure is an early warning and causes no outage, because clients that have no other
 * address keep using an unready server.
 */
export const diskSpaceProbeScript = asset(import.meta.url, 'scripts/check_disk_space.sh');
