import { readdirSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import type { KubeObject } from '../../kube/object.ts';
import { kinds } from '../../machines/index.ts';
import { defaultOperatorConfig } from '../../machines/openstack/operator.ts';
import { readManifests } from '../manifests/files.ts';
import { createEmptyCopy } from './cluster-copy.ts';
import { deployDirectly, deployFromScratch } from './direct-deployment.ts';
import { describeObject } from './manifests.ts';
import { Simulation } from './simulation.ts';

const copy = createEmptyCopy({
  namespace: 'default',
  operatorNamespace: 'operator',
  settings: { ...defaultOperatorConfig, allowPrivileged: true },
  time: Date.UTC(2026, 0, 6, 14, 1),
});

function apply(simulation: Simulation, manifests: readonly KubeObject[]): Simulation {
  onTestFinished(() => simulation.stop());
  simulation.apply(manifests.map((object) => ({ verb: 'apply', object })));
  return simulation;
}

/** Returns the spec of each object of the operator, without generated names, addresses, certificates and digests. */
function listSpecs(simulation: Simulation): unknown {
  const specs = simulation
    .listObjects()
    .filter(({ kind }) => !['Pod', 'ReplicaSet', 'EndpointSlice', 'Event'].includes(kind))
    .map((object) => [describeObject(object), object['spec'] ?? {}]);
  const generatedFields = ['volumeName', 'nodePort', 'openstack.k8s.io/config', 'openstack.k8s.io/certificates'];
  const text = JSON.stringify(Object.fromEntries(specs), (key, value: unknown) =>
    generatedFields.includes(key) ? undefined : value,
  );
  const generatedValues = [
    /10\.96\.\d+\.\d+/g,
    /\d{8}T\d{6}Z/g,
    /0{8}-[\da-f-]{27}/g,
    /(?<=node-)\w{5}\b/g,
    /(?<=BEGIN CERTIFICATE-----)[^-]+/g,
  ];
  return JSON.parse(generatedValues.reduce((masked, pattern) => masked.replaceAll(pattern, '*'), text));
}

const { clouds = [], components = [] } = Object.groupBy(
  readdirSync('samples').filter((file) => /^(?!kustomization).*\.yaml$/.test(file)),
  (file) => (file.startsWith('controlplane-') ? 'clouds' : 'components'),
);

// A deployment that falls back to the controller gives the same result, so only this test notices that it is slow.
it('deploys a control plane without the controller', { tags: 'gate' }, async () => {
  const manifests = readManifests(['samples/controlplane-all-services.yaml']);
  expect(await deployDirectly(apply(new Simulation(kinds, copy), manifests))).toBe(true);
});

it.each([...clouds.map((file) => [file, [file]] as const), ['the single components', components] as const])(
  'creates the same objects as the controller for %s',
  async (_, files) => {
    const manifests = readManifests(files.map((file) => `samples/${file}`));
    const [direct, full] = [
      apply(new Simulation(kinds, copy), manifests),
      apply(new Simulation(kinds, copy), manifests),
    ];
    await full.run();
    expect(await deployDirectly(direct)).toBe(true);
    expect(full.listUnready()).toEqual([]);
    expect(listSpecs(direct)).toEqual(listSpecs(full));
  },
  600_000,
);

it.each([
  ['Memcached', { image: 'example.org/memcached:1' }, {}, 'ImageNotAllowed'],
  ['Memcached', {}, { 'openstack.k8s.io/paused': 'true' }, 'Paused'],
  ['Keystone', { mariadbRef: 'missing', memcachedRef: 'missing' }, {}, 'DependencyNotReady'],
])('lets the controller explain why %s with %j and %j is not Ready', async (kind, spec, annotations, reason) => {
  const manifest = { apiVersion: 'openstack.k8s.io/v1alpha1', kind, metadata: { name: 'a', annotations }, spec };
  const simulation = await deployFromScratch(kinds, copy, (empty) => apply(empty, [manifest]));
  expect(simulation.listUnready().map(({ status }) => status?.cause?.reason)).toEqual([reason]);
});
