/**
 * `node bench/node.ts` measures the time from `kubectl apply` until a control plane is Ready on a real node. It
 * requires root and exclusive use of the node, and it asserts nothing.
 *
 * `--checkout` is the checkout of the operator version to measure. `--release` is the OpenStack release.
 */
import { parseArgs } from 'node:util';
import { waitForCondition, installOperator, createRestrictedNamespace } from '../test/e2e/support/cluster.ts';
import { readClusterInfo, kubectl } from '../test/e2e/support/kubectl.ts';
import { getContainerMemoryUsage } from '../test/e2e/support/containers.ts';
import { buildOperatorImage, startNode, stopNode } from '../test/e2e/support/node.ts';
import {
  controlPlaneNamespace,
  controlPlaneRef,
  controlPlaneName,
  formatStateTimeline,
} from '../test/e2e/support/minimal-control-plane.ts';
import { measureOperatorLatency, formatOperatorLatency } from './operator-latency.ts';

const { values } = parseArgs({
  options: { checkout: { type: 'string', default: '.' }, release: { type: 'string', default: '2025.1' } },
});

buildOperatorImage(values.checkout);
startNode([values.release]);
try {
  await installOperator(values.checkout);
  await createRestrictedNamespace(controlPlaneNamespace);
  const manifest = {
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'OpenStackControlPlane',
    metadata: { name: controlPlaneName, namespace: controlPlaneNamespace },
    spec: { release: values.release, ovnNetwork: {}, nova: { virtType: 'fake' } },
  };
  const startedAt = Date.now();
  await kubectl(['apply', '-f', '-'], JSON.stringify(manifest));
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 600);
  console.log(`the control plane is Ready after ${((Date.now() - startedAt) / 1000).toFixed(1)} s`);
  console.log(await formatStateTimeline(startedAt));
  console.log(
    formatOperatorLatency(measureOperatorLatency(readClusterInfo().auditLog, controlPlaneNamespace, controlPlaneName)),
  );
  for (const { container, requestMiB, usedMiB } of await getContainerMemoryUsage(controlPlaneNamespace))
    console.log(`${container}: ${usedMiB} MiB resident, ${requestMiB} MiB requested`);
} finally {
  stopNode();
}
