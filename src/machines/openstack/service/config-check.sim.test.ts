import { expect, it, onTestFinished } from 'vitest';
import { startComputeCluster } from '../../../../test/support/compute-cluster.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  namespace,
} from '../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { isResourceNotReady } from '../../engine/status/dependencies.ts';
import { extraConfigConditionType } from './config-check.ts';
import { failWith, passWith } from '../../../tools/sandbox/nodes/behavior.ts';

const isCheck = ({ metadata }: KubeObject) => metadata.labels?.[Label.component] === 'config-check';
const option = (key: string, value: string) => ({
  extraConfig: [{ file: 'nova.conf', section: 'DEFAULT', key, value }],
});

async function startCloud() {
  const cloud = await startComputeCluster();
  onTestFinished(cloud.stop);
  return {
    ...cloud,
    checks: () => cloud.world.api.store.list(Builtin.Job, namespace).filter(isCheck),
    rollOut: async (spec: object) => {
      await cloud.change(spec);
      await cloud.waitFor(() => !isResourceNotReady(cloud.controlPlane()!));
    },
  };
}

const invalid = option('debug', 'hunter2');

it.each([
  ['the service', { nova: invalid }],
  [
    'a node group',
    { nodeGroups: [{ name: 'big', roles: ['compute'], selector: { matchLabels: { size: 'big' } }, ...invalid }] },
  ],
])('keeps the files and the Pods if an option of %s is invalid, until it is removed', async (_, spec) => {
  const { world, change, waitFor, controlPlane, clock, checks, rollOut, get, cr } = await startCloud();
  const snapshot = () => [
    get(Builtin.Secret, 'c-nova-config')?.data,
    get(Builtin.Deployment, 'c-nova-api')?.metadata.generation,
    get(Builtin.DaemonSet, 'c-nova-compute')?.metadata.generation,
  ];
  const before = snapshot();
  expect(checks()).toEqual([]);
  const log = "option 'debug' in section [DEFAULT] must be true or false";
  world.overridePodBehavior(isCheck, failWith('badOption', { outcome: 'rejected', message: log }));
  await change(spec);
  await waitFor(() => conditionOf(controlPlane(), 'Stalled')?.message.includes(log) === true);
  const uid = checks()[0]?.metadata.uid;
  await clock.advance(900_000);
  expect(checks()).toMatchObject([{ metadata: { uid } }]);
  expect(JSON.stringify(checks())).not.toContain('hunter2');
  expect(conditionOf(cr('Nova', 'c-nova'), 'Ready')?.reason).toBe('ExtraConfigInvalid');
  expect(conditionOf(controlPlane(), 'Available')?.status).toBe('True');
  expect(snapshot()).toEqual(before);

  await rollOut({ nova: { extraConfig: null }, nodeGroups: null });
  expect(snapshot()).toEqual(before);
  expect([checks(), get(Builtin.Secret, 'c-nova-extra-config')]).toEqual([[], undefined]);
});

it('applies an unknown option, and warns until its name is corrected', async () => {
  const { world, controlPlane, rollOut, readSecret } = await startCloud();
  const warning = () => conditionOf(controlPlane(), extraConfigConditionType);
  const reset = world.overridePodBehavior(
    isCheck,
    passWith({ total: 1, unknown: [{ index: 0, closest: { section: 'DEFAULT', key: 'cpu_allocation_ratio' } }] }),
  );
  await rollOut({ nova: option('cpu_alocation_ratio', '4') });
  expect(readSecret('c-nova-config', 'nova.conf')).toContain('cpu_alocation_ratio = 4');
  expect(warning()?.message).toMatch(/c-nova.*cpu_alocation_ratio.*cpu_allocation_ratio/);
  expect(world.api.store.list(Builtin.Event, namespace)).toContainEqual(
    expect.objectContaining({ type: 'Warning', reason: 'UnknownOptions' }),
  );
  reset();
  await rollOut({ nova: option('cpu_allocation_ratio', '4') });
  expect(warning()).toBeUndefined();
});

it('checks an edit that also adds the credentials of a proxy', async () => {
  const stringData = { username: 'user', password: 'password' };
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'proxy' }, stringData };
  const cluster = await createReadyCluster([...keystoneStack, ['Glance', 'glance', { release: '2025.2' }]], {
    secrets: [secret],
  });
  await cluster.start();
  onTestFinished(cluster.stop);
  const glance = () => cluster.cr('Glance', 'glance');
  const untilReady = async () =>
    expect(
      await cluster.clock.advanceUntil(() => isReady(glance()), 900_000),
      conditionOf(glance(), 'Ready')?.message,
    ).toBe(true);
  await untilReady();
  await cluster.apply('Glance', 'glance', {
    httpProxy: { url: 'http://proxy.example.org:3128', secretName: 'proxy' },
    release: '2026.1',
    extraConfig: [{ file: 'glance-api.conf', section: 'DEFAULT', key: 'api_limit_max', value: '900' }],
    policyOverrides: { get_images: 'role:admin' },
  });
  await untilReady();
  expect(JSON.stringify(cluster.get(Builtin.Deployment, 'glance-api'))).toContain('glance-http-proxy');
});
