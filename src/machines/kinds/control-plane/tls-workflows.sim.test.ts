import { expect, it } from 'vitest';
import { startHeldWorkflow } from '../../../../test/support/held-workflow.ts';
import { Annotation } from '../../engine/annotations.ts';
import { mergePemBundles } from '../../tls/ca-bundle.ts';
import { getTlsSpec } from './service-tls.ts';

const kind = 'OpenStackControlPlane';
/** The APIs in the order in which they close their ports. */
const apis = ['Neutron', 'Nova', 'Placement', 'Glance', 'Keystone'];
const forAll = <T>(value: T): T[] => apis.map(() => value);

async function start(workflow: string, enabled: boolean) {
  const spec = { ovnNetwork: {}, nova: { virtType: 'fake' }, tls: { enabled } };
  const held = await startHeldWorkflow([[kind, 'c', spec]], [kind, 'c', workflow]);
  const services = () => apis.map((api) => held.cloud.cr(api, `c-${api.toLowerCase()}`));
  return {
    ...held,
    setTls: (tls: object) => held.cloud.apply(kind, 'c', { ...spec, tls }),
    modes: () => services().map((service) => getTlsSpec(service).tls?.mode),
    changes: () => services().map((service) => service?.metadata.annotations?.[Annotation.tlsChange]),
    readAll: (suffix: string, key: string) =>
      apis.map((api) => held.readSecret(`c-${api.toLowerCase()}-${suffix}`, key)),
  };
}

it('enables TLS one state at a time, and not before all services are Ready', async () => {
  const { cloud, setTls, modes, changes, holdIn, finish } = await start('TLSMigration', false);
  const repair = cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-glance-api-'), {
    neverReady: true,
  });
  await cloud.clock.advance(60_000);
  await setTls({ enabled: true });
  expect(await holdIn('Pending')).toEqual(['Secret/c-authority']);
  repair();
  await holdIn('OpeningTLSPorts');
  expect(modes()).toEqual(forAll('Optional'));
  await holdIn('MovingClientsToTLS');
  expect(modes()).toEqual(forAll('Preferred'));
  await holdIn('ClosingHTTPPorts');
  expect(modes()).toEqual(['Required', ...forAll('Preferred').slice(1)]);
  await finish();
  expect([modes(), changes()]).toEqual([forAll('Required'), forAll(undefined)]);
});

it('disables TLS one state at a time, and stays active until the last API has restarted', async () => {
  const { setTls, modes, holdIn, finish } = await start('TLSMigration', true);
  await setTls({ enabled: false });
  await holdIn('OpeningHTTPPorts');
  expect(modes()).toEqual(forAll('Preferred'));
  await holdIn('MovingClientsToHTTP');
  expect(modes()).toEqual(forAll('Optional'));
  await holdIn('ClosingTLSPorts');
  expect(modes()).toEqual([undefined, ...forAll('Optional').slice(1)]);
  await holdIn('ClosingTLSPorts', /^c-keystone-api-/);
  expect(modes()).toEqual(forAll(undefined));
  await finish();
});

it('replaces the CA of the APIs one state at a time', async () => {
  const { annotate, readSecret, readAll, changes, holdIn, finish } = await start('CARollover', true);
  const oldCA = readSecret('c-authority', 'tls.crt');
  const trustedAndServed = () => [readAll('config', 'apis.crt'), readAll('internal-tls', 'ca.crt')];
  await annotate('rotate', 'authority=1');
  await holdIn('DistributingCA');
  const newCA = readSecret('c-authority', 'tls.crt');
  expect(trustedAndServed()).toEqual([forAll(mergePemBundles(oldCA, newCA)), forAll(oldCA)]);
  await holdIn('ReplacingCertificates');
  expect(trustedAndServed()).toEqual([forAll(mergePemBundles(oldCA, newCA)), forAll(newCA)]);
  await holdIn('RemovingOldCA');
  expect(trustedAndServed()).toEqual([forAll(newCA), forAll(newCA)]);
  await finish();
  expect(changes()).toEqual(forAll(undefined));
});
