import { createHash } from 'node:crypto';
import type { ResourceType } from '../../../kube/object.ts';
import { isRecord, recordAt, recordsAt } from '../json.ts';
import type { DiscoverableType } from './unsupported-kinds.ts';

/** Returns the `APIResourceList` entries for a type and its subresources. */
export function legacyDiscoveryResources(served: DiscoverableType): object[] {
  const { type, names } = served;
  const resource = {
    name: type.plural,
    singularName: names.singular,
    namespaced: type.namespaced,
    kind: type.kind,
    verbs: verbsOf(served),
    ...shortNamesAndCategories(served),
    storageVersionHash: storageHash(type),
  };
  const subresources = subresourcesOf(served).map((name) => ({
    name: `${type.plural}/${name}`,
    singularName: '',
    namespaced: type.namespaced,
    ...(SUBRESOURCE_KINDS[name] ?? { kind: type.kind }),
    verbs: subresourceVerbs(name),
  }));
  return [resource, ...subresources];
}

/** Returns the aggregated discovery (`APIGroupDiscoveryList`) entry for a type and its subresources. */
export function aggregatedDiscoveryResource(served: DiscoverableType): object {
  const { type, names, custom } = served;
  // The real API server leaves the group and version empty for built-in kinds.
  const responseKind = { group: custom ? type.group : '', version: custom ? type.version : '', kind: type.kind };
  const subresources = subresourcesOf(served).map((name) => ({
    subresource: name,
    responseKind: SUBRESOURCE_KINDS[name] ?? responseKind,
    verbs: subresourceVerbs(name),
  }));
  return {
    resource: type.plural,
    responseKind,
    scope: type.namespaced ? 'Namespaced' : 'Cluster',
    singularResource: names.singular,
    verbs: verbsOf(served),
    ...shortNamesAndCategories(served),
    ...(subresources.length === 0 ? {} : { subresources }),
  };
}

function shortNamesAndCategories({ names: { shortNames, categories } }: DiscoverableType): object {
  return { ...(shortNames.length === 0 ? {} : { shortNames }), ...(categories.length === 0 ? {} : { categories }) };
}

const VERBS = ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'update', 'watch'];
const NAMESPACE_VERBS = VERBS.filter((verb) => verb !== 'deletecollection');
const CUSTOM_VERBS = ['delete', 'deletecollection', 'get', 'list', 'patch', 'create', 'update', 'watch'];
const SCALABLE_KINDS = new Set(['Deployment', 'ReplicaSet', 'StatefulSet']);

function verbsOf({ type, custom, verbs }: DiscoverableType): readonly string[] {
  if (verbs !== undefined) return verbs;
  if (custom) return CUSTOM_VERBS;
  return type.kind === 'Namespace' ? NAMESPACE_VERBS : VERBS;
}

type Subresource = 'eviction' | 'scale' | 'status';

/**
 * The request or response kind of each subresource. A subresource without an entry uses the kind of its parent
 * resource.
 */
const SUBRESOURCE_KINDS: Readonly<Partial<Record<Subresource, object>>> = {
  eviction: { group: 'policy', version: 'v1', kind: 'Eviction' },
  scale: { group: 'autoscaling', version: 'v1', kind: 'Scale' },
};

function subresourceVerbs(name: Subresource): readonly string[] {
  return name === 'eviction' ? ['create'] : ['get', 'patch', 'update'];
}

/** Returns the subresources of a type, in the order that the real API server lists them. */
export function subresourcesOf({ type, custom, hasStatus, definition }: DiscoverableType): Subresource[] {
  const [version] = recordsAt(definition, 'spec', 'versions');
  const isScalable = custom ? isRecord(recordAt(version, 'subresources')['scale']) : SCALABLE_KINDS.has(type.kind);
  const scale: Subresource[] = isScalable ? ['scale'] : [];
  const status: Subresource[] = hasStatus ? ['status'] : [];
  if (custom) return [...status, ...scale];
  return [...(type.kind === 'Pod' ? (['eviction'] as const) : []), ...scale, ...status];
}

/** Computes `storageVersionHash`. Tools for storage migration use this hash to detect a new storage version. */
function storageHash({ group, version, kind }: ResourceType): string {
  const stored = STORAGE_VERSIONS[kind] ?? `${group}/${version}/${kind}`;
  return createHash('sha256').update(stored).digest().subarray(0, 8).toString('base64');
}

/** Kinds whose storage version differs from their served version. */
const STORAGE_VERSIONS: Readonly<Record<string, string>> = {
  Event: '/v1/Event',
  CustomResourceDefinition: 'apiextensions.k8s.io/v1beta1/CustomResourceDefinition',
};
