import type { KubeObject, ObjectRef, ResourceType } from '../../kube/object.ts';
import type { CertificateRequest, PrivateKeyType } from './certificates.ts';
import type { CheckpointPatch } from './checkpoint.ts';
import type { RenderContext } from './render-context.ts';
import type { SecretTemplate } from './secret-template.ts';

/** Declares one Kubernetes object that the operator manages for a custom resource. */
export interface ManagedResource<Spec> {
  /** Unique within the kind. It is usually the suffix of the object's name. */
  readonly id: string;
  readonly type: ResourceType;
  /** The effect that the state machine invokes for this resource. */
  readonly verb: ManagedResourceVerb;
  /**
   * A retained object holds data. It is kept when its owner is deleted, unless `deletionPolicy` is `Delete`. Other objects can be
   * recreated.
   */
  readonly retain: boolean;
  readonly name: (scope: RenderContext<Spec>) => string;
  /**
   * Set if this declaration represents a variable number of objects. Returns the instances that the spec requires, and
   * those left over from an earlier spec. Each instance's ID starts with this ID. The machine has one effect for all
   * instances.
   */
  readonly instances?: (scope: RenderContext<Spec>) => readonly ManagedResource<Spec>[];
  /** The ID of a resource in the same step that must complete before this one starts. */
  readonly after?: string;
  /** For a Job: the lock that prevents it from running concurrently with certain other Jobs. */
  readonly lock?: JobLock<Spec>;
  /** For a migration Job: returns its running Pod. The deletion of the resource waits for that Pod. */
  readonly runningMigration?: (scope: RenderContext<Spec>) => KubeObject | undefined;
  /** For a cleanup Job: the ID of the Job whose work it reverts. */
  readonly undoes?: string;
  /** Compares the desired state with the live object, and returns its health and the next action. It must be pure. */
  readonly observe: (scope: RenderContext<Spec>) => Observation;
  /** For a nested custom resource: the `deletionPolicy` that the parent's current spec requires. */
  readonly deletionPolicy?: (scope: RenderContext<Spec>) => string | undefined;
  /** For a nested custom resource: returns true if the parent's spec requires it. */
  readonly isDesired?: (scope: RenderContext<Spec>) => boolean;
  /** For a PVC: returns true if a StatefulSet recreated the live PVC, which therefore has no signature. */
  readonly isRecreatedByStatefulSet?: (scope: RenderContext<Spec>, live: KubeObject) => boolean;
  /** True if the workload runs privileged containers. */
  readonly isPrivileged?: boolean;
  /** The targets of the `rotate` annotation that regenerate this resource's data. */
  readonly rotationTargets?: string | readonly string[];
  /**
   * Set if a rotation invalidates the old value at once. The rotation then starts only while the Pods that use the value can
   * be replaced: those of this resource (`self`), or also those of the resources that use it (`dependents`).
   */
  readonly rotationRestarts?: 'self' | 'dependents' | undefined;
  /** Returns the objects of other owners that this resource reads. The operator watches each one by name. */
  readonly watches?: (scope: RenderContext<Spec>) => readonly ExternalRef[];
}

/** A mutex for Jobs. Of a custom resource's Jobs that share a lock name, only one runs at a time. */
export interface JobLock<Spec> {
  readonly name: string;
  /**
   * Returns `running` if the Job is running, or the action that deletes the Job if it exists but has not started.
   * Returns undefined if the Job does not hold the lock.
   */
  readonly holderState: (scope: RenderContext<Spec>) => 'running' | Action | undefined;
}

/** Replaces each declaration that has `instances` with those instances. Other declarations are returned unchanged. */
export function expandInstances<Spec>(
  resources: readonly ManagedResource<Spec>[],
  scope: RenderContext<Spec>,
): readonly ManagedResource<Spec>[] {
  return resources.flatMap((managed) => managed.instances?.(scope) ?? [managed]);
}

/** A reference to an object that a custom resource reads but does not own. */
export interface ExternalRef {
  readonly type: ResourceType;
  readonly ref: ObjectRef;
}

/** The effect that reconciles a managed resource. */
export type ManagedResourceVerb = 'generate' | 'require' | 'apply' | 'run' | 'claim';

/** Every effect that a state can invoke. */
export const effectVerbs = [
  'generate',
  'require',
  'apply',
  'run',
  'claim',
  'remove',
  'addFinalizer',
  'removeFinalizer',
  'saveCheckpoint',
] as const;
export type EffectVerb = (typeof effectVerbs)[number];

/**
 * The health of a managed resource.
 *
 * - `ready`: it matches the desired state.
 * - `progressing`: a change is in progress.
 * - `failed`: the last attempt failed.
 * - `absent`: it has not been created yet.
 * - `lost`: it existed, but was deleted or is no longer valid.
 * - `blocked`: it is waiting for something that this custom resource does not control.
 */
export type Health = 'ready' | 'progressing' | 'failed' | 'absent' | 'lost' | 'blocked';

/** The result of comparing a managed resource with its desired state. */
export interface Observation {
  readonly health: Health;
  /**
   * True if the resource has reached the current desired state and nothing has invalidated that since. A Pod restart
   * does not reset it.
   */
  readonly completed: boolean;
  /** CamelCase, for the condition. */
  readonly reason: string;
  /** A sentence that names the object and the value that it is waiting for. It has no final period. */
  readonly message: string;
  /** The object that determines the health. */
  readonly involvedObject: { readonly kind: string; readonly name: string };
  /**
   * Set if stored data is damaged or about to be lost. The engine then withholds the actions that would make it worse.
   *
   * - `missingKey`, `invalidValue`: a generated Secret lacks a key, or has a value that cannot be used.
   * - `replacedKey`: another client replaced a key that encrypts data.
   * - `terminatingVolume`: a PVC is being deleted, and only its Pod keeps it in place.
   */
  readonly dataRisk?: 'missingKey' | 'invalidValue' | 'replacedKey' | 'terminatingVolume';
  /** True if retries cannot succeed without manual intervention. */
  readonly stalled?: boolean;
  /**
   * True if an error occurred that may resolve itself. It is reported in preference to resources that are only
   * incomplete.
   */
  readonly warning?: boolean;
  /** When this state began according to the object's own timestamps, in milliseconds since the epoch. */
  readonly since?: number | undefined;
  /** For a workload that serves requests: true if it is serving, regardless of its Pod count or a rollout. */
  readonly available?: boolean;
  /** When the last interruption before `since` began, if the object still records it. */
  readonly interruptedAt?: number | undefined;
  /** True if a requested change is being rolled out. */
  readonly rollingOut?: boolean;
  /** True if Pods have disappeared unexpectedly. */
  readonly podsLost?: boolean;
  /**
   * True if the observation is informational, as for a cleanup. It does not affect the completion or health of its
   * step.
   */
  readonly nonBlocking?: boolean;
  /** True if the resource has nothing to do for the current spec. The condition of a completed step omits its message. */
  readonly isUnneeded?: boolean;
  readonly action?: Action;
  /** The time of the next reconcile even if nothing changes, in milliseconds since the epoch. */
  readonly requeueAt?: number;
  readonly checkpointPatch?: CheckpointPatch;
  readonly events?: readonly EventSpec[];
  /** An additional condition of the resource. It does not affect Ready. */
  readonly condition?: {
    readonly type: string;
    readonly status: 'False';
    readonly reason: string;
    readonly message: string;
  };
  /** Set if Pods are missing or not ready and the cached objects show no cause. Events may show one. */
  readonly pendingDiagnosis?: PendingDiagnosis;
  /** For a Job: its serialized inputs. `failures` counts the failed runs with those inputs. */
  readonly jobInputs?: string;
  readonly failures?: number;
}

/** The observation fields of a resource that has nothing to do for the current spec. */
export const unneeded = { reason: 'NotNeeded', isUnneeded: true } as const;

/** A workload with missing Pods, or a Pod that is not ready, whose cause must be looked up in Events. */
export interface PendingDiagnosis {
  readonly uid: string;
  readonly namespace: string;
  /** The creation time of the workload, in milliseconds since the epoch. */
  readonly createdAt?: number;
}

/** The content of a Kubernetes Event to record. */
export interface EventSpec {
  readonly type: 'Normal' | 'Warning';
  readonly reason: string;
  readonly message: string;
}

/** Describes one API operation for the runtime to execute. Every action is idempotent. */
export type Action =
  /** Creates the object unless its name is taken. An owned object that has lost its labels is re-adopted. */
  | {
      readonly verb: 'create';
      readonly type: ResourceType;
      readonly object: KubeObject;
      readonly files?: FileTemplates;
      readonly secretDigests?: SecretValueDigests;
      /** True if the object existed in its desired state and another client deleted it. */
      readonly isRecreation?: boolean;
      /**
       * A checkpoint update that is saved before the object is created. Without it, a Job that starts and is then
       * deleted would leave no trace.
       */
      readonly writeAhead?: CheckpointPatch;
    }
  /** Applies the desired state to an owned object. */
  | {
      readonly verb: 'apply';
      readonly type: ResourceType;
      readonly object: KubeObject;
      readonly uid: string;
      readonly files?: FileTemplates;
      readonly secretDigests?: SecretValueDigests;
      readonly cause?: UpdateCause;
      /** The paths of the fields that another client changed. */
      readonly fields?: readonly string[];
      readonly why: string;
      /** A checkpoint update that is saved before the object is applied. */
      readonly writeAhead?: CheckpointPatch;
    }
  /** Creates a Secret with new random data. It never overwrites an existing Secret. */
  | {
      readonly verb: 'generate';
      readonly type: ResourceType;
      readonly object: KubeObject;
      readonly keys: SecretGenerators;
      readonly isRecreation: boolean;
    }
  /** Reads an owned object that is missing from the cache, and restores its labels if it exists. */
  | { readonly verb: 'relabel'; readonly type: ResourceType; readonly object: KubeObject }
  /** Replaces the generated data of a Secret. */
  | {
      readonly verb: 'rotate';
      readonly type: ResourceType;
      readonly ref: ObjectRef;
      readonly uid: string;
      readonly keys: SecretGenerators;
      readonly at: string;
      /** The observed `rotated-at` annotation. If it has changed, the rotation has already happened. */
      readonly previous: string | undefined;
      /** The nonce of the request that triggered the rotation. */
      readonly nonce?: string;
      readonly why: string;
    }
  | {
      readonly verb: 'delete';
      readonly type: ResourceType;
      readonly ref: ObjectRef;
      readonly uid: string;
      /** A precondition. If the object has changed since it was observed, the resource is reconciled again instead. */
      readonly resourceVersion?: string | undefined;
      readonly propagation: 'Foreground' | 'Background' | 'Orphan';
      readonly why: string;
    }
  | {
      readonly verb: 'patch';
      readonly type: ResourceType;
      readonly ref: ObjectRef;
      readonly patch: object;
      /** True if the desired state is unchanged and the patch reverts another client's change. */
      readonly revertsDrift?: true;
      readonly cause?: UpdateCause;
      /** The paths of the fields that another client changed. */
      readonly fields?: readonly string[];
      readonly why: string;
    };

/**
 * Why the operator updates an object that no other client changed. An update without a cause reverts drift.
 *
 * - `desiredState`: the desired object differs from the one that the operator last applied.
 * - `ownershipMetadata`: the object lacks the current ownership signature or the GitOps prune protection.
 */
export type UpdateCause = 'desiredState' | 'ownershipMetadata';

/** Maps file names to templates. Secret values are substituted when the files are written. */
export type FileTemplates = Readonly<Record<string, SecretTemplate>>;

/**
 * Maps `<secret>/<key>` to the digest of the value that the action was planned with. A changed value requires a new
 * plan.
 */
export type SecretValueDigests = Readonly<Record<string, string>>;

/** Maps each key of a Secret to the generator of its value. */
export type SecretGenerators = Readonly<Record<string, SecretGenerator>>;

/** Describes how to generate one value of a Secret. */
export type SecretGenerator =
  /** Random characters from [A-Za-z0-9], which are safe in URLs, SQL, INI files and shell scripts. */
  | { readonly generate: 'password'; readonly length: number }
  /** A key of `bytes` random bytes, in URL-safe base64 with padding. */
  | { readonly generate: 'key'; readonly bytes: number }
  /** A private key in PEM. */
  | { readonly generate: 'privateKey'; readonly type: PrivateKeyType }
  /** A certificate in PEM for the Secret key that `privateKey` names. That key must be listed earlier. */
  | {
      readonly generate: 'certificate';
      readonly privateKey: string;
      readonly request: CertificateRequest;
      /** The Secret with the signing CA. Without it, the certificate is self-signed. */
      readonly issuer?: SecretVersionRef;
    }
  /** A copy of a value from another Secret. */
  | { readonly generate: 'copy'; readonly privateKey: SecretVersionRef; readonly key: string }
  /** A literal value that is not secret. */
  | { readonly generate: 'text'; readonly text: string }
  /**
   * A Fernet key repository. Key `0` is the staged key and the highest number is the primary key. A rotation retains at
   * most `keep` keys.
   */
  | { readonly generate: 'fernet'; readonly keep: number };

/**
 * A reference to the observed version of another Secret. If the Secret has changed since, the resource is reconciled
 * again.
 */
export interface SecretVersionRef {
  readonly name: string;
  readonly resourceVersion: string | undefined;
}
