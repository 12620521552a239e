import { describe, expect, it } from 'vitest';
import { openStackOperator } from '../../machines/openstack/operator.ts';
import { isLoss, type Problem } from '../../machines/engine/status/problem.ts';
import { assessAvailability, groupCauses, listRootCauses, withAllOwnerProblems } from './problems.ts';
import { summarizeResource, type ResourceSummary } from './summary.ts';

const ref = (kind: string, name = 'x') => ({ kind, name });
const since = '2026-01-01T00:00:00Z';

function problem(reason: string, severity: Problem['severity'], fields: Partial<Problem> = {}): Problem {
  return { id: reason, reason, severity, subject: ref('Pod', reason), message: reason, since, ...fields };
}

const waitFor = (kind: string, fields: Partial<Problem> = {}): Problem =>
  problem('DependencyNotReady', 'Disrupted', { id: kind, subject: ref(kind), cause: ref(kind), ...fields });

/** Summarizes the resource `kind/x`. `Cloud/x` owns all others. */
function resource(kind: string, problems: Problem[] = [], isPaused = false): ResourceSummary {
  const type = { group: 'example.org', version: 'v1', kind, plural: kind, namespaced: true };
  const outline = { operator: openStackOperator, type, declaration: type, plan: {} };
  const conditions = Object.entries({
    Ready: problems.every(({ severity }) => severity === 'Warning'),
    Available: !problems.some(isLoss),
  }).map(([name, isTrue]) => ({ type: name, status: isTrue ? ('True' as const) : ('False' as const) }));
  const owner = { ...ref('Cloud'), apiVersion: 'example.org/v1', uid: 'u', controller: true };
  return summarizeResource(outline, {
    apiVersion: 'example.org/v1',
    kind,
    metadata: {
      name: 'x',
      namespace: 'ns',
      annotations: isPaused ? { [openStackOperator.annotations.paused]: 'true' } : {},
      ownerReferences: kind === 'Cloud' ? [] : [owner],
    },
    status: {
      problems,
      conditions: conditions.map((each) => ({ ...each, reason: 'R', message: '', lastTransitionTime: since })),
    },
  });
}

const describeCauses = (...resources: ResourceSummary[]): string[] =>
  listRootCauses(resources).map(
    ({ resource: { kind }, problem: { reason }, capabilities, affected }) =>
      `${kind} ${reason} [${capabilities.join()}] [${affected.map((each) => each.kind).join()}]`,
  );

const crash = problem('Crash', 'Failing', { capability: 'Glance' });
const readOnly = problem('ReadOnly', 'Failing', { subject: ref('MariaDB'), capability: 'Database' });
const cloud = resource('Cloud', [
  readOnly,
  { ...crash, resource: ref('Glance') },
  waitFor('Glance', { capability: 'Cloud' }),
]);

describe('listRootCauses', () => {
  it('names two unrelated faults once each', () => {
    const all = [cloud, resource('MariaDB'), resource('Glance', [crash]), resource('Nova', [waitFor('Glance')])];
    const expected = ['Glance Crash [Glance] [Cloud,Nova]', 'MariaDB ReadOnly [Database] [Cloud]'];
    expect(describeCauses(...all)).toEqual(expected);
    expect(describeCauses(...withAllOwnerProblems(all))).toEqual(expected);
  });

  it('uses the copies of the owner if its components are invisible', () => {
    expect(describeCauses(cloud)).toEqual(['Cloud ReadOnly [Database] []', 'Cloud Crash [Glance] []']);
  });

  it('ignores the copy of a problem that has ended', () => {
    expect(describeCauses(resource('Cloud', [{ ...crash, resource: ref('Glance') }]), resource('Glance'))).toEqual([]);
  });

  it('merges the reports about one node', () => {
    const node = ref('Node');
    const problems = [problem('Lost', 'Disrupted', { subject: node }), problem('Pod', 'Failing', { cause: node })];
    expect(describeCauses(resource('Nova', problems), resource('OVN', problems))).toEqual(['Nova Lost [] [OVN]']);
  });

  it.each([
    ['missing', []],
    ['healthy', [resource('MariaDB')]],
    ['paused', [resource('MariaDB', [problem('Rollout', 'Planned')], true)]],
  ])('reports one wait as the root if its cause is %s', (_, others) => {
    const waiting = ['Glance', 'Nova'].map((kind) => resource(kind, [waitFor('MariaDB')]));
    expect(describeCauses(...waiting, ...others).filter((line) => line.includes('Dependency'))).toEqual([
      'Glance DependencyNotReady [] [Nova]',
    ]);
  });

  it('does not explain a stall with planned downtime', () => {
    const restart = resource('MariaDB', [problem('Rollout', 'Planned', { capability: 'MariaDB' })]);
    expect(describeCauses(restart, resource('Nova', [waitFor('MariaDB')]))).toHaveLength(1);
    expect(describeCauses(restart, resource('Nova', [waitFor('MariaDB', { severity: 'Stalled' })]))).toHaveLength(2);
  });

  it('reports a cycle once', () => {
    const all = [resource('A', [waitFor('B')]), resource('B', [waitFor('A')]), resource('C', [waitFor('B')])];
    expect(describeCauses(...all)).toEqual(['A DependencyNotReady [] [B,C]']);
  });

  it('puts an outage before a fault without a lost capability, and changes and warnings last', () => {
    const all = [
      resource('A', [problem('Expired', 'Warning')]),
      resource('B', [problem('Rollout', 'Planned')]),
      resource('Backup', [problem('JobFailed', 'Stalled')]),
      resource('Glance', [crash]),
    ];
    expect(listRootCauses(all).map((each) => each.resource.kind)).toEqual(['Glance', 'Backup', 'B', 'A']);
  });
});

describe('the health of a resource', () => {
  it.each([
    [[problem('Expired', 'Warning')], false, 'done'],
    [[problem('Stopped', 'Warning', { capability: 'A' })], false, 'waiting'],
    [[problem('Silent', 'Unknown')], false, 'unknown'],
    [[waitFor('MariaDB')], false, 'waiting'],
    [[crash], true, 'failed'],
    [[crash, problem('Missing', 'Blocked')], false, 'actionRequired'],
    [[problem('Paused', 'Warning')], true, 'paused'],
  ])('with the problems %j and paused=%s is %s', (problems, isPaused, health) => {
    expect(resource('A', problems, isPaused).health).toBe(health);
  });

  it('includes the problems that its owner has found', () => {
    const [, database] = withAllOwnerProblems([cloud, resource('MariaDB')]);
    expect(database).toMatchObject({ health: 'failed', available: 'False', problems: [readOnly] });
  });
});

describe('a cloud', () => {
  it.each([
    [[], 'available', 0],
    [[readOnly], 'unavailable', 1],
    [[problem('Silent', 'Unknown', { capability: 'Cloud' })], 'unknown', 1],
  ])('with the problems %j is %s', (problems, availability, count) => {
    const resources = [resource('Cloud', problems), resource('MariaDB')];
    expect(assessAvailability(resources)).toBe(availability);
    expect(groupCauses(listRootCauses(resources)).problems).toHaveLength(count);
  });
});
