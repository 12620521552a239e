import type { ResourceType } from '../../../kube/object.ts';
import { isRecord, type JsonObject, recordAt } from '../json.ts';

/**
 * Describes how server-side apply merges a field. By default, maps merge by key and lists are replaced as a whole. With
 * `keys`, list items are matched by the named fields. With `set`, a list merges as a set of scalars.
 */
export interface MergeTopology {
  readonly atomic?: true;
  readonly keys?: readonly string[];
  readonly set?: true;
  readonly items?: MergeTopology;
  readonly fields?: Readonly<Record<string, MergeTopology>>;
  /** How server-side apply merges the values of a map with arbitrary keys. */
  readonly values?: MergeTopology;
}

/** Defaults that the API server uses when a list item omits one of its keys. */
const KEY_DEFAULTS: Readonly<Record<string, string>> = { protocol: 'TCP' };

export function builtInMergeTopology(type: ResourceType): MergeTopology {
  return BUILT_IN_TOPOLOGIES[`${type.kind}.${type.group}`] ?? DEFAULT_TOPOLOGY;
}

/** Derives the server-side apply merge rules of a custom resource from the structural schema of its CRD. */
export function mergeTopologyFromSchema(schema: unknown): MergeTopology {
  const { metadata: _, ...fields } = (schemaTopology(schema).fields ?? {}) as Record<string, MergeTopology>;
  return { fields: { ...fields, metadata: METADATA } };
}

function schemaTopology(schema: unknown): MergeTopology {
  if (!isRecord(schema)) return {};
  const fields: Record<string, MergeTopology> = {};
  for (const [name, field] of Object.entries(recordAt(schema, 'properties'))) fields[name] = schemaTopology(field);
  const preservesUnknownFields = schema['x-kubernetes-preserve-unknown-fields'] === true;
  const keys = schema['x-kubernetes-list-map-keys'];
  return {
    ...(schema['x-kubernetes-map-type'] === 'atomic' ? { atomic: true } : {}),
    ...(schema['x-kubernetes-list-type'] === 'set' ? { set: true } : {}),
    ...(schema['x-kubernetes-list-type'] === 'map' ? { keys: [...(keys as string[])].sort() } : {}),
    ...(isRecord(schema['items']) ? { items: schemaTopology(schema['items']) } : {}),
    ...(isRecord(schema['additionalProperties']) ? { values: schemaTopology(schema['additionalProperties']) } : {}),
    ...(preservesUnknownFields ? { values: DEDUCED } : {}),
    fields,
  };
}

/**
 * The server-side apply merge rules for a value without a schema: maps merge by key, and lists are replaced as a whole.
 */
const DEDUCED: { values: MergeTopology } = { values: {} };
DEDUCED.values = DEDUCED;

const keyedBy = (...keys: string[]): MergeTopology => ({ keys });
const ATOMIC: MergeTopology = { atomic: true };

const METADATA: MergeTopology = {
  fields: { finalizers: { set: true }, ownerReferences: { keys: ['uid'], items: ATOMIC } },
};
const CONDITIONS: MergeTopology = { fields: { conditions: keyedBy('type') } };

const CONTAINERS: MergeTopology = {
  keys: ['name'],
  items: {
    fields: {
      env: {
        keys: ['name'],
        items: {
          fields: {
            valueFrom: {
              fields: { secretKeyRef: ATOMIC, configMapKeyRef: ATOMIC, fieldRef: ATOMIC, resourceFieldRef: ATOMIC },
            },
          },
        },
      },
      ports: keyedBy('containerPort', 'protocol'),
      volumeMounts: keyedBy('mountPath'),
      volumeDevices: keyedBy('devicePath'),
      resources: { fields: { claims: keyedBy('name') } },
    },
  },
};

const POD_SPEC: MergeTopology = {
  fields: {
    containers: CONTAINERS,
    initContainers: CONTAINERS,
    ephemeralContainers: CONTAINERS,
    volumes: keyedBy('name'),
    hostAliases: keyedBy('ip'),
    imagePullSecrets: { keys: ['name'], items: ATOMIC },
    nodeSelector: ATOMIC,
    resourceClaims: keyedBy('name'),
    schedulingGates: keyedBy('name'),
    topologySpreadConstraints: {
      keys: ['topologyKey', 'whenUnsatisfiable'],
      items: { fields: { labelSelector: ATOMIC } },
    },
    affinity: { fields: { nodeAffinity: { fields: { requiredDuringSchedulingIgnoredDuringExecution: ATOMIC } } } },
  },
};
const POD_TEMPLATE: MergeTopology = { fields: { metadata: METADATA, spec: POD_SPEC } };
const WORKLOAD: MergeTopology = {
  fields: { metadata: METADATA, spec: { fields: { selector: ATOMIC, template: POD_TEMPLATE } }, status: CONDITIONS },
};

const DEFAULT_TOPOLOGY: MergeTopology = { fields: { metadata: METADATA, status: CONDITIONS } };
const BUILT_IN_TOPOLOGIES: Readonly<Record<string, MergeTopology>> = {
  'Service.': {
    fields: {
      metadata: METADATA,
      spec: { fields: { selector: ATOMIC, ports: keyedBy('port', 'protocol') } },
      status: CONDITIONS,
    },
  },
  'ServiceAccount.': { fields: { metadata: METADATA, secrets: keyedBy('name') } },
  'Pod.': {
    fields: {
      metadata: METADATA,
      spec: POD_SPEC,
      status: { fields: { conditions: keyedBy('type'), podIPs: keyedBy('ip'), hostIPs: ATOMIC } },
    },
  },
  'PersistentVolumeClaim.': {
    fields: { metadata: METADATA, spec: { fields: { selector: ATOMIC, dataSource: ATOMIC } }, status: CONDITIONS },
  },
  'Deployment.apps': WORKLOAD,
  'ReplicaSet.apps': WORKLOAD,
  'StatefulSet.apps': WORKLOAD,
  'DaemonSet.apps': WORKLOAD,
  'PodDisruptionBudget.policy': {
    fields: { metadata: METADATA, spec: { fields: { selector: ATOMIC } }, status: CONDITIONS },
  },
  'Ingress.networking.k8s.io': {
    fields: {
      metadata: METADATA,
      spec: { fields: { defaultBackend: { fields: { resource: ATOMIC, service: { fields: { port: ATOMIC } } } } } },
    },
  },
  'NetworkPolicy.networking.k8s.io': { fields: { metadata: METADATA, spec: { fields: { podSelector: ATOMIC } } } },
  'Job.batch': {
    fields: {
      metadata: METADATA,
      spec: { fields: { selector: ATOMIC, template: POD_TEMPLATE } },
      status: { fields: { conditions: { atomic: true } } },
    },
  },
  'EndpointSlice.discovery.k8s.io': { fields: { metadata: METADATA, endpoints: ATOMIC, ports: ATOMIC } },
  'Node.': {
    fields: {
      metadata: METADATA,
      spec: { fields: { podCIDRs: { set: true } } },
      status: { fields: { conditions: keyedBy('type'), addresses: keyedBy('type') } },
    },
  },
  'StorageClass.storage.k8s.io': { fields: { metadata: METADATA, allowedTopologies: ATOMIC } },
};

/** Returns the FieldsV1 key of an item in a list map or set. Items with equal keys are the same item. */
export function listItemKey(item: unknown, topology: MergeTopology): string {
  if (topology.keys === undefined) return `v:${JSON.stringify(item)}`;
  const record: JsonObject = isRecord(item) ? item : {};
  const keys: JsonObject = {};
  for (const key of topology.keys) keys[key] = record[key] ?? KEY_DEFAULTS[key];
  return `k:${JSON.stringify(keys)}`;
}

/** Returns true if the list is merged item by item, as a list map or a set. */
export function isAssociativeList(topology: MergeTopology): boolean {
  return topology.keys !== undefined || topology.set === true;
}

const UNKNOWN: MergeTopology = {};

export function mergeTopologyOfField(topology: MergeTopology, field: string): MergeTopology {
  return topology.fields?.[field] ?? topology.values ?? UNKNOWN;
}
