import type { KubeClient } from '../kube/client.ts';
import type { KubeObject, ResourceType } from '../kube/object.ts';
import type { Random } from '../kube/clock.ts';
import type { KeyedDigestFn } from '../machines/engine/digest.ts';

/** Dependencies passed to every effect: API client, cache and random source. */
export interface EffectContext {
  readonly client: KubeClient;
  readonly random: Random;
  /**
   * Computes a digest with the operator's secret key. This is the operator-wide function, from which `namespacedDigest`
   * derives the function for one namespace.
   */
  readonly digest: KeyedDigestFn;
  /** Stores an API response in the cache, so that later reconciles never act on an older version of the object. */
  readonly updateCache: (type: ResourceType, object: KubeObject) => void;
  readonly signal: AbortSignal;
  /** Reads the custom resource from the API server and returns true if it has not changed since it was observed. */
  readonly isOwnerUpToDate?: () => Promise<boolean>;
}

/**
 * The outcome of a side effect. `skipped` means that the object was already created, deleted or rotated, so the
 * operator must not emit an Event for the action.
 */
export type EffectResult = 'done' | 'skipped';
