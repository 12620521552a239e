/**
 * `node bench/node.ts`: a whole cloud on the real node, from `kubectl apply` until it is Ready. Needs root, and takes the node
 * for itself. `--of` the tree of another version; `--release 2025.1`, which every version runs. Printed, never asserted.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { condition, installOperator, makeNamespace } from '../test/node/cloud.ts';
import { kubectl } from '../test/node/kubectl.ts';
import { cloud, controlPlane, name, timeTable } from '../test/node/whole-cloud.ts';
import { build } from './place.ts';

const { values } = parseArgs({
  options: { of: { type: 'string', default: '.' }, release: { type: 'string', default: '2025.1' } },
});
const run = (...args: string[]): unknown => execFileSync('bash', args, { stdio: ['ignore', 'ignore', 'inherit'] });

process.umask(0o022);
run('cluster/node-stop.sh');
run('cluster/stop.sh', '--name', 'node', '--wipe');
build(values.of);
run('cluster/images/operator.sh', join(values.of, 'dist'));
run('cluster/node-start.sh', values.release);
try {
  await installOperator(values.of);
  await makeNamespace(cloud);
  const manifest = {
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'OpenStackControlPlane',
    metadata: { name, namespace: cloud },
    spec: { release: values.release, ovnNetwork: {}, nova: { virtType: 'fake' } },
  };
  const begun = Date.now();
  // A version with one release has no field for it.
  await kubectl(['apply', '--validate=false', '-f', '-'], JSON.stringify(manifest));
  await condition(cloud, controlPlane, 'Ready', 600);
  console.log(`the whole cloud is Ready after ${((Date.now() - begun) / 1000).toFixed(1)} s`);
  console.log(await timeTable(begun));
} finally {
  run('cluster/node-stop.sh');
}
