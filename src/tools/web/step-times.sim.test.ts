import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createReadyCluster, isReady, minimalControlPlane } from '../../../test/support/test-cluster.ts';
import { startTestWebServer, type TestWebServer } from '../../../test/support/web-server.ts';
import type { KubeObject } from '../../kube/object.ts';
import { getTransitionHistory, listRuns, type Run } from '../../machines/engine/status/run.ts';
import { kinds } from '../../machines/index.ts';
import { formatStepDuration } from '../diagnosis/duration.ts';
import { listReplayFrames } from '../diagnosis/history/replay.ts';
import { summarizeResource } from '../diagnosis/summary.ts';
import { getDiagram } from '../diagram/layout.ts';
import { buildResourceOverlay, currentMoment, pastMoment } from '../diagram/overlay.ts';
import { loopbackAuthenticator } from './access/access.ts';
import { buildWaterfall, durationOf, type TracedResource } from './waterfall.ts';

let resources: TracedResource[];
let now: number;
let pages: TestWebServer;

/** Adds a service whose migration fails twice, rolls back a failed upgrade, and pauses and resumes Keystone. */
beforeAll(async () => {
  const [kind, name, spec] = minimalControlPlane;
  const cloud = await createReadyCluster([[kind, name, { ...spec, release: '2026.1' }]], { delays: 'realistic' });
  const settle = async () => {
    await cloud.clock.advance(10_000);
    await cloud.waitFor(() => isReady(cloud.cr(kind, name)) && cloud.cr(kind, name)?.status?.workflows === undefined);
  };
  const { view } = await cloud.start();
  cloud.world.faults.inject('job-fail:cloud-barbican-db-sync,times=2');
  await cloud.patch(kind, name, { spec: { barbican: {} } });
  await settle();
  await cloud.clock.advance(200_000);
  cloud.world.faults.inject('job-fail:cloud-glance-db-sync');
  await cloud.patch(kind, name, { spec: { release: '2026.2' } });
  await cloud.waitFor(() => cloud.cr('Glance', 'cloud-glance')?.status?.run?.failedAttempts === 2);
  await cloud.patch(kind, name, { spec: { release: '2026.1' } });
  await settle();
  for (const paused of ['true', null]) {
    await cloud.patch('Barbican', 'cloud-barbican', {
      metadata: { annotations: { 'openstack.k8s.io/paused': paused } },
    });
    await cloud.clock.advance(10_000);
  }
  resources = kinds.flatMap((each) => cloud.world.api.store.list(each.type).map((cr) => ({ kind: each, cr })));
  now = cloud.clock.now();
  pages = await startTestWebServer(cloud, view, loopbackAuthenticator);
});
afterAll(() => pages.close());

async function getPage(tab: string): Promise<string> {
  return (await fetch(`${pages.url}/resources/OpenStackControlPlane/default/cloud/${tab}`)).text();
}

const get = (kind: string): TracedResource => resources.find(({ cr }) => cr.kind === kind)!;
const owner = () => get('OpenStackControlPlane');
const members = () => resources.filter((each) => each !== owner());
const findRun = (type: Run['type']): Run => listRuns(owner().cr).find((run) => run.type === type)!;
const listSpans = (run: Run, kind: string) =>
  buildWaterfall(owner(), members(), run, now).groups.find(({ cr }) => cr.kind === kind)?.spans ?? [];

/** Returns the time between the first transition into a state and the first one out of it, as the status has them. */
function recordedTimeIn(cr: KubeObject, state: string): number {
  const transitions = getTransitionHistory(cr);
  const start = state === 'Pending' ? listRuns(cr)[0]?.startTime : transitions.find(({ to }) => to === state)?.at;
  return Date.parse(transitions.find(({ from }) => from === state)?.at ?? '') - Date.parse(start ?? '');
}

function overlayOf({ kind, cr }: TracedResource, replayedState?: string) {
  const live = currentMoment(kind, cr, summarizeResource(kind, cr));
  const index = live.frames.findIndex(({ to }) => to === replayedState);
  return buildResourceOverlay(getDiagram(kind), index < 0 ? live : pastMoment(live, index));
}

it('gives each step its recorded duration in both timelines and in the diagram, also after a resume', () => {
  const compared = members().flatMap((member) => {
    const { kind, cr } = member;
    const own = buildWaterfall(member, [], listRuns(cr)[0]!, now).groups[0]?.spans ?? [];
    const ofOwner = listSpans(findRun(cr.kind === 'Barbican' ? 'Change' : 'Deployment'), cr.kind);
    const { states } = overlayOf(member);
    return kind.stepNames.map((step, index) => {
      const ms = recordedTimeIn(cr, kind.stepNames[index - 1] ?? 'Pending');
      const totals = [own, ofOwner].map((spans) =>
        spans.filter(({ state }) => state === step).reduce((sum, span) => sum + durationOf(span), 0),
      );
      const note = ms < 100 ? 'done' : `took ${formatStepDuration(ms)}`;
      return { shown: [cr.kind, step, ...totals, states?.[step]?.note], recorded: [cr.kind, step, ms, ms, note] };
    });
  });
  expect(compared.length).toBeGreaterThan(20);
  expect(compared.map(({ shown }) => shown)).toEqual(compared.map(({ recorded }) => recorded));
});

it('blames the step that failed when a service is added', () => {
  const run = findRun('Change');
  expect(buildWaterfall(owner(), members(), run, now).longest).toMatchObject({ state: 'DBSynced', failedAttempts: 2 });
  expect(listSpans(run, 'Barbican').map(({ state, hasFailed }) => [state, hasFailed])).toEqual([
    ['DBCreated', false],
    ['DBSynced', true],
    ['Deployed', false],
  ]);
});

describe('a failed upgrade that is rolled back', () => {
  it('marks the failed state as abandoned, and the arrow that starts the rollback as taken', () => {
    const { states, edges } = overlayOf(owner(), 'Upgrade.RollingBackKeystone');
    const keystoneMs = recordedTimeIn(owner().cr, 'Upgrade.UpgradingKeystone');
    expect(states).toMatchObject({
      'Upgrade.UpgradingKeystone': { health: 'done', note: `took ${formatStepDuration(keystoneMs)}` },
      'Upgrade.UpgradingGlance': { health: 'failed', note: 'abandoned' },
      'Upgrade.RollingBackGlance': { health: 'done' },
    });
    const taken = getDiagram(owner().kind).edges.filter(({ id }) => edges?.[id]?.mark === 'taken');
    expect(taken.map(({ label }) => label)).toContain('older release requested');
  });

  it('has the same failed step in the upgrade and in a period that begins after the step', () => {
    const { cr } = get('Glance');
    const startTime = getTransitionHistory(cr).find(({ to }) => to === 'Degraded')!.at;
    const upgrade = findRun('Upgrade');
    for (const run of [upgrade, { ...upgrade, startTime }]) {
      const span = listSpans(run, 'Glance').find(({ state }) => state === 'Upgrade.MigratingSchema')!;
      expect(span).toMatchObject({ failedAttempts: 2, isAbandoned: true });
      expect(durationOf(span)).toBe(recordedTimeIn(cr, 'Upgrade.MigratingSchema'));
    }
    expect(listSpans(upgrade, 'Keystone').filter(({ isAbandoned }) => isAbandoned)).toEqual([]);
  });

  it('explains the start of the rollback and the abandoned state in the inspector', async () => {
    const { key, reason } = listReplayFrames(owner().cr).find(({ to }) => to === 'Upgrade.RollingBackGlance')!;
    expect(await getPage(`machine?at=${key}`)).toMatch(new RegExp(`<dd>UpgradingGlance</dd>[^]*${reason}`));
    const page = await getPage(`machine?at=${key}&select=Upgrade.UpgradingGlance`);
    expect(page).toContain('Abandoned');
    expect(page).toContain(`<dd>${formatStepDuration(recordedTimeIn(owner().cr, 'Upgrade.UpgradingGlance'))}, from`);
  });

  it('gives a service that only waited the sum of its waits', async () => {
    const run = findRun('Upgrade');
    const waits = listRuns(get('Placement').cr).filter(({ startTime }) => startTime >= run.startTime);
    const total = waits.reduce(
      (sum, { startTime, endTime = '' }) => sum + Date.parse(endTime) - Date.parse(startTime),
      0,
    );
    const page = await getPage(`timeline?run=${run.id}`);
    expect(waits).toHaveLength(2);
    expect(/-Placement"[^]*?<span>([^<]*)<\/span>\s*<\/summary>/.exec(page)?.[1]).toBe(formatStepDuration(total));
  });
});
