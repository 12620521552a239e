/** Reads the part of a cluster that a plan needs. It sends only `get` and `list` requests. */
import type { KubeClient, KubeList, ListOptions } from '../../kube/client.ts';
import { ignoreApiError, isApiError } from '../../kube/errors.ts';
import {
  apiVersionOf,
  Builtin,
  ofType,
  PersistentVolume,
  type KubeObject,
  type ResourceType,
} from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { getOperatorOf, type OperatorConfig } from '../../machines/engine/operator-definition.ts';
import { describeIncompatibleState, hasIncompatibleState } from '../../machines/engine/state-version.ts';
import { CompactObjects, type CopyLimit } from './compact-objects.ts';
import { PlanError } from './schema.ts';

/** The observed state of one namespace, as plain JSON. It contains Secret values, so it must stay in memory. */
export interface ClusterCopy {
  readonly namespace: string;
  readonly operatorNamespace: string;
  readonly settings: OperatorConfig;
  /** The time of the observation, in milliseconds since the epoch. */
  readonly time: number;
  readonly objects: readonly KubeObject[];
  /** The readable PersistentVolumes of the PVCs, with only their node affinity. */
  readonly volumes?: readonly KubeObject[];
  /** The kinds whose CRD is not installed. */
  readonly missingKinds: readonly string[];
  /** The kinds that were not read. The simulation creates suitable Namespaces, Nodes, StorageClasses and Secrets. */
  readonly unknownKinds: readonly string[];
  /** The names of Secrets with unknown content. The simulation gives valid values to those that `objects` lacks. */
  readonly assumedSecrets?: readonly string[];
  /** Set if the messages of failed containers were removed. A plan then masks nothing that equals a Secret value. */
  readonly hasPublicPodMessages?: boolean;
}

export type CopyOptions = Pick<ClusterCopy, 'namespace' | 'operatorNamespace' | 'settings' | 'time'>;

/** Returns a copy for a plan without a cluster. */
export function createEmptyCopy(options: CopyOptions): ClusterCopy {
  return { ...options, objects: [], missingKinds: [], unknownKinds: ['Namespace', 'Node', 'StorageClass', 'Secret'] };
}

/** Returns the types of the custom resources, and of all objects that they manage. */
export function listManagedTypes(kinds: readonly KindDefinition[]): ResourceType[] {
  const types = [...kinds, ...kinds.flatMap((kind) => kind.managedResources)].map(({ type }) => type);
  return [...new Map(types.map((type) => [type.kind, type])).values()];
}

/** The types that a copy contains for the whole cluster. */
export const clusterTypes: readonly ResourceType[] = [Builtin.Node, Builtin.StorageClass];

const pageSize = 500;

/** Returns the types that a copy contains for its namespace, in the order that `CompactObjects` needs. */
export function listNamespacedTypes(kinds: readonly KindDefinition[]): ResourceType[] {
  const last: ResourceType[] = [Builtin.Pod, Builtin.ReplicaSet];
  return [...listManagedTypes(kinds).filter((type) => !last.includes(type)), ...last];
}

/** Returns true for a required type that neither the operator nor the simulated cluster defines. It needs a stub CRD. */
export function isThirdPartyType(kinds: readonly KindDefinition[], { group, kind, isOptional }: ResourceType): boolean {
  return (
    !isOptional &&
    [...kinds.map(({ type }) => type), ...Object.values(Builtin)].every(
      (type) => type.group !== group || type.kind !== kind,
    )
  );
}

/**
 * Copies a namespace, the operator's digest key, the Nodes, the StorageClasses and the node affinity of the volumes.
 *
 * @param limit The size limit of the copy. By default there is none.
 * @throws PlanError if the copy is too large, has custom resources but no digest key, or has a custom resource of an
 * incompatible operator version.
 * @throws ApiError if the client may not list a type in the namespace.
 */
export async function readClusterCopy(
  client: Pick<KubeClient, 'get' | 'list'>,
  kinds: readonly KindDefinition[],
  options: CopyOptions,
  limit?: CopyLimit,
): Promise<ClusterCopy> {
  const { namespace, operatorNamespace } = options;
  const operator = getOperatorOf(kinds);
  const [missingKinds, unknownKinds]: [string[], string[]] = [[], []];
  const compacted = new CompactObjects(namespace, limit);
  const copy = async (type: ResourceType, query: ListOptions): Promise<void> => {
    const transformItem = (item: KubeObject): undefined => {
      compacted.add({ ...item, apiVersion: apiVersionOf(type), kind: type.kind });
    };
    try {
      let page: KubeList['metadata'] | undefined;
      do {
        const next = page?.continue === undefined ? {} : { continue: page.continue };
        page = (await client.list(type, { ...query, ...next, limit: pageSize, transformItem })).metadata;
        // Most ReplicaSets can be old revisions, which the copy omits.
        compacted.assertRoomFor(type === Builtin.ReplicaSet ? 0 : (page.remainingItemCount ?? 0));
      } while (page.continue);
    } catch (error) {
      if (isApiError(error, 'NotFound')) missingKinds.push(type.kind);
      else if (isApiError(error, 'Forbidden') && query.namespace !== namespace) unknownKinds.push(type.kind);
      else throw error;
    }
  };
  await copy(Builtin.Namespace, { fieldSelector: `metadata.name=${namespace}` });
  for (const type of clusterTypes) await copy(type, {});
  for (const type of listNamespacedTypes(kinds)) await copy(type, { namespace });
  await copy(Builtin.Pod, { fieldSelector: `metadata.namespace!=${namespace},status.phase=Running` });
  const objects = compacted.list();

  // The simulation would start from the stale status of such a resource.
  const incompatible = objects.find(
    (each) => each.apiVersion.startsWith(`${operator.group}/`) && hasIncompatibleState(operator, each),
  );
  if (incompatible !== undefined) throw new PlanError(describeIncompatibleState(operator, incompatible));
  if (objects.some(({ metadata }) => metadata.labels?.[Label.managedBy] === operator.name))
    objects.push(await readDigestKey(client, kinds, operatorNamespace));
  return { ...options, objects, volumes: await readVolumes(client, objects), missingKinds, unknownKinds };
}

async function readVolumes(client: Pick<KubeClient, 'get'>, objects: readonly KubeObject[]): Promise<KubeObject[]> {
  const names = objects.flatMap((object) => ofType(Builtin.PersistentVolumeClaim, object)?.spec?.volumeName ?? []);
  const volumes = await Promise.all(
    names.map((name) => ignoreApiError(client.get(PersistentVolume, { name }), 'NotFound', 'Forbidden', 'Unsupported')),
  );
  return volumes
    .filter((volume) => volume !== undefined)
    .map(({ apiVersion, kind, metadata: { name }, spec }) => ({
      apiVersion,
      kind,
      metadata: { name },
      spec: { nodeAffinity: spec?.nodeAffinity },
    }));
}

/** @throws PlanError if the Secret does not exist, or if the client may not read it. */
export async function readDigestKey(
  client: Pick<KubeClient, 'get'>,
  kinds: readonly KindDefinition[],
  namespace: string,
): Promise<KubeObject> {
  const name = getOperatorOf(kinds).digestKeySecret;
  try {
    return await client.get(Builtin.Secret, { namespace, name });
  } catch (error) {
    if (!isApiError(error, 'Forbidden', 'NotFound')) throw error;
    throw new PlanError(
      `A plan needs Secret/${name} in the namespace ${namespace}, because the operator recognizes its objects with that key: ${error.message}. Without access to it, use --remote, or compare two manifests with --from.`,
    );
  }
}
