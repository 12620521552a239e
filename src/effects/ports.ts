import type { KubeClient } from '../kube/client.ts';
import type { KubeObject, ResourceType } from '../kube/object.ts';
import type { Random } from '../kube/ports.ts';
import type { KeyedDigestFn } from '../machines/engine/digest.ts';

/** What the verbs act through. */
export interface EffectContext {
  readonly client: KubeClient;
  readonly random: Random;
  /** Keyed, and the same in every namespace. */
  readonly digest: KeyedDigestFn;
  /** Puts the answer to our own write into the cache, so that we never act on an older view of it. */
  readonly updateCache: (type: ResourceType, object: KubeObject) => void;
  readonly signal: AbortSignal;
  /** Whether the resource that is worked for is still as it was seen. Reads it. */
  readonly isOwnerUpToDate?: () => Promise<boolean>;
}

/** `skipped`: the object was already created, deleted or rotated, so no Event may report that action. */
export type EffectResult = 'done' | 'skipped';
