import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { valueAtPath } from '../../test/scenarios/harness.ts';
import {
  isReady,
  namespace,
  createReadyCluster,
  withClientOverrides,
  type TestCluster,
} from '../../test/support/test-cluster.ts';
import type { KubeClient } from '../kube/client.ts';
import { Builtin, refOf, type KubeObject, type ResourceType } from '../kube/object.ts';
import { Label } from '../machines/engine/annotations.ts';
import { getControllerRef } from '../machines/engine/ownership.ts';
import { kinds } from '../machines/index.ts';
import { Annotation, MANAGED_BY, API_GROUP } from '../machines/openstack/operator.ts';

const minimal = { ovnNetwork: {}, nova: { virtType: 'fake' } };
const profiles = [
  { profile: 'the minimal spec', spec: minimal },
  {
    profile: 'HA, closed node ports and public endpoints',
    spec: {
      ...minimal,
      availability: 'HA',
      networkPolicy: {},
      endpoints: {
        public: {
          domains: ['cloud.example.org'],
          ingress: { waitForAddress: false, waitForCertificate: false },
          consoles: true,
        },
      },
    },
  },
];
const nodes = [1, 2, 3].map((index) => ({ name: `node-${index}` }));

let cloud: TestCluster;
let operator: { kill(): void } | undefined;
afterEach(() => cloud.stop());

interface TypedObject {
  readonly type: ResourceType;
  readonly object: KubeObject;
}

const nameOf = ({ kind, metadata }: KubeObject): string => `${kind}/${metadata.name}`;
const list = (types: readonly ResourceType[]): TypedObject[] =>
  types.flatMap((type) => cloud.world.api.store.list(type, namespace).map((object) => ({ type, object })));
const resources = (): TypedObject[] => list(kinds.map(({ type }) => type));

/**
 * Returns the built-in objects that hold no data. The operator recreates these after a deletion. Jobs are excluded,
 * because a finished Job is not recreated.
 */
function recreatable(): TypedObject[] {
  const types = Object.values<ResourceType>(Builtin).filter((type) => type.namespaced && type !== Builtin.Job);
  return list(types).filter(({ object }) => getControllerRef(object)?.apiVersion.startsWith(`${API_GROUP}/`));
}

/**
 * Returns a string that identifies an object's content. It joins two digest annotations: one for the applied manifest
 * and one for Secret data.
 */
function fingerprintOf({ metadata: { annotations = {} } }: KubeObject): string {
  return `${annotations[Annotation.applied]} ${annotations[Annotation.content]}`;
}

/**
 * The names of changed objects and of started Jobs. An object counts if the operator applied different content, even
 * temporarily.
 */
const changes = new Set<string>();
let fingerprints: ReadonlyMap<string, string>;

async function startOperator(): Promise<void> {
  const client = cloud.world.client();
  const apply: KubeClient['apply'] = (type, object, options) => {
    if (fingerprints.get(nameOf(object)) !== fingerprintOf(object)) changes.add(nameOf(object));
    return client.apply(type, object, options);
  };
  operator = await cloud.start({ client: withClientOverrides(client, { apply }) });
}

/**
 * Runs `damage` and waits until the operator has repaired the cluster. Returns the names of the objects that the repair
 * changed and the Jobs that it ran.
 */
async function changesAfter(damage: () => Promise<unknown>): Promise<string[]> {
  const children = recreatable();
  fingerprints = new Map([...children, ...resources()].map(({ object }) => [nameOf(object), fingerprintOf(object)]));
  changes.clear();
  await damage();
  // Give the operator time to observe the damage. Until then, the statuses report Ready and the wait below would end
  // too early.
  await cloud.clock.advance(5000);
  const isManaged = ({ type, object }: TypedObject): boolean =>
    cloud.get(type, object.metadata.name)?.metadata.labels?.[Label.managedBy] === MANAGED_BY;
  const isRepaired = await cloud.clock.advanceUntil(
    () => resources().every(({ object }) => isReady(object)) && children.every(isManaged),
  );
  expect(
    isRepaired,
    resources()
      .flatMap(({ object }) => valueAtPath(object, 'status.waitingFor') ?? [])
      .join('; '),
  ).toBe(true);
  return [...changes];
}

const remove = ({ type, object }: TypedObject) => cloud.admin.delete(type, refOf(object));
const relabel = ({ type, object }: TypedObject) =>
  cloud.admin.mergePatch(type, refOf(object), { metadata: { labels: { [Label.managedBy]: 'other' } } });
const wipeStatus = ({ type, object }: TypedObject) =>
  cloud.admin.mergePatch(type, refOf(object), { status: null }, { subresource: 'status' });
const secrets = (): TypedObject[] => recreatable().filter(({ type }) => type === Builtin.Secret);

/**
 * Returns true for the Service of an OVN database replica. OVN clients connect by IP address, so their configuration
 * changes when such a Service gets a new address.
 */
const isOvnAddress = ({ object }: TypedObject): boolean => /^Service\/c-ovn-[ns]b-db-\d$/.test(nameOf(object));

describe.each(profiles)('a control plane with $profile', ({ spec }) => {
  beforeEach(async () => {
    cloud = await createReadyCluster([['OpenStackControlPlane', 'c', spec]], { nodes });
    // Let the operator finish the work that continues after Ready, so that the tests do not count it as a change.
    await changesAfter(startOperator);
  });

  it('gets an identical object back after any one recreatable object is deleted', async () => {
    const children = recreatable().filter((child) => !isOvnAddress(child));
    expect(children.map(({ object }) => nameOf(object))).toContain('Secret/c-neutron-config');
    for (const child of children)
      expect.soft(await changesAfter(() => remove(child)), nameOf(child.object)).toEqual([]);
  });

  it.each([
    { damage: 'the configuration Secrets are deleted', requests: () => secrets().map(remove) },
    { damage: 'the configuration Secrets lose their managed-by label', requests: () => secrets().map(relabel) },
    {
      damage: 'a restore lacks the configuration Secrets and the statuses',
      requests: () => [...secrets().map(remove), ...resources().map(wipeStatus)],
    },
    {
      damage: 'a restore lacks the recreatable objects and the statuses',
      requests: () => [
        ...recreatable()
          .filter((child) => !isOvnAddress(child))
          .map(remove),
        ...resources().map(wipeStatus),
      ],
    },
  ])('keeps TLS to MariaDB and RabbitMQ and changes nothing else when $damage', async ({ requests }) => {
    operator?.kill();
    expect(await changesAfter(() => Promise.all(requests()).then(startOperator))).toEqual([]);
    const config = cloud.readSecret('c-neutron-config', 'neutron.conf');
    expect(config).toMatch(/^connection = .*\?ssl_ca=/m);
    expect(config).toMatch(/^transport_url = .*:5671/m);
  });
});
