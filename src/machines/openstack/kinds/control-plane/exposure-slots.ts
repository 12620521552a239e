import type { KubeObject } from '../../../../kube/object.ts';
import { Label } from '../../../engine/annotations.ts';
import { ownedObjectExists } from '../../../engine/ownership.ts';
import { getBySuffix, managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { exposureMethods, type ExposureMethod } from './exposure.ts';
import { filterExposedApis, type PublicApi, type PublicEndpointsSpec } from './public-endpoints-spec.ts';
import type { ControlPlaneTlsSpec } from './service-tls.ts';
import { Annotation } from '../../operator.ts';

/**
 * A slot represents one HTTPRoute, Ingress or Service that exposes an API. The object may be desired, existing or both.
 * During a replacement, the old and the new object each have a slot.
 */
export interface ExposureSlot {
  readonly method: ExposureMethod;
  readonly api: PublicApi;
  /** The ID under which the control plane manages this slot's object. */
  readonly id: string;
  /** The object name without the name of the control plane: `nova`, then `nova-2`, and so on. */
  readonly suffix: string;
  readonly live: KubeObject | undefined;
  /** False for an obsolete object that was created for an earlier spec. */
  readonly isDesired: boolean;
}

/**
 * Returns the value of the `exposure` annotation, which records an object's original endpoint settings. These settings
 * cannot be changed in place.
 */
export function exposureIdentity(method: ExposureMethod, desired: PublicEndpointsSpec): string {
  return JSON.stringify(method.identity(desired));
}

/**
 * Lists the objects (slots) that expose an API through one method, such as Ingress. The list includes objects left from
 * earlier specs. It includes the desired object if the spec enables the method.
 */
export function listExposureSlots(
  scope: RenderContext<ControlPlaneTlsSpec>,
  method: ExposureMethod,
  api: PublicApi,
): readonly ExposureSlot[] {
  const slot = (number: number, isDesired: boolean): ExposureSlot => {
    const name = number === 1 ? api.id : `${api.id}-${number}`;
    const suffix = method.suffix === undefined ? name : `${name}-${method.suffix}`;
    const live = getBySuffix(scope, method.type, suffix);
    return { method, api, id: `${method.id}-${name}`, suffix, live, isDesired };
  };
  const used = usedNumbers(scope, `${method.id}-${api.id}`, method);
  const desired = scope.cr.spec.endpoints?.public;
  if (desired?.[method.field] === undefined || filterExposedApis([api], scope.cr.spec).length === 0)
    return used.map((number) => slot(number, false));

  const identity = exposureIdentity(method, desired);
  const identityAt = (number: number) => slot(number, false).live?.metadata.annotations?.[Annotation.exposure];
  let firstFreeNumber = 1;
  while (used.includes(firstFreeNumber)) firstFreeNumber++;
  // Choose the existing object whose `exposure` annotation matches the desired settings. Failing that, reuse an object
  // that has lost the annotation, so that it is repaired instead of replaced.
  const current =
    used.find((number) => identityAt(number) === identity) ??
    used.find((number) => identityAt(number) === undefined) ??
    firstFreeNumber;
  return [slot(current, true), ...used.filter((number) => number !== current).map((number) => slot(number, false))];
}

/**
 * Lists the desired and obsolete objects (slots) that expose an API, for all exposure methods in order of precedence.
 * Omits obsolete objects that the control plane does not own.
 */
export function listAllExposureSlots(
  scope: RenderContext<ControlPlaneTlsSpec>,
  api: PublicApi,
): readonly ExposureSlot[] {
  return exposureMethods
    .flatMap((method) => listExposureSlots(scope, method, api))
    .filter((slot) => slot.isDesired || isExposureSlotOwned(scope, slot));
}

export function isExposureSlotOwned(
  scope: RenderContext<ControlPlaneTlsSpec>,
  { id, method, suffix }: ExposureSlot,
): boolean {
  return ownedObjectExists(scope, {
    id,
    type: method.type,
    retain: false,
    name: managedResourceName(scope, suffix),
  });
}

function usedNumbers(
  scope: RenderContext<ControlPlaneTlsSpec>,
  id: string,
  { type }: ExposureMethod,
): readonly number[] {
  const numbers = scope.lookup.listLabeled(type).flatMap(({ metadata }) => {
    const component = metadata.labels?.[Label.component] ?? '';
    if (component === id) return [1];
    const number = component.startsWith(`${id}-`) ? Number(component.slice(id.length + 1)) : 0;
    return Number.isInteger(number) && number > 1 ? [number] : [];
  });
  return [...new Set(numbers)].toSorted((a, b) => a - b);
}
