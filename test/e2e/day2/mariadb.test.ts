import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { ctr, rootSql } from '../support/cloud.ts';
import { dump } from '../support/dump.ts';
import { get, kubectl, until, within } from '../support/kubectl.ts';
import { areEqual, begin, checksum, during, grow, members, namespace, whileWriting, write } from '../support/galera.ts';
import { settled } from '../support/members.ts';

/** MariaDB 10.11, as Kolla publishes it, becomes 11.8, while rows are written: alone, and as a cluster. */

const image = (version: string): { readonly image: string } => ({
  image: `quay.io/openstack.kolla/mariadb-server:${version}`,
});
const [before, after] = ['10.11', '11.8'];

beforeAll(async () => {
  execFileSync('bash', ['cluster/images/mariadb.sh'], { stdio: 'inherit' });
  ctr('images', 'tag', '--force', image('2026.1-ubuntu-noble').image, image(after).image);
  await begin(image(before));
});
beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => console.log(await dump([namespace])), 120_000);
});
afterAll(() => kubectl(['delete', 'namespace', namespace, within(120)]));

/** The server is of this version, and so are its own tables. */
async function isOf(version: string, pod: string): Promise<void> {
  expect(await rootSql(namespace, pod, 'SELECT VERSION()')).toMatch(new RegExp(`^${version.replace('.', '\\.')}\\.`));
  await until(`${pod} to need no upgrade`, 120, async () => {
    const asks = 'mariadb-upgrade --defaults-file=/etc/mariadb/local.cnf --check-if-upgrade-is-needed || echo none';
    return (await kubectl(['exec', '-n', namespace, pod, '-c', 'mariadb', '--', 'sh', '-c', asks])).includes('none');
  });
  // Nothing that has ended stays.
  const processes = await kubectl(['exec', '-n', namespace, pod, '-c', 'mariadb', '--', 'ps', '-eo', 'stat,args']);
  expect(processes).not.toMatch(/^Z/m);
}

it('goes from one version to the other by itself', async () => {
  expect(await whileWriting()).toMatchObject({ lost: 0, failed: 0 });
  await isOf(before, 'm-0');
  const written = await whileWriting(async () => {
    await write(image(after));
    await until('the new version', 240, async () =>
      (await rootSql(namespace, 'm-0', 'SELECT VERSION()').catch(() => '')).startsWith(after),
    );
    await settled(namespace, 'mariadb/m', 1);
  });
  console.log(`  alone: ${JSON.stringify(written)}`);
  expect(written.lost).toBe(0);
  await isOf(after, 'm-0');
});

it('does so member by member where it is a cluster, and nobody notices', async () => {
  await kubectl(['delete', 'namespace', namespace, within(120)]);
  await begin(image(before));
  await grow(image(before));
  for (const pod of members) await isOf(before, pod);
  const { failed } = await during(() => grow(image(after)));
  console.log(`  of a cluster: ${failed} failed`);
  for (const pod of members) await isOf(after, pod);
  await areEqual();
});

it('does not start the old version on upgraded data when the image is reverted during a stuck rollout', async () => {
  await kubectl(['delete', 'namespace', namespace, within(120)]);
  await begin(image(before));
  await grow(image(before));
  await whileWriting();
  const expected = await checksum('m-0');
  const setImage = (name: string) => write({ galeraEnabled: true, replicas: 3, spread: 'Preferred', image: name });
  const cause = async () =>
    ((await get(namespace, 'mariadb', 'm'))?.['status'] as { cause?: { reason: string } } | undefined)?.cause;

  // A named pipe blocks the start script of m-1, so the rollout stops after m-2 has been upgraded.
  const versionFile = '/var/lib/mysql/server-version';
  const inMember = (script: string) => kubectl(['exec', '-n', namespace, 'm-1', '--', 'sh', '-ec', script]);
  await inMember(`rm -f ${versionFile}; mkfifo ${versionFile}`);
  await setImage(image(after).image);
  await until('m-1 to start with the new image', 240, async () =>
    (await inMember('mariadbd --version').catch(() => '')).includes(`Ver ${after}.`),
  );
  await setImage(image(before).image);
  await until('IncompatibleRelease', 60, async () => (await cause())?.reason === 'IncompatibleRelease');
  await isOf(after, 'm-2');

  await inMember(`echo ${before} >${versionFile}`);
  await grow(image(after));
  for (const pod of members) await isOf(after, pod);

  // The operator cannot read a version from this tag, so the member itself has to reject the downgrade.
  ctr('images', 'tag', '--force', image(before).image, image('stable').image);
  await setImage(image('stable').image);
  await until('m-2 to exit', 120, async () =>
    (await kubectl(['logs', '-n', namespace, 'm-2']).catch(() => '')).includes('spec.image'),
  );
  await grow(image(after));
  await areEqual();
  expect(await checksum('m-2')).toBe(expected);
});
