/** Applies the overrides of a custom resource to its Pods. `override-check.ts` reports those that cannot apply. */

import type { V1Container, V1PodAffinityTerm, V1PodAntiAffinity, V1PodSpec, V1Volume } from '@kubernetes/client-node';
import { hashForName } from '../../../kube/name-hash.ts';
import { Builtin, omitUndefined, type Wire } from '../../../kube/object.ts';
import type { ResourceObservation } from '../../engine/managed-resource.ts';
import {
  fileCopyComponent,
  type FileSource,
  type PodOverride,
  type PodOverrides,
  type Resources,
} from '../../engine/pod-override.ts';
import {
  managedResourceName,
  secretContentDigest,
  type CachedSecret,
  type RenderContext,
} from '../../engine/render-context.ts';
import { stringifyQuantities, toPodTolerations } from './pod-spec.ts';

type Scope = RenderContext<unknown>;

/** No container has a file or a mount of its own below this directory, so a source cannot replace one. */
export const overrideFilesDirectory = '/etc/overrides';

/** The settings of an override for one Pod. With `container`, they apply only to the container of that name. */
export interface MatchedOverride extends Omit<PodOverride, 'targets'>, Pick<PodOverrides, 'owner'> {
  readonly container?: string | undefined;
  /** False if the override applies to all Pods of the custom resource. */
  readonly isNamed: boolean;
}

/** Returns the ID of the declaration that a resource belongs to, such as `agent` for the instance `agent-rack-1`. */
export function findDeclarationId(id: string, componentIds: readonly string[]): string | undefined {
  return componentIds
    .filter((each) => id === each || id.startsWith(`${each}-`))
    .toSorted((a, b) => b.length - a.length)[0];
}

/** Returns the overrides for the resource `id`. A more specific target comes later, and so takes precedence. */
export function matchOverrides({ entries, componentIds, owner }: PodOverrides, id: string): MatchedOverride[] {
  const names = [findDeclarationId(id, componentIds), id];
  const ranked = entries.flatMap(({ targets, ...settings }): [number, MatchedOverride][] =>
    targets === undefined
      ? [[-1, { ...settings, owner, isNamed: false }]]
      : targets.flatMap((target) => {
          const [component, container] = target.split('/');
          const rank = names.indexOf(component);
          const offset = container === undefined ? 0 : names.length;
          return rank < 0 ? [] : [[rank + offset, { ...settings, owner, container, isNamed: true }]];
        }),
  );
  return ranked.toSorted(([a], [b]) => a - b).map(([, override]) => override);
}

/**
 * Returns the overrides for the workload or Job `id`. Variables that the operator's settings do not allow are omitted.
 * A Pod that `isNodeBound` takes its resources and its priority only from the overrides that name it.
 */
export function listOverrides(scope: Scope, id: string, isNodeBound = false): MatchedOverride[] {
  const { overrides } = scope.podDefaults();
  return (overrides === undefined ? [] : matchOverrides(overrides, id)).map((override) => {
    const { owner, container, isNamed, resources, priorityClassName } = override;
    // A foreground deletion removes the copies, and a cleanup Job must still start.
    const isDeleting = scope.cr.metadata.deletionTimestamp !== undefined;
    const files = override.files?.filter((source) => !isDeleting || getFileCopy(scope, owner, source));
    const allowed = Object.entries(override.env ?? {}).filter(([name]) => scope.settings.allowedEnv.includes(name));
    const env = Object.fromEntries(allowed);
    if (!isNodeBound) return { ...override, env, files };
    return { owner, container, isNamed, env, files, ...(isNamed && { resources, priorityClassName }) };
  });
}

const selectFor = (overrides: readonly MatchedOverride[], name: string) =>
  overrides.filter(({ container = name }) => container === name);

/** An override replaces both the request and the limit of each resource that it names, so the pair stays valid. */
function mergeResources(base: Resources | undefined, { resources }: MatchedOverride): Resources | undefined {
  if (resources === undefined) return base;
  const replaced = { ...resources.requests, ...resources.limits };
  const merge = (bound: keyof Resources) => {
    const kept = Object.entries(base?.[bound] ?? {}).filter(([name]) => !(name in replaced));
    const amounts = { ...Object.fromEntries(kept), ...resources[bound] };
    return Object.keys(amounts).length === 0 ? undefined : amounts;
  };
  return omitUndefined({ requests: merge('requests'), limits: merge('limits') });
}

/** Returns the spec with the `resources` that one container gets. Use it to size the program in that container. */
export function withEffectiveResources<Spec extends { readonly resources?: Resources | undefined }>(
  scope: RenderContext<Spec>,
  { component, container }: ContainerRef,
): Spec {
  const { spec } = scope.cr;
  const overrides = selectFor(listOverrides(scope, component), container);
  return { ...spec, resources: overrides.reduce(mergeResources, spec.resources) };
}

/** Identifies a container by the ID of its workload and its name. */
export interface ContainerRef {
  readonly component: string;
  readonly container: string;
}

/** Returns the list without repeated values. */
export function distinct<Item>(items: readonly Item[]): Item[] {
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}

/** Returns the Secrets and ConfigMaps that the overrides mount, in an order that does not depend on the spec. */
export function listFileSources(overrides: readonly Pick<PodOverride, 'files'>[]): FileSource[] {
  const sources = distinct(overrides.flatMap(({ files = [] }) => files));
  return sources.toSorted((a, b) => (mountPathOf(a) < mountPathOf(b) ? -1 : 1));
}

function mountPathOf({ secretName, configMapName }: FileSource): string {
  return `${overrideFilesDirectory}/${secretName === undefined ? `configmaps/${configMapName}` : `secrets/${secretName}`}`;
}

/** Returns the suffix of the Secret with the copy of a source. The name of a source can have the maximum length. */
export const fileCopySuffix = (source: FileSource): string =>
  `${fileCopyComponent}-${hashForName(mountPathOf(source))}`;

const fileCopyName = (owner: string, source: FileSource): string =>
  managedResourceName({ name: owner }, fileCopySuffix(source));

/** Returns the copy of a source that the custom resource with the name `owner` keeps. */
export function getFileCopy({ lookup, namespace }: Scope, owner: string, source: FileSource) {
  return lookup.get(Builtin.Secret, { namespace, name: fileCopyName(owner, source) });
}

/** Returns a digest that is equal for a source and its copy, if they have the same files. */
export function digestFiles(scope: Scope, { digests = {}, overflowDigest = '' }: Partial<CachedSecret> = {}): string {
  return secretContentDigest(scope, { digests }) + overflowDigest;
}

/** Returns text that changes with the content of the files, or undefined if the overrides mount none. */
export function describeFiles(scope: Scope, overrides: readonly MatchedOverride[]): string | undefined {
  const contents = listFileSources(overrides).map((source) =>
    digestFiles(scope, getFileCopy(scope, scope.name, source)),
  );
  return contents.length === 0 ? undefined : contents.join();
}

/** Why an override cannot be applied. */
export type OverrideProblem = Pick<ResourceObservation, 'reason' | 'message' | 'involvedObject' | 'stalled'>;

/** Reports the first variable that the operator's settings do not allow. */
export function findEnvProblem(scope: Scope, overrides: readonly PodOverride[]): OverrideProblem | undefined {
  const names = overrides.flatMap(({ env = {} }) => Object.keys(env));
  const refused = names.find((name) => !scope.settings.allowedEnv.includes(name));
  if (refused === undefined) return undefined;
  const message = `spec.overrides sets the variable ${refused}, which the operator does not allow. Remove it, or ask the administrator of the operator to add it to the flag --allowed-env`;
  return { reason: 'EnvNotAllowed', message, involvedObject: { kind: scope.kind, name: scope.name }, stalled: true };
}

/** Returns why the Pods of the workload `id` cannot get their overrides. The workload must then stay as it is. */
export function findPodOverrideProblem(scope: Scope, id: string): OverrideProblem | undefined {
  const { overrides } = scope.podDefaults();
  const matched = overrides === undefined ? [] : matchOverrides(overrides, id);
  const missing = listFileSources(matched).find((source) => getFileCopy(scope, scope.name, source) === undefined);
  if (missing === undefined) return findEnvProblem(scope, matched);
  const name = fileCopyName(scope.name, missing);
  const message = `Secret/${name}, with the files for ${mountPathOf(missing)}, does not exist yet`;
  return { reason: 'Waiting', message, involvedObject: { kind: 'Secret', name } };
}

/** Returns the Pod with the overrides. Tolerations, variables and files are added. The other settings are replaced. */
export function applyOverrides(pod: V1PodSpec, overrides: readonly MatchedOverride[]): V1PodSpec {
  const owner = overrides[0]?.owner;
  if (owner === undefined) return pod;
  const names = [...pod.containers, ...(pod.initContainers ?? [])].map(({ name }) => name);
  const sources = listFileSources(names.flatMap((name) => selectFor(overrides, name)));
  // Without an fsGroup, only root could read a file that is not readable for all.
  const defaultMode = pod.securityContext?.fsGroup === undefined ? 0o444 : 0o440;
  const volumes = sources.map((source, index): V1Volume => ({
    name: volumeName(index),
    secret: { secretName: fileCopyName(owner, source), defaultMode },
  }));
  const apply = (container: V1Container) => applyToContainer(container, selectFor(overrides, container.name), sources);
  return {
    ...overrides.reduce(applyScheduling, pod),
    containers: pod.containers.map(apply),
    ...(pod.initContainers && { initContainers: pod.initContainers.map(apply) }),
    ...(volumes.length > 0 && { volumes: [...(pod.volumes ?? []), ...volumes] }),
  };
}

const volumePrefix = 'override-';
const volumeName = (index: number): string => `${volumePrefix}${index}`;

/** Returns the names of the Secrets that overrides have added to a Pod. */
export function listMountedFileCopies(pod: Wire<V1PodSpec> | undefined): string[] {
  return (pod?.volumes ?? []).flatMap(
    ({ name, secret }) => (name.startsWith(volumePrefix) && secret?.secretName) || [],
  );
}

function applyScheduling(pod: V1PodSpec, override: MatchedOverride): V1PodSpec {
  const { nodeSelector, tolerations, priorityClassName, topologyKey } = override;
  const antiAffinity = pod.affinity?.podAntiAffinity;
  return {
    ...pod,
    ...omitUndefined({ nodeSelector, priorityClassName }),
    ...(tolerations && { tolerations: distinct([...(pod.tolerations ?? []), ...toPodTolerations(tolerations)]) }),
    ...(topologyKey !== undefined &&
      antiAffinity && { affinity: { ...pod.affinity, podAntiAffinity: spreadAcross(antiAffinity, topologyKey) } }),
  };
}

/** Keeps the terms for nodes, and replaces those for failure domains, as `podAntiAffinityFor` would. */
function spreadAcross(antiAffinity: V1PodAntiAffinity, key: string): V1PodAntiAffinity {
  const host = 'kubernetes.io/hostname';
  const expand = (term: V1PodAffinityTerm) =>
    term.topologyKey === host ? [...new Set([host, key])].map((topologyKey) => ({ ...term, topologyKey })) : [];
  const { requiredDuringSchedulingIgnoredDuringExecution: required } = antiAffinity;
  const { preferredDuringSchedulingIgnoredDuringExecution: preferred } = antiAffinity;
  return omitUndefined({
    requiredDuringSchedulingIgnoredDuringExecution: required?.flatMap(expand),
    preferredDuringSchedulingIgnoredDuringExecution: preferred?.flatMap(({ weight, podAffinityTerm }) =>
      expand(podAffinityTerm).map((term) => ({ weight, podAffinityTerm: term })),
    ),
  });
}

function applyToContainer(
  container: V1Container,
  overrides: readonly MatchedOverride[],
  podSources: readonly FileSource[],
): V1Container {
  const resources = overrides.reduce<Resources | undefined>(mergeResources, container.resources);
  const values = new Map(overrides.flatMap(({ env = {} }) => Object.entries(env)));
  // The kubelet replaces `$(NAME)` with the value of another variable, which can come from a Secret. It reduces `$$`
  // to `$`. The API server drops an empty value.
  const added = [...values].map(([name, value]) => ({ name, ...(value && { value: value.replaceAll('$', '$$$$') }) }));
  // A replaced variable keeps its position, because later ones can refer to it.
  const env = new Map([...(container.env ?? []), ...added].map((variable) => [variable.name, variable]));
  const paths = listFileSources(overrides).map(mountPathOf);
  const mounts = podSources
    .map((source, index) => ({ name: volumeName(index), mountPath: mountPathOf(source), readOnly: true }))
    .filter(({ mountPath }) => paths.includes(mountPath));
  return {
    ...container,
    ...(resources && { resources: stringifyQuantities(resources) }),
    ...(added.length > 0 && { env: [...env.values()] }),
    ...(mounts.length > 0 && { volumeMounts: [...(container.volumeMounts ?? []), ...mounts] }),
  };
}
