import { describeResourceCommand, type RunbookEntry } from '../../engine/status/runbook-entry.ts';

/** Runbook entries for backups and restores, by condition reason. */
export const backupRunbook: Readonly<Record<string, RunbookEntry>> = {
  ControlPlaneNotFound: {
    requiresUserAction: true,
    description:
      'The namespace has no control plane with the name in `spec.controlPlaneRef`. Correct the name. To restore into an empty cluster, first apply the manifest of the control plane.',
    commands: ['kubectl -n $NS get openstackcontrolplanes'],
    docsPage: 'operate/backup.md',
  },
  ControlPlaneDeleted: {
    description:
      'The control plane was deleted while a restore was running, so the restore has failed. Apply the control plane again, and create an OpenStackRestore with a new name.',
    commands: [describeResourceCommand],
    docsPage: 'operate/restore.md',
  },
  BackupRequired: {
    requiresUserAction: true,
    description:
      'The upgrade has not started, because it cannot be undone without a recent backup. Create an OpenStackBackup, or record the time of a backup that another tool has made. If the cloud has a schedule or an earlier backup, `kubectl openstack backup` creates one. To upgrade without a backup, set the annotation that the message shows. Any new backup starts the upgrade, so set the previous release again if it must not start unattended.',
    commands: ['kubectl -n $NS get openstackbackups,openstackbackupschedules'],
    docsPage: 'operate/backup.md',
  },
  RestoreInProgress: {
    isPlanned: true,
    description:
      'An OpenStackRestore has stopped the service, and resumes it after the import of the databases. No service starts before the import has finished.',
    commands: ['kubectl -n $NS get openstackrestores'],
    docsPage: 'operate/restore.md',
  },
  RestoreIncomplete: {
    requiresUserAction: true,
    description:
      'A restore failed or was deleted after it had paused the services. If the message says that it changed no data, resume each service. Otherwise, the databases may be incomplete, and neither resuming a service nor recreating the control plane starts it. Restore the same backup or the undo backup, and skip the backup of the current data. If you have replaced the data in another way, for example on an external server, remove the annotation `openstack.k8s.io/restore` from the MariaDB, its root password Secret and, for a managed server, its first PersistentVolumeClaim.',
    commands: ['kubectl openstack backup list -n $NS', 'kubectl openstack restore -n $NS --no-backup BACKUP'],
    docsPage: 'operate/restore.md',
  },
  ConfirmationRequired: {
    requiresUserAction: true,
    description:
      'The restore has checked its backup and has changed nothing. To start it, set the annotation that the message shows. To cancel it, delete it. Without a confirmation, it fails at its start deadline.',
    commands: [describeResourceCommand],
    docsPage: 'operate/restore.md',
  },
  FinalUndoBackupFailed: {
    requiresUserAction: true,
    description:
      'The restore has stopped the services, but cannot back up their last changes. It has replaced no data. Fix the cause, and delete the failed backup to repeat it. To cancel the restore, delete it and resume each service.',
    commands: ['kubectl -n $NS get openstackbackups'],
    docsPage: 'operate/restore.md',
  },
  UndoBackupUnavailable: {
    requiresUserAction: true,
    description:
      'The restore cannot back up the data that it would replace, so it has changed nothing. Fix the cause. If that data is lost or damaged, recreate the restore with `spec.backupCurrentState: false`. You then cannot undo it.',
    commands: ['kubectl -n $NS get openstackbackups'],
    docsPage: 'operate/restore.md',
  },
  BackupNotFound: {
    requiresUserAction: true,
    description:
      'The OpenStackBackup in `spec.backupRef` has failed or does not exist. A stored backup outlives its resource, so you can still select it with `spec.backupID` and `spec.storage`.',
    commands: ['kubectl openstack backup list -n $NS'],
    docsPage: 'operate/restore.md',
  },
  BackupMissed: {
    description:
      'A scheduled backup failed, or was skipped because the previous one had not finished. The schedule becomes Ready when one of its backups succeeds.',
    commands: ['kubectl -n $NS get openstackbackups'],
    docsPage: 'operate/backup.md',
  },
  ScheduleSuspended: {
    requiresUserAction: true,
    description:
      'An OpenStackBackupSchedule has `spec.suspend: true`, so it creates no backups. An upgrade that needs a backup from this schedule waits. Set the field to false, or run `kubectl openstack backup`.',
    commands: ['kubectl -n $NS get openstackbackupschedules'],
    docsPage: 'operate/backup.md',
  },
  DifferencesFound: {
    requiresUserAction: true,
    description:
      'The databases do not match the real instances, volumes or images, usually because of a restore. Apply the remedy of each difference. The audit repeats every 15 minutes until none is left.',
    commands: ['kubectl openstack audit -n $NS'],
    docsPage: 'operate/after-restore.md',
  },
  OVNIncomplete: {
    requiresUserAction: true,
    description:
      'The rebuild of the northbound database could not create some Neutron objects or load balancers, so they carry no traffic. The log of the `ovn-sync` Job names them. Repair or delete them, and run `kubectl openstack retry` for the Neutron or Octavia resource.',
    commands: ['kubectl -n $NS logs -l app.kubernetes.io/component=ovn-sync --tail=-1'],
    docsPage: 'operate/after-restore.md',
  },
  AuditFailed: {
    description:
      'The audit Job cannot read the database or Ceph. The operator retries it. After a restore, the volumes stay locked until the audit of Cinder succeeds.',
    commands: ['kubectl openstack audit -n $NS'],
    docsPage: 'operate/after-restore.md',
  },
  RestoreUnsafe: {
    requiresUserAction: true,
    description:
      'The control plane disables a runtime patch that protects instances or volumes after a restore, the volume of MariaDB is too small for the backup, or a held service could not start again. Nothing has been changed. Remove the patch from `disabledPatches`, expand the volume, or end the hold. The restore then continues.',
    commands: [describeResourceCommand],
    docsPage: 'operate/restore.md',
  },
  BackupIncompatible: {
    requiresUserAction: true,
    description:
      'The backup contains a service that the control plane lacks, or belongs to another OpenStack release. Nothing has been changed. The restore has ended. When the control plane matches, create a new OpenStackRestore.',
    commands: [describeResourceCommand],
    docsPage: 'operate/restore.md',
  },
};
