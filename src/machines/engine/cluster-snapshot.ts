import type { FailedJobAttempts } from './status/stored-status.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { EventSpec, ObservedResource } from './managed-resource.ts';
import type { KeyedDigestFn } from './digest.ts';
import type { KindDefinition } from './kind.ts';
import type { Checkpoint } from './checkpoint.ts';
import type { CacheReader } from './render-context.ts';
import type { OperatorConfig } from './operator-definition.ts';

/** The inputs for observing one custom resource: the cluster state and the operator settings. */
export interface ClusterSnapshot {
  readonly lookup: CacheReader;
  readonly settings: OperatorConfig;
  readonly now: number;
  /** Computes a digest with the operator's secret key. This function is operator-wide and not scoped to a namespace. */
  readonly digest: KeyedDigestFn;
  readonly checkpoint: Checkpoint;
  /** The checkpoint as stored in the custom resource's status. */
  readonly statusCheckpoint: Checkpoint | undefined;
  /** Returns the images with which the given custom resource has completed a rollout. */
  readonly deployedImages: (cr: KubeObject) => readonly string[];
  readonly attempts: FailedJobAttempts;
  readonly kinds: readonly KindDefinition[];
  /** Returns the custom resources whose spec refers to this one. */
  readonly dependents: () => readonly KubeObject[];
  /**
   * A custom resource whose spec refers to the observed resource. Set only while the observed resource is being
   * deleted.
   */
  readonly referrer: ReferringResource | undefined;
  /**
   * The controlling owner of the observed resource, read from the API server. Set only while the observed resource is
   * being deleted.
   */
  readonly parent?: KubeObject | undefined;
  readonly namespaceTerminating: boolean;
  /** True if the CRD of this kind is being deleted, which deletes all resources of the kind. */
  readonly crdTerminating: boolean;
  readonly getCustomResource: (kind: string, name: string) => KubeObject | undefined;
  /** Events that report an invalid signature on the Secret's checkpoint. */
  readonly unsignedCheckpointEvents?: readonly EventSpec[];
  /** Set while the accepted revision is observed: the `checksSpec` resources, as observed with the newest spec. */
  readonly newestChecks?: readonly ObservedResource[];
  /** Set while the accepted revision is observed, if the newest spec waits for an approval. */
  readonly isAwaitingApproval?: boolean;
}

/** The part of a snapshot from which a `RenderContext` is created. */
export type RenderInputs = Omit<ClusterSnapshot, 'checkpoint' | 'referrer' | 'crdTerminating'>;

/** A custom resource whose spec refers to a resource that is being deleted. */
export interface ReferringResource {
  readonly kind: string;
  readonly name: string;
  /**
   * True if the referring resource or its parent is being deleted too. The reference then disappears without user
   * action.
   */
  readonly isTerminating: boolean;
}
