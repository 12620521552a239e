// @module-tag data-safety
/** Runs the drivers for claims with Cinder's real packages and qemu-img. `claim_volumes.py` has the scenarios. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { patches } from '../../src/machines/openstack/kinds/cinder/patches.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { loaderSource } from '../support/programs.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';

const scenarios = {
  detached_snapshots: 'keeps the data while the snapshots of a detached volume are deleted',
  stopped_guest_snapshots: 'keeps the data while the snapshots of a stopped guest are deleted',
  running_guest_snapshots: 'keeps the data while Nova merges snapshots',
  clone_and_extend_attached: 'clones and extends an attached volume',
  failed_snapshot: 'removes the overlay of a snapshot that Nova rejects',
  image_stored_by_guest: 'treats a volume as raw if its guest stores a qcow2 image on it',
  backup_restore_and_revert: 'backs up, restores and reverts a volume that has a snapshot',
  full_claims: 'stores no more than the size of a claim',
  volume_in_use: 'does not delete a file that a guest has open',
  missing_directory: 'neither creates nor deletes a volume while its directory is missing',
};

describe.each(Object.keys(supportedReleases))('Cinder %s on a claim', (release) => {
  let result: Awaited<ReturnType<typeof runSubprocess>>;

  beforeAll(async () => {
    execFileSync('bash', ['cluster/deps.sh', 'volumes']);
    const directory = mkdtempSync('/var/tmp/claims-');
    const load = loaderSource(
      (['cinder-root-helper', 'cinder-claim-volumes', 'cinder-claim-backups'] as const).map((name) => patches[name]),
    );
    const source = `${load}import runpy; runpy.run_path("${import.meta.dirname}/claim_volumes.py")`;
    result = await runSubprocess([pythonPathForRelease(release), '-c', source, ...Object.keys(scenarios)], '', {
      CLAIM: 'volumes',
      CLAIMS: JSON.stringify({ volumes: 5 * 2 ** 30, backups: 2 ** 24 }),
      CLAIMS_DIRECTORY: directory,
      INSTALLATION: 'test',
    });
    return () => rmSync(directory, { recursive: true });
  });

  it.each(Object.entries(scenarios))('%s: %s', (name) => {
    expect(result.stdout.split('\n'), result.stderr).toContain(name);
  });
});
