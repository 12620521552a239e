import {
  getPath,
  isConditionTrue,
  listControlledResources,
  findControllingResource,
  formatKindAndName,
  controlPlanePhases,
  type InvariantChecker,
  type InvariantContext,
} from '../invariant-context.ts';

const upgradeOrder = controlPlanePhases.slice(1).flat();

/**
 * Checks invariant I18: the services of a control plane are upgraded one at a time. A rollback uses the reverse order,
 * but an unready service can roll back immediately.
 */
export function createUpgradeOrderChecker(ctx: InvariantContext): InvariantChecker {
  const releaseByUid = new Map<string, unknown>();

  return {
    onObjectChanged: ({ type, object }) => {
      const position = upgradeOrder.indexOf(object.kind ?? '');
      if (position < 0) return;
      const uid = object.metadata.uid ?? '';
      const release = getPath(object, 'spec', 'release');
      const previousRelease = releaseByUid.get(uid);
      releaseByUid.set(uid, release);
      if (type !== 'MODIFIED' || previousRelease === undefined || previousRelease === release) return;
      const controller = findControllingResource(ctx, object);
      const components = controller === undefined ? [] : listControlledResources(ctx, controller.cr);
      const isRollback = String(release) < String(previousRelease);
      if (isRollback && !isConditionTrue(object, 'Ready')) return;
      const predecessors = isRollback ? upgradeOrder.slice(position + 1) : upgradeOrder.slice(0, position);
      const pending = components.find(
        (other) => predecessors.includes(other.kind ?? '') && getPath(other, 'spec', 'release') !== release,
      );
      if (pending !== undefined)
        ctx.reportViolation(
          'I18',
          `${formatKindAndName(object)} is set to release ${String(release)} while ${formatKindAndName(pending)} is not`,
        );
    },
  };
}
