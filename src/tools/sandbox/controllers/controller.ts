import { ApiError } from '../../../kube/errors.ts';
import {
  apiVersionOf,
  type KubeObject,
  type ObjectRef,
  type OwnerReference,
  type ResourceType,
} from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { objectStoreKey, type StoreEvent } from '../store/store.ts';

/** The work queue of a simulated controller. */
export interface RequeueHandle {
  /**
   * Schedules a reconcile of `key` after the controller's reaction delay. Repeated calls during that delay result in
   * one reconcile.
   */
  add(key: string): void;
  /** Enqueues `key` after `ms` milliseconds, unless it is already scheduled to run earlier. */
  addAfter(key: string, ms: number): void;
}

export interface SimulatedControllerOptions {
  api: SandboxApi;
  /** Returns the delay between an event and the reconcile that it triggers. */
  delayMs: () => number;
  /**
   * Reconciles one key. If it throws an `ApiError`, the key is retried with back-off. An `Unsupported` error is a bug
   * in the sandbox and is rethrown.
   */
  reconcile: (key: string, queue: RequeueHandle) => void;
}

/** A work queue and reconcile loop that runs on the sandbox clock. `stop` cancels all of its timers. */
export class SimulatedController implements RequeueHandle {
  readonly #options: SimulatedControllerOptions;
  readonly #scheduled = new Map<string, { at: number; cancel: () => void }>();
  readonly #failures = new Map<string, number>();
  readonly #subscriptions: (() => void)[] = [];
  /** The keys whose reconcile was deferred because the controller is paused. Undefined if it is not paused. */
  #deferredKeys: Set<string> | undefined;

  constructor(options: SimulatedControllerOptions) {
    this.#options = options;
  }

  /** Watches `type`, or all types if it is undefined, and enqueues the keys that `keysOf` returns for each event. */
  on(type: ResourceType | undefined, keysOf: (event: StoreEvent) => readonly (string | undefined)[]): this {
    const { store } = this.#options.api;
    this.#subscriptions.push(
      store.subscribe(type, (event) => {
        for (const key of keysOf(event)) if (key !== undefined) this.add(key);
      }),
    );
    return this;
  }

  add(key: string): void {
    this.addAfter(key, this.#options.delayMs());
  }

  addAfter(key: string, ms: number): void {
    const { clock } = this.#options.api;
    const at = clock.monotonic() + ms;
    const existing = this.#scheduled.get(key);
    if (existing !== undefined && existing.at <= at) return;
    existing?.cancel();
    this.#scheduled.set(key, { at, cancel: clock.after(ms, () => this.#run(key)) });
  }

  /** Defers all reconciles until the returned function is called. */
  pause(): () => void {
    const keys = (this.#deferredKeys ??= new Set());
    return () => {
      this.#deferredKeys = undefined;
      for (const key of keys) this.add(key);
    };
  }

  stop(): void {
    for (const unsubscribe of this.#subscriptions.splice(0)) unsubscribe();
    for (const { cancel } of this.#scheduled.values()) cancel();
    this.#scheduled.clear();
  }

  #run(key: string): void {
    this.#scheduled.delete(key);
    if (this.#deferredKeys !== undefined) {
      this.#deferredKeys.add(key);
      return;
    }
    try {
      this.#options.reconcile(key, this);
      this.#failures.delete(key);
    } catch (error) {
      if (!(error instanceof ApiError) || error.reason === 'Unsupported') throw error;
      const failures = (this.#failures.get(key) ?? 0) + 1;
      this.#failures.set(key, failures);
      this.addAfter(key, Math.min(5 * 2 ** failures, 60_000));
    }
  }
}

/** Schedules another reconcile of the same object after `ms` milliseconds. */
export type Requeue = (ms: number) => void;

/** Returns a controller that watches `type` and reconciles each of its objects for as long as the object exists. */
export function createObjectController(
  api: SandboxApi,
  type: ResourceType,
  delayMs: () => number,
  reconcileObject: (api: SandboxApi, object: KubeObject, requeue: Requeue) => void,
): SimulatedController {
  const reconcile = (key: string, queue: RequeueHandle): void => {
    const object = api.find(type, objectRefFromKey(key));
    if (object !== undefined) reconcileObject(api, object, (ms) => queue.addAfter(key, ms));
  };
  return new SimulatedController({ api, delayMs, reconcile }).on(type, enqueueObject);
}

/** Maps an event to the key of the changed object. */
export function enqueueObject(event: StoreEvent): readonly string[] {
  return [objectStoreKey(event.object)];
}

/**
 * Returns an event handler that enqueues the controller owner of the changed object. Only owners of the given kind are
 * enqueued. If the owner changed, the handler enqueues both the old and the new owner.
 */
export function enqueueOwner(kind: string): (event: StoreEvent) => readonly string[] {
  return ({ object, previous }) =>
    [object, previous].flatMap((version) => {
      const owner = version?.metadata.ownerReferences?.find((reference) => reference.controller === true);
      return owner?.kind === kind ? [`${version?.metadata.namespace ?? ''}/${owner.name}`] : [];
    });
}

export function objectRefFromKey(key: string): ObjectRef {
  const [namespace = '', name = ''] = key.split('/');
  return namespace === '' ? { name } : { namespace, name };
}

export function newControllerRef(type: ResourceType, owner: KubeObject): OwnerReference {
  const { name, uid = '' } = owner.metadata;
  return { apiVersion: apiVersionOf(type), kind: type.kind, name, uid, controller: true, blockOwnerDeletion: true };
}

/**
 * Returns the objects of `type` that `owner` controls, oldest first. Before that, `owner` adopts each uncontrolled
 * object that `shouldAdopt` accepts. A terminating owner adopts nothing.
 */
export function claimObjects(
  api: SandboxApi,
  type: ResourceType,
  ownerType: ResourceType,
  owner: KubeObject,
  shouldAdopt: (object: KubeObject) => boolean,
): KubeObject[] {
  const { uid, namespace, deletionTimestamp } = owner.metadata;
  if (deletionTimestamp === undefined) {
    for (const orphan of api.store.uncontrolled(type, namespace ?? '')) {
      if (orphan.metadata.deletionTimestamp !== undefined || !shouldAdopt(orphan)) continue;
      const ownerReferences = [...(orphan.metadata.ownerReferences ?? []), newControllerRef(ownerType, owner)];
      api.mergePatch(type, orphan.metadata, { metadata: { ownerReferences } });
    }
  }
  return api.store
    .dependents(uid ?? '')
    .filter((object) => object.kind === type.kind && isControlledBy(object, uid))
    .sort(compareByCreation);
}

function isControlledBy(object: KubeObject, uid: string | undefined): boolean {
  return object.metadata.ownerReferences?.some((owner) => owner.uid === uid && owner.controller === true) === true;
}

/** Sorts oldest first. Sandbox UIDs increase with creation order. */
function compareByCreation(a: KubeObject, b: KubeObject): number {
  return (a.metadata.uid ?? '') < (b.metadata.uid ?? '') ? -1 : 1;
}
