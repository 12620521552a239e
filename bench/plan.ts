/**
 * `node bench/plan.ts` plans a release upgrade of the reference cloud three times, and then runs that upgrade on real
 * Pods. It prints the durations. It requires root and exclusive use of the node, and it asserts nothing.
 */
import { waitForCondition } from '../test/e2e/support/cluster.ts';
import { applyObject, kubectl } from '../test/e2e/support/kubectl.ts';
import { controlPlaneNamespace, controlPlaneRef } from '../test/e2e/support/minimal-control-plane.ts';
import { buildOperatorImage, startNode, stopNode } from '../test/e2e/support/node.ts';
import { planControlPlaneChange } from '../test/e2e/support/plan.ts';
import { deployReferenceCloud } from '../test/e2e/support/reference-cloud.ts';
import { recordBackupArgs } from '../test/support/upgrade-backup.ts';

async function measureSeconds(run: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await run();
  return Math.round((performance.now() - start) / 100) / 10;
}

try {
  buildOperatorImage('.');
  startNode(['2026.1', '2026.2']);
  await deployReferenceCloud();
  await kubectl(recordBackupArgs(controlPlaneNamespace));
  const planUpgrade = () => planControlPlaneChange({ release: '2026.2' });
  // The first call can also build the plugin.
  const { manifest, plan } = await planUpgrade();
  const plans = [
    await measureSeconds(planUpgrade),
    await measureSeconds(planUpgrade),
    await measureSeconds(planUpgrade),
  ];
  const upgrade = await measureSeconds(async () => {
    await applyObject(manifest);
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 600);
  });
  console.log(`plans: ${plans.join(' s, ')} s; upgrade: ${upgrade} s (estimated: ${plan.estimatedSeconds} s)`);
  console.log(`slowest plan / upgrade: ${(Math.max(...plans) / upgrade).toFixed(3)}`);
} finally {
  stopNode();
}
