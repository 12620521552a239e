import { afterEach, expect, it } from 'vitest';
import {
  conditionOf,
  isReady,
  namespace,
  createReadyCluster,
  type TestCluster,
} from '../../../../test/support/test-cluster.ts';
import { Builtin, type ResourceType } from '../../../kube/object.ts';
import type { Operator } from '../../../runtime/operator.ts';
import { Annotation } from '../operator.ts';

let cloud: TestCluster;
let operator: Operator;
afterEach(() => cloud.stop());

const specWith = (overrides: object = {}) => ({
  ovnNetwork: {},
  nova: { virtType: 'fake' },
  ...overrides,
});
const applySpec = (overrides?: object) => cloud.apply('OpenStackControlPlane', 'c', specWith(overrides));

async function startReady(overrides?: object): Promise<void> {
  cloud = await createReadyCluster([['OpenStackControlPlane', 'c', specWith(overrides)]]);
  operator = await cloud.start();
}

const controlPlane = () => cloud.cr('OpenStackControlPlane', 'c');
const novaReadyMessage = () => conditionOf(cloud.cr('Nova', 'c-nova'), 'Ready')?.message ?? '';
const listObjects = (type: ResourceType) => cloud.world.api.store.list(type, namespace);
const jobUid = (id: string) => cloud.get(Builtin.Job, `c-nova-${id}`)?.metadata.uid;
const readTransportUrl = (secret: string, file: string) =>
  new URL(/^transport_url = (.*)$/m.exec(cloud.readSecret(secret, file))?.[1] ?? '');
const novaPodUids = () =>
  listObjects(Builtin.Pod)
    .filter(({ metadata }) => metadata.name.startsWith('c-nova-') && metadata.ownerReferences?.[0]?.kind !== 'Job')
    .map(({ metadata }) => metadata.uid);
const rotate = (target: string) =>
  cloud.patch('Nova', 'c-nova', {
    metadata: { annotations: { [Annotation.rotate]: `${target}=${cloud.clock.now()}` } },
  });

const waitFor = (condition: () => boolean) => cloud.waitFor(condition, 1_800_000);
const waitForReady = () => waitFor(() => isReady(controlPlane()) && isReady(cloud.cr('Nova', 'c-nova')));

it('gives each service its own credentials, and keeps the shared passwords out of the configuration', async () => {
  await startReady();
  const sharedPasswordUsage = (): boolean[] =>
    ['c-rabbitmq-credentials', 'c-nova-service-password'].flatMap((secret) =>
      ['nova.conf', 'nova-compute.conf'].map((file) =>
        cloud.readSecret('c-nova-config', file).includes(cloud.readSecret(secret, 'password')),
      ),
    );
  expect(sharedPasswordUsage()).not.toContain(true);
  const urls = [
    readTransportUrl('c-nova-config', 'nova.conf'),
    readTransportUrl('c-nova-config', 'nova-compute.conf'),
    readTransportUrl('c-neutron-config', 'neutron.conf'),
  ];
  expect(urls.map(({ username, pathname }) => `${username.replace(/_\d{8}T\d{6}Z$/, '')} ${pathname}`)).toEqual([
    'nova_c-nova_service //',
    'nova_c-nova_compute //',
    'neutron_c-neutron_service /c-neutron',
  ]);
  expect(new Set(urls.map(({ password }) => password)).size).toBe(3);
  for (const { password } of urls) expect(JSON.stringify(listObjects(Builtin.Job))).not.toContain(password);
});

it.each(['broker-user', 'app-credential'])(
  'rotating %s replaces Pods only after the grant, and revokes the old credential only after all Pods are replaced',
  async (id) => {
    await startReady();
    const [before, previousRevokeJob] = [novaPodUids(), jobUid(`${id}-revoke`)];
    cloud.world.faults.inject(`job-fail:c-nova-${id}-grant`);
    await rotate(id);
    const reason = () => conditionOf(cloud.cr('Nova', 'c-nova'), 'Ready')?.reason;
    await waitFor(() => reason() === 'JobFailed' && novaReadyMessage().includes(`Job/c-nova-${id}-grant`));
    await cloud.clock.advance(120_000);
    expect(novaPodUids()).toEqual(before);

    cloud.world.faults.clear();
    await waitFor(() => novaPodUids().some((pod) => !before.includes(pod)));
    // Rotate again in the middle of the rollout, and restart the operator.
    const intermediatePods = novaPodUids();
    await rotate(id);
    operator.kill();
    operator = await cloud.start();
    await waitFor(() => ![previousRevokeJob, undefined].includes(jobUid(`${id}-revoke`)));
    // nova-compute has its own Keystone user instead of the application credential.
    const unaffected = id === 'app-credential' ? [cloud.get(Builtin.Pod, 'c-nova-compute-0')?.metadata.uid] : [];
    expect(novaPodUids().filter((pod) => intermediatePods.includes(pod))).toEqual(unaffected);
    await waitForReady();
  },
);

it('uses its RabbitMQ users again after a switch to an external broker is reverted', async () => {
  await startReady();
  const url = () => readTransportUrl('c-nova-config', 'nova.conf').href;
  const [managed, external] = [url(), 'rabbit://user:password@mq.example.org:5672/nova'];
  const [metadata, data] = [{ namespace, name: 'broker' }, { transport_url: btoa(external) }];
  await cloud.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
  await applySpec({ nova: { virtType: 'fake', messageQueue: { secretName: 'broker' } } });
  await waitForReady();
  expect(url()).toBe(external);
  await applySpec();
  await waitForReady();
  expect(url()).toBe(managed);
});

it('a rotation waits while RabbitMQ is down, so no Pod starts with a user that does not exist', async () => {
  await startReady();
  const user = () => readTransportUrl('c-nova-config', 'nova.conf').username;
  const before = user();
  cloud.world.faults.inject('image-missing:c-rabbitmq-server');
  await cloud.admin.delete(Builtin.Pod, { namespace, name: 'c-rabbitmq-0' });
  await cloud.clock.advance(60_000);
  expect(novaReadyMessage()).toContain('RabbitMQ');
  await rotate('broker-user');
  await cloud.clock.advance(120_000);
  expect(user()).toBe(before);
  cloud.world.faults.clear();
  await waitFor(() => user() !== before);
  await waitForReady();
});

it('rotating the service password does not replace any Pod', async () => {
  await startReady();
  const [before, previousJob] = [novaPodUids(), jobUid('endpoint-create')];
  await rotate('service-password');
  await waitFor(() => jobUid('endpoint-create') !== previousJob);
  await waitForReady();
  expect(novaPodUids()).toEqual(before);
});

it('recreates the users after RabbitMQ loses its volume', async () => {
  await startReady();
  const before = jobUid('broker-user-grant');
  await cloud.admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: 'data-c-rabbitmq-0' });
  await cloud.admin.delete(Builtin.Pod, { namespace, name: 'c-rabbitmq-0' });
  await waitFor(() => ![before, undefined].includes(jobUid('broker-user-grant')));
  await waitForReady();
});

it('removes the RabbitMQ users when a control plane with deletionPolicy Delete is deleted', async () => {
  await startReady({ deletionPolicy: 'Delete' });
  await cloud.admin.delete(cloud.typeOf('OpenStackControlPlane'), { namespace, name: 'c' });
  await waitFor(() => jobUid('broker-user-remove') !== undefined);
  await waitFor(() => controlPlane() === undefined && listObjects(Builtin.Secret).length === 0);
});
