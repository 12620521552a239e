import type { KubeObject, ResourceType } from '../../../src/kube/object.ts';
import type { Clock } from '../../../src/kube/clock.ts';
import type { KindDefinition } from '../../../src/machines/engine/kind.ts';
import type { SandboxApi } from '../../../src/tools/sandbox/api/api.ts';
import type { StoreEvent } from '../../../src/tools/sandbox/store/store.ts';
import type { SimulatedRequest } from '../../simulation/network.ts';
import type { InvariantChecker, InvariantContext } from '../../simulation/invariant-context.ts';
import { createInvariantCheckers } from '../../simulation/invariants.ts';
import { Annotation } from '../../../src/machines/openstack/operator.ts';
import { conditionOf } from '../../support/test-cluster.ts';

/** One change of a stored object. `request` is set if the operator made the change. */
export interface RecordedChange {
  readonly event: StoreEvent;
  readonly request: SimulatedRequest | undefined;
  readonly isUserWrite: boolean;
  readonly at: number;
}

/**
 * Runs the invariant checkers of the simulation on a cluster that was restored from a snapshot. The checkers depend on
 * the cluster's history, so the constructor first replays the changes that led to the snapshot.
 */
export class InvariantMonitor {
  readonly violations = new Set<string>();
  readonly checkers: readonly InvariantChecker[];
  readonly changes: RecordedChange[];
  /** The Jobs that were created since the last action of the scenario, each with its inputs. */
  readonly jobRuns: Set<string>;
  #current: RecordedChange | undefined;

  constructor(
    live: { readonly api: SandboxApi; readonly clock: Clock; readonly kinds: readonly KindDefinition[] },
    past: { readonly changes: readonly RecordedChange[]; readonly jobRuns: readonly string[] },
  ) {
    const replayed = new ReplayedObjects();
    let api: InvariantContext['api'] = replayed;
    const context: InvariantContext = {
      get api() {
        return api;
      },
      clock: {
        now: () => this.#current?.at ?? live.clock.now(),
        monotonic: () => live.clock.monotonic(),
        after: (ms, run) => live.clock.after(ms, run),
      },
      kinds: live.kinds,
      processCount: 1,
      isUserWrite: () => this.#current?.isUserWrite === true,
      hasEverExisted: (uid) => this.changes.some(({ event }) => event.object.metadata.uid === uid),
      isInjected: () => false,
      ignoreGenerations: true,
      hasDrift: false,
      hasScriptedFaults: () => false,
      // Each stop of a workflow rejects some writes, and the operator may then repeat others.
      faultCount: () => Infinity,
      reportViolation: (invariant, message) => void this.violations.add(`${invariant}: ${message}`),
    };
    this.checkers = createInvariantCheckers(context, []).all;
    this.changes = [];
    for (const change of past.changes) {
      replayed.update(change.event);
      this.#notifyCheckers(change);
    }
    this.violations.clear();
    this.jobRuns = new Set(past.jobRuns);
    api = live.api;
  }

  record(change: RecordedChange): void {
    const { type, object } = change.event;
    if (kindsWithoutInvariants.includes(object.kind)) return;
    this.#notifyCheckers(change);
    if (object.kind !== 'Job') return;
    // After a restore, the setup Jobs run again on the restored data.
    if (object.metadata.name.endsWith('-import')) this.jobRuns.clear();
    const run = `Job/${object.metadata.name} with the inputs ${object.metadata.annotations?.[Annotation.key]}`;
    if (type === 'ADDED' && this.jobRuns.has(run)) this.violations.add(`${run} runs twice`);
    if (type === 'ADDED') this.jobRuns.add(run);
    // The operator retries a failed Job.
    if (conditionOf(object, 'Failed')?.status === 'True') this.jobRuns.delete(run);
    // The operator deletes a pending Job if a conflicting Job must run first. A Job that never had a Pod has not run.
    if (type === 'DELETED' && !this.#hasOwnedObject(object.metadata.uid)) this.jobRuns.delete(run);
  }

  #hasOwnedObject(uid: string | undefined): boolean {
    return this.changes.some(({ event }) => event.object.metadata.ownerReferences?.some((owner) => owner.uid === uid));
  }

  #notifyCheckers(change: RecordedChange): void {
    this.changes.push(change);
    this.#current = change;
    for (const checker of this.checkers) checker.onObjectChanged?.(change.event, change.request);
    this.#current = undefined;
  }
}

const kindsWithoutInvariants: readonly string[] = ['Event', 'EndpointSlice', 'ReplicaSet', 'ControllerRevision'];

/** The stored objects at one point of a replayed history. It supports only the reads that the checkers use. */
class ReplayedObjects {
  readonly #objectsByKind = new Map<string, Map<string, KubeObject>>();

  update({ type, object }: StoreEvent): void {
    const objects = this.#objectsByKind.get(object.kind) ?? new Map<string, KubeObject>();
    this.#objectsByKind.set(object.kind, objects);
    const key = `${object.metadata.namespace ?? ''}/${object.metadata.name}`;
    if (type === 'DELETED') objects.delete(key);
    else objects.set(key, object);
  }

  readonly find: SandboxApi['find'] = ({ kind }, { namespace = '', name }) =>
    this.#objectsByKind.get(kind)?.get(`${namespace}/${name}`) as never;

  readonly list: SandboxApi['list'] = ({ kind }: ResourceType, options?: { namespace?: string }) => {
    const namespace = options?.namespace;
    const all = [...(this.#objectsByKind.get(kind)?.values() ?? [])];
    return {
      items: all.filter(({ metadata }) => namespace === undefined || metadata.namespace === namespace),
    } as never;
  };
}
