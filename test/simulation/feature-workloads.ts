/** Test scenarios of the `features` campaign, which combines the features of a control plane pairwise. */

import { BackendTLSPolicy, Builtin, HTTPRoute, refOf, type KubeObject } from '../../src/kube/object.ts';
import { cloudKinds } from '../../src/machines/index.ts';
import { createCephKeySecrets, withCephIfUsed } from '../support/ceph.ts';
import { createIdentitySecret, testDirectory } from '../support/identity.ts';
import { installStubCrd } from '../support/install-crd.ts';
import { monitorOfTier } from './control-plane-workloads.ts';
import { buildCoveringArray, type Combination } from './covering-array.ts';
import { decodeSecretValue, getPath, isConditionTrue } from './invariant-context.ts';
import type { ScenarioContext, SimulationWorkload } from './workload.ts';
import { allServices, optionalSections } from '../support/services.ts';
import type { OpenStackServiceKind } from '../../src/machines/openstack/service/service-descriptor.ts';

/** Cinder has three values, so it is a feature of its own. */
const switchedServices = Object.keys(optionalSections).filter((name) => name !== 'cinder');
const switches: {} = Object.fromEntries([...switchedServices, 'ldap'].toSorted().map((name) => [name, [true, false]]));

/** The first values form the combination that the gate runs. */
export const features = {
  /** `enable` adds the features to a minimal control plane without TLS. The other operations deploy them first. */
  operation: ['deploy', 'enable', 'upgrade', 'delete'],
  exposure: ['gateway', 'ingress', 'service', false],
  cinder: ['cinder-backup', 'cinder', false],
  ha: [false, true],
  tls: [true, false],
  networkPolicy: [true, false],
  glanceOnCeph: [true, false],
  ...switches,
  policyOverrides: [true, false],
  housekeeping: [true, false],
} as const;

type Features = Combination<typeof features>;

const controlPlane = 'OpenStackControlPlane';
const exposureMethods = {
  gateway: { name: 'public', namespace: 'gateways' },
  ingress: { backendTLS: true, waitForAddress: false, waitForCertificate: false },
  service: { type: 'NodePort', backendTLS: true },
};

/** Returns the minimal spec. It includes the image store, because changing the store needs a confirmation. */
const buildBaseSpec = ({ glanceOnCeph }: Features) => ({
  release: '2026.1',
  deletionPolicy: 'Delete',
  ovnNetwork: {},
  nova: { virtType: 'fake' },
  monitor: monitorOfTier,
  ...(glanceOnCeph && { glance: { rbd: {} } }),
});

function buildSpec(row: Features): object {
  const { exposure } = row;
  return {
    ...buildBaseSpec(row),
    availability: row.ha ? 'HA' : 'Single',
    tls: { enabled: row.tls },
    ...(exposure && { endpoints: { public: { domains: ['example.org'], [exposure]: exposureMethods[exposure] } } }),
    ...(row.cinder && { cinder: row.cinder === 'cinder' ? {} : { backup: {} } }),
    ...(row.networkPolicy && { networkPolicy: {} }),
    ...Object.fromEntries(switchedServices.filter((name) => getPath(row, name)).map((name) => [name, {}])),
    ...(getPath(row, 'ldap') === true && { keystone: { ldap: [testDirectory] } }),
    ...(row.policyOverrides && { neutron: { policyOverrides: { create_router: 'role:admin' } } }),
    // No purge is due during a run, which ends with a check that the operator is idle.
    ...(row.housekeeping && { housekeeping: { schedule: '0 3 15 6 *' } }),
  };
}

/** Returns the status updates with which a Gateway controller would accept the new routes and policies. */
function listGatewayUpdates(ctx: ScenarioContext) {
  const fields = [
    [HTTPRoute, 'parents', 'parentRef'],
    [BackendTLSPolicy, 'ancestors', 'ancestorRef'],
  ] as const;
  return fields.flatMap(([type, list, reference]) =>
    ctx.list(type).flatMap((object) => {
      const observedGeneration = object.metadata.generation;
      if (getPath(object, 'status', list, '0', 'conditions', '0', 'observedGeneration') === observedGeneration)
        return [];
      const conditions = [{ type: 'Accepted', status: 'True', reason: 'Accepted', message: '', observedGeneration }];
      const status = { [list]: [{ [reference]: exposureMethods.gateway, conditions }] };
      return [() => ctx.userClient.mergePatch<KubeObject>(type, refOf(object), { status }, { subresource: 'status' })];
    }),
  );
}

/** Applies the spec, and acts as the Gateway controller until the control plane is Ready. */
async function deploy(ctx: ScenarioContext, spec: object): Promise<void> {
  await ctx.apply(controlPlane, 'cloud', withCephIfUsed(spec));
  const isReady = (): boolean => {
    const cr = ctx.find(ctx.typeOf(controlPlane), 'cloud');
    return isConditionTrue(cr, 'Ready') && getPath(cr, 'status', 'observedGeneration') === cr?.metadata.generation;
  };
  while (!isReady()) {
    await ctx.waitFor('the control plane is Ready', () => isReady() || listGatewayUpdates(ctx).length > 0);
    await Promise.all(listGatewayUpdates(ctx).map((update) => update()));
  }
}

const apiWorkloads: Readonly<Record<string, string>> = { neutron: 'server', horizon: 'web' };

/** Checks that a service runs with exactly the selected features. */
function checkService(ctx: ScenarioContext, row: Features, definition: OpenStackServiceKind, release: string): void {
  const { kind } = definition.type;
  const { name: service, usesMessaging } = definition.service;
  const name = `cloud-${service}`;
  const check = (feature: string, actual: boolean, expected = true) =>
    ctx.check(`${kind} has ${expected ? '' : 'no '}${feature}`, actual === expected);
  const contains = (value: unknown, text: string) => JSON.stringify(value ?? '').includes(text);
  const status = getPath(ctx.find(ctx.typeOf(kind), name), 'status');
  check('custom resource', status !== undefined, getPath(row, service) !== false);
  if (status === undefined) return;

  const api = ctx.find(Builtin.Deployment, `${name}-${apiWorkloads[service] ?? 'api'}`);
  const isReplicated = row.ha && (kind !== 'Glance' || row.glanceOnCeph);
  check('second API Pod', Number(getPath(api, 'status', 'readyReplicas')) > 1, isReplicated);
  check('HTTPS endpoint', contains(getPath(status, 'apiEndpoint'), 'https:'), row.tls);
  check(
    'public endpoint',
    contains(getPath(status, 'publicEndpoint'), `${service}.example.org`),
    row.exposure !== false,
  );
  check('NetworkPolicy', ctx.find(Builtin.NetworkPolicy, name) !== undefined);
  for (const { metadata, spec } of ctx.list(Builtin.Deployment))
    if (metadata.name.startsWith(name)) check(`release ${release} in ${metadata.name}`, contains(spec, `:${release}-`));

  const isAdmittedBy = (server: string) => contains(ctx.find(Builtin.NetworkPolicy, `cloud-${server}`), `"${service}"`);
  check('MariaDB ingress rule', isAdmittedBy('mariadb'), kind !== 'Horizon');
  check('RabbitMQ ingress rule', isAdmittedBy('rabbitmq'), usesMessaging);
  if (['Horizon', 'Keystone'].includes(kind)) return;
  const config = decodeSecretValue(
    ctx.find(Builtin.Secret, `${name}-config`),
    kind === 'Glance' ? 'glance-api.conf' : `${service}.conf`,
  );
  check('application credential', contains(config, 'v3applicationcredential'));
  check('service password', contains(config, 'project_name = service'), false);
}

/** Checks that each Cinder worker has its own image, and that only the scheduler ever runs two Pods. */
function checkCinderWorkers(ctx: ScenarioContext, row: Features): void {
  for (const worker of ['scheduler', 'volume', ...(row.cinder === 'cinder-backup' ? ['backup'] : [])]) {
    const name = `cloud-cinder-${worker}${worker === 'volume' ? '-rbd-ceph' : ''}`;
    const spec = getPath(ctx.find(Builtin.Deployment, name), 'spec') ?? {};
    const isExclusive = worker !== 'scheduler';
    ctx.check(`cinder-${worker} has its image`, JSON.stringify(spec).includes(`/cinder-${worker}:`));
    ctx.check(`cinder-${worker} has its replicas`, getPath(spec, 'replicas') === (row.ha && !isExclusive ? 2 : 1));
    ctx.check(`cinder-${worker} has its strategy`, (getPath(spec, 'strategy', 'type') === 'Recreate') === isExclusive);
  }
}

function buildWorkload(row: Features): SimulationWorkload {
  const values = Object.keys(features).map((name) => (getPath(row, name) === true ? name : getPath(row, name)));
  const release = row.operation === 'upgrade' ? '2026.2' : '2026.1';
  return {
    name: values.filter((value) => typeof value === 'string').join(' '),
    kinds: cloudKinds.map(({ type }) => type.kind),
    world: { nodes: ['a', 'b', 'c'].map((name) => ({ name })) },
    setup: async (ctx) => {
      for (const type of [HTTPRoute, BackendTLSPolicy]) await installStubCrd({ admin: ctx.userClient }, type);
      await createCephKeySecrets(ctx.userClient, 'cloud');
      await createIdentitySecret(ctx.userClient, 'cloud');
      if (row.operation === 'enable') await deploy(ctx, { ...buildBaseSpec(row), tls: { enabled: false } });
      if (row.operation === 'upgrade') await deploy(ctx, buildSpec(row));
    },
    run: async (ctx) => {
      await deploy(ctx, { ...buildSpec(row), release });
      for (const service of allServices) checkService(ctx, row, service, release);
      if (row.cinder) checkCinderWorkers(ctx, row);
      if (row.operation !== 'delete') return;
      await ctx.remove(ctx.typeOf(controlPlane), 'cloud');
      await ctx.waitForDeletion(`${controlPlane}/cloud`);
      for (const type of [Builtin.Pod, Builtin.PersistentVolumeClaim, Builtin.Service, HTTPRoute])
        await ctx.waitFor(`no ${type.kind} remains`, () => ctx.list(type).length === 0);
    },
  };
}

export const featureCombinations = buildCoveringArray(features);
export const featureWorkloads = featureCombinations.map(buildWorkload);
