import { asset } from '../../engine/asset.ts';

/**
 * A readiness probe script that fails if a volume is nearly full. It takes the mount path and an optional command to
 * run afterward. A failure is only an early warning. Clients still connect to the unready server if they have no
 * alternative.
 */
export const diskSpaceProbeScript = asset(import.meta.url, 'scripts/check_disk_space.sh');
