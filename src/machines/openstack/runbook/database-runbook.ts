import {
  describeResourceCommand,
  editSpecCommand,
  previousLogsCommand,
  type RunbookEntry,
} from '../../engine/status/runbook-entry.ts';

const docsPage = 'configure/external-database.md';
const commands = [previousLogsCommand, editSpecCommand];

/** Runbook entries for an external database server, by condition reason. */
export const databaseRunbook: Readonly<Record<string, RunbookEntry>> = {
  DatabaseUnreachable: {
    description:
      'The Pods cannot connect to the external database server. Check that the server is running, that `external.host` resolves, and that no firewall blocks `external.port`. The operator repeats the check.',
    commands,
    docsPage,
  },
  DatabaseTLSFailed: {
    requiresUserAction: true,
    description:
      'The external database server does not offer TLS, or its certificate is expired, lacks `external.host`, or has a CA that is not in the Secret `external.caSecretName`. The log of the check shows the TLS error. The services keep the last CA bundle that passed the check.',
    commands,
    docsPage,
  },
  DatabaseLoginRejected: {
    requiresUserAction: true,
    description:
      'The external database server rejects the administrative account. The password is wrong or expired, or the account is locked or may not connect from the Pods. Store the current password in the Secret `external.secretName`. Running services use their own accounts and keep working.',
    commands,
    docsPage,
  },
  DatabasePermissionDenied: {
    requiresUserAction: true,
    description:
      'The administrative account could not create a test database and a test user on the external server. The log of the check shows the SQL error. Grant the missing privilege. The operator repeats the check.',
    commands,
    docsPage,
  },
  DatabaseUnsuitable: {
    requiresUserAction: true,
    description:
      'The external database server is too old, or has a setting with which OpenStack does not work. The condition message names the setting. Change it on the server. The operator repeats the check, and starts no schema migration until it passes.',
    commands,
    docsPage,
  },
  BackupUnsupported: {
    requiresUserAction: true,
    description:
      'The backup of a cloud with an external database contains only the encryption keys, so there is no dump to test. Remove `spec.testRestore`.',
    commands: [describeResourceCommand],
    docsPage,
  },
};
