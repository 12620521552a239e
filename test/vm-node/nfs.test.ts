/** Instance disks and volumes on a real NFS server (ADR 21). Each test continues from the previous one. */
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { getPod, replacePod, run, startNode, stopNode, waitUntilReady } from './vm.ts';

const storage = { size: '2Gi' };
const spec = {
  nova: { virtType: 'kvm', storage },
  cinder: { backends: [{ name: 'nfs', storage: { ...storage, accessMode: 'ReadWriteMany' } }] },
};
const checks = ['nova-instances-check', 'cinder-volume-file-nfs'] as const;
const volume = 'volume-0c9d4f0e-6f0f-4a55-9d3c-5b2f3f6f1a77';
const volumeOnServer = `$volumes/volumes-nfs/data/${volume}`;

beforeAll(async () => {
  await startNode(spec);
  await run(`start_nfs_server; create_database "
    CREATE TABLE instances (uuid, host, launched_at, created_at, deleted);
    CREATE TABLE volumes (id, host, provider_location, created_at, deleted)"`);
});
afterAll(stopNode);
beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => console.log(await run('tail -n 15 /var/log/pods/*/*/*.log')));
});

/** Waits until the kubelet reports a termination message of an unready container that contains `text`. */
async function expectReport(name: Parameters<typeof getPod>[0], text: string): Promise<void> {
  for (let seconds = 0; ; seconds += 3) {
    const { initContainerStatuses = [], containerStatuses = [] } = (await getPod(name))?.status ?? {};
    const statuses = [...initContainerStatuses, ...containerStatuses].filter(({ ready }) => !ready);
    const messages = statuses.map(({ state, lastState }) => (state?.terminated ?? lastState?.terminated)?.message);
    if (messages.some((message) => message?.includes(text))) return;
    if (seconds > 180) expect.fail(`${name} does not report "${text}": ${JSON.stringify(statuses)}`);
    await run('sleep 3');
  }
}

async function expectChecksToReport(code: string): Promise<void> {
  for (const name of checks) await expectReport(name, `"${code}"`);
}

async function expectRecovery(): Promise<void> {
  for (const name of checks) await waitUntilReady(name);
  await run('wait_for_write');
}

function assembleGuest(): string {
  const script = `binary=$(mktemp); trap 'rm "$binary"' EXIT
    gcc -nostdlib -static -Wl,--oformat=binary,--build-id=none,-Ttext=0x7c00 -o "$binary" test/vm-node/writing-guest.s
    head -c 512 "$binary" | base64 -w 0`;
  return execFileSync('sh', ['-ec', script], { encoding: 'utf8' });
}

describe('The checks', () => {
  it('claim the exports', async () => {
    for (const name of checks) await run(`create_pod ${name}`);
    for (const name of checks) await waitUntilReady(name);
    const owners = await run('cat $disks/.openstack-owner; echo; cat $volumes/volumes-nfs/owner');
    expect(owners).toMatch(/^([-0-9a-f]{36})\n\1$/);
  });
});

describe('The libvirt Pod', () => {
  const expectRefusal = async (change: string, text: string) => {
    await run(`${change}; create_pod nova-libvirt`);
    await expectReport('nova-libvirt', text);
    await run('delete_pod nova-libvirt; set_mount_options $mount_options; export_all');
  };

  it("refuses the default mount options, with which a node misses another node's resize", async () => {
    expect(await run('read_after_resize lookupcache=all; read_after_resize lookupcache=none')).toBe('old\nnew');
    await expectRefusal('set_mount_options nfsvers=4.2', 'lookupcache=none');
  });

  it('refuses an export that maps root to an anonymous user', () =>
    expectRefusal('export_all root_squash', 'no_root_squash'));

  it('runs a guest with a disk and a volume on the exports', async () => {
    await run(`create_pod nova-libvirt; create_pod nova-mount-nfs; truncate -s 512M ${volumeOnServer}`);
    await run(`chown 42407:42407 ${volumeOnServer}; chmod 666 ${volumeOnServer}`);
    await waitUntilReady('nova-libvirt');
    await waitUntilReady('nova-mount-nfs');
    await run(`start_writing_guest ${assembleGuest()} /var/lib/nova/claims/volumes-nfs/${volume}`);
    expect(await run(`read_numbers raw ${volumeOnServer} 2`)).toBe('1\n2');
  });

  it("mounts nothing over the node's own directory", async () => {
    expect(await run('ls -A $instances; findmnt -n $instances || true')).not.toMatch(/nfs|_base/);
  });

  it('shows another node the file with which a resize detects shared storage', async () => {
    await run('mount_on_peer /run/peer $mount_options; run_as_migration touch $instances/$instance/a.tmp');
    await run('rm /run/peer/$instance/a.tmp');
  });

  it('keeps another node from opening a disk that is in use', async () => {
    const disk = '/run/peer/$instance/disk';
    expect(await run('count_nfs_clients')).toBe('2');
    for (const command of [
      `qemu-img resize ${disk} +1M`,
      `timeout 60 qemu-system-x86_64 -nodefaults -display none -drive file=${disk},format=qcow2`,
    ])
      expect(await run(`! open_on_peer ${command}`)).toMatch(/Failed to get .*"write" lock/);
  });

  it('leaves the guest its disks while the Pods are absent, and takes the guest over', async () => {
    const pid = await run('pid_of qemu/writer');
    await replacePod('nova-libvirt', 'delete_pod nova-mount-nfs; wait_for_write; create_pod nova-mount-nfs');
    await waitUntilReady('nova-mount-nfs');
    expect(await run('wait_for_write; pid_of qemu/writer')).toBe(pid);
    expect(await run('! open_on_peer qemu-img resize /run/peer/$instance/disk +1M')).toContain('lock');
  });

  it('starts another domain with the log daemon of the previous Pod', async () => {
    await run('define_domain one; in_libvirt cp /proc/1/root$instances/one.img $instances; virsh start one');
    await run('wait_until in_libvirt grep -F ... $instances/one.log; virsh destroy one');
  });
});

describe('A running guest', () => {
  it('waits during an outage of the server, which the checks report, and keeps its lock', async () => {
    // Without the server, nfsdcld would loop and slow down the node.
    await run('systemctl stop nfs-server nfsdcld');
    await expectChecksToReport('unreachable');
    await run('systemctl start nfs-server');
    await expectRecovery();
    expect(await run('! open_on_peer qemu-img resize /run/peer/$instance/disk +1M')).toContain('lock');
  });

  it('pauses while an export is full, which the checks report', async () => {
    await run('resize_export $disks; resize_export $volumes; wait_until is_guest_paused');
    await expectChecksToReport('full');
    await run('resize_export $disks 4G; resize_export $volumes 4G; virsh resume writer');
    await expectRecovery();
  });

  it('has lost no write', async () => {
    expect(await run('read_console')).toMatch(/^\.{10,}$/);
    const stored = Number(await run('count_stored; virsh destroy writer >&2'));
    for (const disk of ['qcow2 $disks/$instance/disk', `raw ${volumeOnServer}`]) {
      const numbers = (await run(`read_numbers ${disk} ${stored}`)).split('\n').map(Number);
      expect(numbers).toEqual(Array.from({ length: stored }, (_, index) => index + 1));
    }
    console.log(`The guest stored ${stored} numbers on each disk`);
  });
});

describe('An export that the server has replaced with an empty directory', () => {
  it('is reported as stale', async () => {
    await run(`create_database "INSERT INTO instances VALUES ('$instance', 'vm1', 1, 1, 0);
      INSERT INTO volumes VALUES ('${volume.replace('volume-', '')}', 'cinder@file-nfs#nfs', 'claim', 1, 0)"`);
    await run('exportfs -au; create_export $disks 42436; create_export $volumes 42407; export_all');
    await expectChecksToReport('stale');
  });

  it('is refused by new Pods', async () => {
    for (const name of [...checks, 'nova-libvirt']) await run(`delete_pod ${name}; create_pod ${name}`);
    await expectChecksToReport('empty');
    await expectReport('nova-libvirt', '.openstack-owner');
    expect(await run('find $disks $volumes -mindepth 1')).toBe('');
  });
});
