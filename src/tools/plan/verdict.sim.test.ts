import { describe, expect, it } from 'vitest';
import { observeHarm } from '../../../test/support/cluster-offers.ts';
import { computeGroup, defaultGroup, gatewayGroup, startSite } from '../../../test/support/site.ts';
import { conditionOf, isReady } from '../../../test/support/test-cluster.ts';
import { byTier, drawIndex } from '../../../test/support/tier.ts';
import type { Plan } from './schema.ts';

const withGateways = (fields: object) => ({ nodeGroups: [{ ...gatewayGroup, ...fields }, computeGroup, defaultGroup] });
const withCompute = (fields: object) => ({ nodeGroups: [gatewayGroup, { ...computeGroup, ...fields }, defaultGroup] });
const withPublic = (fields: object | null) => ({ endpoints: { public: fields } });
const mapping = (providerNetwork: string) => [{ providerNetwork, bridge: 'br-ex', interface: 'eth1' }];

/** Selectors with a typo in the value or the key, and selectors that match too few, too many or the wrong nodes. */
const listWrongSelectors = (role: string) =>
  [
    { role: role.slice(0, -1) },
    { rol: role },
    { role: `${role}s` },
    { role, rack: 'a' },
    { role, rack: 'c' },
    { rack: 'b' },
  ]
    .map((matchLabels): object => ({ matchLabels }))
    .concat({ matchExpressions: [{ key: 'role', operator: 'NotIn', values: [role] }] })
    .map((selector) => ({ selector }));

/** Plausible edits of the site's spec as merge patches, by subject. Some are harmless. */
const edits: Readonly<Record<string, readonly object[]>> = {
  nodeGroups: [
    ...listWrongSelectors('gateway').map(withGateways),
    ...listWrongSelectors('compute').map(withCompute),
    ...[{ roles: ['compute'] }, { roles: [] }, { name: 'edge' }, { networkMappings: mapping('vlans') }].map(
      withGateways,
    ),
    ...[{ roles: ['gateway'] }, { roles: [] }, { name: 'hv' }, { networkMappings: [] }].map(withCompute),
    withCompute({ resources: { novaCompute: { requests: { memory: '600Gi' } } } }),
    withCompute({ availabilityZone: 'east' }),
    { nodeGroups: [computeGroup, defaultGroup] },
    { nodeGroups: [gatewayGroup, defaultGroup] },
    { nodeGroups: [gatewayGroup, computeGroup] },
    { nodeGroups: null },
  ],
  storage: [
    { ceph: { fsid: '99999999-2222-4333-8444-555555555555' } },
    { ceph: { monitors: ['192.0.2.1'] } },
    { glance: { rbd: { pool: 'image' } } },
    { glance: { rbd: { secretName: 'absent' } } },
    { glance: { rbd: null } },
    { nova: { rbd: { pool: 'vm' } } },
    { nova: { rbd: null } },
    { cinder: { backends: [{ name: 'ceph', pool: 'volume' }] } },
    { cinder: { deletionPolicy: 'Retain' } },
    { cinder: null },
  ],
  endpoints: [
    { endpoints: null },
    withPublic(null),
    withPublic({ domains: ['example.org'] }),
    withPublic({ domains: ['example.org', 'exmaple.net'] }),
    withPublic({ domains: ['example.net', 'example.org'] }),
    withPublic({ scheme: 'http' }),
    withPublic({ ingress: { className: 'ngnix' } }),
    withPublic({ ingress: { waitForCertificate: true } }),
  ],
  networkPolicy: [
    ['10.1.0.0/16'],
    ['10.0.1.0/24'],
    ['10.0.2.0/24'],
    ['10.0.0.0/24'],
    ['10.0.1.0/32', '10.0.2.0/32'],
    ['10.0.1.0/24', '10.0.2.0/31'],
    ['10.0.0.0/16'],
    [],
    undefined,
  ].map((nodeCIDRs) => ({ networkPolicy: nodeCIDRs ? { nodeCIDRs } : null })),
  servers: [
    { mariadb: { resources: { requests: { memory: '511Gi' } } } },
    { rabbitmq: { nodeSelector: { role: 'contrl' } } },
    { rabbitmq: { replicas: 0 } },
    { placement: { replicas: 0 } },
    { placement: { replicas: 2 } },
    { ovnNetwork: { southboundDBReplicas: 0 } },
  ],
};

/** Returns each edit alone, and enough pairs of edits of different subjects. `TEST_SEED` selects them and their order. */
function listChanges(count: number): object[] {
  const shuffle = (patches: object[]): object[] =>
    patches
      .map((patch) => ({ patch, position: drawIndex(JSON.stringify(patch), 2 ** 30) }))
      .toSorted((a, b) => a.position - b.position)
      .map(({ patch }) => patch);
  const subjects = Object.values(edits);
  const pairs = subjects.flatMap((first, index) =>
    first.flatMap((a) => subjects.slice(index + 1).flatMap((second) => second.map((b) => ({ ...a, ...b })))),
  );
  return [...shuffle(subjects.flat()), ...shuffle(pairs)].slice(0, count);
}

const severity: Readonly<Record<Plan['result'], number>> = {
  NoChange: 0,
  Change: 1,
  Held: 1,
  Disruptive: 2,
  Breaks: 3,
};

describe('the verdict of a plan', () => {
  const changes = listChanges(byTier({ gate: 3, nightly: 40, onDemand: 200 }));

  it.each(changes.map((patch) => [JSON.stringify(patch), patch]))(
    'is not milder than the result of %s',
    async (_, patch) => {
      const site = await startSite();
      const plan = await site.plan(patch);
      const readHarm = observeHarm(site);
      await site.apply(patch);
      const { interrupted, lost, hasChanged } = readHarm();
      const actual = lost.length > 0 ? 3 : interrupted.length > 0 ? 2 : Number(hasChanged);
      const details = JSON.stringify({ result: plan.result, interrupted, lost, holds: plan.holds });

      expect(severity[plan.result], details).toBeGreaterThanOrEqual(actual);
      expect(plan.result === 'Breaks', details).toBe(lost.length > 0);
      expect(plan.holds.length === 0, conditionOf(site.controlPlane(), 'Ready')?.message).toBe(
        isReady(site.controlPlane()),
      );
      expect(lost.filter((each) => each.startsWith('data '))).toEqual([]);
    },
  );
});
