import { describe, expect, it } from 'vitest';
import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { kinds } from '../../machines/index.ts';
import {
  matchesFilter,
  paginateSummaries,
  getStatusMessage,
  sortSummaries,
  summarizeResource,
  type ResourceSummary,
} from './summary.ts';
import { formatResourceKey } from './keys.ts';

const keystone = kinds.find(({ declaration }) => declaration.kind === 'Keystone') as KindDefinition;

function summary(status: object | undefined, metadata: object = {}): ResourceSummary {
  return summarizeResource(keystone, {
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'Keystone',
    metadata: { name: 'k', namespace: 'ns', generation: 2, ...metadata },
    ...(status && { status }),
  });
}

const machine = { version: 1, value: { Provisioning: 'DBCreated' }, since: '2026-01-01T00:00:00.000Z' };
const ready = (status: string, reason: string) => ({ type: 'Ready', status, reason });
const cause = (needs: string) => ({ kind: 'Pod', name: 'p', reason: 'r', since: '2026-01-01T00:00:00Z', needs });

describe('summarizeResource', () => {
  it('shows a failure that has become a warning neither as Ready nor as in progress', () => {
    const subject = { kind: 'Job', name: 'j' };
    const problems = [
      { id: 'j', reason: 'JobFailed', severity: 'Warning', subject, message: '', since: machine.since },
    ];
    const status = { conditions: [ready('False', 'JobFailed')], machine, problems };
    expect(summary(status)).toMatchObject({ health: 'waiting', problems });
  });

  it.each([
    ['done', { conditions: [ready('True', 'Ready')], machine: { ...machine, value: { Provisioning: 'Ready' } } }, {}],
    ['active', { conditions: [ready('False', 'JobRunning')], machine }, {}],
    ['active', undefined, {}],
    ['failed', { conditions: [ready('False', 'ImagePullBackOff')], cause: cause('Retry'), machine }, {}],
    ['failed', { conditions: [ready('False', 'ErrImagePull')], cause: cause('Retry'), machine }, {}],
    ['waiting', { conditions: [ready('False', 'DependencyNotReady')], cause: cause('Dependency'), machine }, {}],
    ['waiting', { conditions: [ready('False', 'NotReady')], cause: cause('Dependency'), machine }, {}],
    [
      'waiting',
      { cause: cause('Dependency'), machine: { ...machine, value: { Provisioning: 'Deleting.Requested' } } },
      {},
    ],
    [
      'failed',
      {
        conditions: [ready('False', 'JobFailed')],
        machine: { ...machine, attempts: { 'db-sync': { key: 'x', failures: 3 } } },
      },
      {},
    ],
    [
      'actionRequired',
      { conditions: [ready('False', 'InvalidSpec'), { type: 'Stalled', status: 'True', reason: 'InvalidSpec' }] },
      {},
    ],
    [
      'paused',
      { conditions: [ready('False', 'Paused')], machine },
      { annotations: { 'openstack.k8s.io/paused': 'true' } },
    ],
  ])('reports the health %s', (health, status, metadata) => {
    expect(summary(status, metadata).health).toBe(health);
  });

  it.each([
    ['Pending', { state: 'DBSynced' }, 'active'],
    ['Pending', { state: 'Paused' }, 'waiting'],
    ['Degraded', { state: 'Degraded' }, 'failed'],
    ['Degraded', { state: 'Degraded', name: 'other' }, 'waiting'],
  ])('in the state %s with the component %j, reports the health %s', (Provisioning, component, health) => {
    const ref = { kind: 'Glance', name: 'g' };
    const services = [{ ...ref, ...component }];
    const status = { state: Provisioning, cause: { ...cause('Dependency'), ...ref }, services };
    expect(summary({ ...status, machine: { ...machine, value: { Provisioning } } }).health).toBe(health);
  });

  it('copies the status fields and tolerates an empty or malformed status', () => {
    const attempts = { 'db-sync': { key: 'x', failures: 3 } };
    const full = {
      observedGeneration: 1,
      waitingFor: 'Job/x failed',
      conditions: [ready('False', 'JobFailed')],
      machine: { ...machine, attempts, retryAt: '2026-01-01T00:01:00.000Z' },
    };
    expect(summary(full)).toMatchObject({
      state: 'DBCreated',
      waitingFor: 'Job/x failed',
      failures: 3,
      retryAt: '2026-01-01T00:01:00.000Z',
      generation: 2,
      observedGeneration: 1,
    });
    expect(summary({})).toMatchObject({ state: 'Pending', ready: 'Unknown', failures: 0, observedGeneration: 0 });
    expect(summary({ conditions: 'x', machine: 7, waitingFor: 5 })).not.toHaveProperty('waitingFor');
  });
});

describe('a status that the operator has not updated', () => {
  const createdAt = '2026-01-01T00:00:00Z';
  const [soon, late] = [Date.parse(createdAt) + 5000, Date.parse(createdAt) + 60_000];
  const summarizeAt = (status: object | undefined, now: number, metadata: object = {}) =>
    summarizeResource(
      keystone,
      {
        apiVersion: 'openstack.k8s.io/v1alpha1',
        kind: 'Keystone',
        metadata: { name: 'k', namespace: 'ns', generation: 2, creationTimestamp: createdAt, ...metadata },
        ...(status && { status }),
      },
      now,
    );
  const readyStatus = (observedGeneration: number) => ({
    observedGeneration,
    conditions: [ready('True', 'Ready')],
    machine: { ...machine, value: { Provisioning: 'Ready' } },
  });
  const managedFields = [
    { manager: 'operator', operation: 'Update', subresource: 'status', time: createdAt, fieldsV1: { 'f:status': {} } },
    { manager: 'kubectl-edit', operation: 'Update', time: createdAt, fieldsV1: { 'f:spec': {} } },
  ];

  it.each([
    ['is new', undefined, soon, 'active'],
    ['was never reconciled', undefined, late, 'unknown'],
    ['has only the default status from the CRD', { observedGeneration: -1 }, late, 'unknown'],
    ['was just changed', readyStatus(1), soon, 'done'],
    ['was changed and not reconciled since', readyStatus(1), late, 'unknown'],
    ['is unchanged since the last reconcile', readyStatus(2), late, 'done'],
  ])('determines the health of a resource that %s', (_, status, now, health) => {
    expect(summarizeAt(status, now, { managedFields }).health).toBe(health);
  });

  it('does not report a cached resource as Ready forever if its spec change is never reconciled', () => {
    const kind = kinds.find(({ type }) => type.kind === 'Keystone')!;
    const cached = {
      apiVersion: 'v1',
      kind: 'Keystone',
      metadata: { name: 'k', generation: 2 },
      status: readyStatus(1),
    };
    expect([0, 15_000, 15_001].map((ms) => summarizeResource(kind, cached as KubeObject, late + ms).health)).toEqual([
      'done',
      'done',
      'unknown',
    ]);
  });

  it('has different messages for an unreconciled change and a resource that was never reconciled', () => {
    const [changed, neverReconciled] = [
      summarizeAt(readyStatus(1), late, { managedFields }),
      summarizeAt(undefined, late),
    ].map(getStatusMessage);
    expect(new Set([changed, neverReconciled, '']).size).toBe(3);
  });
});

describe('resource lists', () => {
  const summaries = ['b', 'a', 'c'].flatMap((name) =>
    (['Keystone', 'MariaDB'] as const).map((kind): ResourceSummary => ({
      ...summary(undefined, { name }),
      kind,
      waitingFor: `Job/${name}-db-sync is running`,
      cause: { ...cause('Wait'), kind: 'Job', name: `${name}-db-sync`, needs: 'Wait' },
    })),
  );

  it('are sorted by kind, namespace and name', () => {
    expect(sortSummaries(kinds, summaries).map(({ kind, name }) => `${kind}/${name}`)).toEqual([
      'MariaDB/a',
      'MariaDB/b',
      'MariaDB/c',
      'Keystone/a',
      'Keystone/b',
      'Keystone/c',
    ]);
  });

  it('do not restart at the first page if the last resource of the previous page was deleted', () => {
    const all = sortSummaries(kinds, summaries);
    const { next } = paginateSummaries(kinds, all, 2, undefined);
    expect(paginateSummaries(kinds, all.toSpliced(1, 1), 2, next).items).toEqual(all.slice(2, 4));
  });

  it('are paginated so that each resource appears once', () => {
    const all = sortSummaries(kinds, summaries);
    const pagedKeys: string[] = [];
    for (let after: string | undefined, hasMore = true; hasMore;) {
      const { items, next, remaining } = paginateSummaries(kinds, all, 4, after);
      pagedKeys.push(...items.map(formatResourceKey));
      expect(remaining).toBe(all.length - pagedKeys.length);
      hasMore = next !== undefined;
      after = next;
    }
    expect(pagedKeys).toEqual(all.map(formatResourceKey));
  });

  it.each([
    [{ kind: 'keystone' }, 3],
    [{ namespace: 'other' }, 0],
    [{ state: 'Pending' }, 6],
    [{ health: 'active' }, 6],
    [{ waitingOn: 'Job/a-db-sync' }, 2],
    [{ waitingOn: 'Job/a-db' }, 0],
    [{ q: 'KEYSTONE db-sync' }, 3],
    [{ q: 'nothing' }, 0],
    [{ kind: 'Keystone', q: '/ns/b' }, 1],
  ] as const)('filtered by %j contain %i resources', (filter, count) => {
    expect(summaries.filter((item) => matchesFilter(item, filter))).toHaveLength(count);
  });

  it('match nested states when filtered by the parent state', () => {
    const deleting = { ...summary(undefined), state: 'Deleting.Stopped' };
    expect(matchesFilter(deleting, { state: 'Deleting' })).toBe(true);
    expect(matchesFilter(deleting, { state: 'Deleting.Stopped' })).toBe(true);
    expect(matchesFilter(deleting, { state: 'Del' })).toBe(false);
  });
});
