import type { KubeObject } from '../../../kube/object.ts';
import { Annotation, Label } from '../../engine/annotations.ts';
import { hasOwn } from '../../engine/ownership.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import type { Cloud } from '../tls/cloud-tls.ts';
import { exposureMethods, type ExposureMethod } from './exposure.ts';
import { askedOf, type PublicApi, type PublicEndpoints } from './public-spec.ts';

/** The place of one object that exposes an API. An API has several objects of one method while one replaces another. */
export interface Slot {
  readonly method: ExposureMethod;
  readonly api: PublicApi;
  /** The child ID. */
  readonly id: string;
  /** The object name without the name of the control plane: `nova`, then `nova-2`, and so on. */
  readonly suffix: string;
  readonly live: KubeObject | undefined;
  /** False for an object that an earlier spec has left. */
  readonly isDesired: boolean;
}

/** The value of the annotation that records the settings for which an object was created. */
export function identityOf(method: ExposureMethod, desired: PublicEndpoints): string {
  return JSON.stringify(method.identity(desired));
}

/** Returns the slots of an API for one method: the desired one, if the spec enables the method, and the obsolete ones. */
export function slotsOf(scope: Scope<Cloud>, method: ExposureMethod, api: PublicApi): readonly Slot[] {
  const slot = (number: number, isDesired: boolean): Slot => {
    const name = number === 1 ? api.id : `${api.id}-${number}`;
    const suffix = method.suffix === undefined ? name : `${name}-${method.suffix}`;
    const live = scope.lookup.get(method.type, { namespace: scope.namespace, name: childName(scope, suffix) });
    return { method, api, id: `${method.id}-${name}`, suffix, live, isDesired };
  };
  const used = usedNumbers(scope, `${method.id}-${api.id}`, method);
  const desired = scope.cr.spec.endpoints?.public;
  if (desired?.[method.field] === undefined || askedOf([api], desired).length === 0)
    return used.map((number) => slot(number, false));

  const identity = identityOf(method, desired);
  const identityAt = (number: number) => slot(number, false).live?.metadata.annotations?.[Annotation.exposure];
  let free = 1;
  while (used.includes(free)) free++;
  // An object that has lost its annotation is repaired in place.
  const current =
    used.find((number) => identityAt(number) === identity) ??
    used.find((number) => identityAt(number) === undefined) ??
    free;
  return [slot(current, true), ...used.filter((number) => number !== current).map((number) => slot(number, false))];
}

/** Returns the slots of an API for all methods, in the order of their precedence. Omits obsolete objects of other owners. */
export function allSlotsOf(scope: Scope<Cloud>, api: PublicApi): readonly Slot[] {
  return exposureMethods
    .flatMap((method) => slotsOf(scope, method, api))
    .filter((slot) => slot.isDesired || isOwned(scope, slot));
}

export function isOwned(scope: Scope<Cloud>, { id, method, suffix }: Slot): boolean {
  return hasOwn(scope, { id, type: method.type, holds: 'nothing', name: childName(scope, suffix) });
}

function usedNumbers(scope: Scope<Cloud>, id: string, { type }: ExposureMethod): readonly number[] {
  const numbers = scope.lookup.labelled(type).flatMap(({ metadata }) => {
    const component = metadata.labels?.[Label.component] ?? '';
    if (component === id) return [1];
    const number = component.startsWith(`${id}-`) ? Number(component.slice(id.length + 1)) : 0;
    return Number.isInteger(number) && number > 1 ? [number] : [];
  });
  return [...new Set(numbers)].toSorted((a, b) => a - b);
}
