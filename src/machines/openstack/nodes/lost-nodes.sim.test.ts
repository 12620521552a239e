import { expect, it, onTestFinished } from 'vitest';
import { backupSpec, confirmRestore, createBackupObjects } from '../../../../test/support/backup-cloud.ts';
import { networkNodeLabel, startComputeCluster } from '../../../../test/support/compute-cluster.ts';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { isSettled } from '../../engine/status/dependencies.ts';
import { isFault, isLoss, readProblems } from '../../engine/status/problem.ts';
import { recordAt } from '../../../tools/sandbox/json.ts';

const minuteMs = 60_000;
const [hypervisors, gateway] = [['n1', 'n2'], 'n3'];
const computeLabel = 'openstack.k8s.io/compute';
const nodeGroups = [
  {
    name: 'edge',
    selector: { matchLabels: { 'kubernetes.io/hostname': gateway } },
    roles: ['gateway'],
    networkMappings: [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'eth1' }],
  },
];

async function startCloud() {
  const cloud = await startComputeCluster({ nodeGroups }, [...hypervisors, gateway]);
  onTestFinished(cloud.stop);
  const { admin, clock, controlPlane } = cloud;
  const unlabel = (name: string, label: string) =>
    admin.mergePatch(Builtin.Node, { name }, { metadata: { labels: { [label]: null } } });
  await unlabel(gateway, computeLabel);
  await clock.advance(5 * minuteMs);
  const problems = () => readProblems(controlPlane()!);
  return {
    ...cloud,
    unlabel,
    problems,
    health: () => ['Ready', 'Available'].map((type) => conditionOf(controlPlane(), type)?.status),
    listRoots: () => problems().flatMap((each) => (each.cause ? [] : `${each.subject.name} ${each.severity}`)),
    listLosses: () => [...new Set(problems().flatMap((each) => (isLoss(each) ? each.capability : [])))],
  };
}
type Cloud = Awaited<ReturnType<typeof startCloud>>;

it('warns about one lost hypervisor, and is unavailable without the last one', { tags: 'gate' }, async () => {
  const { clock, cr, loseNode, health, listRoots, listLosses, problems } = await startCloud();
  expect(problems()).toEqual([]);
  const restoreFirst = loseNode('n1');
  await clock.advance(2 * minuteMs);
  expect([health(), listRoots()]).toEqual([['True', 'True'], ['n1 Warning']]);
  loseNode('n2');
  await clock.advance(2 * minuteMs);
  expect([health(), listLosses()]).toEqual([['False', 'False'], ['Compute nodes']]);
  expect(listRoots()).toEqual(['n1 Blocked', 'n2 Blocked']);
  expect(cr('Nova', 'c-nova')?.status?.state).toBe('Degraded');
  restoreFirst();
  await clock.advance(2 * minuteMs);
  expect([health(), listRoots()]).toEqual([['True', 'True'], ['n2 Warning']]);
});

it.each([
  ['its label is removed', ({ unlabel }: Cloud) => unlabel(gateway, networkNodeLabel)],
  ['its Node is deleted', ({ admin }: Cloud) => admin.delete(Builtin.Node, { name: gateway })],
])('is unavailable without its last gateway, until %s', async (_, remove) => {
  const cloud = await startCloud();
  const { clock, loseNode, health, listRoots, listLosses, problems } = cloud;
  loseNode(gateway);
  await clock.advance(2 * minuteMs);
  expect([health(), listRoots(), listLosses()]).toEqual([['False', 'False'], ['n3 Blocked'], ['Gateways of physnet1']]);
  await remove(cloud);
  await clock.advance(3 * minuteMs);
  expect(health()).toEqual(['True', 'True']);
  expect(problems().map(({ severity }) => severity)).toContain('Warning');
});

it('stays available while its last nodes are removed on purpose', async () => {
  const { clock, unlabel, health, problems } = await startCloud();
  for (const node of hypervisors) await unlabel(node, computeLabel);
  for (const node of [...hypervisors, gateway]) await unlabel(node, networkNodeLabel);
  expect(await clock.advanceUntil(() => health()[1] !== 'True', 10 * minuteMs)).toBe(false);
  expect(health()).toEqual(['True', 'True']);
  expect(problems().map(({ subject, severity }) => `${subject.kind} ${severity}`)).toEqual(
    expect.arrayContaining(['Nova Warning', 'OVNNetwork Warning']),
  );
});

it('names a crashing nova-compute as the only root cause of the lost capability', async () => {
  const { clock, world, problems, health } = await startCloud();
  world.faults.inject('pod-crash:c-nova-compute-node');
  await clock.advance(5 * minuteMs);
  expect(health()).toEqual(['False', 'False']);
  expect(problems().filter(({ cause }) => cause === undefined)).toMatchObject([
    { reason: 'CrashLoopBackOff', subject: { kind: 'Pod' }, capability: 'Compute nodes' },
  ]);
});

it('reports the restart of the only nova-compute as a planned loss', async () => {
  const { clock, unlabel, change, problems, listLosses, waitFor, health } = await startCloud();
  await unlabel('n2', computeLabel);
  await clock.advance(5 * minuteMs);
  const severities = new Set<string>();
  await change({ nova: { podLabels: { team: 'a' } } });
  await waitFor(() => listLosses().includes('Compute nodes'));
  await waitFor(() => {
    for (const { severity } of problems()) severities.add(severity);
    return health()[0] === 'True';
  });
  expect([...severities].filter((severity) => severity !== 'Warning')).toEqual(['Planned']);
});

it.each([
  ['all hypervisors are lost', ({ loseNode }: Cloud) => hypervisors.map(loseNode), 'False'],
  ['all gateways are lost', ({ loseNode }: Cloud) => loseNode(gateway), 'False'],
  [
    'the monitor is silent',
    ({ world }: Cloud) =>
      world.overridePodBehavior(({ metadata }) => metadata.labels?.[Label.component] === 'monitor', {
        neverReady: true,
      }),
    'Unknown',
  ],
])('rolls out an edit, and finishes a backup and a restore, while %s', async (_, inject, available) => {
  const cloud = await startCloud();
  const { admin, apply, change, clock, controlPlane, cr, health, typeOf, waitFor, world } = cloud;
  inject(cloud);
  await clock.advance(5 * minuteMs);
  expect(health()[1]).toBe(available);
  expect(conditionOf(cr('Neutron', 'c-neutron'), 'Available')?.status).toBe('True');

  const label = { podLabels: { team: 'a' } };
  // The OVN agents are not updated while most of their nodes are unreachable (ADR 20).
  const isMajorityLost = cloud.listLosses().includes('Compute nodes');
  await change({ ovnNetwork: { northdReplicas: 2, ...(!isMajorityLost && label) }, keystone: label, nova: label });
  const isRolledOut = (name: string) =>
    'team' in recordAt(cloud.get(Builtin.Deployment, name), 'spec', 'template', 'metadata', 'labels');
  await waitFor(() => ['c-keystone-api', 'c-nova-api'].every(isRolledOut) && isSettled(controlPlane()));
  expect(cloud.get(Builtin.Deployment, 'c-ovn-northd')?.status?.readyReplicas).toBe(2);

  await createBackupObjects(admin);
  await apply('OpenStackBackup', 'b', backupSpec);
  await waitFor(() => isReady(cr('OpenStackBackup', 'b')));
  await apply('OpenStackRestore', 'r', { controlPlaneRef: 'c', backupRef: 'b', privateKeySecretName: 'keys' });
  await confirmRestore(admin, typeOf('OpenStackRestore'), { namespace, name: 'r' });
  await waitFor(() => isReady(cr('OpenStackRestore', 'r')));
  await clock.advance(6 * minuteMs);
  expect(health()[1]).toBe(available);
  const others = ['Keystone', 'Neutron'].flatMap((kind) => world.api.store.list(typeOf(kind)));
  expect(others.flatMap(readProblems).filter(isFault)).toEqual([]);
});
