import { apiVersionOf } from '../../../kube/object.ts';
import type { ServedResourceType } from '../store/registry.ts';
import { aggregatedDiscoveryResource, legacyDiscoveryResources } from './discovery-resource.ts';
import { listApiGroups, filterByGroupVersion, listGroupVersions, withCoreEvents } from './groups.ts';
import { type DiscoverableType, withUnsupportedKinds } from './unsupported-kinds.ts';

export interface DiscoveryResponse {
  readonly contentType: string;
  readonly body: object;
}

/**
 * Returns the discovery document at `path` for the `served` types. Returns undefined for a non-discovery path, and for
 * an unknown group or version.
 */
export function buildDiscoveryResponse(
  path: string,
  accept: string,
  served: readonly ServedResourceType[],
): DiscoveryResponse | undefined {
  const jsonResponse = (body: object | undefined) => body && { contentType: 'application/json', body };
  const types = withUnsupportedKinds(withCoreEvents(served));
  const [root, first, second, ...rest] = path.split('/').filter((part) => part !== '');
  if (rest.length > 0) return undefined;
  if (root === 'version' && first === undefined) return jsonResponse(VERSION);
  if (root === 'api') {
    if (second !== undefined) return undefined;
    if (first !== undefined) return jsonResponse(resourceList(types, '', first));
    return acceptsAggregatedDiscovery(accept) ? aggregatedDiscovery(types, ['']) : jsonResponse(CORE_VERSIONS);
  }
  if (root !== 'apis') return undefined;
  const groups = listApiGroups(types);
  if (first === undefined) {
    return acceptsAggregatedDiscovery(accept)
      ? aggregatedDiscovery(types, groups)
      : jsonResponse(groupList(types, groups));
  }
  if (second !== undefined) return jsonResponse(resourceList(types, first, second));
  return jsonResponse(
    groups.includes(first) ? { kind: 'APIGroup', apiVersion: 'v1', ...apiGroupDocument(types, first) } : undefined,
  );
}

const VERSION = {
  major: '1',
  minor: '36',
  emulationMajor: '1',
  emulationMinor: '36',
  minCompatibilityMajor: '1',
  minCompatibilityMinor: '35',
  gitVersion: 'v1.36.3',
  gitCommit: 'unknown',
  gitTreeState: 'clean',
  buildDate: '1970-01-01T00:00:00Z',
  goVersion: 'none',
  compiler: 'none',
  platform: 'linux/amd64',
};

const CORE_VERSIONS = {
  kind: 'APIVersions',
  versions: ['v1'],
  serverAddressByClientCIDRs: [],
};

const AGGREGATED_CONTENT_TYPE = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';

// Returns true if any entry of the Accept header requests aggregated discovery. Like the real API server, this ignores
// the order of the entries.
function acceptsAggregatedDiscovery(accept: string): boolean {
  return accept.split(',').some((clause) => {
    const [type, ...parameters] = clause.split(';').map((part) => part.trim());
    return (
      type === 'application/json' &&
      ['g=apidiscovery.k8s.io', 'v=v2', 'as=APIGroupDiscoveryList'].every((required) => parameters.includes(required))
    );
  });
}

function apiGroupDocument(types: readonly DiscoverableType[], name: string): object {
  const versions = listGroupVersions(types, name).map((version) => ({ groupVersion: `${name}/${version}`, version }));
  return { name, versions, preferredVersion: versions[0] };
}

function groupList(types: readonly DiscoverableType[], groups: readonly string[]): object {
  return { kind: 'APIGroupList', apiVersion: 'v1', groups: groups.map((group) => apiGroupDocument(types, group)) };
}

function resourceList(types: readonly DiscoverableType[], group: string, version: string): object | undefined {
  const found = filterByGroupVersion(types, group, version);
  const [first] = found;
  if (first === undefined) return undefined;
  return {
    kind: 'APIResourceList',
    // Omit `apiVersion` from the core group's resource list, as the real API server does.
    ...(group === '' ? {} : { apiVersion: 'v1' }),
    groupVersion: apiVersionOf(first.type),
    resources: found.flatMap(legacyDiscoveryResources),
  };
}

function aggregatedDiscovery(types: readonly DiscoverableType[], groups: readonly string[]): DiscoveryResponse {
  const items = groups.map((group) => ({
    metadata: group === '' ? {} : { name: group },
    versions: listGroupVersions(types, group).map((version) => ({
      version,
      resources: filterByGroupVersion(types, group, version).map(aggregatedDiscoveryResource),
      freshness: 'Current',
    })),
  }));
  const body = { kind: 'APIGroupDiscoveryList', apiVersion: 'apidiscovery.k8s.io/v2', metadata: {}, items };
  return { contentType: AGGREGATED_CONTENT_TYPE, body };
}
