import { expect, it } from 'vitest';
import { kinds } from '../../machines/index.ts';
import { defaultOperatorConfig as settings } from '../../machines/openstack/operator.ts';
import { createEmptyCopy } from '../plan/cluster-copy.ts';
import { createProcessPlanner } from './plan-process.ts';

function plan(getFreeMiB: () => number, spec: object) {
  const copy = createEmptyCopy({
    namespace: 'cloud',
    operatorNamespace: 'operator',
    settings,
    time: Date.UTC(2026, 0),
  });
  const object = { apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'Memcached', metadata: { name: 'cache' }, spec };
  const planner = createProcessPlanner('src/entry/plan.ts', () => getFreeMiB() * 2 ** 20);
  return planner(kinds, { copy, changes: [{ verb: 'apply', object }] }, new AbortController().signal);
}

it('returns the plan or the error of the child process', async () => {
  expect(await plan(() => 256, {})).toMatchObject({ workloads: [{ action: 'create', resource: 'Memcached/cache' }] });
  await expect(plan(() => 256, { replicas: -1 })).rejects.toThrow('spec.replicas');
});

it('starts no process if the container has too little free memory', async () => {
  await expect(plan(() => 150, {})).rejects.toThrow('memory limit');
});

it('kills the process if the operator grows and the container approaches its limit', async () => {
  const freeMiB = [1024];
  await expect(plan(() => freeMiB.pop() ?? 40, {})).rejects.toThrow('needs more memory');
});
