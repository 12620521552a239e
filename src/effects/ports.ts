import type { KubeClient } from '../kube/client.ts';
import type { KubeObject, ResourceType } from '../kube/object.ts';
import type { Random } from '../kube/ports.ts';
import type { Digest } from '../machines/engine/digest.ts';

/** What the verbs act through. */
export interface Hands {
  readonly client: KubeClient;
  readonly random: Random;
  /** Keyed, and the same in every namespace. */
  readonly digest: Digest;
  /** Puts the answer to our own write into the cache, so that we never act on an older view of it. */
  readonly remember: (type: ResourceType, object: KubeObject) => void;
  readonly signal: AbortSignal;
  /** Whether the resource that is worked for is still as it was seen. Reads it. */
  readonly isCurrent?: () => Promise<boolean>;
}

/** `skipped`: the object was already created, deleted or rotated, so no Event may report that action. */
export type EffectResult = 'done' | 'skipped';
