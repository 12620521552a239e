import { annotationKeys } from './annotations.ts';
import type { KubeObject, ObjectRef, ResourceType } from '../../kube/object.ts';
import { commonSecretEncodings, type SecretEncodings } from './secret-template.ts';
import { commonRunbook } from './status/runbook.ts';
import type { Runbook } from './status/runbook-entry.ts';
import type { ResultConverter } from './termination.ts';

/** The settings of one installation of an operator. They apply to every custom resource. */
export interface OperatorConfig {
  /** The registry and path of the default images, such as `registry.example.com/app`. */
  readonly imagePrefix: string;
  /** Additional image prefixes that are allowed to run. Each includes its registry. */
  readonly allowedImages: readonly string[];
  /** The Linux distribution of the default images, such as `ubuntu`. Kinds can use it in image tags. */
  readonly distro: string;
  /** The release of the application for new custom resources. If undefined, the kind selects a release. */
  readonly release: string | undefined;
  readonly pullSecret: string | undefined;
  readonly jobDeadlineSeconds: number;
  /** True if privileged node agents may run. The namespace must also allow them. */
  readonly allowPrivileged: boolean;
  /** The roles in the application that a spec may grant, in addition to the unprivileged ones. */
  readonly allowedRoles: readonly string[];
  /** The names of the environment variables that the overrides in a spec may set. */
  readonly allowedEnv: readonly string[];
  /** The primary IP family of the cluster's Services. An operator in a Pod detects it. Otherwise, it defaults to IPv4. */
  readonly ipFamily?: 'IPv4' | 'IPv6';
  /** The default CPU architecture of the Pods. An operator with `architectures` detects it for each namespace. */
  readonly architecture?: string | undefined;
}

/** The input of `defineOperator`. */
export interface OperatorDeclaration<Annotations> {
  /**
   * The name of the operator, such as `guestbook-operator`. It is the value of the `managed-by` label, the field
   * manager and the name of the leader Lease. Metric names start with it.
   */
  readonly name: string;
  /** The name of the software that the operator manages, such as `Guestbook`. In lowercase, it is the CRD category. */
  readonly application: string;
  /** The API group of all kinds. It is also the prefix of the operator's annotations, labels and finalizer. */
  readonly group: string;
  readonly version: string;
  /**
   * The version of the state in statuses and retained data, as a positive integer. The operator leaves the objects of
   * any other version unchanged. Increase it only for a change that rules out an upgrade in place. Defaults to 1.
   */
  readonly stateVersion?: number;
  /** How to proceed with the state of an older version. Messages end with this text. */
  readonly olderStateAdvice?: string;
  readonly settings: Pick<OperatorConfig, 'imagePrefix'> & Partial<OperatorConfig>;
  /** The keys of the annotations that the kinds read. The cache drops all annotations that it does not know. */
  readonly annotations?: Annotations;
  /** The valid values of annotations that users set. An invalid value causes a warning Event. */
  readonly annotationFormats?: readonly AnnotationFormat[];
  /** Troubleshooting advice by condition reason. It extends and overrides the common advice. */
  readonly runbook?: Runbook;
  /** A runbook command that prints all logs of a resource. It is added to advice that reads the log of a container. */
  readonly resourceLogsCommand?: string;
  /** Reads the results of the programs of an earlier version, in their Pods and in the checkpoint. */
  readonly convertResult?: ResultConverter;
  /** Shortens the redacted tail of a container's log before a status quotes it. */
  readonly condenseLog?: (log: string) => string;
  /** Additional ways to escape a Secret value in a configuration file. */
  readonly secretEncodings?: Partial<SecretEncodings>;
  /** The generated Secrets whose certificates the cache parses, by managed resource ID. */
  readonly certificateSecrets?: ReadonlyMap<string, CertificateSecret>;
  /** The key of a node label. Unprivileged Pods prefer the nodes without it. */
  readonly avoidedNodeLabel?: string;
  /** Set if each image runs on only one CPU architecture. Every Pod then selects the nodes of its images. */
  readonly architectures?: {
    /** The supported values of the node label `kubernetes.io/arch`, in order of preference. */
    readonly names: readonly string[];
    /** Returns undefined if the reference does not show the architecture. */
    readonly ofImage: (image: string) => string | undefined;
  };
  /** Whether the Pods of workloads opt out of service meshes by default. The Pods of Jobs always do. */
  readonly avoidsServiceMesh?: boolean;
  /** The types of kind-specific conditions that are exported as metrics. */
  readonly conditionsInMetrics?: readonly string[];
  /** A condition with one of these reasons has no metric, because it describes a feature that is not in use. */
  readonly reasonsWithoutMetric?: readonly string[];
  /** The command of a kubectl plugin with the subcommands `adopt`, `resume` and `why`. Messages recommend it. */
  readonly plugin?: string;
  /** The commands that messages recommend if the operator is not installed. Defaults to its command `manifests`. */
  readonly installation?: Installation;
  /** The kind that deploys all other kinds, its name in a sentence, and a command that creates a sample of it. */
  readonly root?: { readonly kind: string; readonly noun: string; readonly sampleCommand: string };
  /**
   * What users notice when a workload restarts, a Job runs or a file in a rendered Secret is replaced, by `KIND/ID` of
   * its managed resource. A plan lists it.
   */
  readonly impacts?: Readonly<Record<string, Impact>>;
  /** Returns one sentence for each insecure setting of a custom resource. A plan lists those that a change adds. */
  readonly listSecurityRisks?: (cr: KubeObject) => readonly string[];
  /** Returns the release that an image contains, or undefined if it is unknown. The web UI shows it. */
  readonly releaseOfImage?: (image: string) => string | undefined;
  /** Explains why no Pod may use an image, whatever the allow list contains. Returns undefined for all other images. */
  readonly explainRejectedImage?: (image: string) => string | undefined;
  /** Explains why a custom resource is paused. Returns undefined if a user paused it. */
  readonly explainPause?: (scope: PauseContext) => PauseCause | undefined;
}

export interface Installation {
  /** Installs the CRDs, if `operator` does not. */
  readonly crds?: string;
  readonly operator: string;
  /** How to open the web UI of an operator that runs outside the cluster. */
  readonly localUiHints?: readonly string[];
}

export interface Impact {
  /** `traffic` is the network traffic of the users' workloads. `data` is the permanent loss of data. */
  readonly on: 'traffic' | 'data';
  readonly message: string;
}

export interface PauseContext {
  readonly operator: { readonly group: string };
  readonly lookup: { readonly get: (type: ResourceType, ref: ObjectRef) => KubeObject | undefined };
  readonly cr: KubeObject;
  /** The current time, in milliseconds since the epoch. */
  readonly now: number;
  readonly getCustomResource: (kind: string, name: string) => KubeObject | undefined;
}

export interface PauseCause {
  /** The type under which the history lists the pause. */
  readonly runType?: 'Restore';
  /** Set if the pause ends only after an action of the user. */
  readonly stalled?: true;
  /** The time at which the cause must be determined again, in milliseconds since the epoch. */
  readonly requeueAt?: number;
  readonly reason: string;
  readonly message: string;
  readonly involvedObject: { readonly kind: string; readonly name: string };
}

/** The required format of an annotation, and the advice that is shown for an invalid value. */
export type AnnotationFormat = readonly [key: string, pattern: RegExp, advice: string];

export interface CertificateSecret {
  /** Set if the Pods need no restart when the certificate changes. */
  readonly needsNoRestart?: true;
  /** The exception to `needsNoRestart`: a Pod that also mounts a file with this suffix reads `tls.crt` only once. */
  readonly needsRestartWith?: string;
  /** The size limit of `tls.crt`. Defaults to 8 KiB. */
  readonly maxBytes?: number;
}

/** The names and conventions that all kinds of one operator share. */
export interface OperatorDefinition<Annotations = object> extends OperatorDeclaration<object> {
  readonly stateVersion: number;
  readonly settings: OperatorConfig;
  /** The command line tool, which is `plugin` or else the name of the operator. */
  readonly command: string;
  readonly installation: Installation;
  readonly annotations: ReturnType<typeof annotationKeys<Annotations>>;
  readonly labels: {
    /** On the Pod of a node agent: the name of its node group. */
    readonly nodeGroup: string;
    /** Marks the Pods of database migration Jobs. */
    readonly migration: string;
  };
  /** The finalizer that the operator adds to every custom resource. */
  readonly finalizer: string;
  /** The Secret in the operator's namespace that holds the key for digests and signatures. */
  readonly digestKeySecret: string;
  readonly runbook: Runbook;
  readonly secretEncodings: Partial<SecretEncodings>;
}

/** Defines an operator. Pass the result to `defineKind` for each of its kinds. */
export function defineOperator<Annotations extends object & Record<keyof Annotations, string> = object>(
  declaration: OperatorDeclaration<Annotations>,
): OperatorDefinition<Annotations> {
  const { name, group, settings, annotations = {} as Annotations, runbook, secretEncodings } = declaration;
  return {
    stateVersion: 1,
    command: declaration.plugin ?? name,
    installation: { operator: `${name} manifests --image IMAGE | kubectl apply --server-side -f -` },
    ...declaration,
    settings: {
      allowedImages: [],
      distro: '',
      release: undefined,
      pullSecret: undefined,
      jobDeadlineSeconds: 3600,
      allowPrivileged: false,
      allowedRoles: [],
      allowedEnv: [],
      ...settings,
    },
    annotations: annotationKeys(group, annotations),
    labels: { nodeGroup: `${group}/node-group`, migration: `${group}/migration` },
    finalizer: `${group}/cleanup`,
    digestKeySecret: `${name}-digest-key`,
    runbook: { ...commonRunbook(group), ...runbook },
    secretEncodings: { ...commonSecretEncodings, ...secretEncodings },
  };
}

/**
 * Returns the operator that the kinds belong to.
 *
 * @throws Error if the list is empty or has kinds of several operators.
 */
export function getOperatorOf(kinds: readonly { readonly operator: OperatorDefinition }[]): OperatorDefinition {
  const [operator, ...others] = new Set(kinds.map((kind) => kind.operator));
  if (operator === undefined || others.length > 0) throw new Error('The kinds must belong to exactly one operator');
  return operator;
}
