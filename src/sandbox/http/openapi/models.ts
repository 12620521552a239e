import type { ResourceType } from '../../../kube/object.ts';

/** The classes of the client library that tell the fields of built-in kinds, and their types. */
export type KubernetesClientModels = ReadonlyMap<string, Model>;

interface Model {
  getAttributeTypeMap(): readonly { baseName: string; type: string; format: string }[];
}

let modelsPromise: Promise<KubernetesClientModels> | undefined;

// The library is large: only who serves HTTP pays for it.
export function loadKubernetesClientModels(): Promise<KubernetesClientModels> {
  modelsPromise ??= import('@kubernetes/client-node').then(extractModels);
  return modelsPromise;
}

function extractModels(library: object): KubernetesClientModels {
  const isModel = (entry: [string, unknown]): entry is [string, Model] =>
    typeof entry[1] === 'function' && 'getAttributeTypeMap' in entry[1];
  return new Map(Object.entries(library).filter(isModel));
}

/** The library sets the group before a name that more than one group has. */
export function findClientModelName(
  { group, version, kind }: ResourceType,
  models: KubernetesClientModels,
): string | undefined {
  const [first = ''] = group.split('.');
  const prefix = group === '' ? 'Core' : first.charAt(0).toUpperCase() + first.slice(1);
  const name = version.toUpperCase() + kind;
  return [prefix + name, name].find((candidate) => models.has(candidate));
}

/** Fields that hold quantities: to the library they are text. */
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
