import type { KubeObject, ObjectRef, ResourceType } from '../../kube/object.ts';
import type { CertificateRequest, PrivateKeyType } from './certificates.ts';
import type { CheckpointPatch } from './ledger.ts';
import type { RenderContext } from './scope.ts';
import type { SecretTemplate } from './text.ts';

/** One object that a custom resource brings about. Parts (`src/machines/parts`) make these. */
export interface ManagedResource<Spec> {
  /** Unique in its kind; usually the suffix of the object's name. */
  readonly id: string;
  readonly type: ResourceType;
  /** The effect that states invoke for it. */
  readonly verb: ManagedResourceVerb;
  /** `data` stays when its owner goes (unless `deletionPolicy: Delete`); everything else is made again. */
  readonly holds: 'data' | 'nothing';
  readonly name: (scope: RenderContext<Spec>) => string;
  /**
   * Where it stands for as many as the spec says: each of them, and those that an earlier spec has left. They are children
   * as any other, each with an id that begins with this one; the machine has one effect for all.
   */
  readonly instances?: (scope: RenderContext<Spec>) => readonly ManagedResource<Spec>[];
  /** The id of the child of the same step that has to be done before this one is begun. */
  readonly after?: string;
  /** Of a Job that must not run beside certain others. */
  readonly lock?: JobLock<Spec>;
  /** For a migration Job: returns its running Pod. The deletion of the resource waits for that Pod. */
  readonly runningMigration?: (scope: RenderContext<Spec>) => KubeObject | undefined;
  /** Of a clean-up: the id of the Job whose work it takes away. */
  readonly undoes?: string;
  /** What it should be, what it is, and what is to be done. Pure. */
  readonly observe: (scope: RenderContext<Spec>) => Observation;
  /** Of a resource that is made: what is to become of its data as it goes, by what is wanted now. */
  readonly deletionPolicy?: (scope: RenderContext<Spec>) => string | undefined;
  /** For a child that is a custom resource: whether the spec of its parent asks for it. */
  readonly isDesired?: (scope: RenderContext<Spec>) => boolean;
  /** Of a claim: whether a StatefulSet has made this one again for it, and so without a proof. */
  readonly isRecreatedByStatefulSet?: (scope: RenderContext<Spec>, live: KubeObject) => boolean;
  /** It has root on nodes. */
  readonly isPrivileged?: boolean;
  /** What to write in the annotation `rotate` to have its data made anew. */
  readonly rotationTargets?: string | readonly string[];
  /**
   * Set if a rotation invalidates the old value at once. The rotation then starts only while the Pods that use the value can
   * be replaced: those of this resource (`self`), or also those of the resources that use it (`dependents`).
   */
  readonly rotationRestarts?: 'self' | 'dependents' | undefined;
  /** Objects of other owners that it reads; each is watched by name. */
  readonly watches?: (scope: RenderContext<Spec>) => readonly ExternalRef[];
}

/** Of the Jobs of a resource that have a lock of the same name one runs at a time. */
export interface JobLock<Spec> {
  readonly name: string;
  /** Whether the Job is at work; of one that is there and has not started, how it is taken away. */
  readonly holderState: (scope: RenderContext<Spec>) => 'at work' | Action | undefined;
}

/** The children as they are in this scope: in the place of one that stands for several, those. */
export function expandInstances<Spec>(
  resources: readonly ManagedResource<Spec>[],
  scope: RenderContext<Spec>,
): readonly ManagedResource<Spec>[] {
  return resources.flatMap((managed) => managed.instances?.(scope) ?? [managed]);
}

export interface ExternalRef {
  readonly type: ResourceType;
  readonly ref: ObjectRef;
}

export type ManagedResourceVerb = 'generate' | 'require' | 'apply' | 'run' | 'claim';

/** Everything a state can invoke. */
export type EffectVerb = ManagedResourceVerb | 'hold' | 'remember' | 'remove' | 'release';

/**
 * ready: as wanted. progressing: on its way. failed: tried and failed. absent: not there yet.
 * lost: was there, is gone or no longer valid. blocked: waits for something that is not ours.
 */
export type Health = 'ready' | 'progressing' | 'failed' | 'absent' | 'lost' | 'blocked';

export interface Observation {
  readonly health: Health;
  /** It was complete for what is wanted now, and nothing since took that away: a Pod restart does not. */
  readonly completed: boolean;
  /** CamelCase, for the condition. */
  readonly reason: string;
  /** A sentence without a full stop that names the object and the value it waits for. */
  readonly message: string;
  /** The object that decides. */
  readonly involvedObject: { readonly kind: string; readonly name: string };
  /** No retry helps until a person acts. */
  readonly stalled?: boolean;
  /** Something went wrong, though it may yet mend itself: said before what is only not done. */
  readonly warning?: boolean;
  /** Since when it is so, by the object's own word (milliseconds since the epoch). */
  readonly since?: number | undefined;
  /** Of what answers others: whether it does, with however many Pods, and whatever is being changed. */
  readonly available?: boolean;
  /** When it last broke off before `since`, where the object still tells. */
  readonly interruptedAt?: number | undefined;
  /** A change that was asked for is on its way. */
  readonly rollingOut?: boolean;
  /** Pods are gone, and nobody asked for that. */
  readonly podsLost?: boolean;
  /** It is tidying up: its step is done and well without it, and only says how it stands. */
  readonly nonBlocking?: boolean;
  readonly action?: Action;
  /** Look again at this time (milliseconds since the epoch) even if nothing changes. */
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
  /** Pods are missing or not ready, and nothing that was seen says why: Events may. */
  readonly pendingDiagnosis?: PendingDiagnosis;
  /** Of a Job: what its run stands for, as text, and how often that has failed. */
  readonly jobInputs?: string;
  readonly failures?: number;
}

/** A workload whose Pods are missing, or a Pod that is not ready. */
export interface PendingDiagnosis {
  readonly uid: string;
  readonly namespace: string;
  /** When the workload was made, in milliseconds since the epoch. */
  readonly createdAt?: number;
}

/** For a Kubernetes Event. */
export interface EventSpec {
  readonly type: 'Normal' | 'Warning';
  readonly reason: string;
  readonly message: string;
}

/** One request to the cluster, as data. Each is safe to repeat. */
export type Action =
  /** Create, unless the name is taken; ours with lost labels is taken back. */
  | {
      readonly verb: 'create';
      readonly type: ResourceType;
      readonly object: KubeObject;
      readonly files?: FileTemplates;
      readonly secretDigests?: SecretValueDigests;
      /** It had been there, as was wanted: somebody has deleted it. */
      readonly isRecreation?: boolean;
      /** What has to be on record before it is done: nothing else would tell of it if it were begun and gone. */
      readonly writeAhead?: CheckpointPatch;
    }
  /** Bring back what we want of an object that is ours. */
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
  /** Create a Secret with fresh random data; once only. */
  | {
      readonly verb: 'generate';
      readonly type: ResourceType;
      readonly object: KubeObject;
      readonly keys: SecretGenerators;
      readonly isRecreation: boolean;
    }
  /** Look whether an object of ours that the cache does not show is there all the same, and give it its labels back. */
  | { readonly verb: 'reclaim'; readonly type: ResourceType; readonly object: KubeObject }
  /** Replace generated data on purpose. */
  | {
      readonly verb: 'rotate';
      readonly type: ResourceType;
      readonly ref: ObjectRef;
      readonly uid: string;
      readonly keys: SecretGenerators;
      readonly at: string;
      /** The observed `rotated-at` annotation. If it has changed, the rotation has already happened. */
      readonly previous: string | undefined;
      /** The nonce that asked for it. */
      readonly nonce?: string;
      readonly why: string;
    }
  | {
      readonly verb: 'delete';
      readonly type: ResourceType;
      readonly ref: ObjectRef;
      readonly uid: string;
      /** Only as it was seen: if it has changed since, it is looked at again. */
      readonly resourceVersion?: string | undefined;
      readonly propagation: 'Foreground' | 'Background' | 'Orphan';
      readonly why: string;
    }
  | {
      readonly verb: 'patch';
      readonly type: ResourceType;
      readonly ref: ObjectRef;
      readonly patch: object;
      /** What is wanted is as before: somebody else changed the object. */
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

/** File name → content; secrets in it are put in when it is written. */
export type FileTemplates = Readonly<Record<string, SecretTemplate>>;

/** `<secret>/<key>` → the digest of the value with which `files` were decided; another one is another decision. */
export type SecretValueDigests = Readonly<Record<string, string>>;

/** Key of a Secret → how its value is made. */
export type SecretGenerators = Readonly<Record<string, SecretGenerator>>;

export type SecretGenerator =
  /** Characters of [A-Za-z0-9]: safe in URLs, SQL, ini and shell. */
  | { readonly make: 'password'; readonly length: number }
  /** So many random bytes, in URL-safe base64 with padding: a key. */
  | { readonly make: 'key'; readonly bytes: number }
  /** A private key in PEM. */
  | { readonly make: 'signing key'; readonly type: PrivateKeyType }
  /** A certificate in PEM for the key named by `of`, which must precede it. */
  | {
      readonly make: 'certificate';
      readonly privateKey: string;
      readonly request: CertificateRequest;
      /** The Secret with the signing CA. Without it, the certificate is self-signed. */
      readonly issuer?: SecretVersionRef;
    }
  /** What another Secret has under this key. */
  | { readonly make: 'copy'; readonly privateKey: SecretVersionRef; readonly key: string }
  /** What is no secret. */
  | { readonly make: 'text'; readonly text: string }
  /** A fernet key directory: `0` staged, the highest primary; rotation keeps at most `keep`. */
  | { readonly make: 'fernet'; readonly keep: number };

/** Another Secret, only as it was seen: if it has changed since, it is looked at again. */
export interface SecretVersionRef {
  readonly name: string;
  readonly resourceVersion: string | undefined;
}
