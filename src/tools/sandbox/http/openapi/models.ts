import type { ResourceType } from '../../../../kube/object.ts';

/**
 * The model classes of `@kubernetes/client-node` by name. They describe the field names and types of built-in kinds.
 */
export type KubernetesClientModels = ReadonlyMap<string, Model>;

interface Model {
  getAttributeTypeMap(): readonly { baseName: string; type: string; format: string }[];
}

// Loads the model classes of `@kubernetes/client-node` on first use. The library is large, and only processes that
// serve HTTP need it. `npm start` replaces its index module with a subset that has no models.
export async function loadKubernetesClientModels(): Promise<KubernetesClientModels> {
  const library: object = await import('@kubernetes/client-node/dist/gen/models/all.js');
  const isModel = (entry: [string, unknown]): entry is [string, Model] =>
    typeof entry[1] === 'function' && 'getAttributeTypeMap' in entry[1];
  return new Map(Object.entries(library).filter(isModel));
}

/**
 * Returns the name of a type's model class. If several API groups define the kind, the name has a group prefix, as in
 * `CoreV1Event`.
 */
export function findClientModelName(
  { group, version, kind }: ResourceType,
  models: KubernetesClientModels,
): string | undefined {
  const [first = ''] = group.split('.');
  const prefix = group === '' ? 'Core' : first.charAt(0).toUpperCase() + first.slice(1);
  const name = version.toUpperCase() + kind;
  return [prefix + name, name].find((candidate) => models.has(candidate));
}

/** Fields that hold resource quantities. The client library declares them as plain strings. */
export const QUANTITY_FIELD_NAMES = new Set([
  'allocatable',
  'allocatedResources',
  'capacity',
  'divisor',
  'limits',
  'overhead',
  'requests',
  'sizeLimit',
]);
