/** Tests Manila as a project member. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { expect } from 'vitest';
import { spawnKubectlPlugin } from '../../support/plugin.ts';
import { patchControlPlaneSpec } from '../support/control-plane.ts';
import { listComponentPods, waitForStableReady } from '../support/disruption.ts';
import type { OpenStackResource, PublicClient } from '../support/gateway.ts';
import { kubectl, readClusterInfo, waitFor } from '../support/kubectl.ts';
import { controlPlaneNamespace as namespace } from '../support/minimal-control-plane.ts';
import type { ReferenceCloud } from '../support/reference-cloud.ts';
import { expectPassingChecks } from './monitor.ts';

/** Mounts `path` with libcephfs, writes `text` if it is set, and prints the file. The key comes from standard input. */
const clientScript = `import atexit, cephfs, json, sys
given = json.load(sys.stdin)
client = cephfs.LibCephFS(conf={"mon_host": given["monitors"], "key": given["key"], "client_mount_timeout": "20"},
                          conffile="/dev/null", auth_id=given["user"])
# Without this, a failed client would keep its locks in the MDS for minutes.
atexit.register(client.shutdown)
client.mount(given["path"].encode())
if "text" in given:
    file = client.open("file", "w", 0o644)
    client.write(file, given["text"].encode(), 0)
    client.fsync(file, 0)
    client.close(file)
print(client.read(client.open("file", "r"), 0, 100).decode(), end="")`;

const runClient = (input: object): string =>
  execFileSync('/usr/bin/python3', ['-c', clientScript], {
    input: JSON.stringify(input),
    encoding: 'utf8',
    stdio: 'pipe',
    timeout: 90_000,
  });

async function callManila<T = OpenStackResource>(client: PublicClient, method: string, path: string, body?: object) {
  const headers = { 'X-OpenStack-Manila-API-Version': '2.60' };
  const response = await client.request(method, `sharev2/${path}`, { body, headers });
  return Object.values(JSON.parse(String(response) || '{}') as object)[0] as T;
}

const createShare = (member: PublicClient) =>
  callManila(member, 'POST', 'shares', { share: { size: 1, share_proto: 'CEPHFS' } });

/** Returns the Ceph key of the user when the rule is active. `share` is the path of the share in Manila's API. */
async function grantAccess(member: PublicClient, share: string, user: string, level = 'rw'): Promise<string> {
  const access = { access_type: 'cephx', access_to: user, access_level: level };
  const { id } = await callManila(member, 'POST', `${share}/action`, { allow_access: access });
  const findKey = async () => {
    const rule = await callManila(member, 'GET', `share-access-rules/${id}`);
    return rule['state'] === 'active' && ((rule['access_key'] as string | null) ?? false);
  };
  return waitFor('the key of the access rule', 60, findKey, 1000);
}

const listSubvolumes = ({ ceph }: ReferenceCloud): string => ceph.run('ceph', 'fs', 'subvolume', 'ls', 'cephfs');

export async function expectWorkingShare(cloud: ReferenceCloud): Promise<void> {
  const { member } = cloud;
  const share = `shares/${(await createShare(member)).id}`;
  await member.waitForStatus(`sharev2/${share}`, 'available');
  const [location] = await callManila<{ path: string }[]>(member, 'GET', `${share}/export_locations`);
  const [, monitors, path = '', subvolume = ''] =
    /^(.*):(\/volumes\/_nogroup\/([^/]+).*)$/.exec(location?.path ?? '') ?? [];
  const grant = async (level: string) => {
    const user = `${level}-${randomUUID().slice(0, 8)}`;
    return { monitors, path, user, key: await grantAccess(member, share, user, level) };
  };
  const [writer, reader, text] = [await grant('rw'), await grant('ro'), randomUUID()];
  runClient({ ...writer, text });
  expect(runClient(reader)).toBe(text);
  expect(() => runClient({ ...reader, text })).toThrow('error in open');
  expect(() => runClient({ ...writer, path: '/' })).toThrow('error calling ceph_mount');

  expect(listSubvolumes(cloud)).toContain(subvolume);
  await member.request('DELETE', `sharev2/${share}`);
  await member.waitForDeletion(`sharev2/${share}`);
  expect(listSubvolumes(cloud)).not.toContain(subvolume);
}

/** Stops manila-share while it creates shares, and then replaces all Pods of Manila while more shares are requested. */
export async function expectNoStuckShareAfterRollout({ member }: ReferenceCloud): Promise<void> {
  const listShares = () => callManila<OpenStackResource[]>(member, 'GET', 'shares/detail');
  const settleAndDelete = async (): Promise<unknown[]> => {
    const isSettled = async () => (await listShares()).every(({ status }) => status !== 'creating');
    await waitFor('all shares to leave the status creating', 180, isSettled, 2000);
    const shares = await listShares();
    for (const { id } of shares) await callManila(member, 'DELETE', `shares/${id}`);
    await waitFor('the deletion of the shares', 180, async () => (await listShares()).length === 0, 2000);
    return shares.map(({ status }) => status);
  };
  await Promise.all(Array.from({ length: 12 }, () => createShare(member)));
  const selector = 'app.kubernetes.io/name=manila,app.kubernetes.io/component=share';
  await kubectl(['delete', 'pod', '-n', namespace, '-l', selector, '--wait=false']);
  expect((await listShares()).map(({ status }) => status)).toContain('creating');
  expect(await settleAndDelete()).toEqual(Array(12).fill('available'));

  const listPods = () => listComponentPods('manila api', 'manila scheduler', 'manila share');
  const old = await listPods();
  await patchControlPlaneSpec({ manila: { podLabels: { rollout: randomUUID() } } });
  let requests = 0;
  const createUntilReplaced = async () => {
    // The default quota is 50 shares.
    if (requests++ < 45) await createShare(member);
    return (await listPods()).every((pod) => !old.includes(pod));
  };
  await waitFor('the old Manila Pods to terminate', 400, createUntilReplaced, 2000);
  await waitForStableReady(300);
  const statuses = await settleAndDelete();
  expect(statuses).toEqual(Array(Math.min(requests, 45)).fill('available'));
  // The monitor can report the restart of manila-share after the rollout has finished.
  await expectPassingChecks();
  await waitForStableReady(300);
}

/** Changes the file system without Manila. A restore of an older database leaves the same differences. */
export async function expectAuditedShares({ ceph, member }: ReferenceCloud): Promise<void> {
  const subvolume = (verb: string, ...args: string[]) => ceph.run('ceph', 'fs', 'subvolume', verb, 'cephfs', ...args);
  const create = async () => {
    const { id } = await createShare(member);
    await member.waitForStatus(`sharev2/shares/${id}`, 'available');
    const [location] = await callManila<{ path: string }[]>(member, 'GET', `shares/${id}/export_locations`);
    return { id, name: location?.path.split('/').at(-2) ?? '' };
  };
  const [intact, missing, changed, orphan] = [await create(), await create(), await create(), randomUUID()];
  for (const user of ['known', 'revoked']) await grantAccess(member, `shares/${intact.id}`, user);
  subvolume('deauthorize', intact.name, 'revoked');
  subvolume('rm', missing.name);
  subvolume('resize', changed.name, String(2 ** 31));
  subvolume('authorize', changed.name, 'unknown');
  subvolume('create', orphan);
  const audit = spawnKubectlPlugin(readClusterInfo().kubeconfig, 'audit', '-n', namespace, '-o', 'json');
  const { stdout, stderr } = await audit.exited;
  subvolume('rm', orphan);
  for (const { id } of [intact, missing, changed]) {
    await callManila(member, 'DELETE', `shares/${id}`);
    await member.waitForDeletion(`sharev2/shares/${id}`);
  }
  expect(stdout, stderr).not.toBe('');
  const { items } = JSON.parse(stdout) as { items: { difference: string; type: string; id: string }[] };
  expect(items.map(({ difference, type, id }) => `${difference} ${type} ${id}`).toSorted()).toEqual([
    `missing rule ${intact.id}/revoked`,
    `missing share ${missing.id}`,
    `orphaned rule ${changed.id}/unknown`,
    `orphaned share ${orphan}`,
    `resized share ${changed.id}`,
  ]);
}
