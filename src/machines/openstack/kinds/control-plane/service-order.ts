import { identityCatalogType } from '../../clients/identity.ts';
import type { OpenStackServiceKind } from '../../service/service-descriptor.ts';
import { definitionError } from '../../../engine/definition-error.ts';

/**
 * Returns the services in upgrade order. Each service follows its dependencies and its `upgradeAfter` kinds. Services
 * without rollback support come as late as possible, so that the others can still roll back.
 *
 * @throws Error if the constraints form a cycle.
 */
export function sortByUpgradeOrder(services: readonly OpenStackServiceKind[]): readonly OpenStackServiceKind[] {
  const rank = ({ service }: OpenStackServiceKind) =>
    `${['supported', 'until-first-pod', 'unsupported'].indexOf(service.rollback)} ${service.name}`;
  return sortTopologically(
    services.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1)),
    ({ type }, { plan, service }) =>
      Object.values(plan.dependencies ?? {}).some(({ kind }) => kind === type.kind) ||
      service.controlPlane.upgradeAfter?.includes(type.kind) === true,
  );
}

/**
 * Sorts the services so that callers come before the services they call. A caller caches catalog URLs when it
 * authenticates, so it must restart before the called port closes.
 *
 * @throws Error if services call each other in a cycle.
 */
export function sortCallersFirst(inUpgradeOrder: readonly OpenStackServiceKind[]): readonly OpenStackServiceKind[] {
  return sortTopologically(inUpgradeOrder.toReversed(), ({ service: caller }, { service: callee }) =>
    [identityCatalogType, ...(caller.controlPlane.calls ?? [])].some((type) => type === callee.catalogType),
  );
}

/**
 * Sorts the services topologically by `mustPrecede`. Services without a constraint between them keep their input order
 * where possible.
 */
function sortTopologically(
  services: readonly OpenStackServiceKind[],
  mustPrecede: (first: OpenStackServiceKind, second: OpenStackServiceKind) => boolean,
): readonly OpenStackServiceKind[] {
  if (services.length === 0) return [];
  const next = services.find((service) => !services.some((other) => other !== service && mustPrecede(other, service)));
  if (next === undefined) {
    const kinds = services.map(({ type }) => type.kind).join(', ');
    throw definitionError(`the dependencies among the services ${kinds} form a cycle`);
  }
  return [next, ...sortTopologically(services.toSpliced(services.indexOf(next), 1), mustPrecede)];
}
