import type { KubeClient } from '../../kube/client.ts';
import {
  Builtin,
  qualifiedResourceName,
  type KubeObject,
  type ObjectRef,
  type ResourceType,
} from '../../kube/object.ts';
import type { Action } from '../../machines/engine/child.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { nextState, type MachineDecision } from '../../machines/engine/machine/decide.ts';
import type { MachineInput } from '../../machines/engine/machine/facts.ts';
import { observeCustomResource } from '../../machines/engine/observe.ts';
import { readStoredStatus } from '../../machines/engine/status/stored.ts';
import type { StoreChange } from '../caches/store.ts';
import type { ReconcileContext } from '../loop/context.ts';
import { listEventsForObject, type KubeEvent } from '../loop/events.ts';
import { reconcileKey, ownerReconcileKey } from '../loop/keys.ts';
import { getTerminationState } from '../loop/live.ts';
import { parseCustomResource, reachableSecretNames, buildClusterSnapshot } from '../loop/world.ts';

/** What the operator knows, for those who only look: nothing of it writes. A standby sees the same as the leader. */
export interface OperatorView {
  readonly kinds: readonly KindDefinition[];
  now(): number;
  /** All resources of a kind, as the cache has them. */
  all(kind: KindDefinition): readonly KubeObject[];
  find(kind: KindDefinition, ref: ObjectRef): KubeObject | undefined;
  /** The objects that carry the labels of a resource, Pods included; of Secrets no data. */
  managedResources(kind: KindDefinition, cr: KubeObject): readonly KubeObject[];
  /**
   * What was told of a resource and what belongs to it, as it was told: only for who may list Events there. They can read
   * all of it anyway, and one who writes guesses at a Secret into an Event must not see which of them is struck out.
   */
  events(kind: KindDefinition, cr: KubeObject, signal: AbortSignal): Promise<readonly KubeEvent[]>;
  /** What its machine would decide right now; a text where its spec cannot be read. */
  evaluate(kind: KindDefinition, cr: KubeObject, signal: AbortSignal): Promise<ResourceEvaluation | string>;
  /** Tells of each resource that changed, or one of whose children did, by its key `Kind/namespace/name`. Ends when called. */
  subscribe(listener: (key: string) => void): () => void;
}

export interface ResourceEvaluation {
  readonly machineInput: MachineInput;
  readonly decision: MachineDecision;
  /** What would be asked of the cluster next. */
  readonly actions: readonly Action[];
  /** Other resources, and Secrets, on which it depends. */
  readonly dependencies: readonly { readonly kind: string; readonly name: string }[];
}

type ViewContext = Pick<
  ReconcileContext,
  'caches' | 'clock' | 'config' | 'effectContext' | 'kinds' | 'redactor' | 'podEventDiagnoser' | 'terminatingNamespaces'
> & {
  readonly client: KubeClient;
};

/** What Kubernetes has something to tell of, and no more of it than a page can show. */
const kindsWithEvents = new Set(['Pod', 'Job', 'Deployment', 'StatefulSet', 'DaemonSet', 'PersistentVolumeClaim']);
const maxEventSubjects = 24;

/** The view, and what is to be told of every change of a cache. */
export function createOperatorView(context: ViewContext): {
  view: OperatorView;
  onCacheChange: (change: StoreChange) => void;
} {
  const { caches, client, clock, kinds } = context;
  const listeners = new Set<(key: string) => void>();
  const types = new Map<string, ResourceType>(
    kinds.flatMap((kind) => kind.managedResources).map(({ type }) => [qualifiedResourceName(type), type]),
  );
  types.set(qualifiedResourceName(Builtin.Pod), Builtin.Pod);
  const view: OperatorView = {
    kinds,
    now: () => clock.now(),
    all: (kind) => caches.all(kind.type),
    find: (kind, ref) => caches.get(kind.type, ref),
    managedResources: (kind, { metadata: { namespace = '', name } }) =>
      [...types.values()].flatMap((type) => caches.listByOwner(type, namespace, kind.declaration.kind, name)),
    events: async (kind, cr, signal) => {
      const { namespace = '' } = cr.metadata;
      const subjects = [
        cr,
        ...view.managedResources(kind, cr).filter((child) => kindsWithEvents.has(child.kind)),
      ].slice(0, maxEventSubjects);
      const events: KubeEvent[] = [];
      // An Event may be large, and one of each list is held whole.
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
      const { machineInput, actions } = observeCustomResource(kind, parsed, snapshot);
      const decision = nextState(kind, readStoredStatus(cr)?.machine, machineInput);
      const activeIds = new Set(decision.effects.map(({ child }) => child));
      const resourceRefs = Object.values(kind.plan.dependencies ?? {}).flatMap((dependency) => {
        const name = dependency.ref(parsed.spec);
        return name === undefined ? [] : [{ kind: dependency.kind, name }];
      });
      const secrets = reachableSecretNames(caches, kinds, kind, parsed).map((name) => ({
        kind: Builtin.Secret.kind,
        name,
      }));
      return {
        machineInput,
        decision,
        actions: [...actions].flatMap(([child, actionsOfResource]) => (activeIds.has(child) ? actionsOfResource : [])),
        dependencies: [...resourceRefs, ...secrets],
      };
    },
    subscribe: (listener) => {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  };
  return {
    view,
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
