// @module-tag slow
import { expect, it, onTestFinished } from 'vitest';
import { cephKeySecrets, testCeph } from '../../../../../test/support/ceph.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  namespace,
} from '../../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { Label } from '../../../engine/annotations.ts';
import { Annotation } from '../../operator.ts';
import { extraConfigConditionType } from '../../service/config-check.ts';
import { passWith } from '../../../../tools/sandbox/nodes/behavior.ts';

const [hdd, ssd] = ['hdd', 'ssd'].map((name) => ({ name, pool: name }));
const spec = { ceph: testCeph, backends: [hdd, ssd] };
const componentOf = ({ metadata }: KubeObject) => metadata.labels?.[Label.component] ?? '';

const startCloud = () => createCloud().then((cloud) => cloud.startOperator().then(() => cloud));

async function createCloud() {
  const cloud = await createReadyCluster([...keystoneStack, ['RabbitMQ', 'rabbitmq'], ['Cinder', 'cinder', spec]], {
    secrets: cephKeySecrets,
  });
  onTestFinished(() => cloud.world.stop());
  const listPods = (component: string) =>
    cloud.world.api.store.list(Builtin.Pod).filter((pod) => componentOf(pod) === component);
  return {
    ...cloud,
    listPods,
    cinder: () => cloud.cr('Cinder', 'cinder'),
    startOperator: async () => {
      const operator = await cloud.start();
      onTestFinished(() => operator.kill());
    },
    waitFor: async (condition: () => boolean) => expect(await cloud.clock.advanceUntil(condition)).toBe(true),
  };
}

it('gives the Pod of each backend only that backend', async () => {
  const { listPods } = await createCloud();
  for (const backend of ['rbd-hdd', 'rbd-ssd']) {
    const env = expect.arrayContaining([{ name: 'OS_DEFAULT__ENABLED_BACKENDS', value: backend }]);
    expect(listPods(`volume-${backend}`)).toMatchObject([{ spec: { containers: [{ env }] } }]);
  }
});

it('names a broken backend, and still updates the other one', async () => {
  const { world, admin, apply, cinder, listPods, waitFor } = await startCloud();
  world.overridePodBehavior((pod) => componentOf(pod) === 'volume-rbd-ssd', { crash: true });
  await admin.delete(Builtin.Pod, { namespace, name: listPods('volume-rbd-ssd')[0]!.metadata.name });
  await waitFor(() => conditionOf(cinder(), 'Ready')?.message.includes('Deployment/cinder-volume-rbd-ssd') === true);
  expect(conditionOf(cinder(), 'Available')?.status).toBe('True');
  await apply('Cinder', 'cinder', { ...spec, podLabels: { team: 'a' } });
  await waitFor(() => listPods('volume-rbd-hdd').some((pod) => pod.metadata.labels?.['team'] === 'a' && isReady(pod)));
});

it('deletes the Deployment of a removed backend', async () => {
  const { apply, cinder, get, listPods, waitFor } = await startCloud();
  const annotations = { [Annotation.acceptStorageChange]: '2' };
  await apply('Cinder', 'cinder', { ...spec, backends: [hdd] }, { annotations });
  await waitFor(() => listPods('volume-rbd-ssd').length === 0 && isReady(cinder()));
  expect(get(Builtin.Deployment, 'cinder-volume-rbd-ssd')).toBeUndefined();
});

it.each([
  ['renamed', [hdd, { name: 'fast', pool: 'ssd' }]],
  ['removed', [hdd]],
])('does not stop a %s backend before the change is confirmed', async (_, backends) => {
  const { apply, cinder, clock, listPods, waitFor } = await startCloud();
  const listNames = () => listPods('volume-rbd-ssd').map(({ metadata }) => metadata.name);
  const before = listNames();
  await apply('Cinder', 'cinder', { ...spec, backends });
  await clock.advance(400_000);
  expect([conditionOf(cinder(), 'Ready')?.reason, listNames()]).toEqual(['StorageChangeUnconfirmed', before]);

  await apply('Cinder', 'cinder', { ...spec, backends }, { annotations: { [Annotation.acceptStorageChange]: '2' } });
  await waitFor(() => listNames().length === 0 && isReady(cinder()));
});

it.each([
  ['a renamed backend', [hdd, { name: 'fast', pool: 'ssd' }]],
  ['a removed backend', [hdd]],
  ['another pool', [hdd, { name: 'ssd', pool: 'nvme' }]],
])('recreates deleted Deployments while %s waits for its confirmation', async (_, backends) => {
  const { admin, apply, cinder, clock, listPods, waitFor } = await startCloud();
  await apply('Cinder', 'cinder', { ...spec, backends });
  await waitFor(() => conditionOf(cinder(), 'Ready')?.reason === 'StorageChangeUnconfirmed');
  const components = ['scheduler', 'volume-rbd-hdd', 'volume-rbd-ssd'];
  for (const name of components) await admin.delete(Builtin.Deployment, { namespace, name: `cinder-${name}` });
  await clock.advance(400_000);
  expect(components.filter((name) => listPods(name).some(isReady))).toEqual(components);
  expect([conditionOf(cinder(), 'Ready')?.reason, listPods('volume-rbd-fast')]).toEqual([
    'StorageChangeUnconfirmed',
    [],
  ]);
});

it('recreates a deleted Deployment while Ceph rejects a new key', async () => {
  const { world, admin, cinder, clock, listPods, waitFor } = await startCloud();
  world.faults.inject('ceph-fail:wrong-key');
  const stringData = { userKey: 'AQAAAAAAAAAAABAAbmV3IGtleSAgICAgICAgIA==' };
  await admin.mergePatch(Builtin.Secret, { namespace, name: 'ceph-cinder' }, { stringData });
  await waitFor(() => conditionOf(cinder(), 'Ready')?.reason === 'CephKeyRejected');
  await admin.delete(Builtin.Deployment, { namespace, name: 'cinder-scheduler' });
  await clock.advance(400_000);
  expect([listPods('scheduler').some(isReady), conditionOf(cinder(), 'Ready')?.reason]).toEqual([
    true,
    'CephKeyRejected',
  ]);
});

it('warns about an option in the section of a backend that does not exist', async () => {
  const { world, apply, cinder, readSecret, waitFor } = await startCloud();
  world.overridePodBehavior(
    (pod) => componentOf(pod) === 'config-check',
    passWith({ total: 1, unknown: [{ index: 1 }] }),
  );
  const option = { file: 'cinder.conf', key: 'rbd_max_clone_depth', value: '3' };
  const extraConfig = ['rbd-ssd', 'rbd-sdd'].map((section) => ({ ...option, section }));
  await apply('Cinder', 'cinder', { ...spec, extraConfig });
  await waitFor(() => conditionOf(cinder(), extraConfigConditionType) !== undefined);
  const { entries } = JSON.parse(readSecret('cinder-extra-config', 'extra-config.json'));
  expect(entries).toEqual([
    expect.not.objectContaining({ lacksBackend: true }),
    expect.objectContaining({ lacksBackend: true }),
  ]);
  expect(conditionOf(cinder(), extraConfigConditionType)?.message).toMatch(/rbd-sdd.*spec\.backends/);
});

it('starts no backend until a Pod that runs all backends has terminated', async () => {
  const { admin, clock, cinder, get, listPods, startOperator, waitFor } = await createCloud();
  const { metadata, spec: deploymentSpec } = get(Builtin.Deployment, 'cinder-volume-rbd-hdd')!;
  const { uid: _, resourceVersion: __, managedFields: ___, ...copied } = metadata;
  const combined = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: copied, spec: deploymentSpec };
  for (const name of ['hdd', 'ssd'])
    await admin.delete(Builtin.Deployment, { namespace, name: `cinder-volume-rbd-${name}` });
  await admin.create(Builtin.Deployment, JSON.parse(JSON.stringify(combined).replaceAll('volume-rbd-hdd', 'volume')));
  await waitFor(() => listPods('volume').some(isReady) && listPods('volume-rbd-hdd').length === 0);

  await startOperator();
  const hasBackend = () => get(Builtin.Deployment, 'cinder-volume-rbd-hdd') !== undefined;
  await waitFor(hasBackend);
  expect([get(Builtin.Deployment, 'cinder-volume'), listPods('volume')]).toEqual([undefined, []]);
  await clock.advance(120_000);
  expect(isReady(cinder())).toBe(true);
});
