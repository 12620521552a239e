import { Builtin } from '../../../../src/kube/object.ts';
import { clusteredSpecByKind } from '../../../support/clustered-specs.ts';
import type { ScenarioAction, ScenarioCluster, WorkflowScenario } from '../scenario.ts';
import { whilePaused } from './rotation.ts';

const clusters = [
  { kind: 'MariaDB', workflow: 'Membership', statefulSet: 'mariadb' },
  { kind: 'RabbitMQ', workflow: 'Membership', statefulSet: 'rabbitmq' },
  { kind: 'OVNNetwork', workflow: 'NBMembership', statefulSet: 'nb-db' },
  { kind: 'OVNNetwork', workflow: 'SBMembership', statefulSet: 'sb-db' },
];

const statusOnlyMutants = Object.fromEntries(
  ['Idle → MemberDown', 'MemberDown → NoQuorum', 'Idle → WaitingToScale', 'Idle → Healthy'].flatMap((transition) =>
    ['removed', 'without its guard'].map((mutation) => [
      `${transition} ${mutation}`,
      'These states differ only in the reported health. None of them permits a change.',
    ]),
  ),
);

export const membershipScenarios: readonly WorkflowScenario[] = clusters.flatMap(({ kind, workflow, statefulSet }) => {
  const specWith = clusteredSpecByKind[kind]!;
  const scaleTo = (members: number) => (cluster: ScenarioCluster) => cluster.patch(kind, { spec: specWith(members) });
  const fail = (ordinals: string) => (cluster: ScenarioCluster) =>
    cluster.failPods(new RegExp(`${statefulSet}-[${ordinals}]$`), 'pod-not-ready');
  const update: ScenarioAction = (cluster) =>
    cluster.patch(kind, { spec: { tolerations: [{ key: 'example.com/dedicated', operator: 'Exists' }] } });
  /** Runs the actions at intervals of 15 minutes, which is enough for each change to complete. */
  const inTurn =
    (...actions: ScenarioAction[]): ScenarioAction =>
    (cluster) =>
      actions.forEach((action, index) => cluster.later(action, index * 900_000));
  const common = { kind, workflow, specs: { [kind]: specWith(3) } };
  return [
    {
      ...common,
      title: 'scale-down, scale-up and rolling update',
      start: inTurn(scaleTo(1), scaleTo(3), update),
      actions: { 'the scaling is reverted': scaleTo(3), 'a member fails': fail('0') },
      unreachable: { Idle: 'A cluster passes through this state, and cannot become a standalone server again.' },
      statusOnlyMutants,
    },
    {
      ...common,
      title: 'member failures, stop and restart',
      start: inTurn(fail('0'), fail('01'), scaleTo(0), scaleTo(3)),
    },
    {
      ...common,
      title: 'conversion of a standalone server',
      specs: {},
      start: scaleTo(3),
    },
    {
      ...common,
      title: 'first start of a cluster without a StatefulSet',
      specs: { [kind]: specWith(0) },
      start: whilePaused(kind, async (cluster) => {
        const live = cluster.list(Builtin.StatefulSet).find(({ metadata }) => metadata.name.endsWith(statefulSet))!;
        await cluster.admin.delete(Builtin.StatefulSet, live.metadata);
        await scaleTo(3)(cluster);
      }),
    },
  ];
});
