import { describe, expect, it } from 'vitest';
import { findRootCause } from './root-cause.ts';
import type { ResourceSummary } from './summary.ts';

describe('findRootCause', () => {
  /**
   * Builds a resource summary for `key` (`Kind/name`). `blockedBy` is the `Kind/name` of the object that blocks it.
   * Without `blockedBy`, the resource is Ready.
   */
  const summary = (key: string, blockedBy?: string, reason = 'DependencyNotReady'): ResourceSummary => {
    const [kind = '', name = ''] = key.split('/');
    const [blockerKind = '', blockerName = ''] = blockedBy?.split('/') ?? [];
    const isReady = blockedBy === undefined;
    return {
      kind,
      name,
      namespace: 'ns',
      uid: key,
      health: isReady ? 'done' : 'waiting',
      state: 'Deployed',
      ready: isReady ? 'True' : 'False',
      available: isReady ? 'True' : 'False',
      reason: 'X',
      ...(isReady
        ? {}
        : {
            waitingFor: `${blockedBy} is not ready`,
            cause: { kind: blockerKind, name: blockerName, reason, since: '2026-01-01T00:00:00Z', needs: 'Dependency' },
          }),
      problems: [],
      stalled: false,
      paused: false,
      failures: 0,
      generation: 1,
      observedGeneration: 1,
    };
  };
  const { cause: _, ...withoutCause } = summary('Glance/old', 'Keystone/k');
  const all = [
    summary('Nova/n', 'Placement/p'),
    summary('Placement/p', 'Keystone/k'),
    summary('Keystone/k', 'Job/k-sync', 'JobFailed'),
    summary('Glance/late', 'Memcached/m'),
    summary('Memcached/m'),
    summary('Glance/a', 'Neutron/b', 'StillReferenced'),
    summary('Neutron/b', 'Glance/a'),
    summary('Glance/lost', 'MariaDB/none'),
    summary('RabbitMQ/r', 'RabbitMQ/r', 'InvalidSpec'),
    summary('Nova/r', 'RabbitMQ/r'),
    withoutCause,
  ];
  const findByKey = (key: string) => all.find((candidate) => `${candidate.kind}/${candidate.name}` === key);
  const rootCauseOf = (key: string) =>
    findRootCause(findByKey(key) as ResourceSummary, ({ kind, name }) => findByKey(`${kind}/${name}`));

  it('follows the chain to the last resource and reports its status', () => {
    expect(rootCauseOf('Nova/n')).toEqual({
      chain: [
        { kind: 'Placement', name: 'p' },
        { kind: 'Keystone', name: 'k' },
      ],
      health: 'waiting',
      message: 'Job/k-sync is not ready',
      object: { kind: 'Job', name: 'k-sync' },
      reason: 'JobFailed',
      since: '2026-01-01T00:00:00Z',
      needs: 'Dependency',
    });
  });

  it('omits the object if the problem is in the last resource itself', () => {
    expect(rootCauseOf('Nova/r')).toMatchObject({ chain: [{ kind: 'RabbitMQ', name: 'r' }], reason: 'InvalidSpec' });
    expect(rootCauseOf('Nova/r')).not.toHaveProperty('object');
  });

  it.each(['Keystone/k', 'Memcached/m', 'Glance/lost'])(
    'returns undefined for %s, which is not blocked by another existing resource',
    (key) => {
      expect(rootCauseOf(key)).toBeUndefined();
    },
  );

  it('does not parse the message of a status that has no cause', () =>
    expect(rootCauseOf('Glance/old')).toBeUndefined());

  it('does not follow a dependency that has since become Ready', () =>
    expect(rootCauseOf('Glance/late')).toBeUndefined());

  it('stops when resources wait for each other', () => {
    expect(rootCauseOf('Glance/a')?.chain).toEqual([{ kind: 'Neutron', name: 'b' }]);
  });
});
