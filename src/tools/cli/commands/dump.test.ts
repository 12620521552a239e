import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { createTestCli } from '../../../../test/support/cli.ts';
import { conditionOf, isReady, createTestCluster, type TestCluster } from '../../../../test/support/test-cluster.ts';
import { mentions } from '../../../../test/support/messages.ts';
import type { CliEnvironment } from '../environment.ts';
import { streamCommandOutput as runAndCopy } from '../download.ts';
import { runCli } from '../run.ts';
import { Annotation } from '../../../machines/openstack/operator.ts';

const completeDump = 'UNLOCK TABLES;\n\n-- Dump completed on 2026-01-01  0:00:00\n';

let cloud: TestCluster;
let out: string;
let err: string;
let kubectlCalls: (readonly string[])[];

beforeEach(async () => {
  cloud = await createTestCluster();
  await cloud.start();
  await cloud.apply('MariaDB', 'mariadb');
  kubectlCalls = [];
});

function runDump(args: readonly string[], overrides: Partial<CliEnvironment> = {}): Promise<number> {
  [out, err] = ['', ''];
  const download: CliEnvironment['download'] = (command) => {
    kubectlCalls.push(command);
    return Promise.resolve({ code: 0, tail: completeDump });
  };
  const complain = (text: string): void => void (err += text);
  const cli = createTestCli({ client: cloud.admin, clock: cloud.clock }, (text) => void (out += text), {
    download,
    printError: complain,
    ...overrides,
  });
  return runCli(['dump', ...args], cli);
}

const mariadb = () => cloud.cr('MariaDB', 'mariadb');
const recordedBackupTime = () => mariadb()?.metadata.annotations?.[Annotation.backedUpAt];

describe('kubectl openstack dump', () => {
  it('dumps the databases of a ready server without recording a backup', async () => {
    expect(await runDump([])).toBe(1);
    expect(err).toMatch(mentions('MariaDB/mariadb', 'kubectl openstack why'));
    expect(kubectlCalls).toEqual([]);
    await cloud.clock.advanceUntil(() => isReady(mariadb()), 600_000);
    expect(conditionOf(mariadb(), 'BackedUp')).toMatchObject({ status: 'Unknown', reason: 'NoBackupRecorded' });
    expect(await runDump(['mariadb'])).toBe(0);
    expect(kubectlCalls.map((command) => command.slice(0, 8))).toEqual([
      ['exec', '-n', 'default', 'mariadb-0', '-c', 'mariadb', '--', 'sh'],
    ]);
    expect([out, recordedBackupTime()]).toEqual(['', undefined]);
  });

  it.each<[string, CliEnvironment['download']]>([
    ['kubectl fails', () => Promise.resolve({ code: 1, tail: completeDump })],
    ['the dump is truncated with exit code 0', () => Promise.resolve({ code: 0, tail: 'INSERT INTO `user` VALUES (' })],
    ['the last line is truncated', () => Promise.resolve({ code: 0, tail: completeDump.slice(0, -5) })],
    ['the output cannot be written', () => Promise.reject(new Error('ENOSPC'))],
  ])('fails if %s', async (_, download) => {
    await cloud.clock.advanceUntil(() => isReady(mariadb()), 600_000);
    expect(await runDump([], { download })).toBe(1);
  });

  it.each([
    { dump: completeDump, code: 0, content: completeDump },
    { dump: 'INSERT INTO', code: 1, content: 'previous backup' },
  ])('replaces an existing file only with a complete dump (exit code $code)', async ({ dump, code, content }) => {
    await cloud.clock.advanceUntil(() => isReady(mariadb()), 600_000);
    const folder = mkdtempSync(join(tmpdir(), 'backup-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'cloud.sql');
    writeFileSync(file, 'previous backup');
    const download: CliEnvironment['download'] = (_, output) => runAndCopy('printf', ['%s', dump], output!);
    expect(await runDump(['--file', file], { download })).toBe(code);
    expect([readFileSync(file, 'utf8'), readdirSync(folder)]).toEqual([content, ['cloud.sql']]);
  });

  it('refuses to dump an external server', async () => {
    const external = { host: 'db.example.org', user: 'admin', secretName: 'db', caSecretName: 'db' };
    await cloud.apply('MariaDB', 'other', { external });
    expect(await runDump(['mariadb/other'])).toBe(1);
    expect(err).toMatch(mentions('MariaDB/other', 'spec.external'));
  });

  it('does not write a dump to a terminal', async () => {
    await cloud.clock.advanceUntil(() => isReady(mariadb()), 600_000);
    expect(await runDump([], { isTerminal: true })).toBe(3);
    expect(err).toContain('--file');
    expect([recordedBackupTime(), kubectlCalls]).toEqual([undefined, []]);
  });
});
