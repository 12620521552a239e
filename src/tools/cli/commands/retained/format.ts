import type { KubeObject } from '../../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import { formatDuration, formatTable } from '../../format.ts';

/** A Secret or PVC that was kept when its custom resource was deleted. */
export interface RetainedObject {
  readonly object: KubeObject;
  /** The deleted custom resource that owned the object, as `Kind/name`. It comes from the object's owner annotation. */
  readonly formerOwner: string | undefined;
  readonly size: string;
  /** The resources, workloads and Pods that use the object, as `Kind/name`. An object in use is not deleted. */
  readonly usedBy: readonly string[];
}

/** Formats a table of retained objects with their former owners and current consumers. */
export function formatRetainedObjectsTable(
  retained: readonly RetainedObject[],
  now: number,
  namespace: string | undefined,
): string {
  if (retained.length === 0) return 'No retained objects found.\n';
  const rows = retained
    .toSorted(byOwner)
    .map(({ object: { kind, metadata }, formerOwner, size, usedBy }) => [
      ...(namespace === undefined ? [metadata.namespace ?? ''] : []),
      formerOwner ?? '<unknown>',
      `${kind}/${metadata.name}`,
      size,
      metadata.creationTimestamp === undefined ? '' : formatDuration(now - Date.parse(metadata.creationTimestamp)),
      usedBy.length > 2 ? `${usedBy.slice(0, 2).join(', ')} and ${usedBy.length - 2} more` : usedBy.join(', '),
    ]);
  const header = [
    ...(namespace === undefined ? ['NAMESPACE'] : []),
    'FORMER OWNER',
    'OBJECT',
    'SIZE',
    'AGE',
    'IN USE BY',
  ];
  return formatTable([header, ...rows]);
}

export const retainedObjectsHint =
  '\nIf you recreate a deleted custom resource under the same name, it reuses the Secrets and volumes that it left behind.\nTo permanently delete those Secrets and volumes, run: kubectl openstack retained --delete KIND/NAME\n';

/** Formats the warning that lists the volumes and keys that will be permanently deleted. */
export function formatDataLossWarning(toDelete: readonly RetainedObject[]): string {
  const describeKind = (objectKind: string): string[] =>
    toDelete.flatMap(({ object: { kind, metadata }, size }) =>
      kind === objectKind ? [`${metadata.name} (${size})`] : [],
    );
  const [claims, secrets] = [describeKind('PersistentVolumeClaim'), describeKind('Secret')];
  const [claimNames, secretNames] = [claims.join(', '), secrets.join(', ')];
  const lines = [
    ...(claims.length === 0 ? [] : [`Warning: This command deletes all data on these volumes: ${claimNames}.`]),
    ...(secrets.length === 0
      ? []
      : [
          `Warning: This command deletes the passwords and keys in these Secrets: ${secretNames}. Data that is encrypted with these keys becomes unreadable, even in backups.`,
        ]),
  ];
  return sanitizeForTerminal(lines.map((line) => `${line}\n`).join(''));
}

/** Explains why `--delete` matched no objects, and lists the owners that do have retained objects. */
export function formatNothingToDeleteError(missingOwners: readonly string[], all: readonly RetainedObject[]): string {
  const owners = [...new Set(all.flatMap(({ formerOwner }) => formerOwner ?? []))].sort();
  const hint =
    owners.length === 0
      ? 'This namespace has no Secrets or volumes that were retained from deleted custom resources.'
      : `Retained objects exist for: ${owners.join(', ')}.`;
  if (missingOwners.length === 0) return `--delete requires the KIND/NAME of a deleted custom resource. ${hint}`;
  const resourceNames = missingOwners.join(', ');
  return `Found nothing to delete for ${resourceNames}. Either the custom resource still exists, or it left no Secrets or volumes behind. ${hint}`;
}

function byOwner(a: RetainedObject, b: RetainedObject): number {
  const sortKey = ({ object: { kind, metadata }, formerOwner = '' }: RetainedObject): string =>
    [metadata.namespace, formerOwner, kind, metadata.name].join('/');
  return sortKey(a) < sortKey(b) ? -1 : 1;
}
