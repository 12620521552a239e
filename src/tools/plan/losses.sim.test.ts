// @module-tag data-safety
import { describe, expect, it } from 'vitest';
import { backupSpec, startCloud } from '../../../test/support/backup-cloud.ts';
import { observeHarm } from '../../../test/support/cluster-offers.ts';
import { computeGroup, defaultGroup, gatewayGroup, startSite } from '../../../test/support/site.ts';
import { conditionOf, createReadyCluster, isReady, namespace } from '../../../test/support/test-cluster.ts';
import { isGate } from '../../../test/support/tier.ts';
import { formatPlanAsText } from '../cli/commands/plan/format.ts';
import { kinds } from '../../machines/index.ts';
import { Annotation, defaultOperatorConfig, openStackOperator } from '../../machines/openstack/operator.ts';
import { readClusterCopy } from './cluster-copy.ts';
import type { Change } from './manifests.ts';
import { createPlan } from './plan.ts';
import { listLastingLosses, type Plan } from './schema.ts';

const typo = { ...gatewayGroup, selector: { matchLabels: { role: 'gatway' } } };
const approvalOf = ({ approvals }: Plan) => Object.fromEntries(approvals.map((each) => [each.annotation, each.value]));
const lossesOf = (plan: Plan) =>
  Object.fromEntries(listLastingLosses(plan).map(({ name, before, after }) => [name, [before, after]]));

describe('an edit that causes a lasting loss', () => {
  it(
    'is held if a selector matches no gateway, and is applied with the approval of its plan',
    { tags: 'gate' },
    async () => {
      const site = await startSite();
      const readHarm = observeHarm(site);
      const patch = { nodeGroups: [typo, computeGroup, defaultGroup] };
      const plan = await site.plan(patch);
      expect(plan).toMatchObject({ result: 'Held', workloads: [], capabilities: [] });
      expect(formatPlanAsText(plan, openStackOperator)).toMatch(/Needs approval: +Gateways of physnet1: 3 → 0/);

      await site.apply(patch);
      expect(readHarm()).toMatchObject({ interrupted: [], lost: [] });
      expect(conditionOf(site.controlPlane(), 'Stalled')).toMatchObject({ status: 'True', reason: 'ChangeHeld' });
      expect(site.controlPlane().status).toMatchObject({
        workflows: [{ name: 'Change', state: 'Held' }],
        machine: { revision: { isReady: true } },
        capabilities: expect.arrayContaining([{ name: 'Gateways of physnet1', type: 'Nodes', count: 3 }]),
      });

      await site.apply({}, approvalOf(plan));
      expect(readHarm().lost).toContain('gateway physnet1 1');
      expect(isReady(site.controlPlane())).toBe(true);
    },
  );

  it('deletes data only with an approval, which approves no later edit', { tags: 'gate' }, async () => {
    const site = await startSite();
    const hasCinder = () => site.cr('Cinder', 'c-cinder') !== undefined;
    const approval = approvalOf(await site.plan({ cinder: null }));
    expect((await site.plan({ cinder: null, placement: { replicas: 2 } }, approval)).result).toBe('Held');
    await site.apply({ cinder: null }, approval);
    expect(hasCinder()).toBe(false);

    await site.revert();
    const readHarm = observeHarm(site);
    await site.apply({ cinder: null }, approval);
    expect([hasCinder(), readHarm().lost]).toEqual([true, []]);
  });

  it.skipIf(isGate)('deletes no data without an approval if the status is lost at the same time', async () => {
    const site = await startSite();
    const readHarm = observeHarm(site);
    const [type, ref] = [site.typeOf('OpenStackControlPlane'), { namespace, name: 'c' }];
    await site.apply({}, { [Annotation.paused]: 'true' });
    await site.admin.mergePatch(type, ref, { status: null }, { subresource: 'status' });
    await site.apply({ cinder: null }, { [Annotation.paused]: 'false' });
    expect(site.controlPlane().status?.machine?.revision).toBeUndefined();
    expect(readHarm().lost).toEqual([]);
    const { reason, message = '' } = conditionOf(site.controlPlane(), 'Stalled') ?? {};
    expect(reason).toBe('ChangeHeld');

    await site.apply({}, { [Annotation.approveChange]: message.split('=').at(-1) ?? '' });
    expect([site.cr('Cinder', 'c-cinder'), isReady(site.controlPlane())]).toEqual([undefined, true]);
  });

  it.skipIf(isGate)('is held if a lower keep would delete backups, until it has the approval of its plan', async () => {
    const { admin, apply, clock, cr, names, patch, until } = await startCloud();
    const kind = 'OpenStackBackupSchedule';
    const plan = async (verb: Change['verb'], spec: object, annotations = {}) => {
      const options = { namespace, operatorNamespace: 'operator', settings: defaultOperatorConfig, time: clock.now() };
      const object = { apiVersion: cr(kind, 's')!.apiVersion, kind, metadata: { name: 's', annotations }, spec };
      return createPlan(kinds, { copy: await readClusterCopy(admin, kinds, options), changes: [{ verb, object }] });
    };
    await apply(kind, 's', { ...backupSpec, schedule: '*/10 * * * *' });
    await until(() => names('OpenStackBackup').filter((name) => isReady(cr('OpenStackBackup', name))).length === 2);
    await patch(kind, 's', { spec: { keep: 2 } });
    await clock.advance(10_000);
    expect(isReady(cr(kind, 's'))).toBe(true);
    expect((await plan('delete', {})).deletedData).toEqual([]);

    const { result, approvals } = await plan('patch', { keep: 1 });
    expect([result, approvals]).toMatchObject(['Held', [{ losses: ['Stored backups: 2 → 1'] }]]);
    const annotations = { [Annotation.approveChange]: approvals[0]?.value };
    expect(await plan('patch', { keep: 1 }, annotations)).toMatchObject({
      result: 'Breaks',
      deletedData: [{ resource: `${kind}/s` }],
    });

    const earlier = names('OpenStackBackup');
    await patch(kind, 's', { spec: { keep: 1 } });
    await until(() => !names('OpenStackBackup').includes(earlier[0]!));
    expect(names('OpenStackBackup').map((name) => cr('OpenStackBackup', name)?.['spec'])).toMatchObject([
      { keep: 7 },
      { keep: 2 },
    ]);
    expect(conditionOf(cr(kind, 's'), 'Stalled')).toMatchObject({ status: 'True', reason: 'ChangeHeld' });
    await patch(kind, 's', { metadata: { annotations } });
    await until(() => isReady(cr(kind, 's')) && names('OpenStackBackup').length === 1);
  });

  it.skipIf(isGate)('is not held if the removed service retains its data, or if nodes have failed', async () => {
    const site = await startSite();
    for (const node of ['gw0', 'gw1', 'gw2']) site.world.faults.inject(`node-lost:${node}`);
    await site.apply({ cinder: { deletionPolicy: 'Retain' } });
    await site.apply({ cinder: null });
    expect(site.cr('Cinder', 'c-cinder')).toBeUndefined();
    expect(site.controlPlane().status?.capabilities).toEqual(
      expect.arrayContaining([
        { name: 'Gateways of physnet1', type: 'Nodes', count: 0 },
        expect.objectContaining({ name: 'Stored data', members: expect.arrayContaining(['Cinder']) }),
      ]),
    );
  });
});

describe.skipIf(isGate)('a plan of the site', () => {
  const tooLarge = { mariadb: { resources: { requests: { memory: '511Gi' } } } };

  it.each([
    [{ endpoints: null }, {}, 'Breaks', { 'Public URLs': [12, 0] }],
    [{ networkPolicy: { nodeCIDRs: ['10.1.0.0/16'] } }, {}, 'Held', {}],
    [
      { networkPolicy: { nodeCIDRs: ['10.0.1.0/24'] } },
      {},
      'Breaks',
      { 'Nodes that the network policy admits': [6, 3] },
    ],
    [tooLarge, {}, 'Held', {}],
    [tooLarge, { [Annotation.skipChecks]: 'scheduling' }, 'Breaks', { MariaDB: [1, 0], 'Keystone API': [1, 0] }],
  ])('of %j with the annotations %j has the result %s', async (patch, annotations, result, losses) => {
    const plan = await (await startSite()).plan(patch, annotations);
    expect([plan.result, lossesOf(plan)]).toMatchObject([result, losses]);
  });

  it('separates an interruption from a loss', async () => {
    const plan = await (await startSite()).plan({ mariadb: { podLabels: { team: 'a' } } });
    expect(plan.result).toBe('Disruptive');
    expect(plan.capabilities).toContainEqual(
      expect.objectContaining({ name: 'Keystone API', before: 1, during: 0, after: 1 }),
    );
  });

  it('is held by an earlier crash only if that crash delays the change', async () => {
    const site = await startSite();
    site.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-keystone-api'), { crash: true });
    await site.settle();
    expect(await site.plan({ placement: { replicas: 2 } })).toMatchObject({
      result: 'Change',
      workloads: [{ action: 'scale' }],
      warnings: expect.arrayContaining([expect.stringContaining('Keystone/c-keystone is not Ready')]),
    });
    expect((await site.plan({ heat: {} })).result).toBe('Held');
  });
});

it.skipIf(isGate)(
  'continues an edit after a step that restarts no Pod, without waiting for the deadline of the monitor',
  async () => {
    const site = await startSite();
    expect((await site.plan({ ceph: { monitors: ['192.0.2.1'] } })).holds).toEqual([]);
  },
);

it.skipIf(isGate)('names the lost compute nodes if a selector swaps two equal racks of a large cloud', async () => {
  const labels = {
    'openstack.k8s.io/network': `${namespace}.c-ovn`,
    'openstack.k8s.io/compute': `${namespace}.c-nova`,
  };
  const listNames = (rack: string) => Array.from({ length: 17 }, (_, index) => `${rack}${index + 10}`);
  const nodes = ['a', 'b'].flatMap((rack) => listNames(rack).map((name) => ({ name, labels: { ...labels, rack } })));
  const selecting = (rack: string) => ({
    nodeGroups: [{ name: 'compute', selector: { matchLabels: { rack } }, roles: ['compute'] }, defaultGroup],
  });
  const [kind, settings] = ['OpenStackControlPlane', { ...defaultOperatorConfig, allowPrivileged: true }];
  const { admin, clock, cr } = await createReadyCluster([[kind, 'c', { ovnNetwork: {}, ...selecting('a') }]], {
    nodes,
    settings,
    namespaceLabels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
  });
  const { apiVersion, status } = cr(kind, 'c')!;
  expect(status?.capabilities).toContainEqual({ name: 'Compute nodes', type: 'Nodes', count: 17 });

  const copy = await readClusterCopy(admin, kinds, {
    namespace,
    operatorNamespace: 'operator',
    settings,
    time: clock.now(),
  });
  const object = { apiVersion, kind, metadata: { name: 'c' }, spec: selecting('b') };
  const plan = await createPlan(kinds, { copy, changes: [{ verb: 'patch', object }] });
  expect(listLastingLosses(plan)).toMatchObject([
    { name: 'Compute nodes', before: 17, after: 17, lost: listNames('a') },
  ]);
});
