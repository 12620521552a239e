import {
  componentSpecFor,
  findStoredObject,
  isConditionTrue,
  listControlledResources,
  findControllingResource,
  formatKindAndName,
  controlPlanePhaseOf,
  controlPlanePhases,
  type InvariantChecker,
  type InvariantContext,
} from '../invariant-context.ts';

/**
 * Checks invariants I14 and I7 for control planes, which deploy their components in groups called phases. A phase is
 * created only after the preceding phases were Ready, and phases are deleted in reverse order.
 */
export function createPhaseOrderChecker(ctx: InvariantContext): InvariantChecker {
  const everReady = new Set<string>();

  return {
    onRequestSent: ({ verb, type, name, namespace }) => {
      const phase = controlPlanePhaseOf(type.kind);
      if (verb !== 'delete' || phase < 0) return;
      const object = findStoredObject(ctx, type, namespace, name);
      const controller = object && findControllingResource(ctx, object);
      if (controller?.cr.metadata.deletionTimestamp === undefined) return;
      const later = listControlledResources(ctx, controller.cr).find(
        (other) => controlPlanePhaseOf(other.kind ?? '') > phase,
      );
      if (later !== undefined)
        ctx.reportViolation(
          'I7',
          `${type.kind}/${name} is deleted while ${formatKindAndName(later)}, which is in a later phase, still exists`,
        );
    },
    onObjectChanged: ({ type, object }, request) => {
      const phase = controlPlanePhaseOf(object.kind ?? '');
      if (phase < 0) return;
      const { namespace = '', name } = object.metadata;
      if (isConditionTrue(object, 'Ready')) everReady.add(`${namespace}/${formatKindAndName(object)}`);
      if (type !== 'ADDED' || request === undefined) return;
      const controller = findControllingResource(ctx, object);
      if (controller === undefined) return;
      const earlierKinds = controlPlanePhases.slice(0, phase).flat();
      for (const kind of earlierKinds) {
        if (componentSpecFor(controller.cr, kind) === undefined) continue;
        const component = listControlledResources(ctx, controller.cr).find((other) => other.kind === kind);
        if (component === undefined)
          ctx.reportViolation('I14', `${object.kind}/${name} was created before any ${kind}`);
        else if (!everReady.has(`${namespace}/${formatKindAndName(component)}`))
          ctx.reportViolation(
            'I14',
            `${object.kind}/${name} was created before ${formatKindAndName(component)} had been Ready`,
          );
      }
    },
  };
}
