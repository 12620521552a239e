// @module-tag data-safety
/** Instances in QEMU whose disks and volumes are in a real Ceph cluster. */
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { isInNightlySample } from '../../support/tier.ts';
import { RealCeph } from '../../support/real-ceph.ts';
import {
  api,
  cloudName,
  computeNodes,
  connectHostToExternalNetwork,
  controlPlane,
  deleteInstance,
  namespace,
  openstack,
  tempestGuestFlags,
} from '../guest/cloud.ts';
import { dumpClusterState } from '../support/dump.ts';
import { waitForReadyReason } from '../support/ceph.ts';
import { listUnreadyResources } from '../support/readiness.ts';
import { runOnHypervisor, waitForMigrationCertificates } from '../guest/libvirt.ts';
import { kubectl, kubectlTimeoutFlag, listObjects, waitFor } from '../support/kubectl.ts';
import { runTempest } from '../support/tempest.ts';
import {
  bootGuest,
  create,
  ensureCephCloud,
  getServer,
  liveMigrate,
  readChecksum,
  readVolume,
  waitForStatus,
  withVolume,
  writeVolume,
  type Guest,
} from './guest-cloud.ts';

/** Calls Cinder as a periodic task of nova-compute does. Prints the volume's status and its number of attachments. */
const backgroundCalls = `import sys
from nova import config, context, objects
objects.register_all()
from nova.volume import cinder
config.parse_args(['nova'], configure_db=False, init_rpc=False)
api, task, (volume, server) = cinder.API(), context.get_admin_context(), sys.argv[1:]
attachment = api.attachment_create(task, volume, server)['id']
api.attachment_get(task, attachment)
api.attachment_delete(task, attachment)
found = api.get(task, volume)
print(found['status'], len(found['attachments']))`;

let ceph: RealCeph;
let imageId: string;

beforeAll(async () => {
  await ensureCephCloud();
  ceph = new RealCeph();
  imageId = (await api<{ images: { id: string }[] }>('image', 'GET', '/images?name=guest')).images[0]?.id ?? '';
});
beforeEach(({ onTestFailed }) => onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000));

function parentOf(rbdImage: string): string {
  const { parent } = JSON.parse(ceph.run('rbd', 'info', '--format=json', rbdImage)) as {
    parent?: { pool: string; image: string };
  };
  return `${parent?.pool}/${parent?.image}`;
}

/** Takes a snapshot as a project member, checks its contents and deletes it. */
async function takeSnapshot(guest: Guest): Promise<{ wasSuspended: boolean }> {
  const marker = await guest.run('tee /disk/marker </proc/sys/kernel/random/uuid; sync');
  // To suspend an instance, libvirt ends its QEMU process. The resumed domain has a new ID.
  const readDomainId = () => runOnHypervisor(computeNodes[0], `virsh domid ${guest.id}`);
  const domainId = await readDomainId();
  await openstack(
    `password=Aa1-$(cat /proc/sys/kernel/random/uuid)
     openstack user create --password $password user-${marker}; openstack role add --user user-${marker} --project admin member
     OS_USERNAME=user-${marker} OS_PASSWORD=$password openstack server image create --name ${marker} ${guest.id}`,
  );
  const findImage = async () => {
    type Images = { images: { id: string; checksum: string | null; os_glance_import_task?: string }[] };
    const [image] = (await api<Images>('image', 'GET', `/images?name=${marker}`)).images;
    expect(image, 'Nova deletes the image of a failed snapshot').toBeDefined();
    const isIdle = (await getServer(guest.id))['OS-EXT-STS:task_state'] === null;
    return isIdle && typeof image?.checksum === 'string' && image.os_glance_import_task === undefined && image;
  };
  const { id, checksum } = await waitFor('the snapshot to have a checksum', 240, findImage, 2000);
  expect(ceph.checksumOf('images', id)).toContain(checksum);
  expect(ceph.read('images', id, 2 ** 23).includes(marker)).toBe(true);
  await api('image', 'DELETE', `/images/${id}`);
  expect(ceph.listImages('images')).not.toContain(id);
  const wasSuspended = (await readDomainId()) !== domainId;
  if (wasSuspended) await reopenPort(guest);
  expect(await guest.run('cat /disk/marker')).toBe(marker);
  return { wasSuspended };
}

/** A resumed domain has a new tap device with the old name. The userspace datapath keeps reading the deleted device. */
function reopenPort({ portId }: Guest): Promise<string> {
  return runOnHypervisor(
    computeNodes[0],
    `tap=tap${portId.slice(0, 11)}; ids=$(ovs-vsctl get Interface $tap external_ids)
     ovs-vsctl del-port $tap; ovs-vsctl add-port br-int $tap -- set Interface $tap "external_ids=$ids"`,
  );
}

describe('A compute node', () => {
  const runIn = async (component: string, container: string, script: string) => {
    const [pod] = await listObjects(namespace, 'pods', '-l', `app.kubernetes.io/component=${component}`);
    return kubectl(['exec', '-n', namespace, pod?.metadata.name ?? '', '-c', container, '--', 'sh', '-ec', script]);
  };
  const runInCompute = (script: string) => runIn('compute-node', 'nova-compute', script);

  it('has a Keystone user without the role admin', async () => {
    const name = (await runInCompute("sed -n 's/^username = //p' /etc/nova/nova.conf | sort -u")).trim();
    type Assignments = { role_assignments: Record<'user' | 'role', { name: string }>[] };
    const all = await api<Assignments>('identity', 'GET', '/role_assignments?effective&include_names');
    const roles = all.role_assignments.filter(({ user }) => user.name === name).map(({ role }) => role.name);
    expect(roles.toSorted()).toEqual(['compute-node', 'service']);
  });

  it("has a certificate that only OVN's southbound database accepts", async () => {
    const archive = await runIn(
      'controller',
      'ovn-controller',
      'tar -chC /etc/ovn-chassis tls.key tls.crt -C /etc/ovn ca.crt | base64',
    );
    // Connect from the database's own Pod, so that no NetworkPolicy can cause the rejection.
    const connect = (id: string, port: number) => {
      const script = `cd $(mktemp -d); base64 -d | tar -x; ovsdb-client -p tls.key -c tls.crt -C ca.crt list-dbs ssl:127.0.0.1:${port}`;
      return kubectl(['exec', '-i', '-n', namespace, `${cloudName}-ovn-${id}-0`, '--', 'sh', '-ec', script], archive);
    };
    expect(await connect('sb-db', 6642)).toContain('OVN_Southbound');
    await expect(connect('nb-db', 6641)).rejects.toThrow(/unknown ca|Connection reset|Broken pipe/);
  });

  it('can copy disks through SSH, and cannot run other commands', async () => {
    await waitForMigrationCertificates();
    const [host, directory] = ['$OS_DEFAULT__MY_IP', '/var/lib/nova/instances/copy'];
    const copy = `cd /tmp; echo data >sent; ssh ${host} mkdir -p ${directory}; scp -O -C -r sent ${host}:${directory}/disk
      scp -O -r ${host}:${directory}/disk received; ssh ${host} rm -rf ${directory}; cat received`;
    expect((await runInCompute(copy)).trim()).toBe('data');
    await expect(runInCompute(`ssh ${host} id`)).rejects.toThrow('only copies instance disks');
    await expect(runInCompute(`scp ${host}:/etc/passwd /tmp`)).rejects.toThrow();
  });

  it("confirms a cold migration with its own credential, and updates another project's attachments", async () => {
    const guest = await bootGuest('cold');
    const volumeId = await create('volume', { size: 1 });
    await withVolume(guest, volumeId, async () => {
      const checksum = await writeVolume(guest);
      await api('compute', 'POST', `/servers/${guest.id}/action`, { migrate: null });
      const isConfirmed = async () => {
        const server = await getServer(guest.id);
        expect(server['status']).not.toBe('ERROR');
        return server['status'] === 'ACTIVE' && server['OS-EXT-SRV-ATTR:host'] === computeNodes[1];
      };
      await waitFor('the confirmation of the migration', 300, isConfirmed, 2000);
      expect(await guest.run(readChecksum)).toBe(checksum);
      expect(JSON.stringify((await getServer(guest.id))['addresses'])).toContain('floating');
      expect(await runInCompute(`python3 - ${volumeId} ${guest.id} <<'END'\n${backgroundCalls}\nEND`)).toContain(
        'in-use 1',
      );
    });
    await deleteInstance(guest);
  });
});

describe('An instance on Ceph', () => {
  it('boots from a clone of the image, and keeps its disk and its volume during a live migration', async () => {
    const guest = await bootGuest('migrating');
    expect(parentOf(`vms/${guest.id}_disk`)).toBe(`images/${imageId}`);
    await withVolume(guest, await create('volume', { size: 1 }), async () => {
      const checksum = await writeVolume(guest);
      const bootId = await guest.run('tee /disk/marker </proc/sys/kernel/random/boot_id');
      await liveMigrate(guest.id);
      expect(await guest.run(readChecksum)).toBe(checksum);
      expect(await guest.run('cat /disk/marker /proc/sys/kernel/random/boot_id')).toBe(`${bootId}\n${bootId}`);
    });
    await deleteInstance(guest);
    expect(ceph.listImages('vms')).not.toContain(`${guest.id}_disk`);
  });

  it('reads equal contents from a volume, its snapshot and its restored backup, also after cinder-volume has moved', async () => {
    const guest = await bootGuest('volumes');
    const volume = await create('volume', { size: 1 });
    const checksum = await withVolume(guest, volume, () => writeVolume(guest));
    const snapshot = await create('snapshot', { volume_id: volume });
    const backup = await create('backup', { volume_id: volume });

    const selector = ['-l', 'app.kubernetes.io/name=cinder,app.kubernetes.io/component=volume-rbd-ceph'];
    const getNode = async () =>
      ((await listObjects(namespace, 'pods', ...selector))[0]?.['spec'] as { nodeName: string } | undefined)?.nodeName;
    const oldNode = (await getNode()) ?? '';
    await kubectl(['cordon', oldNode]);
    await kubectl(['delete', 'pod', '-n', namespace, ...selector]);
    await kubectl(['wait', '-n', namespace, 'pod', ...selector, '--for=condition=Ready', kubectlTimeoutFlag(120)]);
    await kubectl(['uncordon', oldNode]);
    expect(await getNode()).not.toBe(oldNode);

    const restored = await create('volume', { size: 1 });
    await api('volume', 'POST', `/backups/${backup}/restore`, { restore: { volume_id: restored } });
    await waitForStatus('volume', restored);
    for (const id of [volume, await create('volume', { snapshot_id: snapshot }), restored])
      expect(await readVolume(guest, id), id).toBe(checksum);
    await deleteInstance(guest);
  });

  it('boots from a volume, whose data outlives the instance', async () => {
    const volume = await create('volume', { size: 1, imageRef: imageId });
    expect(parentOf(`volumes/volume-${volume}`)).toBe(`images/${imageId}`);
    const first = await bootGuest('first', volume);
    await first.run(`echo ${first.id} >/disk/marker; sync`);
    await deleteInstance(first);
    await waitForStatus('volume', volume);
    const second = await bootGuest('second', volume);
    expect(await second.run('cat /disk/marker')).toBe(first.id);
    await deleteInstance(second);
  });

  it("clones a tenant's private image, and converts its qcow2 image", async () => {
    const output = await openstack(
      `cd /tmp; head -c 1048576 /dev/urandom >raw; qemu-img convert -O qcow2 raw qcow2
       tenant=tenant-$RANDOM; openstack project create $tenant >/dev/null
       openstack role add --user admin --project $tenant member; export OS_PROJECT_NAME=$tenant
       for format in raw qcow2; do
         image=$(openstack image create --private --disk-format $format --file $format $format -f value -c id)
         echo $image $(openstack volume create --size 1 --image $image $format -f value -c id)
       done`,
    );
    const [image, clone = '', , converted = ''] = output.split(/\s+/);
    for (const id of [clone, converted]) await waitForStatus('volume', id);
    expect(parentOf(`volumes/volume-${clone}`)).toBe(`images/${image}`);
    // The clone must keep its contents after its image is deleted.
    await api('image', 'DELETE', `/images/${image}`);
    const guest = await bootGuest('reader');
    expect(await readVolume(guest, converted)).toBe(await readVolume(guest, clone));
    await deleteInstance(guest);
  });

  it("is suspended by a member's snapshot only while the control plane warns about it", async () => {
    const guest = await bootGuest('snapshots');
    const warning = 'jsonpath={.status.conditions[?(@.type=="DirectSnapshotsConfigured")].reason}';
    const readWarning = () => kubectl(['get', '-n', namespace, controlPlane, '-o', warning]);
    const setPool = (snapshotPool: string | null) => {
      const patch = JSON.stringify({ spec: { nova: { rbd: { snapshotPool } } } });
      return kubectl(['patch', '-n', namespace, controlPlane, '--type=merge', '-p', patch]);
    };
    const grant = (profile: string) =>
      ceph.setCapabilities('nova', `profile rbd pool=vms, profile ${profile} pool=images`);
    const waitUntilSettled = () =>
      waitFor('the cloud to settle', 240, async () => (await listUnreadyResources(namespace)).length === 0, 3000);

    expect(await readWarning()).toBe('SnapshotsSuspendInstances');
    expect(await takeSnapshot(guest)).toEqual({ wasSuspended: true });

    onTestFinished(async () => {
      await setPool(null);
      await waitUntilSettled();
      grant('rbd-read-only');
    }, 600_000);
    await setPool('images');
    expect(await waitForReadyReason(namespace, `nova/${cloudName}-nova`, 'CephPermissionDenied')).toContain(
      'pool=images',
    );
    grant('rbd');
    await waitUntilSettled();
    expect(await readWarning()).toBe('');
    expect(await takeSnapshot(guest)).toEqual({ wasSuspended: false });
    await deleteInstance(guest);
  }, 1_200_000);

  // The first four tests complete the interoperability guideline, whose other tests pass with the fake driver.
  it.runIf(isInNightlySample('Tempest on Ceph'))(
    'passes the Tempest tests of instance snapshots and of images that have clones',
    async () => {
      await connectHostToExternalNetwork();
      const filter = [
        'ImagesOneServerTestJSON.test_create_(delete_image|image_specify_multibyte)',
        'ServersTestJSON.test_(host_name_is_same_as_server_name|verify_created_server_vcpus)',
        'ImageDependencyTests',
      ].join('|');
      const results = await runTempest(namespace, 'api', '--filter', filter, '--rbd-disks', ...tempestGuestFlags);
      expect(results).toMatchObject({ failed: [], skipped: [], excluded: [] });
    },
  );
});
