import { execFileSync } from 'node:child_process';
import { beforeAll, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../src/kube/object.ts';
import { cloudKinds } from '../../src/machines/index.ts';
import { recordResourceLifecycles, type LifecycleStage, type LifecycleSnapshot } from './lifecycle.ts';
import { toolPath } from '../support/tools.ts';

/**
 * Returns the expected sequence of `state: kstatus` pairs for each lifecycle stage. The expectations follow from what
 * each status means to a waiting client:
 *
 * - Current: the resource matches its current spec.
 * - InProgress: it does not match yet, and no intervention is needed.
 * - Failed: it cannot match without manual intervention.
 * - Terminating: it is being deleted.
 */
function expectedResults(
  states: readonly string[],
  isService: boolean,
): Readonly<Record<LifecycleStage, readonly string[]>> {
  return {
    'it is created while the operator is down': ['none: InProgress'],
    'the operator starts': [...states.map((state) => `${state}: InProgress`), 'Ready: Current'],
    'its spec is changed while the operator is down': ['Ready: InProgress'],
    'the operator restarts': ['Progressing: InProgress', 'Ready: Current'],
    'its Pods become unready': ['Degraded: InProgress'],
    'it is paused': ['Paused: InProgress'],
    'its Pods recover': ['Paused: Current'],
    'its spec is changed while it is paused': ['Paused: InProgress'],
    // A service first sees a dependency that is outdated and still reports Paused, which needs user action.
    'it is resumed': [...(isService ? ['Degraded: InProgress'] : []), 'Progressing: InProgress', 'Ready: Current'],
    'its Pods are deleted while the quota is exhausted': ['Degraded: InProgress', 'Degraded: Failed'],
    'the quota is raised': ['Degraded: InProgress', 'Ready: Current'],
    'its spec has a field from a newer operator': ['Ready: InProgress', 'Degraded: Failed'],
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

describe('kstatus, which Flux and other tools use to wait for resources', () => {
  it.each(cloudKinds.map(({ type, stepNames }) => ({ kind: type.kind, stepNames })))(
    'computes the expected status of $kind in every lifecycle stage and state',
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
      // Add the `Degraded` state to the results if it was skipped. A Pod that starts quickly can be ready before the
      // operator observes that state.
      if (actual['the quota is raised']?.length === 1) actual['the quota is raised'].unshift('Degraded: InProgress');
      // Exclude the states that a client never sees. The last provisioning step leads directly to Ready. A new control
      // plane also passes straight through the two states below. It has no networks to restore and no public endpoints.
      const skippedStates = ['Neutron DBSynced', 'OpenStackControlPlane CoreServicesReady'];
      // A service with an application credential registers in Keystone before its Pods can start.
      if (kind !== 'Keystone' && stepNames.includes('DBSynced')) skippedStates.push(`${kind} Deployed`);
      const visibleStates = stepNames.slice(0, -1).filter((step) => !skippedStates.includes(`${kind} ${step}`));
      const isService = kind === 'Horizon' || stepNames.includes('DBSynced');
      expect(actual).toEqual(expectedResults(['Pending', ...visibleStates], isService));
    },
  );

  it('includes the cause or the failing resource in every Failed message', () => {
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
