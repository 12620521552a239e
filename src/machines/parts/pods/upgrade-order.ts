import { isSameImage } from '../../../kube/difference.ts';
import type { KubeObject } from '../../../kube/object.ts';
import type { Child, Finding } from '../../engine/child.ts';
import type { Scope } from '../../engine/scope.ts';
import { isOlder } from '../data/never-older.ts';
import { versionInTag } from '../data/releases.ts';
import { imageOf } from './rollout.ts';

/** Workloads of one resource that receive a new image at the same time. */
export interface UpgradeStage {
  /** Child IDs. */
  readonly ids: readonly string[];
  /**
   * Returns true if a workload receives its image without waiting for other stages. A stage needs this if the readiness of
   * another stage depends on it. Otherwise, a broken image could never be replaced.
   */
  readonly skipsWait?: (own: Finding) => boolean;
}

/**
 * Returns a function that makes a child follow the order of `stages` when its image changes. Apply it to every child that
 * a stage names. It returns other children unchanged.
 *
 * A workload keeps its image until the earlier stages are rolled out. While it waits, it receives no other update.
 *
 * @param rollbackOrder The order of the stages if the tag of the desired image has a lower version than the current one.
 */
export function upgradeOrder<Spec>(
  stages: readonly UpgradeStage[],
  rollbackOrder: 'reverse' | 'same',
): (child: Child<Spec>) => Child<Spec> {
  const children = new Map<string, Child<Spec>>();
  return (child) => {
    const index = stages.findIndex(({ ids }) => ids.includes(child.id));
    if (index === -1) return child;
    children.set(child.id, child);
    const look = (scope: Scope<Spec>): Finding => {
      const own = child.look(scope);
      const change = pendingChange(scope, child, own);
      if (change === undefined || stages[index]?.skipsWait?.(own) === true) return own;
      const predecessors =
        change === 'rollback' && rollbackOrder === 'reverse'
          ? stages.slice(index + 1).toReversed()
          : stages.slice(0, index);
      for (const other of predecessors.flatMap(({ ids }) => ids.flatMap((id) => children.get(id) ?? []))) {
        const found = other.look(scope);
        const isRolledOut = liveObject(scope, other) === undefined || (found.settled && found.is !== 'blocked');
        // After an interrupted upgrade, two workloads can approach a version from opposite sides. Neither waits.
        const isOpposite = (pendingChange(scope, other, found) ?? change) !== change;
        if (!isRolledOut && !isOpposite) return waitingFor(found, own, `${child.type.kind}/${child.nameIn(scope)}`);
      }
      return own;
    };
    return { ...child, look };
  };
}

/** Returns the direction of an image change that the spec requests and that is not applied yet. */
function pendingChange<Spec>(
  scope: Scope<Spec>,
  child: Child<Spec>,
  { due }: Finding,
): 'upgrade' | 'rollback' | undefined {
  const live = liveObject(scope, child);
  if (live === undefined || due?.verb !== 'apply' || due.cause !== 'desiredState') return undefined;
  const [current = '', desired = ''] = [live, due.object].map(imageOf);
  if (isSameImage(desired, current)) return undefined;
  const [from, to] = [current, desired].map(versionInTag);
  return from !== undefined && to !== undefined && isOlder(to, from) ? 'rollback' : 'upgrade';
}

function liveObject<Spec>(scope: Scope<Spec>, child: Child<Spec>): KubeObject | undefined {
  return scope.lookup.get(child.type, { namespace: scope.namespace, name: child.nameIn(scope) });
}

/** Withholds the update, and reports the state of the blocking workload as the cause. */
function waitingFor(blocker: Finding, { due: _, ...own }: Finding, name: string): Finding {
  const { reason, by, stalled = false, troubled = false } = blocker;
  const message = `${name} keeps its current image until the workload that must be upgraded first has finished its rollout; ${blocker.message}`;
  return { ...own, is: 'progressing', settled: false, rolling: true, reason, message, by, stalled, troubled };
}
