import type {
  V1Container,
  V1PodSpec,
  V1Probe,
  V1ResourceRequirements,
  V1Toleration,
  V1Volume,
  V1VolumeMount,
} from '@kubernetes/client-node';
import { selectorLabels } from '../../engine/ownership.ts';
import type { CABundle, RenderContext } from '../../engine/render-context.ts';
import type { Resources, PodOverride } from '../../engine/pod-override.ts';
import { launchCommand, readinessPort, withProcessTimeout } from './launch.ts';
import { scratchVolumeSource } from './scratch-volumes.ts';
import { trustCABundle } from './ca-bundle.ts';
import { omitUndefined } from '../../../kube/object.ts';

/** The Pod settings for a whole custom resource. `PodOverride` has those for single Pods. */
export interface PodScheduling extends Omit<PodOverride, 'targets' | 'env' | 'files'> {
  readonly podLabels?: Readonly<Record<string, string>> | undefined;
  readonly podAnnotations?: Readonly<Record<string, string>> | undefined;
}

export interface PodMetadata {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

/** Excludes a Pod from Istio (with sidecars or in ambient mode), Kuma and Linkerd. */
const meshOptOut = {
  labels: {
    'sidecar.istio.io/inject': 'false',
    'istio.io/dataplane-mode': 'none',
    'kuma.io/sidecar-injection': 'disabled',
  },
  annotations: { 'linkerd.io/inject': 'disabled' },
};

/** Merges labels and annotations. A later layer wins. */
function mergeMetadata(...layers: readonly PodMetadata[]): PodMetadata {
  const merge = (field: keyof PodMetadata) =>
    Object.fromEntries(layers.flatMap((layer) => Object.entries(layer[field] ?? {})));
  const annotations = merge('annotations');
  return { labels: merge('labels'), ...(Object.keys(annotations).length === 0 ? {} : { annotations }) };
}

function userMetadata({ podLabels = {}, podAnnotations = {} }: PodScheduling): PodMetadata {
  return { labels: podLabels, annotations: podAnnotations };
}

/**
 * Returns the metadata of a workload's Pod. The user's `podLabels` and `podAnnotations` override the opt-out of
 * `avoidsServiceMesh`, but not the operator's Pod metadata (`own`).
 */
export function podMetadata(
  { avoidsServiceMesh }: RenderContext<unknown>['operator'],
  spec: PodScheduling,
  own: PodMetadata,
): PodMetadata {
  return mergeMetadata(...(avoidsServiceMesh === true ? [meshOptOut] : []), userMetadata(spec), own);
}

/**
 * Returns the metadata of a Job's Pod. It always opts out of service meshes, because a sidecar that keeps running would
 * prevent the Job from completing.
 */
export function jobPodMetadata(spec: PodScheduling, own: PodMetadata): PodMetadata {
  return mergeMetadata(userMetadata(spec), meshOptOut, own);
}

/** A container that runs an explicit command as a non-root user, bypassing the image's entry point. */
export interface ContainerOptions {
  readonly name: string;
  readonly image: string;
  /** The UID of the process. It is also used as the GID. */
  readonly user: number;
  readonly command: readonly string[];
  /** Shell source that runs before the command, in the process that the command replaces. */
  readonly prelude?: string;
  /**
   * The `host:port` addresses for which the container waits, for a bounded time, before it runs the command. Defaults
   * to the servers in the `podDefaults` of the kind.
   */
  readonly servers?: readonly string[];
  readonly env?: Readonly<Record<string, EnvValue>>;
  /**
   * Omits the CA bundle and the variables of `podDefaults` that read a Secret, in all containers. A Job that checks a
   * spec needs this, because the operator creates those Secrets only after the check.
   */
  readonly omitsDefaultSecrets?: true;
  /** Replaces the CA bundle of `podDefaults` for this container. */
  readonly caBundle?: CABundle | undefined;
  readonly mounts: readonly ContainerMount[];
  readonly ports?: Readonly<Record<string, number>>;
  readonly startup?: V1Probe;
  readonly readiness?: V1Probe;
  /**
   * Whether the container runs the command of `readiness` itself, when the kubelet sends an HTTP request (ADR 22). That
   * costs much less CPU time than an exec probe. The command has 5 seconds, and its output goes to the log instead of
   * the status. The image needs `python3`.
   */
  readonly servesReadiness?: boolean;
  readonly liveness?: V1Probe;
  /** A command that runs before SIGTERM, for example to hand over the work of a cluster member. */
  readonly preStop?: readonly string[];
  /** Seconds between SIGTERM and SIGKILL. */
  readonly gracePeriodSeconds?: number;
  readonly scheduling?: PodScheduling;
  /**
   * Resource requests that replace the defaults. Set them to the container's measured idle usage (see
   * docs/configure/resources.md).
   */
  readonly requests?: Partial<ResourceRequests>;
  /** The labels of a Pod on whose node this Pod must run, for example to share a `ReadWriteOnce` volume. */
  readonly nextTo?: Readonly<Record<string, string>>;
  /** Containers that must succeed, in this order, before this one starts. */
  readonly initContainers?: readonly AdditionalContainer[];
  /** Containers that run next to this one. */
  readonly sidecars?: readonly AdditionalContainer[];
  /** Containers that start before this one, run next to it, and receive SIGTERM only after it has exited. */
  readonly nativeSidecars?: readonly AdditionalContainer[];
}

/**
 * An init container or sidecar. It runs as the same user as the main container. Containers that mount an `emptyDir` at
 * the same path share that volume.
 */
export type AdditionalContainer = Omit<
  ContainerOptions,
  'user' | 'servesReadiness' | 'gracePeriodSeconds' | 'initContainers' | 'sidecars' | 'nativeSidecars'
>;

/** A literal value, one key of a Secret, a field of the Pod such as `status.podIP`, or a limit of the container. */
type EnvValue =
  | string
  | { readonly secret: string; readonly key: string }
  | { readonly fieldPath: string }
  | { readonly resource: 'limits.memory' };

/**
 * Sets `MEMORY_LIMIT` to the container's limit in bytes, also if a LimitRange or a webhook has set it. Without a limit,
 * the kubelet uses the allocatable memory of the node.
 */
export const memoryLimitEnv = { MEMORY_LIMIT: { resource: 'limits.memory' } } as const;

export interface ResourceRequests {
  readonly cpu: string;
  readonly memory: string;
  readonly 'ephemeral-storage'?: string;
}

export type ContainerMount =
  /** A writable `emptyDir` volume. */
  | {
      readonly path: string;
      readonly empty: true;
      /** Replaces `spec.scratchSize` if the content grows with the user's data, as a backup does. */
      readonly sizeLimit?: string | undefined;
    }
  /** A whole Secret as a directory. Changes to the Secret appear without a restart. */
  | { readonly path: string; readonly secret: string }
  /** One key of a Secret as a single file, so that the other files in the directory stay visible. */
  | {
      readonly path: string;
      readonly secret: string;
      readonly file: string;
      /** Variables that a container gets only together with the file. */
      readonly env?: Readonly<Record<string, string>>;
    }
  /** A whole ConfigMap as a directory. */
  | { readonly path: string; readonly configMap: string }
  /** A PersistentVolumeClaim that the operator manages. */
  | { readonly path: string; readonly claim: string }
  /** A volume that is declared elsewhere, such as a claim template. */
  | { readonly path: string; readonly volume: string; readonly subPath?: string };

/**
 * Returns a Pod spec that meets the `restricted` Pod Security Standard. The Pod runs as non-root, with a read-only root
 * filesystem, no capabilities and no API token.
 */
export function restrictedPodSpec(
  scope: Pick<RenderContext<unknown>, 'podDefaults' | 'operator'> & {
    readonly cr?: { readonly spec: unknown };
    readonly settings: { readonly pullSecret?: string | undefined };
  },
  options: ContainerOptions,
  restartPolicy: 'Always' | 'Never' = 'Always',
): V1PodSpec {
  const { initContainers = [], sidecars = [], nativeSidecars = [] } = options;
  const { sysctls, servers, env: defaultEnv, caBundle } = scope.podDefaults();
  const { nodeSelector, tolerations, priorityClassName } = options.scheduling ?? {};
  const env = selectDefaultEnv(defaultEnv, options);
  const volumes = new Map<string, V1Volume>();
  const volumeNames = new Map<string, string>();
  // A Job may use its grace period to finish, because some, such as migrations, must not be interrupted.
  const mode = restartPolicy === 'Always' ? 'interruptible' : 'direct';
  const build = (container: AdditionalContainer, servesReadiness = false) => {
    const each = withCABundle(container, options.omitsDefaultSecrets ? undefined : caBundle);
    const defaults = each.mounts.reduce((all, mount) => ('env' in mount ? { ...all, ...mount.env } : all), env);
    return buildContainer(
      {
        ...each,
        ...(defaults && { env: { ...defaults, ...each.env } }),
        command: launchCommand(mode, each.command, each.servers ?? servers, servesReadiness, each.prelude),
      },
      declareVolumes(each.mounts, volumes, volumeNames, scratchVolumeSource(scope.cr?.spec)),
    );
  };
  const served = withServedReadiness(options);
  const containers = [build(served ?? options, served !== undefined), ...sidecars.map((each) => build(each))];
  const startedFirst = [
    ...initContainers.map((each) => build(each)),
    ...nativeSidecars.map((sidecar) => ({ ...build(sidecar), restartPolicy: 'Always' })),
  ];
  return {
    restartPolicy,
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: options.gracePeriodSeconds ?? 30,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: options.user,
      runAsGroup: options.user,
      fsGroup: options.user,
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
      ...(restartPolicy === 'Always' && sysctls !== undefined ? { sysctls } : {}),
    },
    ...(scope.settings.pullSecret === undefined ? {} : { imagePullSecrets: [{ name: scope.settings.pullSecret }] }),
    ...omitUndefined({ nodeSelector, tolerations: tolerations && toPodTolerations(tolerations), priorityClassName }),
    ...(options.nextTo ? { affinity: sameNodeAffinity(options.nextTo) } : preferredNodes(scope.operator)),
    ...(startedFirst.length === 0 ? {} : { initContainers: startedFirst }),
    containers,
    ...(volumes.size === 0 ? {} : { volumes: [...volumes.values()] }),
  };
}

/** Lets a Pod be scheduled on a cordoned node. */
export const cordonToleration = {
  key: 'node.kubernetes.io/unschedulable',
  operator: 'Exists',
  effect: 'NoSchedule',
} as const;

/** Omits the empty fields of tolerations, as the API server does when it stores a Pod template. */
export function toPodTolerations(tolerations: readonly object[]): V1Toleration[] {
  return tolerations.map((each) => Object.fromEntries(Object.entries(each).filter(([, value]) => value !== '')));
}

function withCABundle(container: AdditionalContainer, defaultBundle: CABundle | undefined): AdditionalContainer {
  const { caBundle = defaultBundle, prelude = '' } = container;
  if (caBundle === undefined) return container;
  const trust = trustCABundle(caBundle, container.name);
  return {
    ...container,
    env: { ...trust.env, ...container.env },
    mounts: [...container.mounts, ...trust.mounts],
    prelude: trust.prelude + prelude,
  };
}

function selectDefaultEnv(env: ContainerOptions['env'], options: ContainerOptions): ContainerOptions['env'] {
  if (env === undefined || options.omitsDefaultSecrets !== true) return env;
  return Object.fromEntries(
    Object.entries(env).filter(([, value]) => typeof value === 'string' || !('secret' in value)),
  );
}

/**
 * Replaces the exec readiness probe with an HTTP probe, and also a startup probe with the same command. Returns undefined
 * if the container does not serve one.
 */
function withServedReadiness(options: ContainerOptions): ContainerOptions | undefined {
  const { exec, ...timing } = options.readiness ?? {};
  if (options.servesReadiness !== true || exec === undefined) return undefined;
  const httpGet = { path: '/', port: readinessPort, scheme: 'HTTP' };
  const { exec: startupExec, ...startupTiming } = options.startup ?? {};
  return {
    ...options,
    ...(JSON.stringify(startupExec) === JSON.stringify(exec) && { startup: { ...startupTiming, httpGet } }),
    env: { ...options.env, READINESS_COMMAND: JSON.stringify(exec.command) },
    ports: { ...options.ports, readiness: readinessPort },
    readiness: { ...timing, httpGet },
  };
}

/** Returns the affinity with which a Pod prefers the nodes that lack the operator's `avoidedNodeLabel`. */
export function preferredNodes({
  avoidedNodeLabel: key,
}: RenderContext<unknown>['operator']): Pick<V1PodSpec, 'affinity'> {
  if (key === undefined) return {};
  const term = { weight: 100, preference: { matchExpressions: [{ key, operator: 'DoesNotExist' }] } };
  return { affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [term] } } };
}

export function withAffinity(pod: V1PodSpec, other: Pick<V1PodSpec, 'affinity'>): V1PodSpec {
  return { ...pod, affinity: { ...other.affinity, ...pod.affinity } };
}

function sameNodeAffinity(matchLabels: Readonly<Record<string, string>>) {
  const term = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels } };
  return { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
}

function buildContainer(options: AdditionalContainer, volumeMounts: V1VolumeMount[]): V1Container {
  return {
    name: options.name,
    image: options.image,
    command: [...options.command],
    ...(options.env === undefined ? {} : { env: Object.entries(options.env).map(envVar) }),
    ...(options.ports && {
      ports: Object.entries(options.ports).map(([name, containerPort]) => ({ name, containerPort, protocol: 'TCP' })),
    }),
    ...containerResourcesFor(options),
    ...(options.startup === undefined ? {} : { startupProbe: withProcessTimeout(options.startup) }),
    ...(options.readiness === undefined ? {} : { readinessProbe: withProcessTimeout(options.readiness) }),
    ...(options.liveness === undefined ? {} : { livenessProbe: withProcessTimeout(options.liveness) }),
    ...(options.preStop === undefined ? {} : { lifecycle: { preStop: { exec: { command: [...options.preStop] } } } }),
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    },
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts,
  };
}

/**
 * Returns an anti-affinity that spreads the Pods of a component across nodes and across the domains of
 * `spec.topologyKey`. With `Preferred`, Pods may share a node or a domain if no other is available.
 */
export function podAntiAffinityFor<Spec>(
  scope: RenderContext<Spec>,
  component: string,
  mode: 'Required' | 'Preferred' = 'Required',
): Pick<V1PodSpec, 'affinity'> {
  const host = 'kubernetes.io/hostname';
  const { topologyKey: zone = host } = scope.cr.spec as PodScheduling;
  // The hostname term is always included, because a zone term has no effect on nodes without the zone label.
  const terms = [...new Set([host, zone])].map((topologyKey) => ({
    topologyKey,
    labelSelector: { matchLabels: selectorLabels(scope, component) },
  }));
  const weightedTerms = terms.map((podAffinityTerm) => ({ weight: 100, podAffinityTerm }));
  const podAntiAffinity =
    mode === 'Required'
      ? { requiredDuringSchedulingIgnoredDuringExecution: terms }
      : { preferredDuringSchedulingIgnoredDuringExecution: weightedTerms };
  return { affinity: { podAntiAffinity } };
}

/** Requests for a lightweight process, such as a small C daemon. */
export const minimalResourceRequests: ResourceRequests = { cpu: '20m', memory: '64Mi' };

/** Requests for one Python process that has loaded an OpenStack service. */
const defaultRequests: ResourceRequests = { cpu: '50m', memory: '192Mi' };

/**
 * Returns the container's requests and limits from the spec, and fills in default requests. A container without
 * requests is evicted first, and a namespace quota rejects it. There are no default limits.
 */
export function containerResourcesFor({ scheduling, requests }: Pick<ContainerOptions, 'scheduling' | 'requests'>): {
  resources: V1ResourceRequirements;
} {
  const configured = scheduling?.resources === undefined ? undefined : stringifyQuantities(scheduling.resources);
  // Add a default request only for a resource that has neither a request nor a limit. If only a limit is set,
  // Kubernetes uses it as the request.
  const defaults = Object.entries({ ...defaultRequests, ...requests }).filter(
    ([name]) => configured?.requests?.[name] === undefined && configured?.limits?.[name] === undefined,
  );
  return { resources: { ...configured, requests: { ...Object.fromEntries(defaults), ...configured?.requests } } };
}

/** Converts numeric quantities to strings, which is how the API server stores them. */
export function stringifyQuantities(resources: Resources): V1ResourceRequirements {
  const entries = Object.entries(resources).map(([bound, amounts = {}]) => {
    const strings = Object.entries(amounts).map(([name, amount]) => [name, String(amount)]);
    return [bound, Object.fromEntries(strings)];
  });
  return Object.fromEntries(entries) as V1ResourceRequirements;
}

function envVar([name, value]: [string, EnvValue]): NonNullable<V1Container['env']>[number] {
  if (typeof value === 'string') return { name, value };
  if ('fieldPath' in value) return { name, valueFrom: { fieldRef: { apiVersion: 'v1', fieldPath: value.fieldPath } } };
  if ('resource' in value) return { name, valueFrom: { resourceFieldRef: { resource: value.resource, divisor: '1' } } };
  return { name, valueFrom: { secretKeyRef: { name: value.secret, key: value.key } } };
}

/**
 * Returns the volume mounts of one container, and adds the volumes that they need to `volumes`. `volumeNames` maps each
 * source to the name of its volume, so that containers with the same source share one volume. The source of an
 * `emptyDir` volume is its mount path.
 */
function declareVolumes(
  mounts: readonly ContainerMount[],
  volumes: Map<string, V1Volume>,
  volumeNames: Map<string, string>,
  emptyDir: { sizeLimit: string },
): V1VolumeMount[] {
  const suffix = volumes.size === 0 ? '' : `-${volumes.size}`;
  /** A volume has the name of its object, unless that name is in use or is not a valid volume name. */
  const declare = (type: string, id: string, index: number, source: Omit<V1Volume, 'name'>): string => {
    const isUsable = /^[a-z\d-]{1,63}$/.test(id) && !volumes.has(id);
    const name = volumeNames.get(`${type}/${id}`) ?? (isUsable ? id : `${type}-${index}${suffix}`);
    volumeNames.set(`${type}/${id}`, name);
    volumes.set(name, { name, ...source });
    return name;
  };
  return mounts.map((mount, index): V1VolumeMount => {
    if ('volume' in mount)
      return { name: mount.volume, mountPath: mount.path, ...omitUndefined({ subPath: mount.subPath }) };
    if ('claim' in mount) {
      const name = declare('claim', mount.claim, index, { persistentVolumeClaim: { claimName: mount.claim } });
      return { name, mountPath: mount.path };
    }
    if ('configMap' in mount) {
      const name = declare('config', mount.configMap, index, { configMap: { name: mount.configMap } });
      return { name, mountPath: mount.path, readOnly: true };
    }
    if ('empty' in mount)
      return {
        name: declare('empty', mount.path, index, { emptyDir: { sizeLimit: mount.sizeLimit ?? emptyDir.sizeLimit } }),
        mountPath: mount.path,
      };
    return {
      // Only root and the service's group can read the files.
      name: declare('secret', mount.secret, index, { secret: { secretName: mount.secret, defaultMode: 0o440 } }),
      mountPath: mount.path,
      readOnly: true,
      ...('file' in mount ? { subPath: mount.file } : {}),
    };
  });
}

/**
 * The timing of an exec readiness probe. It runs less often than the Kubernetes default, because each exec costs more
 * CPU time than most idle services use. The Pod still becomes unready after 30 s of failures.
 */
export const infrequentReadiness = { periodSeconds: 15, failureThreshold: 2 } as const;

/** The readiness probe of a check that creates a file when it has passed. */
export const passedCheckReadiness = {
  readiness: { exec: { command: ['test', '-e', '/tmp/passed'] }, periodSeconds: 5, timeoutSeconds: 5 },
  servesReadiness: true,
} satisfies Partial<ContainerOptions>;

/**
 * Returns the startup, readiness and liveness probes of an HTTP API. The API has five minutes to start, becomes unready
 * after 30 s of failures, and is restarted after three minutes of failures.
 *
 * The thresholds are generous so that a busy API stays in service. It may be the only replica, and a restart costs more
 * CPU than any request.
 */
export function httpProbes(
  port: number,
  readinessPath: string,
  livenessPath = readinessPath,
  scheme: 'HTTP' | 'HTTPS' = 'HTTP',
): Pick<ContainerOptions, 'startup' | 'readiness' | 'liveness'> {
  // Kubernetes treats the status codes 200–399 as success.
  const probe = (path: string): V1Probe => ({ httpGet: { path, port, scheme }, timeoutSeconds: 5 });
  return {
    startup: { ...probe(readinessPath), periodSeconds: 1, failureThreshold: 300 },
    readiness: { ...probe(readinessPath), periodSeconds: 5, failureThreshold: 6 },
    liveness: { ...probe(livenessPath), periodSeconds: 10, failureThreshold: 18, timeoutSeconds: 10 },
  };
}

/** Returns the Secret mounts of all containers of a Pod. `keys` is undefined if a mount contains the whole Secret. */
export function listSecretMounts(pod: V1PodSpec): { readonly secret: string; readonly keys: string[] | undefined }[] {
  const mounts = [...(pod.initContainers ?? []), ...pod.containers].flatMap(({ volumeMounts = [] }) => volumeMounts);
  return mounts.flatMap(({ name, subPath }) => {
    const { secretName, items } = pod.volumes?.find((volume) => volume.name === name)?.secret ?? {};
    const keys = items?.map(({ key }) => key) ?? (subPath === undefined ? undefined : [subPath]);
    return secretName === undefined ? [] : [{ secret: secretName, keys }];
  });
}
