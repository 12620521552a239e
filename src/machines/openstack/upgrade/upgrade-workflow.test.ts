import { expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';
import { createTestCluster, isReady } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { defineKind } from '../../engine/kind.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { restrictedPodSpec } from '../../resources/pods/pod-spec.ts';
import { deploymentResource } from '../../resources/workloads/workload.ts';
import { openStackOperator } from '../operator.ts';
import { defineUpgradeWorkflow, rollbackStage, upgradeStage } from './upgrade-workflow.ts';

const release = z.enum(['2025.2', '2026.1']).default('2025.2').describe('Release of a workload.');
const spec = z.strictObject({ a: release, b: release });
type Spec = z.output<typeof spec>;

const resources = (['a', 'b'] as const).map((id) => {
  const image = ({ cr }: RenderContext<Spec>) => `quay.io/openstack.kolla/keystone:${cr.spec[id]}-ubuntu-noble`;
  const pod = (scope: RenderContext<Spec>) =>
    restrictedPodSpec(scope, { name: id, image: image(scope), user: 1, command: [id], mounts: [] });
  return deploymentResource<Spec>({ id, replicas: () => 1, image, pod });
});
const steps = { Deployed: { description: 'Both workloads run.', resources } };
const group = { name: 'Both', label: 'Pods', workloads: ['a', 'b'] };
const stages = { description: '', stages: [upgradeStage(group)], rollbackStages: [rollbackStage(group)] };
const pair = defineKind(
  { operator: openStackOperator, kind: 'Pair', plural: 'pairs', description: 'Two workloads.', spec },
  { version: 1, steps, workflows: [defineUpgradeWorkflow<Spec, never>(stages, steps)] },
);

it('upgrades no workload in a rollback state', async () => {
  const cluster = await createTestCluster({ kinds: [pair] });
  await cluster.start();
  onTestFinished(cluster.stop);
  await cluster.apply('Pair', 'p', { a: '2025.2', b: '2026.1' });
  await cluster.clock.advanceUntil(() => isReady(cluster.cr('Pair', 'p')));
  const updated = new Set<string>();
  cluster.world.api.store.subscribe(Builtin.Deployment, ({ object }) => void updated.add(object.metadata.name));
  await cluster.apply('Pair', 'p', { a: '2026.1', b: '2025.2' });
  await cluster.clock.advanceUntil(() => updated.size === 2);
  expect([...updated]).toEqual(['p-b', 'p-a']);
});
