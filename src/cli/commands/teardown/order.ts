import { isControlledBy } from '../../../web/made.ts';
import { listDependencyRefs } from '../../answers.ts';
import type { ResourceEntry } from '../../cloud.ts';

/** A resource that nobody made, and all that it is made of. */
export interface TeardownGroup {
  readonly root: ResourceEntry;
  readonly members: readonly ResourceEntry[];
}

/** Those that are deleted by name: what another resource makes goes with that. */
export function groupByRootResource(entries: readonly ResourceEntry[]): TeardownGroup[] {
  const roots = entries.filter((entry) => !entries.some((other) => isControlledBy(entry.cr, other.cr)));
  return roots.map((root) => ({ root, members: [root, ...listDescendants(root, entries)] }));
}

/** Groups to which no other refers: they can go now. Where each refers to each, all. */
export function selectDeletableGroups(groups: readonly TeardownGroup[]): readonly TeardownGroup[] {
  const unreferenced = groups.filter(
    (group) => !groups.some((other) => other !== group && dependsOnGroup(other, group)),
  );
  return unreferenced.length === 0 ? groups : unreferenced;
}

function listDescendants(owner: ResourceEntry, entries: readonly ResourceEntry[]): ResourceEntry[] {
  return entries
    .filter((entry) => isControlledBy(entry.cr, owner.cr))
    .flatMap((entry) => [entry, ...listDescendants(entry, entries)]);
}

function dependsOnGroup(dependent: TeardownGroup, dependency: TeardownGroup): boolean {
  return dependent.members.some((entry) =>
    listDependencyRefs(entry).some(({ kind, name }) =>
      dependency.members.some(
        ({ summary }) =>
          summary.kind === kind && summary.name === name && summary.namespace === entry.summary.namespace,
      ),
    ),
  );
}
