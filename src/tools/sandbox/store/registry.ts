import { memoizeByIdentity } from '../../../kube/memoize.ts';
import { Builtin, type KubeObject, type ResourceType, qualifiedResourceName } from '../../../kube/object.ts';
import { type MergeTopology, builtInMergeTopology, mergeTopologyFromSchema } from '../apply/topology.ts';
import { isRecord, type JsonObject, recordAt, recordsAt } from '../json.ts';
import { resourceNotServedError } from '../status-errors.ts';
import type { BuiltInTypeShape } from './built-in-decoder.ts';
import { type ResourceTypeNames, crdTypeNames, builtInTypeNames } from './names.ts';

/** Describes one resource type of the simulated API server, including the rules for its objects. */
export interface ServedResourceType {
  readonly type: ResourceType;
  readonly custom: boolean;
  /** True if the type has a status subresource. In that case, a write to the main resource cannot change the status. */
  readonly hasStatus: boolean;
  readonly hasGeneration: boolean;
  /** True if a PUT must specify `metadata.resourceVersion`. */
  readonly requiresResourceVersion: boolean;
  /** True if a PUT creates an object that does not exist. */
  readonly isCreatedByPut: boolean;
  readonly topology: MergeTopology;
  readonly names: ResourceTypeNames;
  /**
   * The serialized form of an object with no fields set. The API server compares a new object with this baseline to
   * compute `managedFields`. As a result, no field manager owns the parts that always exist.
   */
  readonly emptyObject: JsonObject;
  /** The field types that are used to decode a built-in kind. Undefined until the HTTP server has loaded them. */
  readonly shape?: BuiltInTypeShape;
  /** The CustomResourceDefinition that adds the type. */
  readonly definition?: KubeObject;
  /**
   * The resourceVersion at which the type was registered, or 0 for built-in types. A watch cannot start from an older
   * version.
   */
  readonly registeredAtVersion: number;
}

/** The served resource types: the built-in types and those that CustomResourceDefinitions add. */
export class ResourceTypeRegistry {
  readonly #served = new Map<string, ServedResourceType>();

  constructor() {
    for (const type of Object.values<ResourceType>(Builtin)) {
      this.#served.set(qualifiedResourceName(type), {
        type,
        custom: false,
        hasStatus: !KINDS_WITHOUT_STATUS.has(type.kind),
        hasGeneration: KINDS_WITH_GENERATION.has(type.kind),
        requiresResourceVersion: KINDS_REQUIRING_RESOURCE_VERSION.has(type.kind),
        isCreatedByPut: KINDS_CREATED_BY_PUT.has(type.kind),
        topology: builtInMergeTopology(type),
        names: builtInTypeNames(type),
        registeredAtVersion: 0,
        emptyObject: EMPTY_OBJECTS[`${type.kind}.${type.group}`] ?? {},
      });
    }
  }

  /** Returns the registry entry of a resource type. Throws `NotFound` if the type is not served. */
  find(type: ResourceType): ServedResourceType {
    const served = this.#served.get(qualifiedResourceName(type));
    if (served === undefined || served.type.version !== type.version) {
      throw resourceNotServedError();
    }
    return served;
  }

  /** Returns all served types. */
  all(): ServedResourceType[] {
    return [...this.#served.values()];
  }

  /**
   * Registers the shape (field names and Go types) of each built-in kind. After this call, the sandbox decodes written
   * objects like the real API server.
   */
  setBuiltInShapes(shapes: ReadonlyMap<ResourceType, BuiltInTypeShape>): void {
    for (const [type, shape] of shapes) {
      const served = this.find(type);
      this.#served.set(qualifiedResourceName(type), { ...served, shape });
    }
  }

  /** Resolves the `apiVersion` and `kind` of an owner reference to a type. */
  byKind(apiVersion: string, kind: string): ResourceType | undefined {
    const [version = '', group = ''] = apiVersion.split('/').reverse();
    for (const { type } of this.#served.values()) {
      if (type.kind === kind && type.group === group && type.version === version) return type;
    }
    return undefined;
  }

  register(definition: KubeObject): void {
    const type = resourceTypeFromCrd(definition);
    const version = recordsAt(definition, 'spec', 'versions')[0];
    const existing = this.#served.get(qualifiedResourceName(type));
    this.#served.set(qualifiedResourceName(type), {
      type,
      custom: true,
      hasStatus: isRecord(recordAt(version, 'subresources')['status']),
      hasGeneration: true,
      requiresResourceVersion: true,
      isCreatedByPut: false,
      emptyObject: {},
      get topology() {
        return cachedMergeTopology(recordAt(version, 'schema', 'openAPIV3Schema'));
      },
      names: crdTypeNames(definition),
      definition,
      registeredAtVersion: existing?.registeredAtVersion ?? Number(definition.metadata.resourceVersion ?? 0),
    });
  }

  unregister(definition: KubeObject): void {
    this.#served.delete(qualifiedResourceName(resourceTypeFromCrd(definition)));
  }
}

const cachedMergeTopology = memoizeByIdentity<JsonObject, MergeTopology>(mergeTopologyFromSchema);

/** Returns the resource type that a CustomResourceDefinition defines. */
export function resourceTypeFromCrd(definition: KubeObject): ResourceType {
  const spec = recordAt(definition, 'spec');
  const names = recordAt(spec, 'names');
  return {
    group: String(spec['group']),
    version: String(recordsAt(spec, 'versions')[0]?.['name']),
    kind: String(names['kind']),
    plural: String(names['plural']),
    namespaced: spec['scope'] !== 'Cluster',
  };
}

const EMPTY_POD_SPEC: JsonObject = { containers: null };
const EMPTY_TEMPLATE: JsonObject = { template: { metadata: {}, spec: EMPTY_POD_SPEC } };
const EMPTY_OBJECTS: Readonly<Record<string, JsonObject>> = {
  'Namespace.': { spec: {}, status: {} },
  'Service.': { spec: {}, status: { loadBalancer: {} } },
  'Pod.': { spec: EMPTY_POD_SPEC, status: {} },
  'PersistentVolumeClaim.': { spec: { resources: {} }, status: {} },
  'Deployment.apps': { spec: { ...EMPTY_TEMPLATE, strategy: {} }, status: {} },
  'ReplicaSet.apps': { spec: EMPTY_TEMPLATE, status: {} },
  'StatefulSet.apps': { spec: { ...EMPTY_TEMPLATE, updateStrategy: {} }, status: {} },
  'DaemonSet.apps': { spec: { ...EMPTY_TEMPLATE, updateStrategy: {} }, status: {} },
  'EndpointSlice.discovery.k8s.io': { endpoints: null, ports: null },
  'Node.': { spec: {}, status: {} },
  'Job.batch': { spec: EMPTY_TEMPLATE, status: {} },
  'PodDisruptionBudget.policy': { spec: {}, status: {} },
  'Ingress.networking.k8s.io': { spec: {}, status: { loadBalancer: {} } },
  'NetworkPolicy.networking.k8s.io': { spec: { podSelector: {} } },
  'Lease.coordination.k8s.io': { spec: {} },
  'CustomResourceDefinition.apiextensions.k8s.io': { spec: { names: {} }, status: {} },
};

const KINDS_REQUIRING_RESOURCE_VERSION = new Set(['CustomResourceDefinition', 'Lease', 'PodDisruptionBudget']);
const KINDS_CREATED_BY_PUT = new Set(['Event', 'Lease', 'Service']);
const KINDS_WITHOUT_STATUS = new Set([
  'Secret',
  'ConfigMap',
  'ServiceAccount',
  'StorageClass',
  'Lease',
  'Event',
  'EndpointSlice',
  'NetworkPolicy',
  'Role',
  'RoleBinding',
]);
const KINDS_WITH_GENERATION = new Set([
  'EndpointSlice',
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'ReplicaSet',
  'Job',
  'PodDisruptionBudget',
  'Ingress',
  'NetworkPolicy',
  'CustomResourceDefinition',
]);
