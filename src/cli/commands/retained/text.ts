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
  if (left.length === 0) return 'nothing is left of resources that are gone\n';
  const rows = left
    .toSorted(byOwner)
    .map(({ object: { kind, metadata }, of, size, usedBy }) => [
      ...(namespace === undefined ? [metadata.namespace ?? ''] : []),
      of ?? 'nobody knows whom',
      `${kind}/${metadata.name}`,
      size,
      metadata.creationTimestamp === undefined ? '' : `${span(now - Date.parse(metadata.creationTimestamp))} ago`,
      usedBy.length > 2 ? `${usedBy.slice(0, 2).join(', ')} and ${usedBy.length - 2} more` : usedBy.join(', '),
    ]);
  const head = [...(namespace === undefined ? ['NAMESPACE'] : []), 'WAS OF', 'LEFT', 'SIZE', 'MADE', 'IN USE BY'];
  return table([head, ...rows]);
}

export const wayOut =
  'a resource of the same kind and name takes it back; to have it gone for good: kubectl openstack leftovers --delete KIND/NAME\n';

/** What nobody will ever have again. */
export function lossText(free: readonly Leftover[]): string {
  const named = (wanted: string): string[] =>
    free.flatMap(({ object: { kind, metadata }, size }) => (kind === wanted ? [`${metadata.name} (${size})`] : []));
  const [claims, secrets] = [named('PersistentVolumeClaim'), named('Secret')];
  const lines = [
    ...(claims.length === 0 ? [] : [`lost with the claims: all data on ${claims.join(', ')}`]),
    ...(secrets.length === 0
      ? []
      : [
          `lost with the Secrets: the passwords and keys in ${secrets.join(', ')}; what only they open stays closed, in a backup too`,
        ]),
  ];
  return plain(lines.map((line) => `${line}\n`).join(''));
}

/** Why nothing can be deleted as it was asked for. */
export function gapText(missing: readonly string[], all: readonly Leftover[]): string {
  const owners = [...new Set(all.flatMap(({ of }) => of ?? []))].sort();
  const rest = owners.length === 0 ? 'nothing is left of any' : `there is something left of ${owners.join(', ')}`;
  if (missing.length === 0) return `say whose leftovers are to go, as KIND/NAME; ${rest}`;
  return `nothing is left of ${missing.join(', ')}, or it is there and has it; ${rest}`;
}

function byOwner(a: Leftover, b: Leftover): number {
  const key = ({ object: { kind, metadata }, of = '' }: Leftover): string =>
    [metadata.namespace, of, kind, metadata.name].join('/');
  return key(a) < key(b) ? -1 : 1;
}
