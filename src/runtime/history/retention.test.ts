import { hash } from 'node:crypto';
import { expect, it } from 'vitest';
import { buildRun } from '../../../test/support/runs.ts';
import { compressJson } from '../../kube/compressed-json.ts';
import { decodeRuns } from '../../machines/engine/status/run.ts';
import { appendEarlierRuns, limitRun } from './retention.ts';

const at = (seconds: number): string => new Date(seconds * 1000).toISOString();

/** Builds a run with `count` outages, whose messages cannot be compressed. */
function buildLargeRun(index: number, count: number) {
  const noise = (seed: number): string =>
    [1, 2].map((part) => hash('sha512', `${index} ${seed} ${part}`, 'base64')).join('');
  const seconds = Array.from({ length: count }, (_, position) => position * 10);
  const transitions = seconds.map((time) => ({ at: at(time), from: 'A', to: 'B', reason: noise(time) }));
  const disruptions = seconds.map((time) => {
    const cause = { kind: 'Pod', name: 'p', reason: 'X', message: noise(time + 1) };
    return { startTime: at(time), endTime: at(time + 5), available: false, cause };
  });
  return buildRun({ message: noise(-1), transitions, disruptions }, index);
}

it('keeps 50 large runs in 32 KiB by dropping the details of the oldest', () => {
  const encoded = appendEarlierRuns(
    undefined,
    Array.from({ length: 55 }, (_, index) => buildLargeRun(index, 6)),
  );
  const runs = decodeRuns(encoded);
  expect(encoded.length).toBeLessThanOrEqual(32_768);
  expect([runs.length, runs[0]?.id, runs[0]?.truncated]).toEqual([50, 6, true]);
  expect(runs.at(-1)).toEqual(buildLargeRun(54, 6));
});

it('limits the size of a long run without losing downtime', () => {
  const run = limitRun(buildLargeRun(0, 200));
  expect(JSON.stringify(run).length).toBeLessThanOrEqual(24_576);
  expect(run.disruptions[0]).toMatchObject({ startTime: at(0), endTime: at(1805), count: 181 });
  expect([run.truncated, run.transitions.at(-1)?.at]).toEqual([true, at(1990)]);
});

it.each(['not gzip', compressJson([{ id: 'a' }])])('continues the history after the damaged value %s', (damaged) => {
  expect(decodeRuns(appendEarlierRuns(damaged, [buildRun({})]))).toEqual([buildRun({})]);
});

it('keeps the ID and the manager of each revision of a run with many edits', () => {
  const changes = Array.from({ length: 20 }, (_, index) => ({
    time: at(index),
    id: `Example/e@${index}`,
    manager: `editor-${index}`,
    fields: [{ path: 'spec.replicas', action: 'changed' as const }],
  }));
  const kept = limitRun(buildRun({ changes })).changes;
  expect(kept).toMatchObject(changes.map(({ id, manager }) => ({ id, manager })));
  expect(kept.filter(({ fields }) => fields[0]?.path === 'spec.replicas')).toHaveLength(8);
});
