import type {
  V1Container,
  V1PodSpec,
  V1Probe,
  V1ResourceRequirements,
  V1Toleration,
  V1Volume,
  V1VolumeMount,
} from '@kubernetes/client-node';
import type { Rule } from '../../engine/kind.ts';
import { selectorFor } from '../../engine/ownership.ts';
import type { Scope } from '../../engine/scope.ts';
import { releaseFor, releaseOfPeer, versionInTag, type Imaged } from '../data/releases.ts';
import type { Quantity } from '../spec.ts';
import { keepAlive } from '../time-outs.ts';

/** CPU and memory as users write them. */
type Resources = Readonly<
  Partial<Record<'requests' | 'limits', Readonly<Partial<Record<string, Quantity>>> | undefined>>
>;

/** What users may say of Pods: never more than this. */
export interface Placement {
  readonly resources?: Resources | undefined;
  readonly nodeSelector?: Record<string, string> | undefined;
  readonly tolerations?: readonly object[] | undefined;
  readonly priorityClassName?: string | undefined;
  readonly topologyKey?: string | undefined;
}

/** A program in one of Kolla's images, run directly: our own command, no entry script, no root. */
export interface Program {
  readonly name: string;
  readonly image: string;
  /** Kolla's uid of the service; its gid is the same. */
  readonly user: number;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string | { readonly secret: string; readonly key: string }>>;
  readonly mounts: readonly Mount[];
  readonly ports?: Readonly<Record<string, number>>;
  readonly startup?: V1Probe;
  readonly readiness?: V1Probe;
  readonly liveness?: V1Probe;
  /** A command by which a member hands its work over to others, before SIGTERM. */
  readonly preStop?: readonly string[];
  /** Seconds between SIGTERM and SIGKILL. */
  readonly grace?: number;
  readonly placement?: Placement;
  /** What it needs at rest, where that is not what most need; measured, see docs/configure/resources.md. */
  readonly requests?: Partial<Requests>;
}

export interface Requests {
  readonly cpu: string;
  readonly memory: string;
}

export type Mount =
  /** A fresh directory, writable. */
  | { readonly at: string; readonly empty: true }
  /** A whole Secret as a directory: changes of the Secret arrive there without a restart. */
  | { readonly at: string; readonly secret: string }
  /** One key of a Secret as one file, so that the directory's other files stay visible. */
  | { readonly at: string; readonly secret: string; readonly file: string }
  /** A volume claim of ours. */
  | { readonly at: string; readonly claim: string }
  /** A volume that is declared elsewhere, such as a claim template. */
  | { readonly at: string; readonly volume: string; readonly subPath?: string };

/** A Pod that Pod Security `restricted` admits: non-root, read-only root, no capabilities, no API token. */
export function directPod<Spec>(
  scope: Scope<Spec>,
  program: Program,
  restartPolicy: 'Always' | 'Never' = 'Always',
): V1PodSpec {
  const { volumes, mounts } = volumesFor(program.mounts);
  const container: V1Container = {
    name: program.name,
    image: program.image,
    command: [...program.command],
    ...(program.env === undefined ? {} : { env: Object.entries(program.env).map(envVar) }),
    ...(program.ports === undefined
      ? {}
      : {
          ports: Object.entries(program.ports).map(([name, containerPort]) => ({
            name,
            containerPort,
            protocol: 'TCP',
          })),
        }),
    ...resourcesFor(program),
    ...(program.startup === undefined ? {} : { startupProbe: program.startup }),
    ...(program.readiness === undefined ? {} : { readinessProbe: program.readiness }),
    ...(program.liveness === undefined ? {} : { livenessProbe: program.liveness }),
    ...(program.preStop === undefined ? {} : { lifecycle: { preStop: { exec: { command: [...program.preStop] } } } }),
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
    terminationGracePeriodSeconds: program.grace ?? 30,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: program.user,
      runAsGroup: program.user,
      fsGroup: program.user,
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
      ...(restartPolicy === 'Always' ? keepAlive(scope) : {}),
    },
    ...(scope.settings.pullSecret === undefined ? {} : { imagePullSecrets: [{ name: scope.settings.pullSecret }] }),
    ...(program.placement?.nodeSelector === undefined ? {} : { nodeSelector: program.placement.nodeSelector }),
    ...(program.placement?.tolerations === undefined
      ? {}
      : { tolerations: program.placement.tolerations as V1Toleration[] }),
    ...(program.placement?.priorityClassName === undefined
      ? {}
      : { priorityClassName: program.placement.priorityClassName }),
    containers: [container],
    ...(volumes.length === 0 ? {} : { volumes }),
  };
}

/** On a node, and in a zone of `spec.topologyKey`, without another Pod of the component; `Preferred`: where there is one. */
export function apart<Spec>(
  scope: Scope<Spec>,
  component: string,
  how: 'Required' | 'Preferred' = 'Required',
): Pick<V1PodSpec, 'affinity'> {
  const host = 'kubernetes.io/hostname';
  const { topologyKey: zone = host } = scope.cr.spec as Placement;
  // By the host as well: to nodes without the label a rule of zones says nothing.
  const terms = [...new Set([host, zone])].map((topologyKey) => ({
    topologyKey,
    labelSelector: { matchLabels: selectorFor(scope, component) },
  }));
  const weighed = terms.map((podAffinityTerm) => ({ weight: 100, podAffinityTerm }));
  const podAntiAffinity =
    how === 'Required'
      ? { requiredDuringSchedulingIgnoredDuringExecution: terms }
      : { preferredDuringSchedulingIgnoredDuringExecution: weighed };
  return { affinity: { podAntiAffinity } };
}

/** A small program in C. */
export const little: Requests = { cpu: '20m', memory: '64Mi' };

/** One Python process that has loaded a service. */
const usual: Requests = { cpu: '50m', memory: '192Mi' };

/**
 * What the resource says, and of that which it does not speak of what the program needs at rest: a container that asks for
 * nothing is the first to be evicted, and a namespace with a quota admits none. There is no limit by default.
 */
export function resourcesFor({ placement, requests }: Pick<Program, 'placement' | 'requests'>): {
  resources: V1ResourceRequirements;
} {
  const given = placement?.resources === undefined ? undefined : inText(placement.resources);
  // With a limit alone, Kubernetes asks for as much.
  const unsaid = Object.entries({ ...usual, ...requests }).filter(
    ([name]) => given?.requests?.[name] === undefined && given?.limits?.[name] === undefined,
  );
  return { resources: { ...given, requests: { ...Object.fromEntries(unsaid), ...given?.requests } } };
}

/** Quantities as the API server keeps them: a number becomes a text there. */
function inText(resources: Resources): V1ResourceRequirements {
  const ofEach = Object.entries(resources).map(([bound, amounts = {}]) => {
    const texts = Object.entries(amounts).map(([name, amount]) => [name, String(amount)]);
    return [bound, Object.fromEntries(texts)];
  });
  return Object.fromEntries(ofEach) as V1ResourceRequirements;
}

function envVar([name, value]: [string, string | { secret: string; key: string }]): NonNullable<
  V1Container['env']
>[number] {
  if (typeof value === 'string') return { name, value };
  return { name, valueFrom: { secretKeyRef: { name: value.secret, key: value.key } } };
}

function volumesFor(mounts: readonly Mount[]): { volumes: V1Volume[]; mounts: V1VolumeMount[] } {
  const volumes = new Map<string, V1Volume>();
  const all = mounts.map((mount, index): V1VolumeMount => {
    if ('volume' in mount) {
      return {
        name: mount.volume,
        mountPath: mount.at,
        ...(mount.subPath === undefined ? {} : { subPath: mount.subPath }),
      };
    }
    if ('claim' in mount) {
      volumes.set(mount.claim, { name: mount.claim, persistentVolumeClaim: { claimName: mount.claim } });
      return { name: mount.claim, mountPath: mount.at };
    }
    if ('empty' in mount) {
      const name = `empty-${index}`;
      volumes.set(name, { name, emptyDir: {} });
      return { name, mountPath: mount.at };
    }
    // Readable by the group, which is the service's own, and by nobody else.
    volumes.set(mount.secret, { name: mount.secret, secret: { secretName: mount.secret, defaultMode: 0o440 } });
    return {
      name: mount.secret,
      mountPath: mount.at,
      readOnly: true,
      ...('file' in mount ? { subPath: mount.file } : {}),
    };
  });
  return { volumes: [...volumes.values()], mounts: all };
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
  ready: string,
  alive = ready,
  scheme: 'HTTP' | 'HTTPS' = 'HTTP',
): Pick<Program, 'startup' | 'readiness' | 'liveness'> {
  return {
    startup: httpProbe({ path: ready, port, scheme }, { periodSeconds: 1, failureThreshold: 300 }),
    readiness: httpProbe({ path: ready, port, scheme }, { periodSeconds: 5, failureThreshold: 6 }),
    liveness: httpProbe({ path: alive, port, scheme }, { periodSeconds: 10, failureThreshold: 18, timeoutSeconds: 10 }),
  };
}

/** `<prefix>/<name>:<release>-<distro>`, unless the resource names an image. */
export function imageFor<Spec extends Imaged>(scope: Scope<Spec>, name: string): string {
  return scope.cr.spec.image ?? kollaImage(scope, name, releaseFor(scope));
}

/**
 * The image of a resource that this one uses. Whoever has a password of that one runs by it: who chose the image knows the
 * password anyway, and who chooses that of this resource does not learn it.
 */
export function imageOfPeer<Spec>(scope: Scope<Spec>, use: string, name: string): string {
  const spec = scope.peer(use).object?.['spec'] as { image?: string } | undefined;
  return spec?.image ?? kollaImage(scope, name, releaseOfPeer(scope, use));
}

function kollaImage<Spec>({ settings }: Scope<Spec>, name: string, release: string): string {
  return `${settings.imagePrefix}/${name}:${release}-${settings.distro}`;
}

/**
 * The image of one program of a service that has several, `base` being the one that `spec.image` names. What is not
 * called so is one image for all of them.
 */
export function siblingImage<Spec extends Imaged>(scope: Scope<Spec>, base: string, name: string): string {
  const { image } = scope.cr.spec;
  if (image === undefined) return kollaImage(scope, name, releaseFor(scope));
  const [, before, after] = new RegExp(`^((?:.*/)?)${base}((?::[^/]*)?)$`).exec(image) ?? [];
  return before === undefined ? image : `${before}${name}${after}`;
}

/** The same for an image that the one named cannot stand for: where nobody can tell what it is called, it is Kolla's. */
export function besideImage<Spec extends Imaged>(scope: Scope<Spec>, base: string, name: string): string {
  const found = siblingImage(scope, base, name);
  // The version of a server, such as 10.11, says nothing of another program.
  const isVersioned = Number(versionInTag(found)) < 2000;
  return isVersioned || found === scope.cr.spec.image ? kollaImage(scope, name, releaseFor(scope)) : found;
}

/** A digest names one image, and these are several. */
export function siblingRules(base: string): readonly Rule[] {
  return [
    {
      rule: `!has(self.image) || !self.image.matches('(^|/)${base}(:[^/@]*)?@')`,
      message: `image must use a tag instead of a digest, because the operator derives the names of related images from the ${base} image`,
    },
  ];
}
