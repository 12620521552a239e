import { isDeepStrictEqual } from 'node:util';
import type { KubeClient } from '../../kube/client.ts';
import {
  Builtin,
  qualifiedResourceName,
  type KubeObject,
  type ObjectRef,
  type ResourceType,
  type KubeEvent,
} from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { nextState, type MachineDecision } from '../../machines/engine/machine/next-state.ts';
import type { MachineInput } from '../../machines/engine/machine/machine-input.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { hasPodSucceeded, isPodReady } from '../../machines/resources/pods/pods.ts';
import type { StoreChange } from '../cache/store.ts';
import type { ReconcileContext } from '../controller/context.ts';
import { listEventsForObject } from '../controller/list-events.ts';
import { reconcileKey, ownerReconcileKey } from '../controller/keys.ts';
import { getTerminationState } from '../controller/live-reads.ts';
import { parseCustomResource, buildClusterSnapshot } from '../controller/snapshot.ts';
import { explainStaleness, type Leader } from '../staleness.ts';
import type { DelayedAction } from '../../machines/engine/gate.ts';
import { observeCustomResource } from '../../machines/engine/promotion.ts';

/** A read-only view of the operator's state. A standby replica has the same view as the leader. */
export interface OperatorView {
  readonly kinds: readonly KindDefinition[];
  /** The read access and the settings that are needed to copy the cluster for a plan. */
  readonly environment: {
    readonly client: Pick<KubeClient, 'get' | 'list'>;
    readonly settings: ReconcileContext['config'];
    readonly operatorNamespace: string;
  };
  now(): number;
  /** Returns false until the caches have loaded all objects. Until then, lists can be incomplete. */
  isSynced(): boolean;
  /** Returns why the stored status of `cr` may be out of date, or undefined if it is current. */
  staleness(cr: KubeObject): string | undefined;
  /** Returns all cached custom resources of a kind. */
  all(kind: KindDefinition): readonly KubeObject[];
  find(kind: KindDefinition, ref: ObjectRef): KubeObject | undefined;
  /**
   * Returns the cached objects, including Pods, that are labeled as belonging to `cr`. Secrets are returned without
   * their data.
   */
  managedResources(kind: KindDefinition, cr: KubeObject): readonly KubeObject[];
  /**
   * Returns the unredacted Events of a custom resource and its managed objects. Show them only to users with
   * permission to list Events in that namespace.
   *
   * Redaction would leak Secrets. A user could write guesses of a Secret value into an Event and see which guess is
   * masked.
   */
  events(kind: KindDefinition, cr: KubeObject, signal: AbortSignal): Promise<readonly KubeEvent[]>;
  /** Returns the decision that the state machine would make now, or an error message if the spec is invalid. */
  evaluate(kind: KindDefinition, cr: KubeObject, signal: AbortSignal): Promise<ResourceEvaluation | string>;
  /**
   * Calls `listener` when a custom resource, its staleness or an object that it manages changes. The listener receives
   * the resource's key, `Kind/namespace/name`. Returns a function that unsubscribes.
   */
  subscribe(listener: (key: string) => void): () => void;
}

/** The result of evaluating a custom resource without executing any action. */
export interface ResourceEvaluation {
  readonly machineInput: MachineInput;
  readonly decision: MachineDecision;
  /** The IDs of the workflow states, such as the phases of an upgrade, that have nothing to do for the current spec. */
  readonly skippedStates: readonly string[];
  /** The IDs of the applied resources that the current spec does not use. */
  readonly unusedResources: readonly string[];
  readonly delays: readonly DelayedAction[];
}

type ViewContext = Pick<
  ReconcileContext,
  | 'caches'
  | 'clock'
  | 'config'
  | 'effectContext'
  | 'kinds'
  | 'observationCaches'
  | 'operatorNamespace'
  | 'redactor'
  | 'podDiagnoser'
  | 'terminatingNamespaces'
> & {
  readonly client: KubeClient;
  readonly isSynced: () => boolean;
};

/**
 * The kinds that have useful Kubernetes Events. Events are fetched for at most `maxEventSubjects` objects, because a
 * web UI page shows no more.
 */
const kindsWithEvents = new Set(['Pod', 'Job', 'Deployment', 'StatefulSet', 'DaemonSet', 'PersistentVolumeClaim']);
const maxEventSubjects = 24;

/**
 * Returns the objects that have useful Events. The kinds alternate, so that a thousand Deployments do not displace all
 * Pods. Unready Pods precede the other Pods.
 */
function rankEventSubjects(objects: readonly KubeObject[]): KubeObject[] {
  const candidates = objects
    .filter(({ kind }) => kindsWithEvents.has(kind))
    .sort((a, b) => Number(isUnreadyPod(b)) - Number(isUnreadyPod(a)));
  return [...Map.groupBy(candidates, ({ kind }) => kind).values()]
    .flatMap((group) => [...group.entries()])
    .sort(([a], [b]) => a - b)
    .map(([, object]) => object);
}

function isUnreadyPod(object: KubeObject): boolean {
  return object.kind === 'Pod' && !isPodReady(object) && !hasPodSucceeded(object);
}

/** Creates the view. The caller must pass every cache change to `onCacheChange`. */
export function createOperatorView(context: ViewContext): {
  view: OperatorView;
  onCacheChange: (change: StoreChange) => void;
  followLeader: (leader: Leader) => void;
} {
  const { caches, client, clock, kinds } = context;
  const listeners = new Set<(key: string) => void>();
  const types = new Map<string, ResourceType>(
    kinds.flatMap((kind) => kind.managedResources).map(({ type }) => [qualifiedResourceName(type), type]),
  );
  types.set(qualifiedResourceName(Builtin.Pod), Builtin.Pod);
  let leader: Leader;
  const view: OperatorView = {
    kinds,
    environment: { client, settings: context.config, operatorNamespace: context.operatorNamespace },
    now: () => clock.now(),
    isSynced: context.isSynced,
    staleness: (cr) => explainStaleness(leader, cr),
    all: (kind) => caches.all(kind.type),
    find: (kind, ref) => caches.get(kind.type, ref),
    managedResources: (kind, { metadata: { namespace = '', name } }) =>
      [...types.values()].flatMap((type) => caches.listByOwner(type, namespace, kind.declaration.kind, name)),
    events: async (kind, cr, signal) => {
      const { namespace = '' } = cr.metadata;
      const subjects = [cr, ...rankEventSubjects(view.managedResources(kind, cr))].slice(0, maxEventSubjects);
      const events: KubeEvent[] = [];
      // Fetch the Events of four objects at a time to limit memory use. Events can be large, and each list request
      // buffers one complete Event.
      for (let offset = 0; offset < subjects.length; offset += 4) {
        const batch = subjects.slice(offset, offset + 4).map(({ metadata: { uid = '' } }) => ({ uid, namespace }));
        events.push(
          ...(await Promise.all(batch.map((subject) => listEventsForObject(client, subject, signal)))).flat(),
        );
      }
      return events;
    },
    evaluate: async (kind, cr, signal) => {
      const parsed = parseCustomResource(kind, cr);
      if (typeof parsed === 'string') return parsed;
      const termination = await getTerminationState(context, kind, cr, signal);
      const snapshot = await buildClusterSnapshot(context, kind, parsed, undefined, termination, signal);
      const cache = context.observationCaches.acquire(reconcileKey(kind.declaration.kind, cr));
      const {
        machineInput,
        skippedStates = [],
        unusedResources = [],
        delays = [],
      } = observeCustomResource(kind, parsed, snapshot, cache);
      const decision = nextState(kind, readStoredStatus(cr)?.machine, machineInput);
      return {
        machineInput,
        decision,
        skippedStates,
        unusedResources,
        delays,
      };
    },
    subscribe: (listener) => {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  };
  return {
    view,
    followLeader: (next) => {
      const previous = leader;
      leader = next;
      if (listeners.size === 0 || isDeepStrictEqual(previous, next)) return;
      for (const cr of kinds.flatMap((kind) => view.all(kind)))
        if (explainStaleness(previous, cr) !== view.staleness(cr))
          for (const listener of listeners) listener(reconcileKey(cr.kind, cr));
    },
    onCacheChange: (change) => {
      const object = change.new ?? change.old;
      if (object === undefined || listeners.size === 0) return;
      const key = kinds.some((kind) => kind.declaration.kind === object.kind)
        ? reconcileKey(object.kind, object)
        : ownerReconcileKey(kinds, object);
      if (key !== undefined) for (const listener of listeners) listener(key);
    },
  };
}
