import { execFileSync } from 'node:child_process';
import { beforeAll, describe, expect, it } from 'vitest';
import type { StoredResource } from '../../../src/machines/engine/status/stored-status.ts';
import { generateBackupKeyPair } from '../../support/backup-keys.ts';
import { spawnKubectlPlugin } from '../../support/plugin.ts';
import { conditionOf } from '../../support/test-cluster.ts';
import {
  api,
  apiText,
  bootInstance,
  cloudName,
  consoleLog,
  controlPlane,
  find,
  namespace,
  resetApiClient,
} from '../guest/cloud.ts';
import { runClusterScript } from '../support/node.ts';
import { applyServicesCloud } from '../services/cloud.ts';
import { waitForReadyReason } from '../support/ceph.ts';
import { runSqlAsRoot, waitForCondition } from '../support/cluster.ts';
import { applyObject, getObject, kubectl, listObjects, readClusterInfo, waitFor } from '../support/kubectl.ts';
import { allTestedReleases } from '../support/releases.ts';
import { prepareFiles, runSection, variantOf } from './how-to.ts';
import { cloudSpec } from './spec.ts';

const members = [0, 1, 2].map((ordinal) => `${cloudName}-mariadb-${ordinal}`);
const sql = (statements: string, member = members[0]!) => runSqlAsRoot(namespace, member, statements);
const remove = (resource: string) => kubectl(['delete', '-n', namespace, resource]);
const runPlugin = (...args: string[]) =>
  spawnKubectlPlugin(readClusterInfo().kubeconfig, ...args, '-n', namespace).exited;

/** Lists the IDs of the backups in the bucket that have a manifest. */
function listStoredBackups(): string[] {
  const login = ['--aws-sigv4', 'aws:amz:us-east-1:s3', '-u', 'test-access-key:test-secret-key'];
  const url = `${runClusterScript('s3.sh').trim()}/backups`;
  const xml = execFileSync('curl', [
    '-fs',
    '--noproxy',
    '*',
    ...login,
    '-H',
    'x-amz-content-sha256: UNSIGNED-PAYLOAD',
    url,
  ]);
  return Array.from(xml.toString().matchAll(/<Key>cloud\/([^/]+)\/manifest\.json/g), ([, id = '']) => id);
}

async function waitForBackup(name: string): Promise<string> {
  await waitForCondition(namespace, `openstackbackup/${name}`, 'Ready', 480);
  const backup: StoredResource | undefined = await getObject(namespace, 'openstackbackup', name);
  return String(backup?.status?.['backupID']);
}

describe('Backup and restore', () => {
  const payload = 'correct horse battery staple';
  const user = { name: 'survivor', password: 'a password of the user', domain_id: 'default' };
  let ids: { project: string; network: string; server: string; volume: string; secret: string; credential: string };

  beforeAll(async () => {
    runClusterScript('s3.sh', 'wipe');
    prepareFiles();
    await runSection('backup', 'Create the keys and credentials');
    const post = async (service: Parameters<typeof api>[0], type: string, body: object) =>
      (await api<Record<string, { id: string }>>(service, 'POST', `/${type}s`, { [type]: body }))[type]!.id;
    const secret = { payload, payload_content_type: 'text/plain' };
    ids = {
      project: await post('identity', 'project', { name: 'survivor' }),
      credential: await post('identity', 'credential', {
        user_id: await post('identity', 'user', user),
        type: 'cert',
        blob: payload,
      }),
      network: (await find('network', 'name=private')).id,
      volume: await post('volume', 'volume', { size: 1 }),
      secret: (await api<{ secret_ref: string }>('keyManager', 'POST', '/secrets', secret)).secret_ref.slice(-36),
      server: (await bootInstance('survivor', { host: 'node1', securityGroup: 'default' })).id,
    };
  });

  it('stores a verified backup, and rejects its restore with another key', async () => {
    await runSection('backup', 'Create a backup');
    await runSection('backup', 'Schedule backups');
    await remove('openstackbackupschedule/nightly');
    await runSection('backup', 'Require a backup before an upgrade');
    await waitForCondition(namespace, controlPlane, 'BackedUp', 60);
    expect(listStoredBackups()).toEqual([await waitForBackup('manual')]);

    expect(await runSection('backup', 'List the stored backups')).toMatch(/^manual-.* this installation/m);

    prepareFiles(await waitForBackup('manual'));
    const metadata = { name: 'other-key', namespace };
    await applyObject({ apiVersion: 'v1', kind: 'Secret', metadata, stringData: generateBackupKeyPair() });
    await applyObject(variantOf('restore.yaml', 'wrong', { privateKeySecretName: metadata.name }));
    expect(await waitForReadyReason(namespace, 'openstackrestore/wrong', 'JobFailed')).toContain('another key');
    expect(conditionOf(await getObject(namespace, 'oscp', cloudName), 'Ready')?.status).toBe('True');
    await remove('openstackrestore/wrong');
  });

  it('reports data that no key decrypts, and protects the last readable backup', async () => {
    // No key decrypts the reversed value. The same statement repairs it.
    const reverseCredential = () =>
      sql(`UPDATE ${cloudName}_keystone__keystone.credential SET encrypted_blob = REVERSE(encrypted_blob)`);
    const isReported = async () =>
      conditionOf(await getObject(namespace, 'oscp', cloudName), 'BackedUp')?.reason === 'KeysNotBackedUp';
    const readable = await waitForBackup('manual');
    await reverseCredential();
    try {
      await applyObject(variantOf('backup.yaml', 'unreadable', { testRestore: false }));
      await waitForBackup('unreadable');
    } finally {
      await reverseCredential();
    }
    await waitFor('BackedUp to report the missing key', 60, isReported, 1000);

    expect(await runPlugin('backup', 'delete', '--yes', readable)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/encryption keys.*--force/),
    });
    const unreadable = await waitForBackup('unreadable');
    expect(listStoredBackups().toSorted()).toEqual([readable, unreadable]);
    // A new cluster has only the stored manifest.
    await remove('openstackbackup/unreadable');
    await runSection('restore', 'Store the private key');
    expect(await runPlugin('restore', unreadable)).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/Keys: +MISSING, because keystone-credential-keys /),
    });

    expect(await runPlugin('backup', 'delete', '--yes', '--force', unreadable)).toMatchObject({ code: 0 });
    expect(listStoredBackups()).toEqual([readable]);
    await waitForCondition(namespace, controlPlane, 'BackedUp', 60);
  });

  it('reports a failure if the Galera writer is killed during the dump, and prunes only after the retry', async () => {
    await applyObject(variantOf('backup.yaml', 'series', { keep: 1, testRestore: false }));
    const previous = await waitForBackup('series');
    await remove('openstackbackup/series');
    // The ballast makes the dump last several seconds. Each transfer changes a table before it and a table after it.
    await sql(`CREATE DATABASE bank; USE bank;
      CREATE TABLE a (id INT PRIMARY KEY, n INT) SELECT 1 AS id, 0 AS n; CREATE TABLE z LIKE a; INSERT INTO z VALUES (1, 0);
      CREATE TABLE ballast (id INT PRIMARY KEY, value BLOB); INSERT INTO ballast SELECT seq, RANDOM_BYTES(1024) FROM seq_1_to_40000;
      CREATE TABLE stop (id INT PRIMARY KEY)`);
    const transfer =
      'USE bank; BEGIN; UPDATE a SET n = n + 1; UPDATE z SET n = n - 1; COMMIT; DO SLEEP(0.2); SELECT * FROM stop';
    const loop = `until [ -n "$(mariadb --defaults-file=/etc/mariadb/admin.cnf -e '${transfer}' || sleep 1)" ]; do :; done`;
    const client = ['mariadb', '--defaults-file=/etc/mariadb/admin.cnf', '-BNe', 'SELECT @@hostname'];
    const writer = (await kubectl(['exec', '-n', namespace, members[0]!, '--', ...client])).trim();
    const survivor = members.find((member) => member !== writer)!;
    const load = kubectl(['exec', '-n', namespace, survivor, '--', 'sh', '-c', `exec 2>/dev/null; ${loop}`]);

    await applyObject(variantOf('backup.yaml', 'series', { keep: 1, testRestore: false }));
    const isDumping = "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'SELECT /*!40001%ballast%'";
    const kill = `until mariadb --defaults-file=/etc/mariadb/local.cnf -e "${isDumping}" | grep -q 1; do sleep 0.1; done; pkill -9 -x mariadbd`;
    await kubectl(['exec', '-n', namespace, writer, '--', 'sh', '-c', kill]).catch(() => '');
    console.log(await waitForReadyReason(namespace, 'openstackbackup/series', 'JobFailed'));
    expect(listStoredBackups()).toContain(previous);

    const retried = await waitForBackup('series');
    await sql('INSERT INTO bank.stop VALUES (1)', survivor);
    await load;
    expect(listStoredBackups().filter((id) => id.startsWith('series'))).toEqual([retried]);
  });

  it('recovers the cloud from the bucket after the loss of etcd and all volumes', async () => {
    const uids = async () => (await listObjects(namespace, 'pvc')).map(({ metadata }) => metadata.uid);
    const [lostVolumes, backupID] = [await uids(), await waitForBackup('series')];
    const lostCloud = (await getObject(namespace, 'openstackcontrolplane', cloudName))?.metadata.uid;
    // The new cluster erases every PersistentVolume. Ceph, the bucket and the disk of the compute node remain.
    runClusterScript('node-stop.sh');
    runClusterScript('stop.sh', '--name', 'node', '--wipe');
    runClusterScript('node-start.sh', ...allTestedReleases);
    prepareFiles(backupID);

    const start = Date.now();
    await applyServicesCloud(cloudSpec);
    await kubectl(['annotate', '-n', namespace, `oscp/${cloudName}`, `openstack.k8s.io/take-over-from=${lostCloud}`]);
    const computeLabel = 'openstack.k8s.io/compute';
    await kubectl(['label', 'node', '--all', `${computeLabel}-`]);
    await runSection('backup', 'Create the keys and credentials', /kubectl create/);
    await runSection('restore', 'Store the private key');
    const labelComputeNode = async (): Promise<void> => {
      const isImported = async () =>
        conditionOf(await getObject(namespace, 'openstackrestore', 'restore'), 'Imported')?.status === 'True';
      await waitFor('the import', 1100, isImported, 3000);
      console.log(`Imported after ${(Date.now() - start) / 1000} s`);
      await kubectl(['label', 'node', '--all', `${computeLabel}=${namespace}.${cloudName}-nova`]);
      await waitForCondition(namespace, 'openstackrestore/restore', 'Ready', 600);
      console.log(`Ready after ${(Date.now() - start) / 1000} s`);
    };
    await Promise.all([runSection('restore', 'Restore with a manifest'), labelComputeNode()]);
    expect((await uids()).filter((uid) => lostVolumes.includes(uid))).toEqual([]);

    resetApiClient();
    const login = { methods: ['password'], password: { user: { ...user, domain: { id: 'default' } } } };
    await api('identity', 'POST', '/auth/tokens', { auth: { identity: login } });
    await api('identity', 'GET', `/projects/${ids.project}`);
    expect(await api('identity', 'GET', `/credentials/${ids.credential}`)).toMatchObject({
      credential: { blob: payload },
    });
    expect(await apiText('keyManager', `/secrets/${ids.secret}/payload`)).toBe(payload);
    expect((await find('network', 'name=private')).id).toBe(ids.network);
    const newServer = await bootInstance('from-restored-image', { host: 'node1', securityGroup: 'default' });
    await api('compute', 'POST', `/servers/${newServer.id}/os-volume_attachments`, {
      volumeAttachment: { volumeId: ids.volume },
    });
    const isAttached = async () =>
      (await api<{ volume: { status: string } }>('volume', 'GET', `/volumes/${ids.volume}`)).volume.status === 'in-use';
    await waitFor('the restored volume to be attached', 60, isAttached, 2000);
    await api('compute', 'POST', `/servers/${ids.server}/action`, { reboot: { type: 'HARD' } });
    const hasBooted = async () =>
      (await api<{ server: { status: string } }>('compute', 'GET', `/servers/${ids.server}`)).server.status ===
        'ACTIVE' && (await consoleLog(ids.server)).includes('GUEST ready');
    await waitFor('the restored instance to boot', 180, hasBooted, 3000);

    const balances = await Promise.all(
      members.map((member) => sql('SELECT a.n > 0, a.n + z.n FROM bank.a, bank.z', member)),
    );
    expect(balances.map((text) => text.trim().split('\n').at(-1))).toEqual(members.map(() => '1\t0'));
  });

  // The recovered cloud is a second installation with the same name and data, as in a recovery drill.
  it('keeps the backups of the original cloud when the copy prunes the same series', async () => {
    const original = listStoredBackups();
    const backUp = async () => {
      await applyObject(variantOf('backup.yaml', 'series', { keep: 1, testRestore: false }));
      const id = await waitForBackup('series');
      await remove('openstackbackup/series');
      return id;
    };
    await backUp();
    const newest = await backUp();
    expect(listStoredBackups().toSorted()).toEqual([...original, newest].toSorted());
  });
});
