import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { cliFor } from '../../../test/support/cli.ts';
import { conditionOf, isReady, testCloud, type TestCloud } from '../../../test/support/cloud.ts';
import { mentions } from '../../../test/support/messages.ts';
import { Annotation } from '../../machines/engine/annotations.ts';
import type { Cli } from '../cli.ts';
import { download as runAndCopy } from '../download.ts';
import { run } from '../run.ts';

const complete = 'UNLOCK TABLES;\n\n-- Dump completed on 2026-01-01  0:00:00\n';

let cloud: TestCloud;
let out: string;
let err: string;
let ran: (readonly string[])[];

beforeEach(async () => {
  cloud = await testCloud();
  await cloud.start();
  await cloud.apply('MariaDB', 'mariadb');
  ran = [];
});

function say(args: readonly string[], more: Partial<Cli> = {}): Promise<number> {
  [out, err] = ['', ''];
  const download: Cli['download'] = (command) => {
    ran.push(command);
    return Promise.resolve({ code: 0, tail: complete });
  };
  const complain = (text: string): void => void (err += text);
  const cli = cliFor({ client: cloud.admin, clock: cloud.clock }, (text) => void (out += text), {
    download,
    complain,
    ...more,
  });
  return run(['backup', ...args], cli);
}

const mariadb = () => cloud.cr('MariaDB', 'mariadb');
const noted = () => mariadb()?.metadata.annotations?.[Annotation.backedUpAt];

describe('kubectl openstack backup', () => {
  it('dumps the databases of a ready server and records the time', async () => {
    expect(await say([])).toBe(1);
    expect(err).toMatch(mentions('MariaDB/mariadb', 'kubectl openstack why'));
    expect(ran).toEqual([]);
    await cloud.clock.until(() => isReady(mariadb()), 600_000);
    expect(conditionOf(mariadb(), 'BackedUp')).toMatchObject({ status: 'Unknown', reason: 'NoBackupRecorded' });
    const at = new Date(cloud.clock.now()).toISOString();
    expect(await say(['mariadb'])).toBe(0);
    expect(ran.map((command) => command.slice(0, 8))).toEqual([
      ['exec', '-n', 'default', 'mariadb-0', '-c', 'mariadb', '--', 'sh'],
    ]);
    expect([out, noted()]).toEqual(['', at]);
    await cloud.clock.advance(60_000);
    expect(conditionOf(mariadb(), 'BackedUp')).toMatchObject({
      status: 'True',
      message: expect.stringContaining(`${at.slice(0, 16)}Z`),
    });
  });

  it.each<[string, Cli['download']]>([
    ['kubectl fails', () => Promise.resolve({ code: 1, tail: complete })],
    ['the dump is truncated with exit code 0', () => Promise.resolve({ code: 0, tail: 'INSERT INTO `user` VALUES (' })],
    ['the last line is truncated', () => Promise.resolve({ code: 0, tail: complete.slice(0, -5) })],
    ['the output cannot be written', () => Promise.reject(new Error('ENOSPC'))],
  ])('fails and records no backup if %s', async (_, download) => {
    await cloud.clock.until(() => isReady(mariadb()), 600_000);
    expect(await say([], { download })).toBe(1);
    expect(noted()).toBeUndefined();
  });

  it.each([
    { dump: complete, code: 0, content: complete },
    { dump: 'INSERT INTO', code: 1, content: 'previous backup' },
  ])('replaces an existing file only with a complete dump (exit code $code)', async ({ dump, code, content }) => {
    await cloud.clock.until(() => isReady(mariadb()), 600_000);
    const folder = mkdtempSync(join(tmpdir(), 'backup-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'cloud.sql');
    writeFileSync(file, 'previous backup');
    const download: Cli['download'] = (_, output) => runAndCopy('printf', ['%s', dump], output!);
    expect(await say(['--file', file], { download })).toBe(code);
    expect([readFileSync(file, 'utf8'), readdirSync(folder)]).toEqual([content, ['cloud.sql']]);
  });

  it('does not write a dump to a terminal', async () => {
    await cloud.clock.until(() => isReady(mariadb()), 600_000);
    expect(await say([], { isTerminal: true })).toBe(3);
    expect(err).toContain('--file');
    expect([noted(), ran]).toEqual([undefined, []]);
  });
});
