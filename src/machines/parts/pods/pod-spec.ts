import type {
  V1Container,
  V1PodSpec,
  V1Probe,
  V1ResourceRequirements,
  V1Toleration,
  V1Volume,
  V1VolumeMount,
} from '@kubernetes/client-node';
import type { CelValidationRule } from '../../engine/kind.ts';
import { selectorLabels } from '../../engine/ownership.ts';
import type { RenderContext } from '../../engine/scope.ts';
import { desiredRelease, dependencyRelease, versionInImageTag, type ImageSpec } from '../data/releases.ts';
import type { Quantity } from '../spec.ts';
import { tcpKeepaliveSysctls } from '../time-outs.ts';

/** CPU and memory as users write them. */
type Resources = Readonly<
  Partial<Record<'requests' | 'limits', Readonly<Partial<Record<string, Quantity>>> | undefined>>
>;

/** What users may say of Pods: never more than this. */
export interface PodScheduling {
  readonly resources?: Resources | undefined;
  readonly nodeSelector?: Record<string, string> | undefined;
  readonly tolerations?: readonly object[] | undefined;
  readonly priorityClassName?: string | undefined;
  readonly topologyKey?: string | undefined;
}

/** A program in one of Kolla's images, run directly: our own command, no entry script, no root. */
export interface ContainerOptions {
  readonly name: string;
  readonly image: string;
  /** Kolla's uid of the service; its gid is the same. */
  readonly user: number;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string | { readonly secret: string; readonly key: string }>>;
  readonly mounts: readonly ContainerMount[];
  readonly ports?: Readonly<Record<string, number>>;
  readonly startup?: V1Probe;
  readonly readiness?: V1Probe;
  readonly liveness?: V1Probe;
  /** A command by which a member hands its work over to others, before SIGTERM. */
  readonly preStop?: readonly string[];
  /** Seconds between SIGTERM and SIGKILL. */
  readonly gracePeriodSeconds?: number;
  readonly scheduling?: PodScheduling;
  /** What it needs at rest, where that is not what most need; measured, see docs/configure/resources.md. */
  readonly requests?: Partial<ResourceRequests>;
}

export interface ResourceRequests {
  readonly cpu: string;
  readonly memory: string;
}

export type ContainerMount =
  /** A fresh directory, writable. */
  | { readonly path: string; readonly empty: true }
  /** A whole Secret as a directory: changes of the Secret arrive there without a restart. */
  | { readonly path: string; readonly secret: string }
  /** One key of a Secret as one file, so that the directory's other files stay visible. */
  | { readonly path: string; readonly secret: string; readonly file: string }
  /** A volume claim of ours. */
  | { readonly path: string; readonly claim: string }
  /** A volume that is declared elsewhere, such as a claim template. */
  | { readonly path: string; readonly volume: string; readonly subPath?: string };

/** A Pod that Pod Security `restricted` admits: non-root, read-only root, no capabilities, no API token. */
export function restrictedPodSpec<Spec>(
  scope: RenderContext<Spec>,
  options: ContainerOptions,
  restartPolicy: 'Always' | 'Never' = 'Always',
): V1PodSpec {
  const { volumes, mounts } = volumesFor(options.mounts);
  const container: V1Container = {
    name: options.name,
    image: options.image,
    command: [...options.command],
    ...(options.env === undefined ? {} : { env: Object.entries(options.env).map(envVar) }),
    ...(options.ports === undefined
      ? {}
      : {
          ports: Object.entries(options.ports).map(([name, containerPort]) => ({
            name,
            containerPort,
            protocol: 'TCP',
          })),
        }),
    ...containerResourcesFor(options),
    ...(options.startup === undefined ? {} : { startupProbe: options.startup }),
    ...(options.readiness === undefined ? {} : { readinessProbe: options.readiness }),
    ...(options.liveness === undefined ? {} : { livenessProbe: options.liveness }),
    ...(options.preStop === undefined ? {} : { lifecycle: { preStop: { exec: { command: [...options.preStop] } } } }),
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    },
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: mounts,
  };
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
      ...(restartPolicy === 'Always' ? tcpKeepaliveSysctls(scope) : {}),
    },
    ...(scope.settings.pullSecret === undefined ? {} : { imagePullSecrets: [{ name: scope.settings.pullSecret }] }),
    ...(options.scheduling?.nodeSelector === undefined ? {} : { nodeSelector: options.scheduling.nodeSelector }),
    ...(options.scheduling?.tolerations === undefined
      ? {}
      : { tolerations: options.scheduling.tolerations as V1Toleration[] }),
    ...(options.scheduling?.priorityClassName === undefined
      ? {}
      : { priorityClassName: options.scheduling.priorityClassName }),
    containers: [container],
    ...(volumes.length === 0 ? {} : { volumes }),
  };
}

/** On a node, and in a zone of `spec.topologyKey`, without another Pod of the component; `Preferred`: where there is one. */
export function podAntiAffinityFor<Spec>(
  scope: RenderContext<Spec>,
  component: string,
  mode: 'Required' | 'Preferred' = 'Required',
): Pick<V1PodSpec, 'affinity'> {
  const host = 'kubernetes.io/hostname';
  const { topologyKey: zone = host } = scope.cr.spec as PodScheduling;
  // By the host as well: to nodes without the label a rule of zones says nothing.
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

/** A small program in C. */
export const minimalResourceRequests: ResourceRequests = { cpu: '20m', memory: '64Mi' };

/** One Python process that has loaded a service. */
const defaultRequests: ResourceRequests = { cpu: '50m', memory: '192Mi' };

/**
 * What the resource says, and of that which it does not speak of what the program needs at rest: a container that asks for
 * nothing is the first to be evicted, and a namespace with a quota admits none. There is no limit by default.
 */
export function containerResourcesFor({ scheduling, requests }: Pick<ContainerOptions, 'scheduling' | 'requests'>): {
  resources: V1ResourceRequirements;
} {
  const configured = scheduling?.resources === undefined ? undefined : stringifyQuantities(scheduling.resources);
  // With a limit alone, Kubernetes asks for as much.
  const defaults = Object.entries({ ...defaultRequests, ...requests }).filter(
    ([name]) => configured?.requests?.[name] === undefined && configured?.limits?.[name] === undefined,
  );
  return { resources: { ...configured, requests: { ...Object.fromEntries(defaults), ...configured?.requests } } };
}

/** Quantities as the API server keeps them: a number becomes a text there. */
function stringifyQuantities(resources: Resources): V1ResourceRequirements {
  const entries = Object.entries(resources).map(([bound, amounts = {}]) => {
    const strings = Object.entries(amounts).map(([name, amount]) => [name, String(amount)]);
    return [bound, Object.fromEntries(strings)];
  });
  return Object.fromEntries(entries) as V1ResourceRequirements;
}

function envVar([name, value]: [string, string | { secret: string; key: string }]): NonNullable<
  V1Container['env']
>[number] {
  if (typeof value === 'string') return { name, value };
  return { name, valueFrom: { secretKeyRef: { name: value.secret, key: value.key } } };
}

function volumesFor(mounts: readonly ContainerMount[]): { volumes: V1Volume[]; mounts: V1VolumeMount[] } {
  const volumes = new Map<string, V1Volume>();
  const volumeMounts = mounts.map((mount, index): V1VolumeMount => {
    if ('volume' in mount) {
      return {
        name: mount.volume,
        mountPath: mount.path,
        ...(mount.subPath === undefined ? {} : { subPath: mount.subPath }),
      };
    }
    if ('claim' in mount) {
      volumes.set(mount.claim, { name: mount.claim, persistentVolumeClaim: { claimName: mount.claim } });
      return { name: mount.claim, mountPath: mount.path };
    }
    if ('empty' in mount) {
      const name = `empty-${index}`;
      volumes.set(name, { name, emptyDir: {} });
      return { name, mountPath: mount.path };
    }
    // Readable by the group, which is the service's own, and by nobody else.
    volumes.set(mount.secret, { name: mount.secret, secret: { secretName: mount.secret, defaultMode: 0o440 } });
    return {
      name: mount.secret,
      mountPath: mount.path,
      readOnly: true,
      ...('file' in mount ? { subPath: mount.file } : {}),
    };
  });
  return { volumes: [...volumes.values()], mounts: volumeMounts };
}

/** An HTTP probe; Kubernetes takes 200–399 for well. */
function httpProbe(httpGet: NonNullable<V1Probe['httpGet']>, timing: Partial<V1Probe> = {}): V1Probe {
  return { httpGet, timeoutSeconds: 5, ...timing };
}

/**
 * The three probes of an HTTP API: it gets five minutes to start, is left out when it did not answer `ready` for half a
 * minute, and is started anew when `alive` is silent for three. One that is only busy stays: without it nobody would
 * answer at all, and to start anew costs more processor than any answer.
 */
export function httpProbes(
  port: number,
  readinessPath: string,
  livenessPath = readinessPath,
  scheme: 'HTTP' | 'HTTPS' = 'HTTP',
): Pick<ContainerOptions, 'startup' | 'readiness' | 'liveness'> {
  return {
    startup: httpProbe({ path: readinessPath, port, scheme }, { periodSeconds: 1, failureThreshold: 300 }),
    readiness: httpProbe({ path: readinessPath, port, scheme }, { periodSeconds: 5, failureThreshold: 6 }),
    liveness: httpProbe(
      { path: livenessPath, port, scheme },
      { periodSeconds: 10, failureThreshold: 18, timeoutSeconds: 10 },
    ),
  };
}

/** `<prefix>/<name>:<release>-<distro>`, unless the resource names an image. */
export function imageFor<Spec extends ImageSpec>(scope: RenderContext<Spec>, name: string): string {
  return scope.cr.spec.image ?? kollaImage(scope, name, desiredRelease(scope));
}

/**
 * The image of a resource that this one uses. Whoever has a password of that one runs by it: who chose the image knows the
 * password anyway, and who chooses that of this resource does not learn it.
 */
export function dependencyImage<Spec>(scope: RenderContext<Spec>, dependency: string, name: string): string {
  const spec = scope.dependency(dependency).object?.['spec'] as { image?: string } | undefined;
  return spec?.image ?? kollaImage(scope, name, dependencyRelease(scope, dependency));
}

function kollaImage<Spec>({ settings }: RenderContext<Spec>, name: string, release: string): string {
  return `${settings.imagePrefix}/${name}:${release}-${settings.distro}`;
}

/**
 * The image of one program of a service that has several, `base` being the one that `spec.image` names. What is not
 * called so is one image for all of them.
 */
export function relatedServiceImage<Spec extends ImageSpec>(
  scope: RenderContext<Spec>,
  base: string,
  name: string,
): string {
  const { image } = scope.cr.spec;
  if (image === undefined) return kollaImage(scope, name, desiredRelease(scope));
  const [, before, after] = new RegExp(`^((?:.*/)?)${base}((?::[^/]*)?)$`).exec(image) ?? [];
  return before === undefined ? image : `${before}${name}${after}`;
}

/** The same for an image that the one named cannot stand for: where nobody can tell what it is called, it is Kolla's. */
export function auxiliaryImage<Spec extends ImageSpec>(scope: RenderContext<Spec>, base: string, name: string): string {
  const related = relatedServiceImage(scope, base, name);
  // The version of a server, such as 10.11, says nothing of another program.
  const isVersioned = Number(versionInImageTag(related)) < 2000;
  return isVersioned || related === scope.cr.spec.image ? kollaImage(scope, name, desiredRelease(scope)) : related;
}

/** A digest names one image, and these are several. */
export function imageTagRequiredRules(base: string): readonly CelValidationRule[] {
  return [
    {
      rule: `!has(self.image) || !self.image.matches('(^|/)${base}(:[^/@]*)?@')`,
      message: `image must use a tag instead of a digest, because the operator derives the names of related images from the ${base} image`,
    },
  ];
}
