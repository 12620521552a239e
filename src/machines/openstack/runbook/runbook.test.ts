import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { openStackOperator } from '../operator.ts';

const runbookByReason = openStackOperator.runbook;

/**
 * Condition reasons that need no runbook entry, because they resolve automatically or do not describe a blocked
 * resource.
 */
const reasonsWithoutAction = new Set(
  `Absent InvalidAnnotation PauseRequested Available BackupExpired BackupRecorded BackupTimeInvalid Bound CleanUpSkipped DataAccepted DataReadopted DeadlineExceeded CRDDeleted
  Deleting DependencyNotAvailable Done Drifted Exists JobRunning JobTerminating KeyChanged KeysNotBackedUp NamespaceTerminating NoAddress JobResultMissing NoBackupRecorded
  NotNeeded NotReady NotRun PEMBlockIgnored OldRunActive Orphaned Superseded PodNotSeen PodsTerminating NotStalled Progressing Ready Recreating Rendered RollingOut
  NoDifferences NodeEvacuated OrphansFound SecretChanged SecretNotReady Serving Skipped Succeeded Terminating Unknown UnknownRotation Unobserved Valid Waiting`.split(
    /\s+/,
  ),
);

it('has a runbook entry for every actionable reason in the source code', () => {
  const root = join(import.meta.dirname, '..', '..');
  const files = readdirSync(root, { recursive: true, encoding: 'utf8' }).filter((file) =>
    /(?<!\.test)\.ts$/.test(file),
  );
  const usedReasons = files.flatMap((file) =>
    [...readFileSync(join(root, file), 'utf8').matchAll(/reason: '(\w+)'/g)].map(([, reason = '']) => reason),
  );
  expect(usedReasons.length).toBeGreaterThan(50);
  expect(
    [...new Set(usedReasons)].filter((reason) => !(reason in runbookByReason) && !reasonsWithoutAction.has(reason)),
  ).toEqual([]);
});

it.each(Object.entries(runbookByReason))(
  'the entry for %s is a sentence and uses only known placeholders',
  (_, { description, commands }) => {
    expect(description).toMatch(/^[A-Z].*\.$/);
    const placeholders = commands.flatMap((command) => command.match(/\$\w+/g) ?? []);
    expect(['$NS', '$OBJECT', '$NAME', '$CONTAINER', '$RESOURCE', '$SPEC', '$OPERATOR']).toEqual(
      expect.arrayContaining(placeholders),
    );
  },
);
