import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import type { Checkpoint } from '../../src/machines/engine/checkpoint.ts';
import { kollaVenvPath } from '../../src/machines/openstack/pods/service-container.ts';
import { runSubprocess } from './subprocess.ts';
import type { MariaDBTestServer } from './mariadb-server.ts';
import { renderConfigFiles, renderJobContainer, type ResourceFixture, type HostPathRewriter } from './render.ts';

interface Installation {
  readonly release: string;
  /** A local directory that stands in for the `bin` directory of the service's container image. */
  readonly bin: string;
}

const key = `${'A'.repeat(43)}=`;
const secretData = {
  // These characters are percent-encoded in the database URL.
  'db-password': { password: 'se+cr/et%=@' },
  'admin-password': { password: 'secret' },
  'service-password': { password: 'secret', 'cache-key': 'secret' },
  'app-credential': { password: 'x' },
  'node-user': { password: 'x' },
  'fernet-keys': { 0: key, 1: key },
  'credential-keys': { 0: key, 1: key },
  kek: { kek: key },
  'encryption-key': { key: 'A'.repeat(32) },
  'domain-password': { password: 'secret' },
  'dns-key': { key: 'A'.repeat(44) },
  broker: { transport_url: 'rabbit://user:secret@127.0.0.1:9/' },
};

/**
 * Creates the database of a service and returns a function that runs its `db-sync` Job. The Job gets only the files
 * that it mounts. Pass that function the release to upgrade from, or nothing for the first migration.
 */
export async function prepareSchemaJob(server: MariaDBTestServer, kind: KindDefinition, installation: Installation) {
  const { runJob } = await prepareServiceJobs(server, kind, installation);
  return (from?: string, checkpoint: Partial<Checkpoint> = {}) =>
    runJob('db-sync', from === undefined ? checkpoint : { ...checkpoint, release: from });
}

/** Creates the database of a service. `runJob` runs any Job of the service, with only the files that it mounts. */
export async function prepareServiceJobs(
  server: MariaDBTestServer,
  kind: KindDefinition,
  { release, bin }: Installation,
  overrides: Partial<Pick<ResourceFixture, 'spec' | 'secrets' | 'secretOwners'>> = {},
) {
  const name = `r${release.replace('.', '')}`;
  const secrets = Object.fromEntries(Object.entries(secretData).map(([id, data]) => [`${name}-${id}`, data]));
  const messaging = 'messageQueue' in kind.declaration.spec.shape && { messageQueue: { secretName: `${name}-broker` } };
  const fixture: ResourceFixture = {
    kind,
    name,
    spec: { release, ...messaging, ...overrides.spec },
    secrets: { ...secrets, ...overrides.secrets },
    secretOwners: overrides.secretOwners,
  };
  const rewriteForHost: HostPathRewriter = (text) =>
    server
      .rewriteForHost(text)
      .replaceAll(`${kollaVenvPath}/bin`, bin)
      .replaceAll('/dev/termination-log', join(server.folder, 'termination-log'));

  server.writeConfigFile('database.sql', (await renderConfigFiles(fixture, rewriteForHost))['database.sql'] ?? '');
  expect(await runSubprocess((await renderJobContainer(fixture, 'db-create', rewriteForHost)).command)).toMatchObject({
    code: 0,
  });

  const runJob = async (id: string, checkpoint: Partial<Checkpoint> = {}, edit = (command: string[]) => command) => {
    const job = await renderJobContainer(fixture, id, rewriteForHost, checkpoint);
    return runSubprocess(withMountedFiles(server, { ...job, command: edit(job.command) }), '', job.env);
  };
  return { fixture, runJob };
}

/** Returns a command that runs a container's command with its mounted files. */
export function withMountedFiles(server: MariaDBTestServer, job: Awaited<ReturnType<typeof renderJobContainer>>) {
  const root = mkdtempSync(join(server.folder, 'root-'));
  for (const [path, text] of [...job.files(), ...job.directoryFiles()]) {
    const target = path.startsWith('/etc/') ? join(root, path) : path;
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, text);
  }
  // Overlay the Job's files on /etc in a private mount namespace. `keystone-status` opens its keys at their default
  // path before it reads its configuration.
  const mountEtc = `mount -t overlay -o lowerdir=${root}/etc:/etc overlay /etc && exec "$@"`;
  return ['unshare', '--mount', 'sh', '-c', mountEtc, 'sh', ...job.command];
}
