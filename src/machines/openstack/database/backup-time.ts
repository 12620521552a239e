import type { KubeObject } from '../../../kube/object.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { Annotation } from '../operator.ts';
import { externalServerOf } from '../clients/external-server.ts';

/**
 * How far in the future a backup's timestamp may be. The timestamp comes from the backup client's clock, which can be
 * ahead of the operator's.
 */
const clockSkewMs = 10 * 60_000;

/** Returns true if the time of a backup is too late to be correct. Both times are in milliseconds since the epoch. */
export const isInFuture = (time: number, now: number): boolean => time > now + clockSkewMs;

/** Returns the time that a user has declared for a backup of another tool, or NaN if there is none. */
export function declaredBackupTime(mariadb: KubeObject): number {
  return Date.parse(mariadb.metadata.annotations?.[Annotation.backedUpAt] ?? '');
}

/**
 * Returns the time of the latest backup of a MariaDB, in milliseconds since the epoch, or -Infinity if there is none. It
 * ignores a time that is invalid or in the future.
 *
 * @param recorded The time of the latest OpenStackBackup. Defaults to the one in the status.
 */
export function lastBackupTime(
  mariadb: StoredResource<unknown, { lastBackupTime: string | undefined }>,
  now: number,
  recorded = mariadb.status?.lastBackupTime,
): number {
  const times = [declaredBackupTime(mariadb), Date.parse(recorded ?? '')];
  return Math.max(...times.filter((time) => time <= now + clockSkewMs));
}

/** Returns how to take and record a backup of an external server, or undefined if the operator runs the server. */
export function describeExternalBackup(mariadb: KubeObject | undefined): string | undefined {
  if (externalServerOf(mariadb) === undefined) return undefined;
  return `Back up the external server with its own tools, and then set the annotation ${Annotation.backedUpAt} on MariaDB/${mariadb?.metadata.name} to the time of that backup. An OpenStackBackup covers only the encryption keys`;
}
