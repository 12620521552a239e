import type { V1Container, V1EnvVar, V1PodSpec, V1Probe, V1Volume } from '@kubernetes/client-node';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { launchCommand, withProcessTimeout, type LaunchMode } from '../../resources/pods/launch.ts';
import {
  minimalResourceRequests,
  containerResourcesFor,
  type PodScheduling,
  type ResourceRequests,
} from '../../resources/pods/pod-spec.ts';
import { listProgramFiles } from '../../engine/programs.ts';

/**
 * The ID of the Secret with the files of a service's node agents. A kubelet can read every key of a Secret that one of
 * its Pods refers to, so the agents must not refer to the service's `-config` Secret (ADR 21).
 */
export const nodeConfigSecretId = 'node-config';

/** The default PriorityClass of node agents. It prevents their eviction when instances use most of a node's memory. */
export const defaultNodePriorityClass = 'system-node-critical';

/**
 * A container that starts through the `kolla_start` entry point of its image, which copies files into place, sets
 * owners and executes the command. Use it for node agents that need root. All other containers use `restrictedPodSpec`.
 */
export interface KollaContainer {
  /** The container name. The config Secret has a key for its Kolla `config.json`. */
  readonly name: string;
  readonly image: string;
  /**
   * Kolla splits the command at whitespace and expands glob patterns. No shell parses it, so arguments cannot be
   * quoted.
   */
  readonly command: readonly string[];
  /** A command that runs `kolla_start`, which it receives as its last argument. */
  readonly wrapper?: readonly string[];
  readonly files?: readonly KollaFile[];
  /** Maps a directory path to the `user:group` that must own it. */
  readonly directoryOwners?: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, KollaEnvValue>>;
  readonly mounts: readonly HostMount[];
  readonly privileged?: true;
  /** The Linux capabilities to add to an unprivileged container, beyond those that every container runtime grants. */
  readonly capabilities?: readonly string[];
  readonly readiness?: V1Probe;
  readonly liveness?: V1Probe;
  /** A command that delays SIGTERM until it exits or the grace period ends. */
  readonly preStop?: string[];
  readonly requests?: Partial<ResourceRequests>;
  /** The requests and limits from the spec. They override `requests`. */
  readonly scheduling?: Pick<PodScheduling, 'resources'>;
}

/** A key of the config Secret that Kolla copies to `dest`. Only `owner` can read the file. */
export interface KollaFile {
  readonly key: string;
  /**
   * The Secret key to read the content from. Defaults to `key`. The file is still mounted under the name `key`, so Pods
   * that need different content, such as those of two node groups, can share one Kolla `config.json`.
   */
  readonly substituteKey?: string;
  readonly dest: string;
  readonly owner: string;
}

/** The value of an environment variable: a literal, or a Pod field from the downward API. */
export type KollaEnvValue = string | { readonly fieldPath: 'spec.nodeName' | 'status.hostIP' };

/** A host directory, an `emptyDir` volume or a Secret that is mounted at `path` in the container. */
export type HostMount =
  | {
      readonly path: string;
      /** The directory on the host. Defaults to `path`. Keep state under `/var/lib` or `/run` (ADR 21). */
      readonly source?: string;
      readonly readOnly?: true;
      /** The path is a file instead of a directory. */
      readonly isFile?: true;
      /** Propagates mounts in both directions, or only to the container. */
      readonly shared?: true | 'fromHost';
    }
  | { readonly path: string; readonly empty: true }
  | { readonly path: string; readonly claim: string }
  /** One key of a Secret as a file that every user of the container can read. */
  | { readonly path: string; readonly secret: string; readonly file: string }
  /** A Secret, or only its `keys`, as a directory that only root can read. The files are updated without a restart. */
  | { readonly path: string; readonly secret: string; readonly keys?: readonly string[]; readonly isOptional?: true };

/** An init container that runs a shell script as root. */
export interface KollaInitContainer extends Pick<KollaContainer, 'name' | 'image' | 'env' | 'mounts' | 'privileged'> {
  readonly script: string;
  /** A command that runs the shell, which it receives as its last arguments. */
  readonly wrapper?: readonly string[];
}

/** A shell script that runs as root next to the other containers. */
export interface KollaSidecar extends KollaInitContainer {
  readonly startup?: V1Probe;
  readonly readiness?: V1Probe;
}

interface NodePrioritySpec {
  readonly nodePriorityClassName?: string;
}

export interface KollaPodOptions {
  /** The ID of the Secret with the containers' files. Each node can read all of it. Defaults to `node-config`. */
  readonly configId?: string;
  readonly containers: readonly KollaContainer[];
  readonly sidecars?: readonly KollaSidecar[];
  readonly initContainers?: readonly KollaInitContainer[];
  readonly nodeSelector: Readonly<Record<string, string>>;
  /** `all` shares the PID and IPC namespaces of the host in addition to its network. Defaults to `network`. */
  readonly hostNamespaces?: 'network' | 'all';
  /** Whether the containers use the name servers of the node instead of the cluster DNS. */
  readonly usesNodeDNS?: boolean;
  /** The termination grace period of the Pod. Defaults to 30. */
  readonly gracePeriodSeconds?: number;
}

/**
 * The SELinux label of a Pod with a host path. The default label of an unprivileged container denies access to the
 * host's files, and the kubelet does not relabel them. A node without SELinux ignores the label.
 */
export const hostAccessSELinuxOptions = { type: 'spc_t' };

/**
 * Returns the spec of a host-network Pod without an API token. Each container mounts only its own keys of the config
 * Secret.
 */
export function kollaPodSpec<Spec>(scope: RenderContext<Spec>, pod: KollaPodOptions): V1PodSpec {
  const {
    containers,
    initContainers = [],
    sidecars = [],
    hostNamespaces = 'network',
    configId = nodeConfigSecretId,
  } = pod;
  const { nodePriorityClassName = defaultNodePriorityClass } = scope.cr.spec as NodePrioritySpec;
  const volumes = new Map<string, V1Volume>();
  for (const { mounts } of [...containers, ...initContainers, ...sidecars]) {
    for (const mount of mounts) volumes.set(volumeName(mount), volumeFor(mount));
  }
  for (const container of containers)
    volumes.set(configName(container), configVolume(managedResourceName(scope, configId), container));
  return {
    restartPolicy: 'Always',
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    hostNetwork: true,
    dnsPolicy: pod.usesNodeDNS === true ? 'Default' : 'ClusterFirstWithHostNet',
    ...(hostNamespaces === 'all' ? { hostPID: true, hostIPC: true } : {}),
    terminationGracePeriodSeconds: pod.gracePeriodSeconds ?? 30,
    securityContext: { seccompProfile: { type: 'RuntimeDefault' }, seLinuxOptions: hostAccessSELinuxOptions },
    ...(scope.settings.pullSecret === undefined ? {} : { imagePullSecrets: [{ name: scope.settings.pullSecret }] }),
    nodeSelector: pod.nodeSelector,
    priorityClassName: nodePriorityClassName,
    ...(initContainers.length === 0
      ? {}
      : {
          initContainers: initContainers.map((initContainer) =>
            buildInitContainer(scope, initContainer, 'interruptible'),
          ),
        }),
    containers: [
      ...containers.map((container) => buildContainer(scope, container)),
      // A sidecar changes the network of the node, so it decides when SIGTERM may interrupt it.
      ...sidecars.map((sidecar) => ({
        ...buildInitContainer(scope, sidecar, 'direct'),
        ...(sidecar.startup && { startupProbe: withProcessTimeout(sidecar.startup) }),
        ...(sidecar.readiness && { readinessProbe: withProcessTimeout(sidecar.readiness) }),
      })),
    ],
    volumes: [...volumes.values()],
  };
}

/** Returns the Kolla `config.json` of each container, as files for the config Secret. */
export function renderKollaConfigJsonFiles(containers: readonly KollaContainer[]): FileTemplates {
  return Object.fromEntries(
    containers.map((container) => [
      configKey(container),
      [`${JSON.stringify(buildKollaConfig(container), undefined, 2)}\n`],
    ]),
  );
}

const listPrograms = (words: readonly KollaEnvValue[]) => listProgramFiles(JSON.stringify(words));

/** An outdated Pod without programs must not read a `config.json` that needs them, so such a file has its own key. */
function configKey({ name, command, env = {} }: KollaContainer): string {
  return listPrograms([...command, ...Object.values(env)]).length === 0 ? `${name}.json` : `${name}-python.json`;
}

const configDirectory = '/var/lib/kolla/config_files';

/**
 * Builds a container's Kolla `config.json`. Add only keys that Kolla's `set_configs` script supports, because it exits
 * on unknown keys.
 */
function buildKollaConfig({ command, files = [], directoryOwners = {} }: KollaContainer): object {
  const invalidArgument = command.find((argument) => !/^[-A-Za-z0-9_./:=,@%+]+$/.test(argument));
  if (invalidArgument !== undefined)
    throw new Error(
      `The command argument '${invalidArgument}' contains characters that kolla_start cannot pass to the process`,
    );
  return {
    command: command.join(' '),
    config_files: files.map(({ key, dest, owner }) => ({
      source: `${configDirectory}/${key}`,
      dest,
      owner,
      perm: '0600',
    })),
    permissions: Object.entries(directoryOwners).map(([path, owner]) => ({ path, owner })),
  };
}

function buildContainer<Spec>(scope: RenderContext<Spec>, container: KollaContainer): V1Container {
  // The container gets only the programs that its spec names, and the command is in a Secret.
  const commandEnv = listPrograms(container.command).length > 0 && { CONFIGURED_COMMAND: container.command.join(' ') };
  return {
    name: container.name,
    image: container.image,
    // Unlike `command`, `args` keeps the init process that is the entry point of the image.
    args: launchCommand('direct', [...(container.wrapper ?? []), 'kolla_start']),
    env: Object.entries({ KOLLA_CONFIG_STRATEGY: 'COPY_ALWAYS', ...commandEnv, ...container.env }).map(toEnvVar),
    ...containerResourcesFor(container),
    // Set no restrictive security context, because the `kolla_start` entry point uses sudo and writes to the root
    // filesystem.
    ...(container.capabilities && { securityContext: { capabilities: { add: [...container.capabilities] } } }),
    ...(container.privileged === true ? { securityContext: { privileged: true } } : {}),
    ...(container.readiness === undefined ? {} : { readinessProbe: withProcessTimeout(container.readiness) }),
    ...(container.liveness === undefined ? {} : { livenessProbe: withProcessTimeout(container.liveness) }),
    ...(container.preStop && { lifecycle: { preStop: { exec: { command: container.preStop } } } }),
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [
      { name: configName(container), mountPath: configDirectory, readOnly: true },
      ...container.mounts.map(toVolumeMount),
    ],
  };
}

function buildInitContainer<Spec>(
  scope: RenderContext<Spec>,
  { name, image, script, wrapper = [], env = {}, mounts, privileged }: KollaInitContainer,
  mode: LaunchMode,
): V1Container {
  return {
    name,
    image,
    command: launchCommand(mode, [...wrapper, 'sh', '-ec', script]),
    env: Object.entries(env).map(toEnvVar),
    ...containerResourcesFor({ requests: minimalResourceRequests }),
    securityContext: {
      runAsUser: 0,
      readOnlyRootFilesystem: true,
      ...(privileged === true ? { privileged } : { allowPrivilegeEscalation: false }),
    },
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: mounts.map(toVolumeMount),
  };
}

function toEnvVar([name, value]: [string, KollaEnvValue]): V1EnvVar {
  // Omit an empty `value`. The API server drops it, so the stored Pod template would never match the desired one.
  if (value === '') return { name };
  return typeof value === 'string'
    ? { name, value }
    : { name, valueFrom: { fieldRef: { fieldPath: value.fieldPath } } };
}

function configName({ name }: KollaContainer): string {
  return `${name}-config`;
}

function configVolume(secretName: string, container: KollaContainer): V1Volume {
  const items = [
    { key: configKey(container), path: 'config.json' },
    ...(container.files ?? []).map(({ key, substituteKey = key }) => ({ key: substituteKey, path: key })),
  ];
  return {
    name: configName(container),
    secret: { secretName, defaultMode: 0o400, items },
  };
}

function toVolumeMount(mount: HostMount) {
  return {
    name: volumeName(mount),
    mountPath: mount.path,
    ...('readOnly' in mount || 'secret' in mount ? { readOnly: true } : {}),
    ...('file' in mount ? { subPath: mount.file } : {}),
    ...('shared' in mount ? { mountPropagation: mount.shared === true ? 'Bidirectional' : 'HostToContainer' } : {}),
  };
}

/** Derives a volume name from a path: `/run/openvswitch` becomes `run-openvswitch`. */
function volumeName(mount: HostMount): string {
  // The kubelet cannot mount one claim as two volumes of a Pod.
  return 'claim' in mount ? mount.claim : mount.path.slice(1).replaceAll(/[/.]/g, '-');
}

function volumeFor(mount: HostMount): V1Volume {
  const name = volumeName(mount);
  if ('empty' in mount) return { name, emptyDir: {} };
  if ('claim' in mount) return { name, persistentVolumeClaim: { claimName: mount.claim } };
  if ('file' in mount) return { name, secret: { secretName: mount.secret, defaultMode: 0o444 } };
  if ('secret' in mount)
    return {
      name,
      secret: {
        secretName: mount.secret,
        defaultMode: 0o400,
        ...(mount.keys && { items: mount.keys.map((key) => ({ key, path: key })) }),
        ...(mount.isOptional && { optional: true }),
      },
    };
  // Create a missing host directory even for a read-only mount. For example, a host whose kernel has no modules lacks
  // /lib/modules.
  return {
    name,
    hostPath: { path: mount.source ?? mount.path, type: mount.isFile ? 'FileOrCreate' : 'DirectoryOrCreate' },
  };
}
