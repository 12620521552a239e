import { X509Certificate } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  startComputeCluster,
  templateGeneration,
  type ComputeCluster,
} from '../../../../../test/support/compute-cluster.ts';
import { conditionOf, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { recordAt } from '../../../../tools/sandbox/json.ts';

let cloud: ComputeCluster;
const ids = ['libvirt-tls', 'qemu-tls'];

const nova = () => cloud.cr('Nova', 'c-nova');
const leaf = (id: string) => new X509Certificate(cloud.readSecret(`c-nova-${id}`, 'tls.crt'));
const serials = () => ids.map((id) => leaf(id).serialNumber);
const trustedCAs = (id: string) =>
  cloud
    .readSecret(`c-nova-${id}`, 'ca.crt')
    .split(/(?=-----BEGIN)/)
    .map((pem) => new X509Certificate(pem).subject);

/** Gives the node of one libvirt Pod a new address. All simulated nodes start with 127.0.0.1. */
async function setNodeAddress(index: number, hostIP: string): Promise<void> {
  const name = cloud.podsOf('c-nova-libvirt')[index]?.metadata.name ?? '';
  await cloud.admin.mergePatch(Builtin.Pod, { namespace, name }, { status: { hostIP } }, { subresource: 'status' });
}

function expectLibvirtNotRestarted(): void {
  expect(templateGeneration(cloud.get(Builtin.DaemonSet, 'c-nova-libvirt'))).toBe('1');
}

beforeEach(async () => {
  cloud = await startComputeCluster();
  await cloud.clock.advance(10_000);
});
afterEach(() => cloud.stop());

describe('the migration certificates', () => {
  it.each(['192.0.2.7', '2001:db8::7'])('are reissued once for a node with the new address %s', async (address) => {
    await setNodeAddress(0, address);
    await cloud.clock.advance(10_000);
    for (const id of ids) expect([address, '127.0.0.1'].filter((ip) => !leaf(id).checkIP(ip))).toEqual([]);
    const issued = serials();
    await setNodeAddress(0, '127.0.0.1');
    await cloud.clock.advance(600_000);
    expect(serials()).toEqual(issued);
    expectLibvirtNotRestarted();
  });

  it.each(ids)('give the nodes two minutes to load each step of a rollover of the CA of %s', async (id) => {
    const oldCA = leaf(id).issuer;
    const steps: { at: number; summary: string }[] = [];
    const age = (ca: string) => (ca === oldCA ? 'old' : 'new');
    await cloud.rotate('Nova', 'c-nova', `${id}-ca`);
    await cloud.waitFor(() => trustedCAs(id).length === 2);
    // A new node must not cause a certificate from a CA that the other nodes do not trust yet.
    await setNodeAddress(0, '192.0.2.7');
    await cloud.waitFor(() => {
      const summary = `issuer ${age(leaf(id).issuer)}, trusts ${trustedCAs(id).map(age).sort().join(' and ')}`;
      if (steps.at(-1)?.summary !== summary) steps.push({ at: cloud.clock.now(), summary });
      expect(isReady(nova())).toBe(true);
      return steps.length > 1 && conditionOf(nova(), 'Progressing')?.status !== 'True';
    });
    expect(steps.map(({ summary }) => summary)).toEqual([
      'issuer old, trusts new and old',
      'issuer new, trusts new and old',
      'issuer new, trusts new',
    ]);
    const ends = [...steps.slice(1).map(({ at }) => at), cloud.clock.now()];
    expect(steps.map(({ at }, index) => Math.round((ends[index]! - at) / 60_000))).toEqual([2, 2, 2]);
    expect(leaf(id).checkIP('192.0.2.7')).toBeDefined();
    expectLibvirtNotRestarted();
  });

  it('roll over both CAs at the same time, and the SSH keys can be rotated meanwhile', async () => {
    const oldCAs = ids.flatMap(trustedCAs);
    for (const id of ids) {
      await cloud.rotate('Nova', 'c-nova', `${id}-ca`);
      await cloud.waitFor(() => trustedCAs(id).length === 2);
    }
    await cloud.rotate('Nova', 'c-nova', 'migration-keys');
    await cloud.clock.advance(300_000);
    expect(ids.flatMap(trustedCAs).filter((ca) => oldCAs.includes(ca))).toEqual([]);
    expect(recordAt(cloud.get(Builtin.Secret, 'c-nova-migration-keys'), 'data')).toHaveProperty('2');
  });

  it('trust only new CAs after their Secrets and those of the CAs are deleted', async () => {
    const oldCAs = ids.flatMap(trustedCAs);
    for (const id of ids)
      for (const name of [`c-nova-${id}-ca`, `c-nova-${id}`])
        await cloud.admin.delete(Builtin.Secret, { namespace, name });
    await cloud.clock.advance(60_000);
    expect(ids.flatMap(trustedCAs).map((ca) => oldCAs.includes(ca))).toEqual([false, false]);
    expect([isReady(nova()), leaf('qemu-tls').checkIP('127.0.0.1')]).toEqual([true, '127.0.0.1']);
    expectLibvirtNotRestarted();
  });

  it('are renewed after 60 days without a restart of libvirt', async () => {
    const before = serials();
    await cloud.withOperatorStopped(() => cloud.clock.advance(61 * 86_400_000));
    await cloud.waitFor(() => serials().every((serial) => !before.includes(serial)) && isReady(nova()));
    expect(ids.map((id) => leaf(id).checkIP('127.0.0.1'))).toEqual(['127.0.0.1', '127.0.0.1']);
    expectLibvirtNotRestarted();
  });
});
