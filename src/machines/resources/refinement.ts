/** The building blocks with which a kind adapts another building block. None of them can remove or change an action. */

import { blockedAt } from '../engine/gate.ts';
import {
  notNeeded,
  type ManagedResource,
  type Report,
  type ResourceObservation,
  type Wait,
} from '../engine/managed-resource.ts';
import type { RenderContext } from '../engine/render-context.ts';
import { applyReport } from '../engine/report.ts';
import type { Observation } from '../engine/observation.ts';

/**
 * Adds what the kind knows about an object, such as a more precise cause or a checkpoint entry. `report` receives the
 * observation of the building block, before the gates are evaluated.
 */
export function withReport<Spec>(
  resource: ManagedResource<Spec>,
  report: (scope: RenderContext<Spec>, observation: ResourceObservation) => Report | undefined,
): ManagedResource<Spec> {
  const observe = (scope: RenderContext<Spec>): ResourceObservation => {
    const observation = resource.observe(scope);
    return applyReport(observation, report(scope, observation));
  };
  return { ...resource, observe };
}

/** Declares an object with several implementations. While `select` returns one, it replaces `resource` and its gates. */
export function withVariant<Spec>(
  resource: ManagedResource<Spec>,
  select: (scope: RenderContext<Spec>) => ManagedResource<Spec> | undefined,
): ManagedResource<Spec> {
  return {
    ...resource,
    observe: (scope) => (select(scope) ?? resource).observe(scope),
    gates: (scope) => (select(scope) ?? resource).gates?.(scope) ?? [],
  };
}

/** Leaves an object as it is, and counts it as complete, while `findReason` returns a report. */
export function skipWhile<Spec>(
  resource: ManagedResource<Spec>,
  findReason: (scope: RenderContext<Spec>) => (Report & Pick<Observation, 'message'>) | undefined,
): ManagedResource<Spec> {
  const observe = (scope: RenderContext<Spec>): ResourceObservation => {
    const report = findReason(scope);
    if (report === undefined) return resource.observe(scope);
    const involvedObject = { kind: resource.type.kind, name: resource.name(scope) };
    return applyReport({ ...notNeeded(report.message), involvedObject }, report);
  };
  return { ...resource, observe };
}

/**
 * Adds the gate `name`, which is closed while an input of the object is missing or invalid. No action is planned until
 * it opens. By default, the object is `blocked` and incomplete.
 */
export function withPrecondition<Spec>(
  resource: ManagedResource<Spec>,
  name: string,
  until: (scope: RenderContext<Spec>) => (Wait & Pick<Observation, 'reason' | 'message'>) | undefined,
): ManagedResource<Spec> {
  const observe = (scope: RenderContext<Spec>): ResourceObservation => {
    const wait = until(scope);
    if (wait === undefined) return resource.observe(scope);
    return blockedAt(name, { involvedObject: { kind: resource.type.kind, name: resource.name(scope) }, ...wait });
  };
  return { ...resource, observe };
}
