/** Compares a plan with what a real cluster then does. It shares no code with the planner. */
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import type { StoredResource } from '../../src/machines/engine/status/stored-status.ts';
import { kinds } from '../../src/machines/index.ts';
import type { Plan } from '../../src/tools/plan/schema.ts';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/kubeconfig.ts';
import { systemClock as clock } from '../../src/runtime/system.ts';
import { conditionOf, isReady } from './test-cluster.ts';

/** The name of a scheduled backup contains the minute of its start. */
const withoutTime = (name: string): string => name.replace(/-\d{12}/, '');
const nameOf = ({ kind, metadata }: KubeObject): string => `${kind}/${metadata.name}`;
const sorted = (names: Iterable<string>): string[] => [...new Set(Array.from(names, withoutTime))].toSorted();

/**
 * Calls `apply`, and waits until the namespace is Ready or reports the predicted holds. Asserts that the Jobs, the
 * restarted workloads and the holds equal the plan, and that the plan named every API that became unavailable.
 */
export async function expectPlanToComeTrue(
  kubeconfig: string,
  plan: Plan,
  apply: () => unknown,
  timeoutSeconds: number,
): Promise<void> {
  const { namespace } = plan;
  const client = new HttpKubeClient(await loadKubeConfig({ clock, kubeconfig }), { fieldManager: 'test', clock });
  const objects = new Map<string, StoredResource>();
  const [jobs, started, stopped, unavailable] = [
    new Set<string>(),
    new Set<string>(),
    new Set<string>(),
    new Set<string>(),
  ];
  const stop = new AbortController();
  const watches: Promise<void>[] = [];
  let events = 0;
  for (const type of [Builtin.Job, Builtin.Pod, ...kinds.map((kind) => kind.type)]) {
    const { items, metadata } = await client.list<KubeObject>(type, { namespace });
    for (const item of items) objects.set(nameOf(item), item);
    const hasApi = kinds.some((kind) => kind.type === type && kind.plan.api !== undefined);
    const record = (change: string, object: KubeObject): void => {
      const name = nameOf(object);
      const { kind: ownerKind = 'Job', name: owner = '' } = object.metadata.ownerReferences?.[0] ?? {};
      const workload =
        ownerKind === 'ReplicaSet' ? `Deployment/${owner.replace(/-\w+$/, '')}` : `${ownerKind}/${owner}`;
      const original = items.find((item) => item.metadata.uid === object.metadata.uid);
      if (type === Builtin.Job && change === 'ADDED') jobs.add(name);
      if (type === Builtin.Pod && ownerKind !== 'Job' && change === 'ADDED') started.add(workload);
      if (type === Builtin.Pod && original && change === 'DELETED') stopped.add(workload);
      if (
        hasApi &&
        conditionOf(original, 'Available')?.status === 'True' &&
        conditionOf(object, 'Available')?.status === 'False'
      )
        unavailable.add(name);
      if (change === 'DELETED') objects.delete(name);
      else objects.set(name, object);
      events++;
    };
    const watch = async (): Promise<void> => {
      let { resourceVersion } = metadata;
      while (!stop.signal.aborted)
        for await (const event of client.watch<KubeObject>(type, { namespace, resourceVersion, signal: stop.signal })) {
          resourceVersion = event.type === 'BOOKMARK' ? event.resourceVersion : event.object.metadata.resourceVersion!;
          if (event.type !== 'BOOKMARK') record(event.type, event.object);
        }
    };
    watches.push(watch());
  }

  const listPending = (): string[] =>
    [...objects].flatMap(([name, object]) => {
      const { kind, metadata, status } = object;
      const { reason, message } = conditionOf(object, 'Ready') ?? {};
      const hold = plan.holds.find(({ resource }) => resource === name);
      const isWaiting = plan.holds.length > 0 && status?.cause?.needs === 'Dependency';
      const isExpected = hold
        ? hold.reason === reason && hold.message === message
        : isWaiting || (isReady(object) && !status?.workflows);
      const isDone =
        kind === 'Pod'
          ? isReady(object) || status?.['phase'] === 'Succeeded'
          : kind === 'Job' || (status?.observedGeneration === metadata.generation && isExpected);
      return isDone && metadata.deletionTimestamp === undefined ? [] : `${name}: ${reason}: ${message}`;
    });
  const observe = () => ({
    pending: listPending(),
    jobs: sorted(jobs),
    restarts: sorted([...stopped].filter((name) => started.has(name))),
  });
  const predicted = {
    pending: [],
    jobs: sorted(plan.jobs.map(({ object }) => object)),
    restarts: sorted(plan.workloads.flatMap(({ action, object }) => (action === 'restart' ? object : []))),
  };
  const hasAllPredicted = (): boolean => {
    const actual = observe();
    return (
      actual.pending.length === 0 &&
      actual.jobs.length >= predicted.jobs.length &&
      actual.restarts.length >= predicted.restarts.length
    );
  };
  try {
    await apply();
    const deadline = Date.now() + timeoutSeconds * 1000;
    // The operator delays a status update by up to two seconds, so the namespace must be unchanged for longer.
    for (let seen = -1; Date.now() < deadline; await pause(2500)) {
      if (seen === events && hasAllPredicted()) break;
      seen = events;
    }
  } finally {
    stop.abort();
    await Promise.all(watches);
    await client.close();
  }
  expect(observe(), JSON.stringify(plan.holds)).toEqual(predicted);
  expect(plan.downtime.map(({ resource }) => resource)).toEqual(expect.arrayContaining([...unavailable]));
}
