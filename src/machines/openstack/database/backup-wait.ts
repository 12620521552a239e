/** Makes an upgrade that cannot be undone wait for a recent backup or an approval (ADR 11). */

import type { KubeObject } from '../../../kube/object.ts';
import { durationToSeconds } from '../../../kube/time.ts';
import { describeApproval, isApproved } from '../../engine/approval.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import { cachedPerContext, type RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { describeExternalBackup, lastBackupTime } from '../database/backup-time.ts';
import { Annotation } from '../operator.ts';
import type { CheckGate, Wait } from '../../engine/managed-resource.ts';

type Scope = RenderContext<unknown>;

export const defaultMaxBackupAge = '1h';

/** The observation fields of a resource whose upgrade waits. */
export const awaitsBackup = { approvalRisk: 'An upgrade would start without a recent backup' } as const;

/** Returns true unless the MariaDB has a backup that is at most `maxAge` old, or a user has approved the spec. */
export function isBackupRequired(scope: Scope, mariadb: KubeObject | undefined, maxAge = defaultMaxBackupAge): boolean {
  const age = mariadb === undefined ? Infinity : scope.now - lastBackupTime(mariadb, scope.now);
  return age > durationToSeconds(maxAge) * 1000 && !isApproved(scope);
}

/** Returns the message of a waiting upgrade. `subject` continues "The upgrade", and `advice` is the suggested action. */
export function describeBackupWait(
  scope: Scope,
  subject: string,
  advice: string,
  maxAge = defaultMaxBackupAge,
): string {
  return `The upgrade ${subject} is waiting for a backup that is at most ${maxAge} old. ${advice}. To upgrade without a backup, ${describeApproval(scope)}`;
}

/** An upgrade that is about to start. `subject` continues "The upgrade". */
interface PendingUpgrade {
  readonly mariadb: KubeObject | undefined;
  readonly subject: string;
}

/**
 * Returns the gate that holds the spec of a resource without a control plane if its upgrade needs a backup. A control
 * plane makes that check before it changes a component. A resource that has never finished its deployment has no data to
 * lose.
 */
export function backupGate<Spec>(
  findUpgrade: (scope: RenderContext<Spec>) => PendingUpgrade | undefined,
): CheckGate<Spec> {
  const findWait = cachedPerContext((scope: RenderContext<Spec>): Wait | undefined => {
    const isChild = getControllerRef(scope.cr)?.apiVersion === scope.cr.apiVersion;
    const { mariadb, subject = '' } = (isChild ? undefined : findUpgrade(scope)) ?? {};
    if (mariadb === undefined || scope.checkpoint.provisioned === undefined || !isBackupRequired(scope, mariadb))
      return undefined;
    const advice =
      describeExternalBackup(mariadb) ??
      `Back up the databases, and then set the annotation ${Annotation.backedUpAt} on MariaDB/${mariadb.metadata.name} to the time of that backup`;
    return {
      health: 'blocked',
      stalled: true,
      reason: 'BackupRequired',
      message: describeBackupWait(scope, subject, advice),
      involvedObject: { kind: scope.kind, name: scope.name },
      // An annotation on a dependency does not trigger a reconcile.
      requeueAt: scope.now + 15_000,
      impact: awaitsBackup,
    };
  });
  return {
    name: 'backup',
    check: ({ scope, observation }) => (observation.refusesSpec === true ? undefined : { wait: findWait(scope) }),
  };
}

/** Returns the name of the schedule that backs up a control plane for an upgrade, if there is one. */
export function selectUpgradeSchedule(
  { lookup }: Scope,
  { metadata, spec }: StoredResource<{ backupBeforeUpgrade?: { scheduleRef?: string | undefined } | undefined }>,
): string | undefined {
  const resources: readonly StoredResource<{ controlPlaneRef: string }>[] = lookup.namespaceResources();
  const [only, ...others] = resources.filter(
    (each) => each.kind === 'OpenStackBackupSchedule' && each.spec?.controlPlaneRef === metadata.name,
  );
  return spec?.backupBeforeUpgrade?.scheduleRef ?? (others.length === 0 ? only?.metadata.name : undefined);
}
