/**
 * Starts nova-compute through the wrapper `run_compute.py`, so that its Pod becomes ready only when the host can build
 * instances. The wrapper creates a file for the probe once nova-compute has loaded its compute node record from the
 * database and has sent a service heartbeat.
 */

import { asset } from '../../../engine/asset.ts';
import type { FileTemplates } from '../../../engine/managed-resource.ts';
import { kollaVenvBinary, relaxedGcScript } from '../../pods/service-container.ts';
import { patchScript } from '../../patches/load.ts';

const key = 'run_compute.py';
const path = `/etc/nova/${key}`;
const heartbeatFile = '/tmp/heartbeat';

const patches = patchScript([
  'nova-scp-protocol',
  'nova-queued-builds',
  'nova-node-identity',
  'nova-restored-instances',
  'nova-long-tasks',
  'nova-heartbeat',
]);
const script = asset(import.meta.url, 'scripts/run_compute.py');

export const computeLauncher = {
  /** The key of `run_compute.py` in the `-config` Secret. */
  key,
  /** The path of `run_compute.py` in the container. */
  path,
  files: {
    [key]: [patches, relaxedGcScript, script],
  } satisfies FileTemplates,
  /** The command that runs the wrapper. Append the nova-compute command line to it. */
  command: [kollaVenvBinary('python3'), path],
  env: { HEARTBEAT_FILE: heartbeatFile },
  /** Makes the wrapper derive `reserved_host_memory_mb` from the node's memory. A fake host does not use that memory. */
  hypervisorEnv: { RESERVE_HOST_MEMORY: 'true' },
  /** The probe command. It succeeds once the host can build instances. */
  check: ['test', '-e', heartbeatFile],
};
