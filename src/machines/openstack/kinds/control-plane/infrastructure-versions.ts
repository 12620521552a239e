/** Relates the versions of MariaDB, RabbitMQ and OVN to the release of the OpenStack services (ADR 11). */

import { Label } from '../../../engine/annotations.ts';
import type { ConditionInput } from '../../../engine/kind.ts';
import { warning } from '../../../engine/status/problem.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { readStatusCheckpoint, type StoredResource } from '../../../engine/status/stored-status.ts';
import { externalServerOf } from '../../clients/external-server.ts';
import { isOlderVersion, versionHistoryEntries } from '../../upgrade/downgrade-guard.ts';
import { releaseInImageTag, versionInImageTag, type ImageSpec } from '../../upgrade/releases.ts';
import { serverVersionOfImage, toServerVersion } from '../../upgrade/server-versions.ts';
import { upgradeWorkflowName } from '../../upgrade/upgrade-workflow.ts';
import { joinWithAnd, sectionOf, type ControlPlaneSpec } from './spec.ts';

type Scope = RenderContext<ControlPlaneSpec>;

/** `workload` is the last one that an upgrade replaces, and `container` is its main container. */
const servers = [
  { server: 'MariaDB', kind: 'MariaDB', id: 'mariadb', section: 'mariadb', workload: 'server', container: 'mariadb' },
  {
    server: 'RabbitMQ',
    kind: 'RabbitMQ',
    id: 'rabbitmq',
    section: 'rabbitmq',
    workload: 'server',
    container: 'rabbitmq',
  },
  { server: 'OVN', kind: 'OVNNetwork', id: 'ovn', section: 'ovnNetwork', workload: 'northd', container: 'northd' },
] as const;

function listServers(scope: Scope) {
  return servers.flatMap((entry) => {
    const live = scope.getCustomResource(entry.kind, managedResourceName(scope, entry.id));
    return live === undefined ? [] : { ...entry, live };
  });
}

/** Returns the image of the last rollout, or the images of the Pods during a rollout. */
function listRunningImages(scope: Scope, { live, workload, container }: ReturnType<typeof listServers>[number]) {
  const completed = readStatusCheckpoint(live)?.completed[workload];
  if (completed !== undefined) return [completed];
  return scope.lookup
    .namespacePods()
    .filter(({ metadata }) => metadata.labels?.[Label.instance] === live.metadata.name)
    .flatMap(({ status }) => status?.containerStatuses?.find(({ name }) => name === container)?.image ?? []);
}

/** Returns the condition `InfrastructureCurrent=False` if a server's image is older than `release`, and otherwise none. */
export function infrastructureCurrentCondition(scope: Scope, release: string): ConditionInput[] {
  const outdated = listServers(scope).flatMap((entry) => {
    const { server, section, live } = entry;
    const tag = listRunningImages(scope, entry)
      .map(versionInImageTag)
      .find((each) => isOlderVersion(each, release) || isOlderVersion(each, toServerVersion(server, release)));
    if (tag === undefined) return [];
    const version = toServerVersion(server, tag);
    const name = [server, version, version !== tag && `(${tag})`].filter(Boolean).join(' ');
    return { name, field: `spec.${section}.${live.spec?.image === undefined ? 'release' : 'image'}` };
  });
  if (outdated.length === 0) return [];
  const message =
    `OpenStack ${release} uses older images of ${joinWithAnd(outdated.map(({ name }) => name))}. ` +
    `To upgrade them, set ${joinWithAnd(outdated.map(({ field }) => field))}`;
  return [
    { type: 'InfrastructureCurrent', status: 'False', reason: 'InfrastructureOutdated', message, problem: warning },
  ];
}

/**
 * Returns the release of a server whose upgrade is stuck, unless a rollout of another release has finished or may have
 * written to its volumes.
 */
export function findReleaseBeforeStuckUpgrade(live: StoredResource): string | undefined {
  const { spec, status, metadata } = live;
  const isStuck = status?.state === 'Degraded' && status.observedGeneration === metadata.generation;
  if (!isStuck || spec?.image !== undefined) return undefined;
  const checkpoint = readStatusCheckpoint(live);
  const { started, applied } = versionHistoryEntries;
  const written = [started, applied].flatMap((entry) => entry('server').read(checkpoint) ?? []);
  const rolledOut = Object.values(checkpoint?.completed ?? {}).flatMap((image) => releaseInImageTag(image) ?? []);
  const [release, ...others] = new Set([...rolledOut, ...written]);
  return others.length === 0 && isOlderVersion(release, spec?.release) ? release : undefined;
}

/**
 * Returns the servers for which the control plane requests a newer version than their own specs have. Another image
 * counts as newer if a tag does not show the version.
 */
export function listRequestedServerUpgrades(scope: Scope): StoredResource[] {
  return servers.flatMap(({ server, kind, id, section }) => {
    const live = scope.lookup
      .namespaceResources()
      .find((each) => each.kind === kind && each.metadata.name === managedResourceName(scope, id));
    const versionOf = ({ image, release = live?.spec?.release }: Partial<ImageSpec> = {}) =>
      image === undefined ? toServerVersion(server, release) : serverVersionOfImage(server, image);
    if (live === undefined || externalServerOf(live) !== undefined) return [];
    const requested = sectionOf(scope.cr.spec, section);
    const isUpgradeOf = ({ spec }: StoredResource): boolean => {
      const [from, to] = [versionOf(spec), versionOf(requested)];
      return from === undefined || to === undefined ? requested?.image !== spec?.image : isOlderVersion(from, to);
    };
    // The revert of a held or refused spec returns to the accepted revision, which is no upgrade.
    return isUpgradeOf(live) && isUpgradeOf(scope.getCustomResource(kind, live.metadata.name) ?? live) ? live : [];
  });
}

/** Returns a server whose `Upgrade` workflow is active, or that has not accepted its requested spec yet. */
export function findUpgradingServer(scope: Scope): StoredResource | undefined {
  return listServers(scope).find(({ section, live: { metadata, spec, status } }) => {
    const requested = sectionOf(scope.cr.spec, section);
    const isPending = (field: 'release' | 'image'): boolean =>
      requested?.[field] !== undefined &&
      (requested[field] !== spec?.[field] || status?.observedGeneration !== metadata.generation);
    const isActive = status?.workflows?.some(({ name }) => name === upgradeWorkflowName) === true;
    const isHeld = status?.machine?.revision?.isOutdated === true;
    return isActive || isHeld || isPending('release') || isPending('image');
  })?.live;
}
