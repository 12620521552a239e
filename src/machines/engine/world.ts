import type { KubeObject } from '../../kube/object.ts';
import type { EventSpec } from './child.ts';
import type { KeyedDigestFn } from './digest.ts';
import type { KindDefinition } from './kind.ts';
import type { Checkpoint } from './ledger.ts';
import type { FailedJobAttempts, CacheReader, OperatorConfig } from './scope.ts';

/** What surrounds a resource as it is looked at. */
export interface ClusterSnapshot {
  readonly lookup: CacheReader;
  readonly settings: OperatorConfig;
  readonly now: number;
  /** Keyed, and the same in every namespace. */
  readonly digest: KeyedDigestFn;
  readonly checkpoint: Checkpoint;
  /** What the status alone says. */
  readonly statusCheckpoint: Checkpoint | undefined;
  /** With which images a resource, this one or another, is known to have been complete. */
  readonly deployedImages: (cr: KubeObject) => readonly string[];
  readonly attempts: FailedJobAttempts;
  readonly kinds: readonly KindDefinition[];
  /** Returns the custom resources whose spec refers to this one. */
  readonly dependents: () => readonly KubeObject[];
  /** Another resource that refers to this one. Set only while this one is being deleted. */
  readonly referrer: ReferringResource | undefined;
  /** The resource that controls this one, read from the API server. Set only while this one is being deleted. */
  readonly parent?: KubeObject | undefined;
  readonly namespaceTerminating: boolean;
  /** The definition of its kind is being deleted, and all of the kind with it. */
  readonly crdTerminating: boolean;
  readonly getCustomResource: (kind: string, name: string) => KubeObject | undefined;
  /** That there is a record which nothing proves. */
  readonly unsignedCheckpointEvents?: readonly EventSpec[];
}

export interface ReferringResource {
  readonly kind: string;
  readonly name: string;
  /** True if the referrer or its parent is being deleted, so the reference ends without manual action. */
  readonly isTerminating: boolean;
}
