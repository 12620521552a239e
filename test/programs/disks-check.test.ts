// @module-tag data-safety
/** Runs the check of Nova's shared volume on a local directory. `test/vm-node` covers the faults of an NFS server. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished } from 'vitest';
import { disksCheckProgram } from '../../src/machines/openstack/kinds/nova/disks-check.ts';
import { programSource } from '../support/programs.ts';
import { readResult } from '../support/results.ts';
import { runSubprocess } from './subprocess.ts';

const [older, newer] = ['7d2c4a0e-5a3b-4f7e-9a51-0d0f3c1b2a44', '0c9d4f0e-6f0f-4a55-9d3c-5b2f3f6f1a77'];

it.each([
  { files: [older, newer], outcome: 0, owner: 'own' },
  { files: [], outcome: 'empty' },
  { files: [newer], outcome: 'empty' },
  { files: [], env: { ACCEPTED_LOSSES: older }, outcome: 'empty' },
  { files: [], env: { ACCEPTED_LOSSES: newer }, outcome: 0, owner: 'own' },
  { files: [older, newer], marker: 'other', outcome: 'storeInUse', owner: 'other' },
  { files: [older, newer], marker: 'other', env: { TAKE_OVER_FROM: 'other' }, outcome: 0, owner: 'own' },
])('claims a directory only if it has the disks of this cloud: %j', async ({ files, marker, env, outcome, owner }) => {
  const directory = mkdtempSync(join(tmpdir(), 'disks-check-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = (...names: string[]): string => join(directory, ...names);
  const markerPath = path('disks', '.openstack-owner');
  for (const name of ['', ...files]) mkdirSync(path('disks', name));
  if (marker !== undefined) writeFileSync(markerPath, marker);
  writeFileSync(path('nova.conf'), `[database]\nconnection = sqlite:///${path('db')}\n`);
  const database = new DatabaseSync(path('db'));
  database.exec(`CREATE TABLE instances (uuid, host, launched_at, created_at, deleted);
    INSERT INTO instances VALUES ('${older}', 'a', 1, 1, 0), ('${newer}', 'b', 1, 2, 0),
      ('shelved', NULL, 1, 3, 0), ('failed', 'a', NULL, 4, 0), ('deleted', 'a', 1, 5, 5)`);
  database.close();
  const program = programSource(disksCheckProgram.script, (text) =>
    text.replace('RETRY_SECONDS = 5', 'RETRY_SECONDS = 0'),
  );
  const { code } = await runSubprocess([process.env['TEST_PYTHON'] ?? '', '-c', program], '', {
    TMPDIR: directory,
    CHECK_ONCE: 'true',
    TERMINATION_LOG: path('result'),
    DISKS_DIRECTORY: path('disks'),
    INSTALLATION: 'own',
    AUDIT: JSON.stringify({ config: path('nova.conf') }),
    STORED_OBJECTS: disksCheckProgram.objects,
    ...env,
  });
  expect(readResult(path('result'))?.code ?? code).toBe(outcome);
  expect(existsSync(markerPath) ? readFileSync(markerPath, 'utf8') : undefined).toBe(owner);
  expect(readdirSync(path('disks'))).toHaveLength(files.length + (owner === undefined ? 0 : 1));
});
