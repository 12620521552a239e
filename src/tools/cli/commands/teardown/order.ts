import { isControlledBy, listDependencyRefs } from '../../../diagnosis/owned.ts';
import type { ResourceEntry } from '../../resource-entries.ts';

/**
 * A top-level custom resource (`root`) and the custom resources that are deleted with it. `members` contains the root
 * and all of its descendants.
 */
export interface TeardownGroup {
  readonly root: ResourceEntry;
  readonly members: readonly ResourceEntry[];
}

/** Groups the resources by their top-level owner. Only the roots need to be deleted, because deletion cascades. */
export function groupByRootResource(entries: readonly ResourceEntry[]): TeardownGroup[] {
  const roots = entries.filter((entry) => !entries.some((other) => isControlledBy(entry.cr, other.cr)));
  return roots.map((root) => ({ root, members: [root, ...listDescendants(root, entries)] }));
}

/**
 * Returns the groups of custom resources that no other group depends on. These can be deleted now. If a dependency
 * cycle blocks every group, returns all groups.
 */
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
