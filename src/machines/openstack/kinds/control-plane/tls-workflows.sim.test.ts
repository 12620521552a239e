import { expect, it } from 'vitest';
import { startHeldWorkflow } from '../../../../../test/support/held-workflow.ts';
import { namespace } from '../../../../../test/support/test-cluster.ts';
import { mergePemBundles } from '../../tls/ca-bundle.ts';
import { readStatusCheckpoint } from '../../../engine/status/stored-status.ts';
import { getTlsSpec, tlsChangesEntry } from './service-tls.ts';

const kind = 'OpenStackControlPlane';
/** The APIs in the order in which they close their HTTPS ports. */
const apis = ['Neutron', 'Nova', 'Placement', 'Glance', 'Keystone'];
const apiWorkloads = ['glance-api', 'keystone-api', 'neutron-server', 'nova-api', 'nova-metadata', 'placement-api'];
const workerWorkloads = [
  'monitor',
  'neutron-ovn-maintenance-worker',
  'neutron-periodic-workers',
  'nova-compute',
  'nova-conductor',
  'nova-scheduler',
];
const allWorkloads = [...apiWorkloads, ...workerWorkloads].toSorted();
const clientWorkloads = allWorkloads.filter((name) => name !== 'keystone-api');
/** Returns the workloads among the changed objects, without the optional console proxy. */
const workloadsIn = (changed: readonly string[]): string[] =>
  changed
    .flatMap((object) => /^(?:Deployment|StatefulSet)\/c-(?!nova-novncproxy)(.+)/.exec(object)?.[1] ?? [])
    .toSorted();
const forAll = <T>(value: T): T[] => apis.map(() => value);

async function start(workflow: string, enabled: boolean) {
  const spec = { ovnNetwork: {}, nova: { virtType: 'fake' }, tls: { enabled } };
  const held = await startHeldWorkflow([[kind, 'c', spec]], [kind, 'c', workflow]);
  const services = () => apis.map((api) => held.cloud.cr(api, `c-${api.toLowerCase()}`));
  return {
    ...held,
    setTls: (tls: object) => held.cloud.apply(kind, 'c', { ...spec, tls }),
    modes: () => services().map((service) => getTlsSpec(service).tls?.mode),
    changes: () => tlsChangesEntry.read(readStatusCheckpoint(held.cloud.cr(kind, 'c')!)),
    readAll: (suffix: string, key: string) =>
      apis.map((api) => held.cloud.readSecret(`c-${api.toLowerCase()}-${suffix}`, key)),
  };
}

it('enables TLS one state at a time, and not before all services are Ready', async () => {
  const { cloud, setTls, modes, changes, holdIn, finish } = await start('TLSMigration', false);
  const tokenCacheKey = () => /^memcache_secret_key = (.+)$/m.exec(cloud.readSecret('c-nova-config', 'nova.conf'))?.[1];
  const repair = cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-glance-api-'), {
    neverReady: true,
  });
  await cloud.clock.advance(60_000);
  await setTls({ enabled: true });
  expect(await holdIn('Pending')).toEqual(['Secret/c-authority']);
  repair();
  expect(workloadsIn(await holdIn('OpeningTLSPorts'))).toEqual(allWorkloads);
  expect(modes()).toEqual(forAll('Optional'));
  // One unfinished catalog Job must keep all clients from restarting.
  expect(workloadsIn(await holdIn('AdvertisingTLS', /^c-glance-endpoint-create-/))).toEqual([]);
  expect(modes()).toEqual(forAll('Advertised'));
  expect(cloud.readSecret('c-glance-config', 'catalog.json')).toContain(
    '"url":"https://c-glance-api.default.svc:13292"',
  );
  const keyOfHttpCatalog = tokenCacheKey();
  expect(workloadsIn(await holdIn('MovingClientsToTLS'))).toEqual(clientWorkloads);
  expect(modes()).toEqual(forAll('Preferred'));
  expect(tokenCacheKey()).not.toBe(keyOfHttpCatalog);
  expect(workloadsIn(await holdIn('ClosingHTTPPorts'))).toEqual(apiWorkloads);
  expect([modes(), changes()]).toEqual([forAll('Required'), ['enable']]);
  await finish();
  expect([modes(), changes()]).toEqual([forAll('Required'), undefined]);
});

it('disables TLS one state at a time, and stays active until the last API has restarted', async () => {
  const { setTls, modes, holdIn, finish } = await start('TLSMigration', true);
  await setTls({ enabled: false });
  expect(workloadsIn(await holdIn('OpeningHTTPPorts'))).toEqual(apiWorkloads);
  expect(modes()).toEqual(forAll('Preferred'));
  expect(workloadsIn(await holdIn('MovingClientsToHTTP', /^c-nova-compute-/))).toEqual(clientWorkloads);
  expect(modes()).toEqual(forAll('Optional'));
  await holdIn('ClosingTLSPorts');
  expect(modes()).toEqual([undefined, ...forAll('Optional').slice(1)]);
  await holdIn('ClosingTLSPorts', /^c-keystone-api-/);
  expect(modes()).toEqual(forAll(undefined));
  await finish();
});

it('lists HTTPS in the catalog before the clients restart, if TLS is enabled again while they move to HTTP', async () => {
  const { cloud, annotate, setTls, modes, holdIn, finish } = await start('TLSMigration', true);
  await setTls({ enabled: false });
  await holdIn('OpeningHTTPPorts');
  // The operator is interrupted after it has moved only Glance.
  await annotate('paused', 'true');
  const [glance, patch] = [{ namespace, name: 'c-glance' }, { spec: { tls: { mode: 'Optional' } } }];
  await cloud.admin.mergePatch(cloud.typeOf('Glance'), glance, patch);
  await setTls({ enabled: true });
  await annotate('paused', null);
  await holdIn('AdvertisingTLS', /^c-glance-endpoint-create-/);
  expect(modes()).toEqual(forAll('Advertised'));
  await finish();
  expect(modes()).toEqual(forAll('Required'));
});

it('replaces the CA of the APIs one state at a time', async () => {
  const { cloud, annotate, readAll, changes, holdIn, finish } = await start('CARollover', true);
  const oldCA = cloud.readSecret('c-authority', 'tls.crt');
  const trustedAndServed = () => [readAll('config', 'apis.crt'), readAll('internal-tls', 'ca.crt')];
  await annotate('rotate', 'authority=1');
  expect(workloadsIn(await holdIn('DistributingCA'))).toEqual(clientWorkloads);
  const newCA = cloud.readSecret('c-authority', 'tls.crt');
  expect(trustedAndServed()).toEqual([forAll(mergePemBundles(oldCA, newCA)), forAll(oldCA)]);
  expect(workloadsIn(await holdIn('ReplacingCertificates'))).toEqual(apiWorkloads);
  expect(trustedAndServed()).toEqual([forAll(mergePemBundles(oldCA, newCA)), forAll(newCA)]);
  expect(workloadsIn(await holdIn('RemovingOldCA'))).toEqual(clientWorkloads);
  expect(trustedAndServed()).toEqual([forAll(newCA), forAll(newCA)]);
  await finish();
  expect(changes()).toBeUndefined();
});
