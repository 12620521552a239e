import { execFileSync } from 'node:child_process';
import { beforeAll, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import { recordResourceLifecycles, type LifecycleStage, type LifecycleSnapshot } from './lives.ts';
import { toolPath } from '../support/tools.ts';

/**
 * What befalls a resource of any kind, and what has to be said of it from then on, by its state. It was written by what
 * it means to who waits:
 *
 *   Current       all is there as it is asked for now
 *   InProgress    it is not yet, and nothing has to be mended for it
 *   Failed        it will not be before somebody mends something
 *   Terminating   it goes
 */
function expectedResults(states: readonly string[]): Readonly<Record<LifecycleStage, readonly string[]>> {
  return {
    'it is made, and no operator runs': ['none: InProgress'],
    'an operator runs': [...states.map((state) => `${state}: InProgress`), 'Ready: Current'],
    'its spec is changed, and no operator runs': ['Ready: InProgress'],
    'an operator runs again': ['Degraded: InProgress', 'Ready: Current'],
    'its Pods do not answer': ['Degraded: InProgress'],
    'it is paused': ['Paused: InProgress'],
    'its Pods answer again': ['Paused: Current'],
    'its spec is changed while it is paused': ['Paused: InProgress'],
    'it is paused no more': ['Degraded: InProgress', 'Ready: Current'],
    'its Pods are gone, and no quota has room for others': ['Degraded: InProgress', 'Degraded: Failed'],
    'there is room': ['Degraded: InProgress', 'Ready: Current'],
    'its spec has what only a later operator knows': ['Ready: InProgress', 'Degraded: Failed'],
    'its spec is corrected': ['Degraded: InProgress', 'Ready: Current'],
    'it is deleted': ['Ready: Terminating', 'Deleting: Terminating'],
  };
}

let snapshots: readonly LifecycleSnapshot[];
let results: readonly KstatusResult[];

beforeAll(async () => {
  snapshots = await recordResourceLifecycles();
  results = kstatusOf(snapshots.map(({ object }) => object));
});

describe('kstatus, by which Flux and others wait, says what is meant', () => {
  it.each(kinds.map(({ type, stepNames }) => ({ kind: type.kind, stepNames })))(
    'of $kind, whatever befalls it, and in each of its states',
    ({ kind, stepNames }) => {
      const actual: Partial<Record<LifecycleStage, string[]>> = {};
      let last = '';
      snapshots.forEach(({ stage, object }, index) => {
        if (object.kind !== kind) return;
        const { state = 'none' } = object['status'] as { state?: string };
        const line = `${state}: ${results[index]?.status}`;
        if (line !== last) (actual[stage] ??= []).push(line);
        last = line;
      });
      // A Pod that is quick is there before anybody looks on its way.
      if (actual['there is room']?.length === 1) actual['there is room'].unshift('Degraded: InProgress');
      // With the last step it is Ready at once; a new cloud has no networks that would have to be put back, nor a way in.
      const skippedStates = ['Neutron DBSynced', 'OpenStackControlPlane CoreServicesReady'];
      const visibleStates = stepNames.slice(0, -1).filter((step) => !skippedStates.includes(`${kind} ${step}`));
      expect(actual).toEqual(expectedResults(['Pending', ...visibleStates]));
    },
  );

  it('tells whoever waits in vain what is to be mended, or which resource says it', () => {
    const messages = results.flatMap(({ status, message }) => (status === 'Failed' ? [message] : []));
    expect(messages.filter((text) => !/exceeded quota|"fromLater"|^\w+\/cloud-\w+\b.*\bDegraded\b/.test(text))).toEqual(
      [],
    );
  });
});

interface KstatusResult {
  readonly status: string;
  readonly message: string;
}

function kstatusOf(objects: readonly KubeObject[]): KstatusResult[] {
  const kstatusPath = toolPath('kstatus');
  const input = objects.map((object) => `${JSON.stringify(object)}\n`).join('');
  const lines = execFileSync(kstatusPath, { encoding: 'utf8', input, maxBuffer: 2 ** 26 })
    .trim()
    .split('\n');
  return lines.map((line) => JSON.parse(line) as KstatusResult);
}
