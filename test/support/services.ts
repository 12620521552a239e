/** The lists of services for tests. They come from the registry, so a new service needs no entry. */
import { services as inUpgradeOrder } from '../../src/machines/index.ts';

/** All OpenStack services, ordered by name. */
export const allServices = inUpgradeOrder.toSorted((a, b) => a.service.name.localeCompare(b.service.name));

/** The services that a control plane runs only if its spec has their section. */
export const optionalServices = allServices.filter(({ service }) => !service.controlPlane.isRequired);

/** The sections that enable all optional services. Some of them also need `spec.ceph`. */
export const optionalSections = Object.fromEntries(optionalServices.map(({ service }) => [service.name, {}]));

/** The services that always use Ceph. */
export const cephServices = allServices.filter(({ declaration: { minimalSpec = {} } }) => 'ceph' in minimalSpec);

/** The kinds of the services that have a database. */
export const kindsWithDatabase = allServices.flatMap(({ type, plan }) =>
  plan.dependencies?.['database'] ? [type.kind] : [],
);
