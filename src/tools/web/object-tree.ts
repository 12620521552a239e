import { summarizeChild, withoutNodeName, type ChildSummary } from '../diagnosis/children.ts';
import { healthBySeverity } from '../diagnosis/health.ts';
import { isControlledBy } from '../diagnosis/owned.ts';
import type { KubeObject } from '../../kube/object.ts';
import { listVisibleChildren } from './context.ts';
import type { ResourceTabContext } from './pages/tabs/tab.ts';

export interface ObjectTreeRow extends ChildSummary {
  readonly object: KubeObject;
  /** The number of ancestors in the tree, from 0 to 2. */
  readonly depth: number;
}

/** The value of `maxSiblings` for a shortened list. Nova has six objects for each compute node. */
export const maxShownSiblings = 10;

const podControllerKinds = new Set(['Deployment', 'StatefulSet', 'DaemonSet', 'Job', 'CronJob']);
/** The API server truncates `generateName` to this length. */
const maxNamePrefix = 58;

/**
 * Returns the objects of a resource that the user may list, depth first and with unhealthy siblings first. An owned
 * custom resource includes only its workloads and its unfinished Jobs. `hidden` names the forbidden kinds.
 *
 * @param maxSiblings The most Pods of a workload, and the most per-node objects of a kind.
 * `omitted` counts the other objects.
 */
export async function buildObjectTree(
  { context, authorizer, cr, summary, children }: ResourceTabContext,
  maxSiblings = Infinity,
): Promise<{ rows: ObjectTreeRow[]; hidden: string[]; omitted: number }> {
  const { kinds } = context.view;
  const hidden = new Set(children.hidden);
  const rows: ObjectTreeRow[] = [];
  let omitted = 0;
  const add = async (objects: readonly KubeObject[], depth: number): Promise<void> => {
    const controllers = indexByPodPrefix(objects.filter(({ kind }) => podControllerKinds.has(kind)));
    const byParent = Map.groupBy(objects, (object) => findController(object, controllers));
    const siblings = (byParent.get(undefined) ?? [])
      .map((object) => ({ object, depth, ...summarizeChild(object, context.view, summary.problems) }))
      .filter(({ kind, health }) => depth === 0 || kind !== 'Job' || health !== 'done')
      .sort(
        (a, b) =>
          healthBySeverity.indexOf(a.health) - healthBySeverity.indexOf(b.health) ||
          a.kind.localeCompare(b.kind) ||
          a.name.localeCompare(b.name),
      );
    const counts: Record<string, number> = {};
    for (const row of siblings) {
      const group = `${row.kind}/${row.kind === 'Pod' ? '' : withoutNodeName(row.name)}`;
      if ((counts[group] = (counts[group] ?? 0) + 1) > maxSiblings) {
        omitted += 1 + (byParent.get(row.object)?.length ?? 0);
        continue;
      }
      rows.push(row);
      await add(byParent.get(row.object) ?? [], depth + 1);
      const definition = kinds.find(({ declaration }) => declaration.kind === row.kind);
      if (definition === undefined || !isControlledBy(row.object, cr)) continue;
      const nested = await listVisibleChildren(context, authorizer, definition, row.object);
      for (const kind of nested.hidden.filter(runsContainers)) hidden.add(kind);
      await add(
        nested.shown.filter(({ kind }) => runsContainers(kind)),
        depth + 1,
      );
    }
  };
  await add(children.shown, 0);
  return { rows, hidden: [...hidden].sort(), omitted };
}

function runsContainers(kind: string): boolean {
  return kind === 'Pod' || podControllerKinds.has(kind);
}

/** The cache has no owner references of Pods, so this function selects the longest name that prefixes the Pod's name. */
function findController(pod: KubeObject, controllers: ReadonlyMap<string, KubeObject>): KubeObject | undefined {
  if (pod.kind !== 'Pod') return undefined;
  for (let length = maxNamePrefix; length > 0; length--) {
    const controller = controllers.get(pod.metadata.name.slice(0, length));
    if (controller !== undefined) return controller;
  }
  return undefined;
}

function indexByPodPrefix(controllers: readonly KubeObject[]): Map<string, KubeObject> {
  const longestLast = controllers.toSorted((a, b) => b.metadata.name.length - a.metadata.name.length).reverse();
  return new Map(longestLast.map((each) => [`${each.metadata.name}-`.slice(0, maxNamePrefix), each]));
}
