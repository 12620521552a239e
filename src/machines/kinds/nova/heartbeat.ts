/** Keeps a nova-compute Pod unready until it has loaded its node and stored a heartbeat. See `run_compute.py`. */

import { asset } from '../../engine/asset.ts';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { kollaVenvBinary } from '../../openstack/service-container.ts';

const key = 'run_compute.py';
const path = `/etc/nova/${key}`;
const heartbeatFile = '/tmp/heartbeat';

export const computeLauncher = {
  /** The key of the script in the `-config` Secret. */
  key,
  /** The path at which the container must have the script. */
  path,
  files: { [key]: [asset(import.meta.url, 'scripts/run_compute.py')] } satisfies FileTemplates,
  /** The start of the command line. The nova-compute command follows it. */
  command: [kollaVenvBinary('python3'), path],
  env: { HEARTBEAT_FILE: heartbeatFile },
  /** A command that succeeds when the host can build instances. */
  check: ['test', '-e', heartbeatFile],
};
