import { describe, expect, it } from 'vitest';
import { buildComponentPod, createRenderContext } from '../../../test/support/render-context.ts';
import { listComponentPods } from '../resources/pods/pods.ts';
import { failureResult, type ResultType } from '../resources/pods/result.ts';
import { checkResult, verificationResult } from './backup/archive.ts';
import { conflictResult } from './clients/store-owner.ts';
import { grantResult } from './credentials/credential.ts';
import { ovnSyncResult } from './kinds/neutron/ovn-sync.ts';
import { drainResult } from './kinds/nova/drain-report.ts';
import { cellResult, retainedHostsResult } from './kinds/nova/host-jobs.ts';
import { addressResult } from './kinds/nova/migration-network.ts';
import { linkFaultResult } from './nodes/node-network-diagnosis.ts';
import { auditResult } from './service/audit.ts';
import { unknownOptionsResult } from './service/config-check.ts';
import { patchesResult } from './service/patch-check.ts';

const uuid = '0b9d6e3a-1111-4222-8333-0123456789ab';
const [keys, createdAt] = [`${'A'.repeat(346)}==`, '2025-12-31T02:00:00.000Z'];
const backup = { id: 'b-1', releases: { keystone: '2025.2', nova: '2026.1' }, keys, createdAt, writer: uuid };
const backupText = `backup b-1 keystone=2025.2,nova=2026.1 ${keys} ${createdAt} ${uuid}`;
const orphan = { difference: 'orphaned', type: 'image', count: 1, dangerous: false };

function readExit<Params>(type: ResultType<Params>, id: string, exitCode: number, message: string) {
  const pod = buildComponentPod(id, {
    containerStatuses: [{ name: id, state: { terminated: { exitCode, message } } }],
  });
  return type.ofContainer(listComponentPods(createRenderContext({ objects: [pod] }), id)[0], id);
}

describe('the results of version 0.3.0', () => {
  it.each<[string, string, ResultType<unknown>, object | undefined]>([
    ['cell-setup', uuid, cellResult, { uuid }],
    ['cell-setup', 'hunter2', cellResult, undefined],
    ['node-user-grant', 'only-credential', grantResult, { isOnlyCredential: true }],
    ['node-user-grant', '', grantResult, undefined],
    ['availability-zones', 'none', retainedHostsResult, { hosts: {} }],
    ['availability-zones', 'garbage', retainedHostsResult, undefined],
    ['deregister-hosts', 'a=up,b.example=servers', retainedHostsResult, { hosts: { a: 'up', 'b.example': 'servers' } }],
    ['node-maintenance', 'none', drainResult, { hosts: [] }],
    [
      'node-maintenance',
      `a=0/2,b=1/3:${uuid}=verify_resize`,
      drainResult,
      {
        hosts: [
          { host: 'a', remaining: 0, total: 2, blocked: [] },
          { host: 'b', remaining: 1, total: 3, blocked: [{ instance: uuid, cause: 'verify_resize' }] },
        ],
      },
    ],
    ['check', backupText, checkResult, { ...backup, missingKeys: [], dumpBytes: 0, dataBytes: 0 }],
    ['check', `${backupText} bytes=1,2`, checkResult, { ...backup, missingKeys: [], dumpBytes: 1, dataBytes: 2 }],
    ['check', `${backupText} a,b`, checkResult, { ...backup, missingKeys: ['a', 'b'], dumpBytes: 0, dataBytes: 0 }],
    [
      'verify',
      'verified 7 keystone=2025.2 barbican-kek',
      verificationResult,
      { sizeBytes: 7, releases: { keystone: '2025.2' }, missingKeys: ['barbican-kek'] },
    ],
    ['ovn-sync', 'incomplete', ovnSyncResult, { isIncomplete: true }],
    ['audit', 'audit none', auditResult, { differences: [], volumes: [] }],
    ['audit', 'audit orphaned:image=1 volumes=unknown', auditResult, { differences: [orphan], volumes: 'unknown' }],
    [
      'audit',
      'audit moved:volume!=2,orphaned:image=1 volumes=0123abcd,4567cdef',
      auditResult,
      {
        differences: [{ difference: 'moved', type: 'volume', count: 2, dangerous: true }, orphan],
        volumes: ['0123abcd', '4567cdef'],
      },
    ],
    [
      'config-check',
      'unknown 9 0=DEFAULT/debug 2',
      unknownOptionsResult,
      { total: 9, unknown: [{ index: 0, closest: { section: 'DEFAULT', key: 'debug' } }, { index: 2 }] },
    ],
    ['image-check', 'skipped rpc-requeue ldap-failover', patchesResult, { skipped: ['rpc-requeue', 'ldap-failover'] }],
    ['nova-compute', 'migration-address 2001:db8::1', addressResult, { address: '2001:db8::1' }],
    ['ovn-controller', 'link-fault eth0 -', linkFaultResult, { interface: 'eth0', network: '-' }],
    [
      'ovn-controller',
      'link-fault eth1 east 1500 9000',
      linkFaultResult,
      { interface: 'eth1', network: 'east', mtu: 1500, requiredMtu: 9000 },
    ],
  ])('are read from a checkpoint and from a Pod of %s (%$)', (id, text, type, params) => {
    expect(type.read(createRenderContext({ checkpoint: { jobOutputs: { [id]: text } } }), id)).toEqual(params);
    expect(readExit(type, id, 0, `${text}\n`)?.params).toEqual(params);
  });

  it.each([
    ['config-check', 65, "option 'debug' must be true or false", 'rejected badOption 0'],
    ['policy-check', 65, "rule 'a' does not parse", 'rejected badRule 0'],
    ['image-check', 65, 'does not match the runtime patch a-b', 'rejected badImage 0'],
    ['images', 65, 'spec.images[a]: no', 'rejected badEntry 0'],
    ['images', 75, 'spec.images[a]: no', 'failed badEntry 0'],
    ['ovn-controller', 78, 'the interface does not exist', 'rejected badNetwork 0'],
    ['ceph-check', 51, 'no pool', 'failed notFound 1'],
    ['ceph-claim', 100, '', 'failed keyTypeUnsupported 0'],
    ['s3-check', 80, '', 'failed failing 0'],
    ['ldap-check', 21, 'Invalid credentials', 'failed rejected 1'],
    ['check', 11, '', 'failed untrusted 1'],
    ['check', 21, '', 'failed forbiddenSetting 1'],
    ['broker-claim', 90, '', 'failed storeInUse 0'],
    ['config-check', 65, 'Traceback', undefined],
    ['ceph-check', 1, 'Traceback', undefined],
    ['ceph-check', 137, '', undefined],
    ['db-sync', 30, '', undefined],
  ])('are read from a Pod of %s that has exited with %i and the text %j', (id, exitCode, message, expected) => {
    const result = readExit(failureResult, id, exitCode, message);
    expect(result && `${result.outcome} ${result.code} ${result.params.index}`).toBe(expected);
    expect(result?.message ?? message).toBe(message);
  });

  it('name the owner of a store', () => {
    const message = `The Ceph pool a belongs to the installation ${uuid}`;
    const result = readExit(conflictResult, 'ceph-check', 90, `a warning\n${message}\n`);
    expect(result).toMatchObject({ code: 'storeInUse', params: { owner: uuid }, message });
  });
});
