/** A newer MariaDB converts its data files, so the upgrade of a server without a control plane needs a backup. */

import type { ManagedResource } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { hasImage, workloadImage } from '../../../resources/workloads/rollout.ts';
import { isOlderVersion, readVersionHistory } from '../../upgrade/downgrade-guard.ts';
import { imageTag } from '../../upgrade/releases.ts';
import { serverVersionOfImage, toServerVersion } from '../../upgrade/server-versions.ts';
import { withGates } from '../../../engine/gate.ts';
import { backupGate } from '../../database/backup-wait.ts';

/** Makes a newer server version wait for a backup. Another tag counts as newer if a tag does not show the version. */
export function requireBackupForUpgrade<Spec>(
  statefulSet: ManagedResource<Spec>,
  image: (scope: RenderContext<Spec>) => string,
): ManagedResource<Spec> {
  const isPendingUpgrade = (scope: RenderContext<Spec>): boolean => {
    const [desired, completed] = [image(scope), scope.checkpoint.completed[statefulSet.id]];
    if (desired === completed) return false;
    const { live, started } = readVersionHistory(scope, statefulSet.id, statefulSet.name(scope));
    if (live === undefined || hasImage(live, desired, completed)) return false;
    const current = workloadImage(live) ?? '';
    const [from, to] = [current, desired].map((each) => serverVersionOfImage('MariaDB', each));
    if (to !== undefined && started.some((version) => toServerVersion('MariaDB', version) === to)) return false;
    return from === undefined || to === undefined ? imageTag(current) !== imageTag(desired) : isOlderVersion(from, to);
  };
  return withGates(
    statefulSet,
    backupGate((scope) => (isPendingUpgrade(scope) ? { mariadb: scope.cr, subject: 'of MariaDB' } : undefined)),
  );
}
