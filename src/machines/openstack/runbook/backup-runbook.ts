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
      'The upgrade has not started, because `spec.backupBeforeUpgrade` requires a recent backup. Create an OpenStackBackup. A scheduled backup also starts the upgrade, so set `spec.release` back if the upgrade must not start unattended.',
    commands: ['kubectl -n $NS get openstackbackups,openstackbackupschedules'],
    docsPage: 'operate/backup.md',
  },
  RestoreInProgress: {
    description:
      'An OpenStackRestore has stopped the service, and resumes it after the import of the databases. Do not resume the service during the import. If the OpenStackRestore has failed, or was deleted before it finished, create a new one.',
    commands: ['kubectl -n $NS get openstackrestores'],
    docsPage: 'operate/restore.md',
  },
  BackupIncompatible: {
    requiresUserAction: true,
    description:
      'The backup contains a service that the control plane lacks, or it belongs to another OpenStack release. Nothing has been changed. The restore has ended. When the control plane matches, create a new OpenStackRestore.',
    commands: [describeResourceCommand],
    docsPage: 'operate/restore.md',
  },
};
