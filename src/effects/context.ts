import type { KubeClient } from '../kube/client.ts';
import type { KubeObject, ResourceType } from '../kube/object.ts';
import type { Random } from '../kube/clock.ts';
import type { KeyedDigestFn } from '../machines/engine/digest.ts';
import type { FileTemplates } from '../machines/engine/managed-resource.ts';
import type { OperatorDefinition } from '../machines/engine/operator-definition.ts';

/** Dependencies passed to every effect: API client, cache and random source. */
export interface EffectContext {
  readonly operator: OperatorDefinition;
  readonly client: KubeClient;
  readonly random: Random;
  /**
   * Computes a digest with the operator's secret key. The digest is the same in all namespaces. `namespacedDigest`
   * derives a per-namespace function.
   */
  readonly digest: KeyedDigestFn;
  /** Stores an API response in the cache, so that later reconciles never act on an older version of the object. */
  readonly updateCache: (type: ResourceType, object: KubeObject) => void;
  readonly signal: AbortSignal;
  /** Returns true if the observed custom resource still matches the version on the API server. */
  readonly isOwnerUpToDate?: () => Promise<boolean>;
  /** Receives the templates of an object whose files are rendered. They contain references instead of Secret values. */
  readonly onRender?: ((object: KubeObject, files: FileTemplates) => void) | undefined;
}

/**
 * The outcome of a side effect. `skipped` means that the object was already created, deleted or rotated, so the
 * operator must not emit an Event for the action.
 */
export type EffectResult = 'done' | 'skipped';
