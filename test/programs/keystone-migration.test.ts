import { dirname } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { keystone } from '../../src/machines/openstack/kinds/keystone/index.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { pythonPathForRelease } from './package-options.ts';
import { prepareSchemaJob } from './schema-job.ts';

const [release = ''] = Object.keys(supportedReleases);

// The password in `schema-job.ts` needs percent-encoding. The nightly tests use it for other releases and services.
it(`Keystone ${release} migrates its schema over TLS, also if the database password is percent-encoded`, async () => {
  const server = await MariaDBTestServer.start('root');
  onTestFinished(() => server.stop());
  const runJob = await prepareSchemaJob(server, keystone, { release, bin: dirname(pythonPathForRelease(release)) });
  const { code, stdout, stderr } = await runJob();
  expect(code, stdout + stderr).toBe(0);
});
