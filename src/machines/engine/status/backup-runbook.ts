import { describeResourceCommand, type RunbookEntry } from './runbook-entry.ts';

/** Runbook entries for backups and restores, by condition reason. */
export const backupRunbook: Readonly<Record<string, RunbookEntry>> = {
  ControlPlaneNotFound: {
    requiresUserAction: true,
    description:
      'The namespace has no control plane with the name in `spec.controlPlaneRef`. Correct the name. To restore into an empty cluster, first apply the manifest of the control plane.',
    commands: ['kubectl -n $NS get openstackcontrolplanes'],
    docsPage: 'operate/backup.md',
  },
  BackupIncompatible: {
    requiresUserAction: true,
    description:
      'The backup contains a service that the control plane lacks, or it belongs to another OpenStack release. Nothing has been changed. The restore continues as soon as the control plane matches, so delete the OpenStackRestore if you no longer want it.',
    commands: [describeResourceCommand],
    docsPage: 'operate/restore.md',
  },
};
