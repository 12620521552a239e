// @module-tag gate
// @module-tag data-safety
/** Runs the import, the audit and Cinder's real API with a real database. `restored_volumes.py` has the scenario. */
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { asset } from '../../src/machines/engine/asset.ts';
import { cinderAudit } from '../../src/machines/openstack/kinds/cinder/audit.ts';
import { novaAudit } from '../../src/machines/openstack/kinds/nova/audit.ts';
import { cinder } from '../../src/machines/openstack/kinds/cinder/index.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { testCeph } from '../support/ceph.ts';
import { byTier } from '../support/tier.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { pythonPathForRelease } from './package-options.ts';
import { renderJobContainer } from './render.ts';
import { prepareServiceJobs, withMountedFiles } from './schema-job.ts';
import { runSubprocess } from './subprocess.ts';
import { programSource, findPreload } from '../support/programs.ts';
import { renderCloud } from '../support/rendered-clouds.ts';
import { validateParams } from '../support/results.ts';
import { auditResult } from '../../src/machines/openstack/service/audit.ts';

const importScript = asset(import.meta.url, '../../src/machines/openstack/backup/scripts/import.sh');
const auditSettings = {
  config: '/etc/cinder/cinder.conf',
  user: 'cinder',
  pools: { 'rbd-ceph': 'volumes' },
  claims: {},
};
const releases = Object.keys(supportedReleases);

describe.each(byTier({ gate: releases.slice(-1), nightly: releases }))('Cinder %s after a restore', (release) => {
  let server: MariaDBTestServer;
  let results: Record<string, object>;

  beforeAll(async () => {
    server = await MariaDBTestServer.start('root');
    const python = pythonPathForRelease(release);
    const { fixture } = await prepareServiceJobs(
      server,
      cinder,
      { release, bin: dirname(python) },
      { spec: { ceph: testCeph }, secrets: { 'ceph-cinder': { userKey: `AQ${'A'.repeat(36)}==` } } },
    );
    const job = await renderJobContainer(fixture, 'db-sync', server.rewriteForHost);
    const preload = findPreload(await renderCloud('single'), 'cinder');
    const auditPrograms = [cinderAudit, novaAudit].map(({ script }) => programSource(script));
    // The scenario writes the restored rows itself, so the dump is empty.
    writeFileSync(join(server.folder, 'databases.sql.gz'), gzipSync(''));
    const runImport = ['bash', '--norc', '-c', importScript, 'import', server.clientCommand('admin.cnf')[1] ?? ''];
    const program = [python, join(import.meta.dirname, 'restored_volumes.py'), preload, ...auditPrograms];
    const { code, stdout, stderr } = await runSubprocess(
      withMountedFiles(server, { ...job, command: [...program, ...runImport] }),
      JSON.stringify({ lockReason: /^reason='(.*)'$/m.exec(importScript)?.[1] }),
      { AUDIT: JSON.stringify(auditSettings), WORK: server.folder, TERMINATION_LOG: join(server.folder, 'output') },
    );
    expect(code, stderr.slice(-3000)).toBe(0);
    results = JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as typeof results;
  });
  afterAll(() => server.stop());

  const expectAll = (step: string, result: string) =>
    expect(results[step]).toEqual(Object.fromEntries(Object.keys(results['imported'] ?? {}).map((k) => [k, result])));

  it('refuses every request that could destroy a restored volume, until the audit finds that it matches', () => {
    expect(Object.keys(results['imported'] ?? {})).toHaveLength(14);
    expectAll('imported', 'locked');
    expectAll('matching', 'accepted');
    expect(results['newVolume']).toBe('accepted');
  });

  it('keeps the volumes locked while Ceph is unreachable', () => {
    expect(results['withoutCeph']).toEqual(['TimeoutError: Ceph is unreachable', 'locked']);
  });

  it('keeps a volume with an outdated record locked until it is repaired', () => {
    expect(results).toMatchObject({
      differences: [
        'busy used',
        'changed interrupted',
        'locked stopped',
        'missing deleted',
        'resized extended',
        'resized migrated',
      ],
      outdated: { extended: 'locked', used: 'locked', interrupted: 'locked', deleted: 'accepted' },
      repaired: { extended: 'accepted', used: 'accepted', interrupted: 'accepted', reattached: 'locked' },
    });
  });

  it('keeps a volume locked that was attached after the backup to an instance that is now stopped', () => {
    expect(results).toMatchObject({
      withoutNode: [expect.objectContaining({ volumes: 'unknown' }), true, 'locked'],
      novaOutput: validateParams(auditResult, results['novaOutput']),
      outdated: { stopped: 'locked' },
      repaired: { stopped: 'accepted' },
    });
  });

  it('extends a locked volume only to its real size or more, and attaches it only to its own instance', () => {
    expect(results).toMatchObject({ extensions: ['locked', 'accepted'], attachments: ['locked', 'accepted'] });
  });

  it('deletes a volume with its instance only if a node has confirmed that instance', () => {
    expect(results['withInstance']).toEqual({ confirmed: 'accepted', reattached: 'locked' });
  });
});
