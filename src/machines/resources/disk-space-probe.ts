import { asset } from '../engine/asset.ts';

/**
 * A readiness probe script that fails if a volume is nearly full. Its arguments are the mount path and, optionally, a
 * command to run afterward. A failure only serves as an early warning: clients that have no other server to use keep
 * connecting to the unready one.
 */
export const diskSpaceProbeScript = asset(import.meta.url, 'scripts/check_disk_space.sh');
