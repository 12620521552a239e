import { isMadeBy } from '../../../web/made.ts';
import { usesOf } from '../../answers.ts';
import type { Entry } from '../../cloud.ts';

/** A resource that nobody made, and all that it is made of. */
export interface Group {
  readonly root: Entry;
  readonly members: readonly Entry[];
}

/** Those that are deleted by name: what another resource makes goes with that. */
export function groupsOf(entries: readonly Entry[]): Group[] {
  const roots = entries.filter((entry) => !entries.some((other) => isMadeBy(entry.cr, other.cr)));
  return roots.map((root) => ({ root, members: [root, ...madeBy(root, entries)] }));
}

/** Groups to which no other refers: they can go now. Where each refers to each, all. */
export function firstToGo(groups: readonly Group[]): readonly Group[] {
  const free = groups.filter((group) => !groups.some((other) => other !== group && refersTo(other, group)));
  return free.length === 0 ? groups : free;
}

function madeBy(maker: Entry, entries: readonly Entry[]): Entry[] {
  return entries.filter((entry) => isMadeBy(entry.cr, maker.cr)).flatMap((entry) => [entry, ...madeBy(entry, entries)]);
}

function refersTo(user: Group, used: Group): boolean {
  return user.members.some((entry) =>
    usesOf(entry).some(({ kind, name }) =>
      used.members.some(
        ({ summary }) =>
          summary.kind === kind && summary.name === name && summary.namespace === entry.summary.namespace,
      ),
    ),
  );
}
