import type { KubeObject } from '../../../kube/object.ts';
import { plain } from '../../../kube/plain.ts';
import { span, table } from '../../text.ts';

/** A Secret or a claim that a deleted resource has left behind. */
export interface Leftover {
  readonly object: KubeObject;
  /** Whose it says it was, as `Kind/name`. */
  readonly of: string | undefined;
  readonly size: string;
  /** What is there and names it: as long as that is so it stays. */
  readonly usedBy: readonly string[];
}

/** What is left, whose it was, and who has it in use. */
export function leftoversText(left: readonly Leftover[], now: number, namespace: string | undefined): string {
  if (left.length === 0) return 'No retained objects found.\n';
  const rows = left
    .toSorted(byOwner)
    .map(({ object: { kind, metadata }, of, size, usedBy }) => [
      ...(namespace === undefined ? [metadata.namespace ?? ''] : []),
      of ?? '<unknown>',
      `${kind}/${metadata.name}`,
      size,
      metadata.creationTimestamp === undefined ? '' : span(now - Date.parse(metadata.creationTimestamp)),
      usedBy.length > 2 ? `${usedBy.slice(0, 2).join(', ')} and ${usedBy.length - 2} more` : usedBy.join(', '),
    ]);
  const head = [
    ...(namespace === undefined ? ['NAMESPACE'] : []),
    'FORMER OWNER',
    'OBJECT',
    'SIZE',
    'AGE',
    'IN USE BY',
  ];
  return table([head, ...rows]);
}

export const wayOut =
  '\nIf you recreate a deleted custom resource with the same kind and name, it reuses its retained objects.\nTo delete the objects permanently, run: kubectl openstack retained --delete KIND/NAME\n';

/** What nobody will ever have again. */
export function lossText(free: readonly Leftover[]): string {
  const named = (wanted: string): string[] =>
    free.flatMap(({ object: { kind, metadata }, size }) => (kind === wanted ? [`${metadata.name} (${size})`] : []));
  const [claims, secrets] = [named('PersistentVolumeClaim'), named('Secret')];
  const lines = [
    ...(claims.length === 0 ? [] : [`Warning: This deletes all data on the volumes ${claims.join(', ')}.`]),
    ...(secrets.length === 0
      ? []
      : [
          `Warning: This deletes the passwords and keys in ${secrets.join(', ')}. Data that is encrypted with these keys becomes unreadable, even in backups.`,
        ]),
  ];
  return plain(lines.map((line) => `${line}\n`).join(''));
}

/** Why nothing can be deleted as it was asked for. */
export function gapText(missing: readonly string[], all: readonly Leftover[]): string {
  const owners = [...new Set(all.flatMap(({ of }) => of ?? []))].sort();
  const rest =
    owners.length === 0
      ? 'This namespace has no Secrets or volumes that were retained from deleted custom resources.'
      : `Retained objects exist for: ${owners.join(', ')}.`;
  if (missing.length === 0) return `--delete requires the KIND/NAME of a deleted custom resource. ${rest}`;
  return `Found nothing to delete for ${missing.join(', ')}. Either the custom resource still exists, or it left no Secrets or volumes behind. ${rest}`;
}

function byOwner(a: Leftover, b: Leftover): number {
  const key = ({ object: { kind, metadata }, of = '' }: Leftover): string =>
    [metadata.namespace, of, kind, metadata.name].join('/');
  return key(a) < key(b) ? -1 : 1;
}
