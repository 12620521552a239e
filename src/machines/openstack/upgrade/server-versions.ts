/** The versions of the infrastructure servers in each release, and their upgrade paths (ADR 11). */

import type { RenderContext } from '../../engine/render-context.ts';
import { isOlderVersion, isReleaseVersion, serverSpecPath } from './downgrade-guard.ts';
import { versionInImageTag } from './releases.ts';

export type Server = 'MariaDB' | 'RabbitMQ' | 'OVN';

/**
 * The `major.minor` versions in Kolla's Ubuntu images, by OpenStack release. Source: the package repositories of each
 * Kolla branch. OVN has the version of the Ubuntu Cloud Archive that the branch uses: Epoxy, Flamingo, and Gazpacho for
 * both 2026.1 and 2026.2.
 */
export const serverVersions: Readonly<Record<string, Readonly<Record<Server, string>>>> = {
  '2025.1': { MariaDB: '10.11', RabbitMQ: '4.0', OVN: '25.03' },
  '2025.2': { MariaDB: '11.4', RabbitMQ: '4.1', OVN: '25.09' },
  '2026.1': { MariaDB: '11.4', RabbitMQ: '4.2', OVN: '26.03' },
  '2026.2': { MariaDB: '11.4', RabbitMQ: '4.3', OVN: '26.03' },
};

/**
 * The versions that an upgrade cannot skip, oldest first. Sources: https://www.rabbitmq.com/docs/upgrade, and the LTS
 * versions of https://docs.ovn.org/en/latest/intro/install/ovn-upgrades.html.
 */
const requiredVersions = { RabbitMQ: ['3.12', '3.13', '4.2'], OVN: ['24.03', '26.03'] } as const;

/** Converts a release or a server version to a server version. Returns undefined for an unknown release. */
export function toServerVersion(server: Server, version: string | undefined): string | undefined {
  return isReleaseVersion(version) ? serverVersions[version ?? '']?.[server] : version;
}

/** Returns the server version that the tag of an image implies, such as `4.2`, or undefined if it implies none. */
export function serverVersionOfImage(server: Server, image = ''): string | undefined {
  return toServerVersion(server, versionInImageTag(image));
}

/** Returns the newest release that has this server version, if any. */
export function findReleaseWith(server: Server, version: string): string | undefined {
  return Object.keys(serverVersions).findLast((release) => toServerVersion(server, release) === version);
}

/** Returns the first version between `from` and `to` that an upgrade must run, with the message that refuses to skip it. */
export function findRequiredVersion(
  scope: RenderContext<unknown>,
  server: keyof typeof requiredVersions,
  from: string | undefined,
  to: string | undefined,
): { readonly version: string; readonly message: string } | undefined {
  const version = requiredVersions[server].find((each) => isOlderVersion(from, each) && isOlderVersion(each, to));
  if (version === undefined) return undefined;
  const release = findReleaseWith(server, version);
  const spec = serverSpecPath(scope);
  const message =
    `${server} ${from} cannot be upgraded directly to ${to}. Upgrade to ${server} ${version} first: set ${spec}.image to that version` +
    (release === undefined ? '' : `, or ${spec}.release to "${release}"`);
  return { version, message };
}
