/** The space that a dump needs on its node, and that its data needs on the volumes of MariaDB. */

import { parseQuantity } from '../../../kube/quantity.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { listStatefulSetClaims } from '../../resources/data/volume.ts';
import { getMariaDB, listSiblings, mariadbName } from './cloud.ts';
import type { CommonSpec } from './spec.ts';

type Scope = RenderContext<CommonSpec>;

const [mebibyte, gibibyte] = [2 ** 20, 2 ** 30];

/** The size limit of a Pod's work directory, and its request for ephemeral storage. */
export interface WorkSpace {
  readonly sizeLimit: string;
  readonly requests: { readonly 'ephemeral-storage'?: string };
}

/** Rounds up to mebibytes, and returns the form in which the API server stores that quantity. */
function format(bytes: number): string {
  const mebibytes = Math.ceil(bytes / mebibyte);
  const exponent = [2, 1].find((each) => mebibytes % 1024 ** each === 0) ?? 0;
  return `${mebibytes / 1024 ** exponent}${'MGT'[exponent]}i`;
}

/** Returns the capacity in bytes of each volume that a MariaDB Pod uses. */
export function listDatabaseCapacities(scope: Scope): number[] {
  const mariadb: StoredResource<{ replicas: number }> | undefined = getMariaDB(scope);
  return listStatefulSetClaims(scope, mariadbName(scope))
    .slice(0, mariadb?.spec?.replicas || undefined)
    .flatMap((claim) => parseQuantity(claim?.status?.capacity?.['storage']) ?? []);
}

/**
 * The directory holds a dump and either its encrypted copy or the data of a scratch server. Neither is larger than the
 * volume of MariaDB, except for the logs of that server. Some provisioners do not enforce the capacity of a volume, so
 * the limit also grows with the dump. The user's limit for the Pod replaces it.
 *
 * @param copies The space that the Pod uses, as a multiple of `dumpBytes`.
 */
function planWorkSpace(scope: Scope, dumpBytes: number, copies: number): WorkSpace {
  const expectedBytes = dumpBytes * copies;
  const limit =
    parseQuantity(scope.cr.spec.resources?.limits?.['ephemeral-storage']) ||
    2 * Math.max(2 * dumpBytes, ...listDatabaseCapacities(scope)) + gibibyte;
  return {
    sizeLimit: format(limit),
    requests: expectedBytes > 0 ? { 'ephemeral-storage': format(Math.min(expectedBytes, limit)) } : {},
  };
}

/** The allowance for the growth of the data since the previous backup. */
const growthFactor = 1.25;
/** An estimate of the size of restored databases, relative to their compressed dump. */
const expansionFactor = 8;

/** Returns the space for a dump that is expected to be about as large as the previous one. */
export function planBackupSpace(scope: RenderContext<CommonSpec & { testRestore: boolean }>): WorkSpace {
  const backups: readonly StoredResource<object, { sizeBytes?: number; backupTime?: string }>[] = listSiblings(
    scope,
    'OpenStackBackup',
  );
  const previous = backups
    .flatMap(({ status }) =>
      status?.sizeBytes === undefined ? [] : [{ time: status.backupTime ?? '', bytes: status.sizeBytes }],
    )
    .toSorted((a, b) => a.time.localeCompare(b.time, 'en'))
    .at(-1);
  const copies = 1 + (scope.cr.spec.testRestore ? expansionFactor : 1);
  return planWorkSpace(scope, previous?.bytes ?? 0, growthFactor * copies);
}

/** Returns the space for a downloaded dump of `dumpBytes`. */
export const planRestoreSpace = (scope: Scope, dumpBytes: number): WorkSpace =>
  planWorkSpace(scope, dumpBytes, growthFactor);
