/**
 * Starts nova-compute through the wrapper `run_compute.py`, so that its Pod becomes ready only when the host can build
 * instances. The wrapper creates a file for the probe once nova-compute has loaded its compute node record from the
 * database and has sent a service heartbeat.
 */

import { kollaVenvBinary } from '../../pods/service-container.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { encodeModules } from '../../patches/load.ts';
import { patches } from './patches.ts';

const heartbeatFile = '/tmp/heartbeat';

const computePatches = encodeModules([
  patches['nova-scp-protocol'],
  patches['nova-queued-builds'],
  patches['nova-node-identity'],
  patches['nova-restored-instances'],
  patches['nova-claim-volumes'],
  patches['nova-long-tasks'],
  patches['nova-await-services'],
  patches['nova-heartbeat'],
]);
const script = pythonProgram(import.meta.url, 'scripts/run_compute.py');

export const computeLauncher = {
  /** The command that runs the wrapper. Append the nova-compute command line to it. */
  command: [kollaVenvBinary('python3'), script],
  env: { HEARTBEAT_FILE: heartbeatFile, COMPUTE_PATCHES: computePatches },
  /** Makes the wrapper derive `reserved_host_memory_mb` from the node's memory. A fake host does not use that memory. */
  hypervisorEnv: { RESERVE_HOST_MEMORY: 'true' },
  /** The probe command. It succeeds once the host can build instances. */
  check: ['test', '-e', heartbeatFile],
};
