import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import type { Kind } from '../../src/machines/engine/kind.ts';
import type { Ledger } from '../../src/machines/engine/ledger.ts';
import { venv } from '../../src/machines/parts/pods/program.ts';
import { run } from './program.ts';
import type { Server } from './server.ts';
import { filesOf, programOf, type Given, type Place } from './written.ts';

interface Installation {
  readonly release: string;
  /** The directory that replaces the `bin` directory of the image. */
  readonly bin: string;
}

const key = `${'A'.repeat(43)}=`;
const secretData = {
  'db-password': { password: 'secret' },
  'admin-password': { password: 'secret' },
  'service-password': { password: 'secret', 'cache-key': 'secret' },
  'fernet-keys': { 0: key, 1: key },
  'credential-keys': { 0: key, 1: key },
  kek: { kek: key },
};

/**
 * Creates the database of a service. Returns a function that runs its `db-sync` Job with only the files that the Job
 * mounts. The function takes the release to upgrade from, or nothing for the first migration.
 */
export async function prepareSchemaJob(server: Server, kind: Kind, { release, bin }: Installation) {
  const name = `r${release.replace('.', '')}`;
  const secrets = Object.fromEntries(Object.entries(secretData).map(([id, data]) => [`${name}-${id}`, data]));
  const given: Given = { kind, name, spec: { release }, secrets };
  const place: Place = (text) => server.place(text).replaceAll(`${venv}/bin`, bin);

  server.write('database.sql', (await filesOf(given, place))['database.sql'] ?? '');
  expect(await run((await programOf(given, 'db-create', place)).command)).toMatchObject({ code: 0 });

  return async (from?: string, checkpoint: Partial<Ledger> = {}) => {
    const job = await programOf(
      given,
      'db-sync',
      place,
      from === undefined ? checkpoint : { ...checkpoint, release: from },
    );
    const root = mkdtempSync(join(server.folder, 'root-'));
    for (const [path, text] of [...job.files(), ...job.directoryFiles()]) {
      const target = path.startsWith('/etc/') ? join(root, path) : path;
      mkdirSync(dirname(target), { recursive: true });
      writeFileSync(target, text);
    }
    // `keystone-status` opens its keys at the default path before it reads its configuration.
    const mountEtc = `mount -t overlay -o lowerdir=${root}/etc:/etc overlay /etc && exec "$@"`;
    return run(['unshare', '--mount', 'sh', '-c', mountEtc, 'sh', ...job.command], '', job.env);
  };
}
