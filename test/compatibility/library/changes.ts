/** Exercises the section "Order changes". */
import type { Hold, Lock } from 'openstack-operator';
import { expect } from 'vitest';
import { exercise, library } from './exercise.ts';
import { declareJob, declareServer, defineWiki, deploy, describeKind, stepOf, type Scope, type Spec } from './wiki.ts';

const { Builtin, conditionOf, defineKind, defineWorkflow, hasOutdatedImage } = library;
const upgradeNames = { name: 'Upgrade', description: 'Upgrades the servers.', activity: 'Upgrading' } as const;
const idle = { description: 'Nothing changes.', transitions: [{ guard: 'outdated', target: 'Updating' }] } as const;
const approval = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace: 'default', name: 'team-approval' } };
const freeze = { reason: 'Frozen', message: 'The wiki is frozen' };
const holdTag2: Hold<Spec> = ({ scope }) => (scope.cr.spec.tag === '2' ? freeze : undefined);

exercise(['withHold', 'Hold', 'stalled: true'], 'a hold postpones a change, and asks for a user', async () => {
  const hold: Hold<Spec> = (pending) => holdTag2(pending) && { ...freeze, stalled: true };
  const { readTag, setTag, team, waitForReady } = await deploy(defineWiki(library.withHold(declareServer(), hold)));
  await waitForReady();
  await setTag('2');
  expect([readTag(), conditionOf(team(), 'Deployed')?.status]).toEqual(['1', 'False']);
  expect(conditionOf(team(), 'Stalled')).toMatchObject({ status: 'True', reason: 'Frozen' });
  await setTag('3');
  expect(readTag()).toBe('3');
});

exercise(
  ['defineWorkflow', 'runs', 'holds', 'hasOutdatedImage', 'listComponentPods', 'scope.lookup'],
  'a workflow changes a resource only in the state that runs it, and not during a hold',
  async () => {
    const [front, back] = [declareServer('front'), declareServer('back')];
    const isApproved = (scope: Scope): boolean =>
      scope.lookup.get(Builtin.ConfigMap, approval.metadata)?.data?.['tag'] === scope.cr.spec.tag &&
      library.listComponentPods(scope, 'front').length === 1;
    const upgrade = defineWorkflow({
      ...upgradeNames,
      guards: { outdated: (scope: Scope) => hasOutdatedImage(scope, back), approved: isApproved },
      states: {
        Idle: idle,
        Updating: {
          description: 'The front restarts.',
          runs: [front],
          holds: { 'frozen tag': holdTag2 },
          transitions: [{ guard: 'approved', target: 'Finishing' }],
        },
        Finishing: { description: 'The back restarts.', runs: [back] },
      },
    });
    const record = library.objectResource<Spec>({ id: 'approval', type: Builtin.ConfigMap, desired: () => ({}) });
    const steps = { Deployed: stepOf(front, back, record) };
    const cluster = await deploy(defineKind(describeKind(), { version: 1, steps, workflows: [upgrade] }));
    const readTags = () => ['front', 'back'].map(cluster.readTag);
    await cluster.waitForReady();
    await cluster.setTag('2');
    expect(readTags()).toEqual(['1', '1']);
    await cluster.setTag('3');
    expect(readTags()).toEqual(['3', '1']);
    await cluster.admin.apply(Builtin.ConfigMap, { ...approval, data: { tag: '3' } });
    await cluster.waitForReady();
    expect(readTags()).toEqual(['3', '3']);
  },
);

exercise(['lock', 'Lock'], 'a workflow state waits for a step that holds the same lock', async () => {
  const lock: Lock<'upgrade' | 'backup'> = {
    kind: 'Wiki',
    modes: {
      upgrade: { activity: 'upgrade', waitsFor: ['backup'] },
      backup: { activity: 'backup', waitsFor: ['upgrade'] },
    },
  };
  const use = (mode: string) => ({ lock, mode, name: () => 'team' });
  const server = declareServer();
  const upgrade = defineWorkflow({
    ...upgradeNames,
    guards: { outdated: (scope: Scope) => hasOutdatedImage(scope, server) },
    states: { Idle: idle, Updating: { description: 'The server restarts.', runs: [server], lock: use('upgrade') } },
  });
  const dump = { ...stepOf(library.withHold(declareJob(), holdTag2)), lock: use('backup') };
  const { apply, clock, readTag, setTag, waitFor, waitForReady } = await deploy(
    defineKind(describeKind(), { version: 1, steps: { Deployed: stepOf(server) }, workflows: [upgrade] }),
    defineKind(describeKind('Dump'), { version: 1, steps: { Dumped: dump } }),
  );
  await waitForReady();
  await apply('Dump', 'nightly', { tag: '2' });
  await clock.advance(60_000);
  await setTag('5');
  expect(readTag()).toBe('1');
  await apply('Dump', 'nightly', { tag: '1' });
  await waitFor(() => readTag() === '5');
});

exercise(["order: 'sticky'"], 'only a sticky step changes while an earlier step is incomplete', async () => {
  const kind = defineKind(describeKind(), {
    version: 1,
    steps: {
      Migrated: stepOf(library.withHold(declareJob(), holdTag2)),
      Indexed: stepOf(declareServer('index')),
      Deployed: { ...stepOf(declareServer()), order: 'sticky' },
    },
  });
  const { readTag, setTag, waitForReady } = await deploy(kind);
  await waitForReady();
  await setTag('2');
  expect([readTag('index'), readTag()]).toEqual(['1', '2']);
});
