import { Builtin, type KubeObject, type ResourceType } from '../src/kube/object.ts';
import { Label } from '../src/machines/engine/annotations.ts';
import { kinds } from '../src/machines/index.ts';
import { MANAGED_BY, API_GROUP } from '../src/machines/openstack/operator.ts';

/** A load scenario for the benchmarks. It consists of large or numerous objects in one namespace. */
export interface LoadProfile {
  readonly description: string;
  readonly count: number;
  /**
   * The rate at which the load objects are created during a timed deployment. An API server with half a CPU core can
   * sustain this rate.
   */
  readonly objectsPerSecond: number;
  readonly build: (index: number, namespace: string) => LoadObject;
}

/** An object to create, with its resource type. */
export interface LoadObject {
  readonly type: ResourceType;
  readonly object: KubeObject;
}

/** The load profiles, keyed by the name that `--only` accepts. */
export const loadProfiles: Readonly<Record<string, LoadProfile>> = {
  secrets: {
    description: 'Secrets of 1 MB with the managed-by label',
    count: 160,
    objectsPerSecond: 8,
    build: (index, namespace) =>
      buildManagedResource(Builtin.Secret, index, namespace, { data: { big: 'A'.repeat(1_000_000) } }),
  },
  annotations: {
    description: 'resources with 250 KB of foreign annotations',
    count: 400,
    objectsPerSecond: 8,
    build: (index, namespace) =>
      buildCustomResource('Memcached', index, namespace, {}, { annotations: { note: 'x'.repeat(250_000) } }),
  },
  references: {
    description: 'resources that each reference a different Secret',
    count: 1500,
    objectsPerSecond: 30,
    build: (index, namespace) =>
      buildCustomResource('Keystone', index, namespace, { adminPasswordSecretName: `secret-${index}` }),
  },
  templates: {
    description: 'Deployments of 1 MB with the managed-by label',
    count: 160,
    objectsPerSecond: 4,
    build: (index, namespace) => {
      const labels = { app: `a${index}` };
      const env = [{ name: 'BIG', value: 'x'.repeat(1_000_000) }];
      const spec = { containers: [{ name: 'a', image: 'a', env }] };
      return buildManagedResource(Builtin.Deployment, index, namespace, {
        spec: { replicas: 0, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
      });
    },
  },
  keys: {
    description: 'Secrets of 20,000 keys with the managed-by label',
    count: 160,
    objectsPerSecond: 8,
    build: (index, namespace) =>
      buildManagedResource(Builtin.Secret, index, namespace, {
        data: Object.fromEntries(Array.from({ length: 20_000 }, (_, key) => [`key-${key}`, 'eA=='])),
      }),
  },
  labels: {
    description: 'resources with 10,000 labels',
    count: 200,
    objectsPerSecond: 1,
    build: (index, namespace) => {
      const labels = Object.fromEntries(Array.from({ length: 10_000 }, (_, key) => [`label-${key}`, 'x'.repeat(60)]));
      return buildCustomResource('Memcached', index, namespace, {}, { labels });
    },
  },
};

/** API group for copies of the operator's CRDs. The operator does not watch this group. */
export const unwatchedApiGroup = 'bench.example.org';

/**
 * Returns a variant of the object that the operator does not watch. Writing the variant puts the same load on the API
 * server as writing the original.
 */
export function toUnwatchedObject({ type, object }: LoadObject): LoadObject {
  if (type.group === API_GROUP) {
    const unwatchedType = { ...type, group: unwatchedApiGroup };
    return { type: unwatchedType, object: { ...object, apiVersion: `${unwatchedApiGroup}/${type.version}` } };
  }
  const labels = { ...object.metadata.labels, [Label.managedBy]: 'other-controller' };
  return { type, object: { ...object, metadata: { ...object.metadata, labels } } };
}

function buildCustomResource(
  kind: string,
  index: number,
  namespace: string,
  spec: object,
  metadata: object = {},
): LoadObject {
  const { type } = kinds.find(({ declaration }) => declaration.kind === kind)!;
  const apiVersion = `${type.group}/${type.version}`;
  return { type, object: { apiVersion, kind, metadata: { name: `r${index}`, namespace, ...metadata }, spec } };
}

function buildManagedResource(type: ResourceType, index: number, namespace: string, content: object): LoadObject {
  const labels = { [Label.managedBy]: MANAGED_BY, [Label.name]: 'keystone', [Label.instance]: `r${index}` };
  const apiVersion = type.group === '' ? type.version : `${type.group}/${type.version}`;
  const metadata = { name: `c${index}`, namespace, labels };
  return { type, object: { apiVersion, kind: type.kind, metadata, ...content } };
}
