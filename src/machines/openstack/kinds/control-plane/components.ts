import { omitUndefined, type KubeObject, type ResourceType } from '../../../../kube/object.ts';
import {
  getBySuffix,
  cachedPerContext,
  managedResourceName,
  type RenderContext,
  type Cached,
} from '../../../engine/render-context.ts';
import { releaseForNewResources, specRelease, type ImageSpec } from '../../upgrade/releases.ts';
import { isOpenStackService, type OpenStackServiceKind } from '../../service/service-descriptor.ts';
import { keystone } from '../keystone/index.ts';
import { inheritLdapDomains, type LdapSpec } from '../keystone/ldap.ts';
import { mariadb } from '../mariadb/index.ts';
import { memcached } from '../memcached.ts';
import { toRequiredMtu, type NetworksSpec } from '../neutron/networks.ts';
import { ovnNetwork } from '../ovn/index.ts';
import { rabbitmq } from '../rabbitmq/index.ts';
import { needsPlainHttpPorts } from './backend-tls.ts';
import { defineApiCARollover, type ApiCARollover } from './ca-rollover.ts';
import { recordClearText } from './clear-text.ts';
import { currentComponentRelease, type ControlPlaneComponent } from './component-resource.ts';
import { defineHaRollout, haRolloutOrder, type HaRollout } from './ha-rollout.ts';
import { findReleaseBeforeStuckUpgrade } from './infrastructure-versions.ts';
import { nodeGroupSpecFields } from './node-groups.ts';
import { withCloudPodSettings } from './pod-settings.ts';
import type { PublicApi } from './public-endpoints-spec.ts';
import { publicEndpointSpecFields, publicTlsSpecFields } from './public-endpoints.ts';
import { sortCallersFirst } from './service-order.ts';
import { buildServiceTlsSpec, tlsChangesEntry } from './service-tls.ts';
import { sectionOf, type ComponentSection, type ControlPlaneSpec } from './spec.ts';
import { defineTlsMigration, type TlsMigration } from './tls-migration.ts';
import { defineControlPlaneUpgrade, type ControlPlaneUpgrade } from './upgrade.ts';
import { brokerNotifications, serviceNotifications, usesOwnBroker } from './notifications.ts';
import { hasNeverStarted, isNewComponent } from './corrections.ts';

type Scope = RenderContext<ControlPlaneSpec>;

/** The components that are not OpenStack services. They keep the release with which they first started. */
export const infrastructureComponents: readonly ComponentSection[] = [
  { kind: mariadb, section: 'mariadb', id: 'mariadb' },
  { kind: rabbitmq, section: 'rabbitmq', id: 'rabbitmq' },
  { kind: memcached, section: 'memcached', id: 'memcached' },
  { kind: ovnNetwork, section: 'ovnNetwork', id: 'ovn', isOptional: true },
];

/** Returns the infrastructure components, followed by the services. */
export function listComponentSections(services: readonly OpenStackServiceKind[]): readonly ComponentSection[] {
  const serviceSections = services.map((kind) => {
    const { name, controlPlane } = kind.service;
    return { kind, section: name, id: name, isOptional: controlPlane.isRequired !== true };
  });
  return [...infrastructureComponents, ...serviceSections];
}

export function getComponent<T extends KubeObject>(
  scope: RenderContext<unknown>,
  { type }: { readonly type: ResourceType<T> },
  id: string,
): Cached<T> | undefined {
  return getBySuffix(scope, type, id);
}

/**
 * Returns the OpenStack release that all services must eventually run. Without `spec.release`, it is the release of the
 * last finished upgrade, so that a revert of the manifest rolls an unfinished upgrade back. If that record is lost with
 * the status, the services that the upgrade has not reached still have the release.
 */
export function targetRelease(scope: Scope, services: readonly OpenStackServiceKind[]): string {
  const { release, image } = sectionOf(scope.cr.spec, 'keystone') ?? {};
  const isUndecided = hasNeverStarted(getComponent(scope, mariadb, 'mariadb'));
  return (
    scope.cr.spec.release ??
    release ??
    (isUndecided ? releaseForNewResources(scope) : undefined) ??
    (image === undefined ? (scope.checkpoint.release ?? listFollowingReleases(scope, services)[0]) : undefined) ??
    currentComponentRelease(scope, { kind: keystone, id: 'keystone' }) ??
    currentComponentRelease(scope, { kind: mariadb, id: 'mariadb' }) ??
    releaseForNewResources(scope)
  );
}

/** Defines the workflow that switches the infrastructure components and the given services to high availability. */
export function haRolloutFor(services: readonly OpenStackServiceKind[]): HaRollout {
  const sections = new Map(listComponentSections(services).map((section) => [section.kind.type.kind, section]));
  return defineHaRollout(
    haRolloutOrder(services),
    (kind) => sections.get(kind)?.id ?? kind,
    (scope, kind) => {
      const section = sections.get(kind);
      return section && getComponent(scope, section.kind, section.id);
    },
    (scope, kind) => isNewComponent(scope as Scope, sections.get(kind)!),
  );
}

/** The workflows that change the TLS settings of the services. */
interface TlsWorkflows {
  readonly migration: TlsMigration;
  readonly caRollover: ApiCARollover;
}

/** Defines the workflows that enable or disable TLS for the given services, and that replace their CA. */
export function tlsWorkflowsFor(services: readonly OpenStackServiceKind[], apis: readonly PublicApi[]): TlsWorkflows {
  const callersFirst = sortCallersFirst(services);
  const getApis = cachedPerContext((scope: RenderContext<unknown>) => getLiveServices(scope, callersFirst));
  const ids = services.map(({ service }) => service.name);
  return {
    migration: defineTlsMigration(ids, getApis, (scope) => needsPlainHttpPorts(scope, apis)),
    caRollover: defineApiCARollover(ids, getApis),
  };
}

/** Defines the workflow that upgrades the given services. `services` must be in upgrade order. */
export function upgradeFor(services: readonly OpenStackServiceKind[]): ControlPlaneUpgrade {
  return defineControlPlaneUpgrade(services, {
    targetRelease: (scope) => targetRelease(scope, services),
    followsTarget,
    getService: (scope, kind) =>
      sectionOf(scope.cr.spec, kind.service.name) && getComponent(scope, kind, kind.service.name),
  });
}

/**
 * Defines the components of a control plane. Each component's spec is its section of the control plane spec, plus the
 * fields that the control plane sets. `services` must be in upgrade order.
 */
export function defineComponents(
  services: readonly OpenStackServiceKind[],
  apis: readonly PublicApi[],
  haRollout: HaRollout,
  { migration, caRollover }: TlsWorkflows,
  upgrade: ControlPlaneUpgrade,
): readonly ControlPlaneComponent<ControlPlaneSpec>[] {
  const sections = listComponentSections(services);

  const recordTlsChanges = (scope: Scope) => {
    const changes = [migration.change(scope), caRollover.change(scope)].filter((change) => change !== undefined);
    return { ...tlsChangesEntry.write(changes.length === 0 ? undefined : changes), ...recordClearText(scope) };
  };
  const serviceFields = (scope: Scope, { type, service }: OpenStackServiceKind): object => {
    const live = getComponent(scope, { type }, service.name);
    const managed = Object.entries(service.controlPlane.managedFields ?? {}).map(([name, get]) => [name, get(scope)]);
    return {
      ...buildServiceTlsSpec(scope, live, migration.modeOf(scope, service.name), {
        ...caRollover.trustOf(scope, service.name),
        ...publicTlsSpecFields(scope, apis, service.name),
      }),
      ...publicEndpointSpecFields(scope, apis, service.name),
      httpProxy: scope.cr.spec.httpProxy,
      caBundleSecretName: scope.cr.spec.caBundleSecretName,
      logFormat: scope.cr.spec.logFormat,
      notifications: service.notificationExchange && serviceNotifications(scope.name, scope.cr.spec.notifications),
      ...Object.fromEntries(managed.filter(([, value]) => value !== undefined)),
    };
  };

  return sections.map((component) => {
    const { kind, id, section, isOptional } = component;
    const isOptionalService = isOptional === true && isOpenStackService(kind);
    const getSection = (spec: ControlPlaneSpec) =>
      kind === rabbitmq && !needsRabbitMQ(spec, services) ? undefined : sectionOf(spec, section);
    return {
      id,
      kind,
      isOptionalService,
      isAuxiliary: kind === memcached,
      ...(isOpenStackService(kind) && { entries: recordTlsChanges }),
      findWait: (scope) =>
        upgrade.findWait(scope, kind.type.kind) ?? migration.findWait(scope, id) ?? caRollover.findWait(scope, id),
      deletionPolicy: (spec) => getSection(spec) && (getSection(spec)?.deletionPolicy ?? spec.deletionPolicy),
      isEnabled: (spec) => getSection(spec) !== undefined,
      spec: (scope) => {
        const ownSettings = getSection(scope.cr.spec);
        if (ownSettings === undefined) return undefined;
        const { shape } = kind.declaration.spec;
        const referenced = sections.filter((other) => `${other.id}Ref` in shape);
        const configured = withCloudPodSettings(scope.cr.spec, section, ownSettings);
        const { deletionPolicy, ceph, housekeeping, imagePins, networkPolicy } = scope.cr.spec;
        return omitUndefined({
          // An optional service defaults to `Retain`, because removing its section from the spec deletes the service.
          // The control plane's policy applies to it only when the whole control plane is deleted.
          deletionPolicy: isOptionalService ? 'Retain' : deletionPolicy,
          imagePins,
          networkPolicy,
          ...(isOpenStackService(kind) && kind.service.cephUsage?.isUsed(configured as never) && { ceph }),
          ...referenceFields(scope, referenced),
          ...releaseFields(scope, services, upgrade, component),
          ...configured,
          ...keptVersionFields(scope, upgrade, component),
          ...(housekeeping &&
            'housekeeping' in shape && { housekeeping: { ...housekeeping, ...configured.housekeeping } }),
          ...nodeGroupSpecFields(scope.cr.spec.nodeGroups, section, configured),
          ...(kind === ovnNetwork && {
            requiredMTU: toRequiredMtu(sectionOf(scope.cr.spec, 'neutron') as NetworksSpec),
          }),
          ...haRollout.specOverrides(scope, kind.type.kind, configured),
          ...(isOpenStackService(kind) && serviceFields(scope, kind)),
          ...(kind === keystone && inheritLdapDomains(configured as LdapSpec, getComponent(scope, keystone, id)?.spec)),
          ...(kind === rabbitmq && {
            notifications: brokerNotifications(scope.cr.spec.notifications, listExchanges(scope.cr.spec, services)),
          }),
        });
      },
    };
  });
}

/**
 * Returns the spec fields with which a service refers to other components, such as `{ cinderRef: 'cloud-cinder' }`. It
 * omits the components that the control plane does not enable.
 */
function referenceFields(scope: Scope, referenced: readonly ComponentSection[]): Record<string, string> {
  const enabled = referenced.filter(({ section }) => sectionOf(scope.cr.spec, section) !== undefined);
  return Object.fromEntries(enabled.map(({ id }) => [`${id}Ref`, managedResourceName(scope, id)]));
}

/** Returns the existing custom resources of the services, keyed by component ID in the given order. */
function getLiveServices(
  scope: RenderContext<unknown>,
  services: readonly OpenStackServiceKind[],
): Record<string, KubeObject> {
  const entries = services.map((kind) => [kind.service.name, getComponent(scope, kind, kind.service.name)]);
  return Object.fromEntries(entries.filter(([, live]) => live !== undefined));
}

/** Returns the exchanges to which the enabled services send their notifications. */
function listExchanges(spec: ControlPlaneSpec, services: readonly OpenStackServiceKind[]): string[] {
  return services.flatMap(({ service }) => (sectionOf(spec, service.name) && service.notificationExchange) ?? []);
}

/** Returns true if notifications or the RPC messages of an enabled service have no external broker. */
function needsRabbitMQ(spec: ControlPlaneSpec, services: readonly OpenStackServiceKind[]): boolean {
  if (usesOwnBroker(spec.notifications)) return true;
  return services.some(({ service }) => {
    const section = sectionOf(spec, service.name);
    return service.usesMessaging && section !== undefined && section.messageQueue?.secretName === undefined;
  });
}

/**
 * Returns true if the service is enabled and uses the control plane's release. A service opts out by setting its own
 * `release` or `image`.
 */
function followsTarget({ cr }: Scope, { service }: OpenStackServiceKind): boolean {
  const section = sectionOf(cr.spec, service.name);
  return section !== undefined && section.release === undefined && section.image === undefined;
}

/**
 * Returns the oldest of the target release and the releases of the services that follow it. A new service starts at
 * this release, so that adding it during an upgrade does not prevent a rollback.
 */
export function oldestRelease(scope: Scope, services: readonly OpenStackServiceKind[]): string {
  const target = targetRelease(scope, services);
  const [oldest = target] = listFollowingReleases(scope, services);
  return oldest < target ? oldest : target;
}

/** Returns the releases of the existing services that follow the target release, oldest first. */
function listFollowingReleases(scope: Scope, services: readonly OpenStackServiceKind[]): string[] {
  const following = services.filter((kind) => followsTarget(scope, kind));
  return Object.values(getLiveServices(scope, following))
    .flatMap((live) => specRelease(live) ?? [])
    .toSorted();
}

/** Returns the `release` field for a component's spec. */
function releaseFields(
  scope: Scope,
  services: readonly OpenStackServiceKind[],
  upgrade: ControlPlaneUpgrade,
  { kind, id }: ComponentSection,
): ImageSpec {
  const release = currentComponentRelease(scope, { kind, id });
  const live = getComponent(scope, kind, id);
  // Recreate a missing component at its last known release, which matches its existing data.
  if (live === undefined)
    return {
      release: release ?? (isOpenStackService(kind) ? oldestRelease(scope, services) : targetRelease(scope, services)),
    };
  if (isOpenStackService(kind))
    return { release: upgrade.findWait(scope, kind.type.kind)?.currentRelease ?? targetRelease(scope, services) };
  if (hasNeverStarted(live)) return { release: targetRelease(scope, services) };
  // The section's own `release` overrides this value. Removing it must withdraw an upgrade that could resume later.
  return release === undefined ? {} : { release: findReleaseBeforeStuckUpgrade(live) ?? release };
}

/** Returns the fields that keep a component at its current version while its upgrade waits. */
function keptVersionFields(scope: Scope, upgrade: ControlPlaneUpgrade, { kind }: ComponentSection): ImageSpec {
  const live = upgrade.findKeptVersion(scope, kind.type.kind)?.live;
  return live === undefined ? {} : { release: live.spec?.release, image: live.spec?.image };
}
