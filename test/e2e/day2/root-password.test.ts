// @module-tag data-safety
import { afterAll, expect, it } from 'vitest';
import { runSqlAsRoot, readSecretData } from '../support/cluster.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import {
  expectEqualChecksums,
  deploySingleMariaDB,
  scaleToGaleraCluster,
  galeraMemberPods,
  galeraNamespace,
  runWithWriteLoad,
} from '../support/galera.ts';
import { getObject, kubectl, kubectlTimeoutFlag, waitFor } from '../support/kubectl.ts';
import { waitForReadyMembers } from '../support/cluster-members.ts';

useDeploymentFixture([galeraNamespace], async () => {
  await deploySingleMariaDB();
  await runWithWriteLoad();
});
afterAll(() => kubectl(['delete', 'namespace', galeraNamespace, kubectlTimeoutFlag(120)]));

const currentPassword = async (): Promise<string> =>
  (await readSecretData(galeraNamespace, 'm-root-password'))['password'] ?? '';
const annotate = (annotation: string): Promise<string> =>
  kubectl(['annotate', '--overwrite', '-n', galeraNamespace, 'mariadb/m', `openstack.k8s.io/${annotation}`]);
const inPod = (pod: string, script: string, input?: string): Promise<string> =>
  kubectl(['exec', '-i', '-n', galeraNamespace, pod, '-c', 'mariadb', '--', 'sh', '-ec', script], input ?? '');
const uidOf = async (pod: string): Promise<string | undefined> =>
  (await getObject(galeraNamespace, 'pod', pod))?.metadata.uid;

/** Whether the server in `pod` accepts this root password over TCP. Throws if the login fails for another reason. */
async function acceptsRootPassword(pod: string, password: string): Promise<boolean> {
  const login = `mariadb --defaults-file=/tmp/login.cnf --host=127.0.0.1 --ssl --skip-ssl-verify-server-cert --execute 'DO 0' 2>&1 || true`;
  const output = await inPod(pod, `cat >/tmp/login.cnf; ${login}`, `[client]\nuser = root\npassword = ${password}\n`);
  if (output !== '' && !output.startsWith('ERROR 1045 ')) throw new Error(output);
  return output === '';
}

async function expectOnlyNewPassword(password: string, oldPassword: string, pods: readonly string[]): Promise<void> {
  for (const pod of pods) {
    await waitFor(
      `${pod} to accept the root password`,
      240,
      () => acceptsRootPassword(pod, password).catch(() => false),
      1000,
    );
    expect(await acceptsRootPassword(pod, oldPassword), pod).toBe(false);
  }
}

/** Requests a rotation and waits until the operator has replaced `pod`. Returns the old and the new password. */
async function rotate(nonce: string, pod: string): Promise<readonly [string, string]> {
  const [oldPassword, uid] = [await currentPassword(), await uidOf(pod)];
  await annotate(`rotate=root-password=${nonce}`);
  await waitFor(`${pod} to be replaced`, 120, async () => (await uidOf(pod)) !== uid);
  return [oldPassword, await currentPassword()];
}

it('rotates the root password of a single server, and keeps it when an older dump is restored', async () => {
  const dump = await inPod('m-0', 'mariadb-dump --defaults-file=/etc/mariadb/local.cnf --all-databases');
  const [oldPassword, password] = await rotate('single', 'm-0');
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 1);
  expect([await acceptsRootPassword('m-0', password), await acceptsRootPassword('m-0', oldPassword)]).toEqual([
    true,
    false,
  ]);

  await runSqlAsRoot(galeraNamespace, 'm-0', `${dump}\nFLUSH PRIVILEGES;`);
  await expectOnlyNewPassword(password, oldPassword, ['m-0']);
});

it('keeps Galera members, SST and Jobs working when a rotation stops after the first member', async () => {
  await scaleToGaleraCluster();
  const [oldPassword, password] = await rotate('galera', 'm-2');
  await annotate('paused=true');
  const uids = [await uidOf('m-0'), await uidOf('m-1')];
  await expectOnlyNewPassword(password, oldPassword, galeraMemberPods);

  // Invalidate the data directory of Pod m-2 to force a full state transfer (SST). The transfer must work although the
  // donor was started with the old root password.
  await inPod('m-2', 'touch /var/lib/mysql/data/sst_in_progress; rm /var/lib/mysql/data/grastate.dat');
  await runSqlAsRoot(galeraNamespace, 'm-2', 'SET wsrep_on = OFF; DELETE FROM written.rows');
  await inPod('m-2', 'pkill -9 -x mariadbd');
  const state = "SHOW STATUS LIKE 'wsrep_local_state_comment'";
  const isSynced = async () => (await runSqlAsRoot(galeraNamespace, 'm-2', state).catch(() => '')).includes('Synced');
  await waitFor('m-2 to finish its SST', 240, isSynced, 1000);
  await expectEqualChecksums();
  expect([await uidOf('m-0'), await uidOf('m-1')]).toEqual(uids);
  await inPod('m-0', "mariadb --defaults-file=/etc/mariadb/admin.cnf --execute 'CREATE DATABASE created_by_job'");

  await annotate('paused-');
  await waitFor('m-0 to be replaced', 240, async () => (await uidOf('m-0')) !== uids[0]);
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 3);
  await expectOnlyNewPassword(password, oldPassword, galeraMemberPods);
  await expectEqualChecksums();
});
