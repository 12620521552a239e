/** Checks that the new PersistentVolumeClaims of a cloud can get volumes. */
import type { KubeClient } from '../../../../kube/client.ts';
import {
  Builtin,
  ofType,
  type KubeObject,
  type PersistentVolumeClaim,
  PersistentVolume,
} from '../../../../kube/object.ts';
import { formatBytes, parseQuantity } from '../../../../kube/quantity.ts';
import { pluralize } from '../../format.ts';
import { Annotation } from '../../../../machines/openstack/operator.ts';
import { isHypervisorRequired } from './node-requirements.ts';
import { failed, formatNames, passed, warning, type Finding } from './result.ts';

const defaultAnnotation = 'storageclass.kubernetes.io/is-default-class';

/** The default class of the simulation. Its name identifies the claims that do not specify a class. */
export const defaultClassPlaceholder: KubeObject = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: 'preflight-placeholder', annotations: { [defaultAnnotation]: 'true' } },
  provisioner: 'assumed',
};

const sizeOf = ({ spec }: PersistentVolumeClaim): number => parseQuantity(spec?.resources?.requests?.['storage']) ?? 0;

const holdsDatabase = ({ metadata }: PersistentVolumeClaim): boolean =>
  metadata.annotations?.[Annotation.owner]?.startsWith('MariaDB/') === true;

export async function checkStorage(
  client: KubeClient,
  namespace: string,
  objects: readonly KubeObject[],
): Promise<Finding[]> {
  const desired = objects.flatMap((object) => ofType(Builtin.PersistentVolumeClaim, object) ?? []);
  if (desired.length === 0) return [];
  const { items: live } = await client.list(Builtin.PersistentVolumeClaim, { namespace });
  const bound = new Set(live.filter(({ status }) => status?.phase === 'Bound').map(({ metadata }) => metadata.name));
  const unbound = desired.filter(({ metadata }) => !bound.has(metadata.name));
  if (unbound.length === 0) return [passed('All PersistentVolumeClaims are already bound.')];

  const { items: classes } = await client.list(Builtin.StorageClass);
  // Kubernetes uses the newest of several default classes.
  const [defaultClass] = classes
    .map(({ metadata }) => metadata)
    .filter(({ annotations }) => annotations?.[defaultAnnotation] === 'true')
    .toSorted((a, b) => Date.parse(b.creationTimestamp ?? '') - Date.parse(a.creationTimestamp ?? ''));
  const existing = `Existing classes: ${formatNames(classes.map(({ metadata }) => metadata.name))}.`;
  const checkClass = async (name: string | undefined, claims: readonly PersistentVolumeClaim[]): Promise<Finding> => {
    const users = formatNames(claims.map(({ metadata }) => metadata.name));
    if (name === undefined)
      return failed(
        `The cluster has no default StorageClass for ${users}.`,
        `Set storageClassName in the manifest, or annotate a class with ${defaultAnnotation}=true. ${existing}`,
      );
    const { provisioner, reclaimPolicy } = classes.find(({ metadata }) => metadata.name === name) ?? {};
    const demand = `${pluralize(claims.length, 'volume')} with ${formatBytes(claims.reduce((sum, claim) => sum + sizeOf(claim), 0))} in total`;
    if (provisioner !== undefined && provisioner !== 'kubernetes.io/no-provisioner') {
      const message = `StorageClass/${name} exists, and must provision ${demand}.`;
      if (reclaimPolicy === 'Retain' || !isHypervisorRequired(objects) || !claims.some(holdsDatabase))
        return passed(message);
      return warning(
        `${message} Its reclaim policy is Delete, so the deletion of a PVC also deletes the database.`,
        'For a production cloud, use a StorageClass with the reclaim policy Retain.',
      );
    }
    const unmatched = await listClaimsWithoutVolume(client, name, claims);
    if (unmatched.length === 0) return passed(`The class ${name} has available PersistentVolumes for ${demand}.`);
    if (provisioner === undefined)
      return failed(
        `StorageClass/${name} for ${users} does not exist.`,
        `Create it, or correct storageClassName in the manifest. ${existing}`,
      );
    return failed(
      `StorageClass/${name} has no provisioner, and no available PersistentVolume for ${formatNames(unmatched)}.`,
      'Create PersistentVolumes of these sizes and access modes, or use another class.',
    );
  };
  const groups = Map.groupBy(unbound, ({ spec }) =>
    spec?.storageClassName === defaultClassPlaceholder.metadata.name ? defaultClass?.name : spec?.storageClassName,
  );
  return Promise.all([...groups].map(([name, claims]) => checkClass(name, claims)));
}

/**
 * Assigns each claim the smallest sufficient volume among those with the fewest access modes, as Kubernetes does.
 * Describes the claims that get none.
 */
async function listClaimsWithoutVolume(
  client: KubeClient,
  className: string,
  claims: readonly PersistentVolumeClaim[],
): Promise<string[]> {
  const volumes = (await client.list(PersistentVolume)).items
    .filter(
      ({ spec, status }) =>
        spec?.storageClassName === className && spec.volumeMode !== 'Block' && status?.phase === 'Available',
    )
    .map(({ spec }) => ({ size: parseQuantity(spec?.capacity?.['storage']) ?? 0, modes: spec?.accessModes ?? [] }))
    .toSorted((a, b) => a.modes.length - b.modes.length || a.size - b.size);
  const unmatched: string[] = [];
  for (const claim of claims) {
    const [mode = 'ReadWriteOnce'] = claim.spec?.accessModes ?? [];
    const index = volumes.findIndex(({ size, modes }) => size >= sizeOf(claim) && modes.includes(mode));
    if (index < 0) unmatched.push(`${claim.metadata.name} (${formatBytes(sizeOf(claim))}, ${mode})`);
    else volumes.splice(index, 1);
  }
  return unmatched;
}
