import type { V1Container } from '@kubernetes/client-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { buildBackupSecrets, readReferenceCloud } from '../../../../../test/support/reference-cloud.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  namespace,
  type ResourceManifest,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { Builtin, type Job } from '../../../../kube/object.ts';

const secret = (name: string, stringData: object) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name },
  stringData,
});

const spec = {
  ovnNetwork: {},
  memcached: { replicas: 2 },
  keystone: { auditEvents: 'All' },
  nova: { virtType: 'fake', componentReplicas: { conductor: 3 } },
  heat: { replicas: 2, componentReplicas: { engine: 1 } },
  httpProxy: { url: 'http://192.0.2.1:3128', noProxy: ['.example.org'], secretName: 'proxy' },
  notifications: {},
};
const secrets = [secret('proxy', { username: 'cloud', password: 'p@ss word' })];
const createSite = () => createReadyCluster([['OpenStackControlPlane', 'c', spec]], { secrets });

const option = (file: string, name: string) =>
  Array.from(file.matchAll(new RegExp(`^${name} = (.*)$`, 'gm')), ([, value]) => value);
const envOf = (container: Pick<V1Container, 'env'> | undefined) =>
  Object.fromEntries(
    (container?.env ?? []).map(({ name, value, valueFrom }) => [name, value ?? valueFrom?.secretKeyRef?.name]),
  );
const deploymentEnv = (cluster: TestCluster, name: string) =>
  envOf(cluster.get(Builtin.Deployment, name)?.spec?.template.spec?.containers[0]);

async function run(cluster: TestCluster) {
  await cluster.start();
  onTestFinished(cluster.stop);
  return cluster.waitFor;
}

describe('componentReplicas', () => {
  it('sizes the Deployment and the budget of a component, also after kubectl scale', async () => {
    const cluster = await createSite();
    const sizes = (...names: string[]) =>
      names
        .map(
          (name) =>
            `${cluster.get(Builtin.Deployment, name)?.spec?.replicas}${cluster.get(Builtin.PodDisruptionBudget, name) ? '+pdb' : ''}`,
        )
        .join(' ');
    const nova = () => sizes('c-nova-api', 'c-nova-scheduler', 'c-nova-conductor');
    expect([nova(), sizes('c-heat-api', 'c-heat-engine')]).toEqual(['1 1 3+pdb', '2+pdb 1']);

    const waitFor = await run(cluster);
    for (const [replicas, expected] of [
      [2, '2+pdb 2+pdb 3+pdb'],
      [0, '0 0 0'],
    ] as const) {
      await cluster.admin.mergePatch(cluster.typeOf('Nova'), { namespace, name: 'c-nova' }, { spec: { replicas } });
      await waitFor(() => nova() === expected);
    }
  });
});

describe('several Memcached servers', () => {
  it('caches tokens on all servers, and entries that are invalidated only on the first', async () => {
    const cluster = await createSite();
    const [first, second] = ['c-memcached.default.svc', 'c-memcached-server-1.default.svc'];
    for (const [service, file] of [
      ['nova', 'nova.conf'],
      ['glance', 'glance-api.conf'],
    ] as const) {
      const config = cluster.readSecret(`c-${service}-config`, file);
      expect(option(config, 'memcached_servers')).toEqual([`${first}:11212,${second}:11212`]);
      expect(option(config, 'memcache_servers')).toEqual([`${first}:11212`]);
    }
    const keystone = cluster.readSecret('c-keystone-config', 'keystone.conf');
    expect(option(keystone, 'memcache_(?:servers|pool_flush_on_reconnect)')).toEqual([`${first}:11213`, 'true']);
    expect(cluster.cr('Memcached', 'c-memcached')?.status).toMatchObject({ replicas: 2 });
  });

  it('adds and removes a server with one restart of each client, and without a Job', async () => {
    const memcached = (replicas: number) => ({ replicas });
    const stack: ResourceManifest[] = [
      ['MariaDB', 'mariadb'],
      ['Memcached', 'memcached', memcached(1)],
      ['Keystone', 'keystone'],
      ['Placement', 'placement'],
    ];
    const cluster = await createReadyCluster(stack);
    const jobs = () => cluster.world.api.store.list(Builtin.Job, namespace).map(({ metadata }) => metadata.uid);
    const generation = () => cluster.get(Builtin.Deployment, 'placement-api')?.metadata.generation ?? 0;
    const servers = () =>
      option(cluster.readSecret('placement-config', 'placement.conf'), 'memcached_servers').join().split(',');
    const [jobsBefore, generationBefore] = [jobs(), generation()];
    const waitFor = await run(cluster);
    for (const [index, replicas] of [3, 1].entries()) {
      await cluster.apply('Memcached', 'memcached', memcached(replicas));
      await waitFor(
        () =>
          servers().length === replicas &&
          generation() > generationBefore + index &&
          stack.every(([kind, name]) => isReady(cluster.cr(kind, name))),
      );
      expect(generation()).toBe(generationBefore + index + 1);
      for (const type of [Builtin.Service, Builtin.Deployment])
        expect(cluster.world.api.find(type, { namespace, name: 'memcached-server-2' }) !== undefined).toBe(
          replicas === 3,
        );
    }
    expect(jobsBefore).toEqual(expect.arrayContaining(jobs()));
  });
});

describe('httpProxy', () => {
  it('reaches every service through a Secret, exempts the cluster, and is allowed by the egress policy', async () => {
    const cluster = await createSite();
    for (const service of ['keystone', 'glance', 'heat']) {
      const source = `c-${service}-http-proxy`;
      expect(deploymentEnv(cluster, `c-${service}-api`)).toMatchObject({
        http_proxy: source,
        https_proxy: source,
        no_proxy: 'localhost,127.0.0.1,.svc,.cluster.local,.example.org',
      });
      expect(cluster.readSecret(source, 'url')).toBe('http://cloud:p%40ss%20word@192.0.2.1:3128');
    }
    expect(cluster.get(Builtin.NetworkPolicy, 'c-heat-egress')?.['spec']).toMatchObject({
      egress: expect.arrayContaining([
        { to: [{ ipBlock: { cidr: '192.0.2.1/32' } }], ports: [{ protocol: 'TCP', port: 3128 }] },
      ]),
    });
  });

  it('is used by the Jobs of a backup to S3', async () => {
    const cluster = await createSite();
    const waitFor = await run(cluster);
    for (const object of buildBackupSecrets(namespace)) await cluster.admin.create(Builtin.Secret, object);
    const { controlPlaneRef: _, schedule: __, ...settings } = readReferenceCloud().schedule.spec;
    await cluster.apply('OpenStackBackup', 'b', { ...settings, controlPlaneRef: 'c' });
    await waitFor(() => isReady(cluster.cr('OpenStackBackup', 'b')));
    const uploads = cluster.world.api.store
      .list(Builtin.Job, namespace)
      .flatMap((job) => (job as Job).spec?.template.spec?.containers ?? [])
      .filter(({ name }) => name === 'upload');
    expect(uploads.map(envOf)).toMatchObject([{ https_proxy: spec.httpProxy.url }]);
  });

  it('names the field while its Secret is missing, and restarts the Pods for a new password', async () => {
    const cluster = await createReadyCluster(keystoneStack);
    const waitFor = await run(cluster);
    const keystone = () => cluster.cr('Keystone', 'keystone');
    const env = () => JSON.stringify(deploymentEnv(cluster, 'keystone-api'));
    await cluster.apply('Keystone', 'keystone', { httpProxy: spec.httpProxy });
    await waitFor(() => conditionOf(keystone(), 'Ready')?.reason === 'SecretNotFound');
    expect(conditionOf(keystone(), 'Ready')?.message).toContain('spec.httpProxy.secretName');
    expect([env().includes('proxy'), conditionOf(keystone(), 'Available')?.status]).toEqual([false, 'True']);

    const metadata = { namespace, name: 'proxy' };
    await cluster.admin.create(Builtin.Secret, { ...secrets[0]!, metadata });
    await waitFor(() => isReady(keystone()));
    const before = env();
    await cluster.admin.mergePatch(Builtin.Secret, metadata, { data: { password: btoa('new') } });
    await waitFor(() => env() !== before);
    expect(cluster.readSecret('keystone-http-proxy', 'url')).toContain(':new@');
  });
});

describe('notifications', () => {
  const section = (file: string) => /^\[oslo_messaging_notifications\]\n(.+\n)+/m.exec(file)?.[0] ?? '';

  it('gives each service that sends notifications its own user, and admits it to the broker', async () => {
    const cluster = await createSite();
    const files = {
      keystone: 'keystone.conf',
      glance: 'glance-api.conf',
      nova: 'nova-compute.conf',
      heat: 'heat.conf',
    };
    for (const [service, file] of Object.entries(files)) {
      const config = section(cluster.readSecret(`c-${service}-config`, file));
      const password = cluster.readSecret('c-rabbitmq-notifications', `${service}-publisher`);
      expect(config).toContain(
        `//notifications_publisher_${service}:${password}@c-rabbitmq.default.svc:5671/notifications?`,
      );
      expect(option(config, 'driver')).toEqual([...(service === 'keystone' ? ['log'] : []), 'messagingv2']);
      expect(cluster.readSecret(`c-${service}-config`, 'notifications.crt')).toBe(
        cluster.readSecret('c-rabbitmq-tls', 'ca.crt'),
      );
      expect(JSON.stringify(cluster.get(Builtin.NetworkPolicy, 'c-rabbitmq')?.['spec'])).toContain(`"${service}"`);
    }
    expect(option(cluster.readSecret('c-placement-config', 'placement.conf'), 'driver')).toEqual(['noop']);
  });

  it('adds the user of a new publisher, and keeps the other passwords and the broker Pod', async () => {
    const broker = (...exchanges: string[]) => ({ notifications: { exchanges } });
    const cluster = await createReadyCluster([['RabbitMQ', 'rabbitmq', broker('nova')]]);
    const state = () => [
      cluster.readSecret('rabbitmq-notifications', 'nova-publisher'),
      cluster.get(Builtin.Pod, 'rabbitmq-0')?.metadata.uid,
    ];
    const users = () =>
      envOf(cluster.get(Builtin.Job, 'rabbitmq-notifications-setup')?.spec?.template.spec?.containers[0])['USERS'];
    const before = state();
    const waitFor = await run(cluster);
    await cluster.apply('RabbitMQ', 'rabbitmq', broker('nova', 'heat'));
    await waitFor(() => users()?.includes('publisher_heat') === true && isReady(cluster.cr('RabbitMQ', 'rabbitmq')));
    expect(state()).toEqual(before);
  });

  it('connects to an external broker with its own TLS settings, and rejects a URL with a query', async () => {
    const url = 'rabbit://user:password@mq.example.org:5672/events';
    const cluster = await createReadyCluster(keystoneStack, {
      secrets: [secret('plain', { transport_url: url }), secret('query', { transport_url: `${url}?ssl=1` })],
    });
    const waitFor = await run(cluster);
    const apply = (external: object) => cluster.apply('Keystone', 'keystone', { notifications: { external } });
    const message = () => conditionOf(cluster.cr('Keystone', 'keystone'), 'Ready')?.message ?? '';
    const urls = () => option(cluster.readSecret('keystone-config', 'keystone.conf'), 'transport_url');
    await apply({ secretName: 'plain' });
    await waitFor(() => /spec\.notifications\.external\.secretName.*ca\.crt/.test(message()));
    await apply({ secretName: 'query', tls: false });
    await waitFor(() => /Secret\/query.*query/.test(message()));
    await apply({ secretName: 'plain', tls: false });
    await waitFor(() => urls().length > 0);
    expect(urls()).toEqual([`${url}?rabbit_quorum_queue=true&rabbit_transient_quorum_queue=true&ssl=false`]);
  });
});
