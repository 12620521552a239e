import { describe, expect, it, onTestFinished } from 'vitest';
import { launchedCommand } from '../../../../../test/support/launched-command.ts';
import { conditionOf, createReadyCluster, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';

const spec = { release: '2026.1', ovnNetwork: {}, nova: { virtType: 'fake' }, networkPolicy: {}, designate: {} };

async function startCloud() {
  const cloud = await createReadyCluster([['OpenStackControlPlane', 'c', spec]]);
  await cloud.start();
  onTestFinished(cloud.stop);
  const designate = () => cloud.cr('Designate', 'c-designate');
  const { waitFor: until } = cloud;
  const isSettled = () => {
    const controlPlane = cloud.cr('OpenStackControlPlane', 'c');
    return isReady(controlPlane) && controlPlane?.status?.observedGeneration === controlPlane?.metadata.generation;
  };
  const patch = (fields: object) => cloud.patch('OpenStackControlPlane', 'c', { spec: fields });
  const readConfig = (service: string, file = `${service}.conf`) => cloud.readSecret(`c-${service}-config`, file);
  const deployment = (name: string) => cloud.get(Builtin.Deployment, `c-designate-${name}`);
  return { cloud, designate, until, isSettled, patch, readConfig, deployment };
}

describe('Designate', () => {
  it('serves DNS on UDP and TCP port 53, and opens no port for mdns', async () => {
    const { cloud, designate, readConfig } = await startCloud();
    const service = cloud.get(Builtin.Service, 'c-designate-dns')?.spec;
    expect(service?.ports).toMatchObject(['TCP', 'UDP'].map((protocol) => ({ protocol, port: 53, targetPort: 5353 })));
    expect(designate()?.status).toMatchObject({ dnsAddress: service?.clusterIP });
    const rules = cloud.get(Builtin.NetworkPolicy, 'c-designate')?.['spec'];
    expect(rules).toHaveProperty('ingress', expect.arrayContaining([{ ports: [{ protocol: 'UDP', port: 5353 }] }]));
    expect(readConfig('designate')).toContain('listen = 127.0.0.1:5354');
  });

  it('gives BIND no file except its own configuration', async () => {
    const pod = (await startCloud()).deployment('dns')!.spec!.template.spec!;
    const { volumeMounts = [] } = pod.containers.find(({ name }) => name === 'bind')!;
    expect(volumeMounts.map(({ subPath, mountPath }) => subPath ?? mountPath)).toEqual([
      'named.conf',
      '/var/lib/named',
    ]);
  });

  it('does not give BIND the password of the HTTP proxy', async () => {
    const { cloud, until, patch, deployment } = await startCloud();
    const [metadata, stringData] = [
      { namespace, name: 'proxy' },
      { username: 'user', password: 'secret' },
    ];
    await cloud.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, stringData });
    await patch({ httpProxy: { url: 'http://192.0.2.1:3128', secretName: 'proxy' } });
    const readers = () =>
      deployment('dns')!
        .spec!.template.spec!.containers.filter(({ env }) => JSON.stringify(env ?? []).includes('-http-proxy'))
        .map(({ name }) => name);
    await until(() => readers().length > 0);
    expect(readers()).toEqual(['mdns']);
  });

  it('updates the pool when the name servers change, but not when it scales', async () => {
    const { cloud, until, isSettled, patch, deployment } = await startCloud();
    const job = () => cloud.get(Builtin.Job, 'c-designate-pool-update');
    const firstRun = job()?.metadata.uid;
    await patch({ designate: { replicas: 3 } });
    await until(isSettled);
    expect(job()?.metadata.uid).toBe(firstRun);
    const replicas = ['dns', 'worker', 'central', 'producer'].map((name) => deployment(name)?.spec?.replicas);
    expect(replicas).toEqual([3, 3, 1, 1]);

    const generation = deployment('worker')?.metadata.generation;
    await patch({ designate: { nameservers: ['ns1.example.org'] } });
    await until(isSettled);
    const pool = launchedCommand(job()?.spec?.template.spec?.containers[0]).at(-1) ?? '';
    expect(JSON.parse(pool)).toMatchObject({ ns_records: [{ hostname: 'ns1.example.org.', priority: 1 }] });
    expect(deployment('worker')?.metadata.generation).toBe(generation);
  });

  it('is not Ready or Available while the check fails, and Neutron stays available', async () => {
    const { cloud, designate, until } = await startCloud();
    const isCheck = ({ metadata }: { metadata: { name: string } }) => metadata.name.startsWith('c-designate-check-');
    cloud.world.overridePodBehavior(isCheck, { neverReady: true });
    const pod = (await cloud.admin.list(Builtin.Pod)).items.find(isCheck)!;
    await cloud.admin.delete(Builtin.Pod, { namespace, name: pod.metadata.name });
    await until(() => !isReady(designate()));
    await cloud.clock.advance(60_000);
    expect(conditionOf(designate(), 'Available')?.status).toBe('True');
    await cloud.clock.advance(240_000);
    expect(conditionOf(designate(), 'Available')?.status).toBe('False');
    expect(conditionOf(designate(), 'Ready')?.message).toContain('Deployment/c-designate-check');
    expect(conditionOf(cloud.cr('Neutron', 'c-neutron'), 'Available')?.status).toBe('True');
  });

  it('waits for the address of its load balancer, and deletes the Service with the field', async () => {
    const { cloud, designate, until, isSettled, patch } = await startCloud();
    const ref = { namespace, name: 'c-designate-dns-external' };
    await patch({ designate: { loadBalancer: { className: 'metallb', annotations: { pool: 'dns' } } } });
    await until(() => conditionOf(designate(), 'Ready')?.reason === 'AddressPending');
    expect(conditionOf(designate(), 'Ready')?.message).toContain('spec.loadBalancer');
    const cloudMessage = () => conditionOf(cloud.cr('OpenStackControlPlane', 'c'), 'Ready')?.message ?? '';
    expect(await cloud.clock.advanceUntil(() => cloudMessage().includes('spec.loadBalancer'), 120_000)).toBe(true);
    expect(designate()?.status).not.toHaveProperty('dnsAddress');
    expect(cloud.get(Builtin.Service, ref.name)).toMatchObject({
      metadata: { annotations: { pool: 'dns' } },
      spec: { type: 'LoadBalancer', loadBalancerClass: 'metallb' },
    });

    const status = { loadBalancer: { ingress: [{ ip: '192.0.2.53' }] } };
    await cloud.admin.mergePatch(Builtin.Service, ref, { status }, { subresource: 'status' });
    await until(isSettled);
    expect(designate()?.status).toMatchObject({ dnsAddress: '192.0.2.53' });
    await patch({ designate: { loadBalancer: null } });
    await until(() => isSettled() && cloud.get(Builtin.Service, ref.name) === undefined);
  });

  it('replaces the DNS servers after a restore, which lowers the serial numbers', async () => {
    const { cloud, until, isSettled, deployment } = await startCloud();
    const generation = deployment('dns')?.metadata.generation;
    const annotations = {
      'openstack.k8s.io/accept-data': `${cloud.cr('MariaDB', 'c-mariadb')?.status?.dataID}=restored`,
    };
    await cloud.admin.mergePatch(
      cloud.typeOf('MariaDB'),
      { namespace, name: 'c-mariadb' },
      { metadata: { annotations } },
    );
    await until(() => deployment('dns')?.metadata.generation !== generation && isSettled());
  });

  it('upgrades central before its clients', async () => {
    const { until, isSettled, patch, deployment } = await startCloud();
    const isNew = (name: string) => deployment(name)?.spec?.template.spec?.containers[0]?.image?.includes('2026.2');
    const clients = ['api', 'producer', 'worker', 'dns', 'check'];
    await patch({ release: '2026.2' });
    await until(() => clients.some(isNew));
    expect(isNew('central')).toBe(true);
    expect(deployment('central')?.status).toMatchObject({ replicas: 1, updatedReplicas: 1, availableReplicas: 1 });
    await until(() => clients.every(isNew) && isSettled());
  });

  it('is the DNS driver of Neutron until its section is removed', async () => {
    const { designate, until, isSettled, patch, readConfig } = await startCloud();
    expect(readConfig('neutron')).toContain('external_dns_driver = designate');
    await patch({ designate: null });
    await until(() => isSettled() && designate() === undefined);
    expect(readConfig('neutron')).not.toContain('designate');
  });
});
