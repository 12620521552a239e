import type { V1JobSpec } from '@kubernetes/client-node';
import { afterEach, describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace, readyCloud, type TestCloud } from '../../../../test/support/cloud.ts';
import { Builtin, type ResourceType } from '../../../kube/object.ts';
import type { Operator } from '../../../runtime/operator.ts';
import { Annotation } from '../../engine/annotations.ts';

let cloud: TestCloud;
let operator: Operator;
afterEach(() => {
  operator.kill();
  cloud.world.stop();
});

const specWith = (more: object = { leastPrivilege: true }) => ({ ovnNetwork: {}, nova: { virtType: 'fake' }, ...more });
const write = (more?: object) => cloud.apply('OpenStackControlPlane', 'c', specWith(more));

async function startReady(more?: object): Promise<void> {
  cloud = await readyCloud([['OpenStackControlPlane', 'c', specWith(more)]]);
  operator = await cloud.start();
}

const whole = () => cloud.cr('OpenStackControlPlane', 'c');
const why = () => conditionOf(cloud.cr('Nova', 'c-nova'), 'Ready')?.message ?? '';
const all = (type: ResourceType) => cloud.world.api.store.list(type, namespace);
const run = (id: string) => cloud.get(Builtin.Job, `c-nova-${id}`)?.metadata.uid;
const textOf = (secret: string, key: string): string =>
  atob((cloud.get(Builtin.Secret, secret)?.['data'] as Record<string, string> | undefined)?.[key] ?? '');
const urlIn = (secret: string, file: string) =>
  new URL(/^transport_url = (.*)$/m.exec(textOf(secret, file))?.[1] ?? '');
const pods = () =>
  all(Builtin.Pod)
    .filter(({ metadata }) => metadata.name.startsWith('c-nova-') && metadata.ownerReferences?.[0]?.kind !== 'Job')
    .map(({ metadata }) => metadata.uid);
const rotate = (what: string) =>
  cloud.admin.mergePatch(
    cloud.typeOf('Nova'),
    { namespace, name: 'c-nova' },
    { metadata: { annotations: { [Annotation.rotate]: `${what}=${cloud.clock.now()}` } } },
  );

async function until(holds: () => boolean): Promise<void> {
  expect(await cloud.clock.until(holds, 1_800_000), why()).toBe(true);
}
const ready = () => until(() => isReady(whole()) && isReady(cloud.cr('Nova', 'c-nova')));

it('a cloud that runs gives up the passwords of administrator and users, and takes them again when told', async () => {
  await startReady({});
  const has = (): boolean[] =>
    ['c-rabbitmq-credentials', 'c-nova-service-password'].flatMap((secret) =>
      ['nova.conf', 'nova-compute.conf'].map((file) =>
        textOf('c-nova-config', file).includes(textOf(secret, 'password')),
      ),
    );
  expect(has()).not.toContain(false);
  await write();
  await ready();
  expect(has()).not.toContain(true);
  const urls = [
    urlIn('c-nova-config', 'nova.conf'),
    urlIn('c-nova-config', 'nova-compute.conf'),
    urlIn('c-neutron-config', 'neutron.conf'),
  ];
  expect(urls.map(({ username, pathname }) => `${username.replace(/_\d{8}T\d{6}Z$/, '')} ${pathname}`)).toEqual([
    'nova_c-nova_service //',
    'nova_c-nova_compute //',
    'neutron_c-neutron_service /c-neutron',
  ]);
  expect(new Set(urls.map(({ password }) => password)).size).toBe(3);
  for (const { password } of urls) expect(JSON.stringify(all(Builtin.Job))).not.toContain(password);
  await write({});
  await ready();
  expect(has()).not.toContain(false);
});

it.each(['broker-user', 'app-credential'])(
  'no Pod gets another %s before it is good, and the former is good while one has it',
  async (id) => {
    await startReady();
    const [before, revoked] = [pods(), run(`${id}-revoke`)];
    cloud.world.faults.begin(`job-fail:c-nova-${id}-grant`);
    await rotate(id);
    const reason = () => conditionOf(cloud.cr('Nova', 'c-nova'), 'Ready')?.reason;
    await until(() => reason() === 'JobFailed' && why().includes(`Job/c-nova-${id}-grant`));
    await cloud.clock.advance(120_000);
    expect(pods()).toEqual(before);

    cloud.world.faults.end();
    await until(() => pods().some((pod) => !before.includes(pod)));
    // In the middle of it: once more, and by another operator.
    const between = pods();
    await rotate(id);
    operator.kill();
    operator = await cloud.start();
    await until(() => ![revoked, undefined].includes(run(`${id}-revoke`)));
    expect(pods().filter((pod) => between.includes(pod))).toEqual([]);
    await ready();
  },
);

describe('disabling leastPrivilege', () => {
  const secrets = () =>
    all(Builtin.Secret)
      .map(({ metadata }) => metadata.name)
      .filter((name) => /-(app-credential|broker-user)$/.test(name))
      .toSorted();

  /** Records the credential Jobs that are created from now on, with the Nova Pods that exist at that time. */
  function recordJobs() {
    const jobs: { name: string; verb: string | undefined; pods: (string | undefined)[] }[] = [];
    cloud.world.api.store.subscribe(undefined, ({ type, object }) => {
      const { name } = object.metadata;
      if (type !== 'ADDED' || object.kind !== 'Job' || !/-(grant|revoke)$/.test(name)) return;
      const verb = (object['spec'] as V1JobSpec).template.spec?.containers[0]?.command?.at(-1);
      jobs.push({ name, verb, pods: pods() });
    });
    return jobs;
  }

  it('revokes all credentials after the Pods that used them have terminated, and deletes their Secrets', async () => {
    await startReady();
    const [oldPods, oldSecrets, jobs] = [pods(), secrets(), recordJobs()];
    expect(oldSecrets).toHaveLength(6);
    await write({});
    await ready();
    await cloud.clock.advance(60_000);
    expect(jobs.map(({ name, verb }) => `${name} ${verb}`).toSorted()).toEqual(
      oldSecrets.map((secret) => `${secret}-revoke remove`),
    );
    const podsAtRemoval = jobs.flatMap((job) => (job.name.startsWith('c-nova-') ? job.pods : []));
    expect(podsAtRemoval.filter((pod) => oldPods.includes(pod))).toEqual([]);
    expect([secrets(), run('broker-user-revoke'), run('app-credential-revoke')]).toEqual([[], undefined, undefined]);
    expect(textOf('c-rabbitmq-config', 'rabbitmq.conf')).toContain('management.ssl.port = 15671');

    await write();
    await ready();
    expect(secrets()).toEqual(oldSecrets);
    expect(all(Builtin.Event).map((event) => event['reason'])).not.toContain('SecretRegenerated');
  });

  it('keeps the Secret until the removal succeeds, and grants the credential again if it is enabled again', async () => {
    await startReady();
    cloud.world.faults.begin('job-fail:c-nova-broker-user-revoke');
    await write({});
    await until(() => conditionOf(cloud.cr('Nova', 'c-nova'), 'Ready')?.reason === 'JobFailed');
    expect(secrets()).toContain('c-nova-broker-user');

    operator.kill();
    const jobs = recordJobs();
    await write();
    cloud.world.faults.end();
    operator = await cloud.start();
    await until(() => urlIn('c-nova-config', 'nova.conf').username.startsWith('nova_'));
    await ready();
    expect(
      jobs
        .filter(({ name }) => name.startsWith('c-nova-broker-user'))
        .map(({ verb }) => verb)
        .slice(-2),
    ).toEqual(['grant', 'revoke']);
  });
});

it('a rotation waits for a broker that is away, so that no Pod starts with a user that nobody knows', async () => {
  await startReady();
  const user = () => urlIn('c-nova-config', 'nova.conf').username;
  const before = user();
  cloud.world.faults.begin('image-missing:c-rabbitmq-server');
  await cloud.admin.delete(Builtin.Pod, { namespace, name: 'c-rabbitmq-0' });
  await cloud.clock.advance(60_000);
  expect(why()).toContain('RabbitMQ');
  await rotate('broker-user');
  await cloud.clock.advance(120_000);
  expect(user()).toBe(before);
  cloud.world.faults.end();
  await until(() => user() !== before);
  await ready();
});

it('no Pod is replaced for another password of the user', async () => {
  await startReady();
  const [before, made] = [pods(), run('endpoint-create')];
  await rotate('service-password');
  await until(() => run('endpoint-create') !== made);
  await ready();
  expect(pods()).toEqual(before);
});

it('users are made again in a broker that has lost its volume', async () => {
  await startReady();
  const before = run('broker-user-grant');
  await cloud.admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: 'data-c-rabbitmq-0' });
  await cloud.admin.delete(Builtin.Pod, { namespace, name: 'c-rabbitmq-0' });
  await until(() => ![before, undefined].includes(run('broker-user-grant')));
  await ready();
});

it('users go with a cloud whose data goes', async () => {
  await startReady({ leastPrivilege: true, deletionPolicy: 'Delete' });
  await cloud.admin.delete(cloud.typeOf('OpenStackControlPlane'), { namespace, name: 'c' });
  await until(() => run('broker-user-remove') !== undefined);
  await until(() => whole() === undefined && all(Builtin.Secret).length === 0);
});

it('a service says so where its broker takes no users', async () => {
  await startReady({});
  const spec = cloud.cr('Neutron', 'c-neutron')?.['spec'] as object;
  await cloud.apply('Neutron', 'other', { ...spec, leastPrivilege: true });
  const said = () => conditionOf(cloud.cr('Neutron', 'other'), 'Ready')?.message ?? '';
  await until(() => said().includes('RabbitMQ/c-rabbitmq') && said().includes('leastPrivilege'));
});
