/**
 * `node bench/node.ts`: a whole cloud on the real node, from `kubectl apply` until it is Ready. Needs root, and takes the node
 * for itself. `--of` the tree of another version; `--release` the OpenStack release. Printed, never asserted.
 */
import { parseArgs } from 'node:util';
import { condition, installOperator, makeNamespace } from '../test/e2e/support/cloud.ts';
import { cluster, kubectl } from '../test/e2e/support/kubectl.ts';
import { memory } from '../test/e2e/support/losses.ts';
import { buildOperatorImage, startNode, stopNode } from '../test/e2e/support/node.ts';
import { cloud, controlPlane, name, timeTable } from '../test/e2e/support/whole-cloud.ts';
import { shareOf, tellShare } from './share.ts';

const { values } = parseArgs({
  options: { of: { type: 'string', default: '.' }, release: { type: 'string', default: '2025.1' } },
});

buildOperatorImage(values.of);
startNode([values.release]);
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
  await kubectl(['apply', '-f', '-'], JSON.stringify(manifest));
  await condition(cloud, controlPlane, 'Ready', 600);
  console.log(`the whole cloud is Ready after ${((Date.now() - begun) / 1000).toFixed(1)} s`);
  console.log(await timeTable(begun));
  console.log(tellShare(shareOf(cluster().auditLog, cloud, name)));
  for (const { container, requestMiB, usedMiB } of await memory(cloud))
    console.log(`${container}: ${usedMiB} MiB resident, ${requestMiB} MiB requested`);
} finally {
  stopNode();
}
