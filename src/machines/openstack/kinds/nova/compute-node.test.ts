import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { V1PodSpec } from '@kubernetes/client-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  buildLiveObject,
  readyMariaDbWithStatus,
  ownershipAnnotationsFor,
  createRenderContext,
  privilegedNamespace,
} from '../../../../../test/support/render-context.ts';
import { ShellScriptRunner } from '../../../../../test/support/shell.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import type { ResourceObservation } from '../../../engine/managed-resource.ts';
import type { SecretTemplate } from '../../../engine/secret-template.ts';
import { nova } from './index.ts';
import { prepareNodeScript } from './libvirt.ts';
import { verifySharedDisksScript } from './shared-disks.ts';

function observeResource(
  id: string,
  spec: object,
  objects: readonly KubeObject[] = [],
  checkpoint: object = {},
): ResourceObservation {
  const resource = nova.managedResources.find((candidate) => candidate.id === id);
  if (resource === undefined) throw new Error(`no managed resource ${id}`);
  return resource.observe(
    createRenderContext<unknown>({
      kind: 'Nova',
      spec: nova.declaration.spec.parse(spec),
      objects: [privilegedNamespace, ...objects],
      checkpoint,
      dependencies: { database: readyMariaDbWithStatus({ dataID: 'd1' }), identity: readyMariaDbWithStatus({}) },
      settings: { allowPrivileged: true },
    }),
  );
}

function renderPodSpec(spec: object, id = 'compute-node'): V1PodSpec {
  const { action } = observeResource(id, spec);
  if (action?.verb !== 'create') throw new Error('not created');
  return (action.object['spec'] as { template: { spec: V1PodSpec } }).template.spec;
}

function computePodOn(nodeName: string, ready = true, metadata: object = {}): KubeObject {
  const labels = {
    'app.kubernetes.io/name': 'nova',
    'app.kubernetes.io/instance': 'a',
    'app.kubernetes.io/component': 'compute-node',
  };
  const containerStatuses = [{ name: 'nova-compute', ready }];
  return buildLiveObject(Builtin.Pod, `a-compute-${nodeName}`, {
    metadata: { labels, ...metadata },
    nodeName,
    status: { containerStatuses },
  });
}

/** Renders Nova's configuration and returns a function that reads one file by name. Secret references are omitted. */
function renderConfig(virtType: string): (name: string) => string {
  const secrets = ['db-password', 'service-password', 'app-credential', 'node-user', 'broker-user'].map((name) =>
    buildLiveObject(Builtin.Secret, `a-${name}`, {
      digests: { password: 'd', 'cache-key': 'd', 'service-password': 'd', 'compute-password': 'd' },
    }),
  );
  const annotations = ownershipAnnotationsFor(Builtin.Secret, 'mariadb-metadata-secret', 'Neutron/mariadb');
  const metadataSecret = buildLiveObject(Builtin.Secret, 'mariadb-metadata-secret', {
    metadata: { annotations },
    digests: { secret: 'd' },
  });
  const { action } = observeResource('config', { virtType }, [...secrets, metadataSecret]);
  if (action?.verb !== 'create') throw new Error('not written');
  return (name) => ((action.files?.[name] ?? []) as SecretTemplate).filter((part) => typeof part === 'string').join('');
}

describe('libvirt compute node', () => {
  it.each([
    { id: 'compute-node', privileged: { 'nova-compute': true } },
    { id: 'libvirt', privileged: { 'nova-libvirt': true, 'nova-ssh': undefined } },
  ])('runs the $id Pod in the host namespaces of each compute node', ({ id, privileged }) => {
    const pod = renderPodSpec({ virtType: 'kvm' }, id);
    expect(pod).toMatchObject({ hostNetwork: true, hostPID: true, hostIPC: true });
    expect(pod.nodeSelector).toEqual({ 'openstack.k8s.io/compute': 'ns.a' });
    expect(pod.containers.map(({ name, securityContext }) => [name, securityContext?.privileged])).toEqual(
      Object.entries(privileged),
    );
  });

  it.each([
    { release: '2026.1', sleep: '30' },
    { release: '2026.2', sleep: undefined },
  ])('gives Nova $release its full shutdown timeout of 180 seconds', ({ release, sleep }) => {
    const pod = renderPodSpec({ virtType: 'kvm', release });
    expect(pod.terminationGracePeriodSeconds).toBeGreaterThan(180);
    const variable = pod.containers[0]?.env?.find(({ name }) => name === 'OS_DEFAULT__MANAGER_SHUTDOWN_TIMEOUT');
    expect(variable?.value).toBe(sleep);
  });

  it('uses the node name as its host name and stores its state on the node', () => {
    const [compute] = renderPodSpec({ virtType: 'kvm' }).containers;
    const env = Object.fromEntries(
      (compute?.env ?? []).map(({ name, valueFrom }) => [name, valueFrom?.fieldRef?.fieldPath]),
    );
    expect(env).toMatchObject({ OS_DEFAULT__HOST: 'spec.nodeName', OS_DEFAULT__MY_IP: 'status.hostIP' });
    expect(compute?.volumeMounts).toContainEqual({
      name: 'var-lib-nova',
      mountPath: '/var/lib/nova',
      mountPropagation: 'Bidirectional',
    });
  });

  it('makes the launcher reserve memory for the node', () => {
    const [compute] = renderPodSpec({ virtType: 'kvm' }).containers;
    expect(compute?.env).toContainEqual({ name: 'RESERVE_HOST_MEMORY', value: 'true' });
  });

  it('creates the instances directory, owned by nova, in an init container', () => {
    const [instances] = renderPodSpec({ virtType: 'kvm' }).initContainers ?? [];
    expect(instances?.command?.at(-1)).toContain(
      '\ninstall -d -o nova -g nova /var/lib/nova /var/lib/nova/instances\n',
    );
    // The init container does not need mount propagation, which only privileged containers may use.
    expect(instances?.volumeMounts).toContainEqual({ name: 'var-lib-nova', mountPath: '/var/lib/nova' });
  });

  it('mounts no file that contains a database password', () => {
    const keys = renderPodSpec({ virtType: 'kvm' }).volumes?.flatMap(({ secret }) => secret?.items ?? []);
    expect(keys?.map(({ key }) => key)).toEqual(['nova-compute-python.json', 'nova-compute.conf', 'ssh_config']);
  });

  it.each(['kvm', 'qemu'])('configures virtType %s, and accepts migrations only over TLS', (virtType) => {
    const text = renderConfig(virtType);
    expect(text('nova-compute.conf')).toContain('compute_driver = libvirt.LibvirtDriver\n');
    expect(text('nova-compute.conf')).toContain(`virt_type = ${virtType}\n`);
    expect(text('libvirtd.conf')).toContain('listen_tcp = 0\n');
    expect(text('qemu.conf')).toContain('migrate_tls_force = 1\nmigrate_tls_x509_verify = 1\n');
    expect(text('nova-compute.conf')).toContain('live_migration_inbound_addr = $my_ip\n');
  });

  it.each(['kvm', 'qemu', 'fake'])(
    'has no database credentials with virtType %s, so a VM escape cannot reach the database',
    (virtType) => {
      expect(renderConfig(virtType)('nova-compute.conf')).not.toMatch(/database\]|mysql/);
      expect(renderConfig(virtType)('nova.conf')).toMatch(/^\[database\]\nconnection = mysql/m);
    },
  );

  it('does not run with the fake driver, and fake computes do not run with libvirt', () => {
    expect(observeResource('compute-node', { virtType: 'fake' })).toMatchObject({
      completed: true,
      reason: 'NotNeeded',
    });
    expect(observeResource('compute', { virtType: 'kvm' })).toMatchObject({ completed: true, reason: 'NotNeeded' });
  });
});

describe('host discovery Job', () => {
  const cell = '0c9d4f0e-6f0f-4a55-9d3c-5b2f3f6f1a77';
  const cellCheckpoint = { jobOutputs: { 'cell-setup': JSON.stringify({ uuid: cell }) } };
  /** The checkpoint of a Nova whose compute DaemonSet has fully rolled out. */
  const rolledOutCheckpoint = {
    ...cellCheckpoint,
    completed: { 'compute-node': renderPodSpec({}).containers[0]?.image },
  };
  const computeDaemonSet = (): KubeObject => {
    const { action } = observeResource('compute-node', {});
    if (action?.verb !== 'create') throw new Error('not created');
    return buildLiveObject(Builtin.DaemonSet, 'a-compute', action.object as unknown as Record<string, unknown>);
  };

  it('covers only the nodes whose compute Pod is ready', () => {
    const pods = [
      computePodOn('two'),
      computePodOn('one'),
      computePodOn('ill', false),
      computePodOn('going', true, { deletionTimestamp: 'now', labels: computePodOn('x').metadata.labels }),
    ];
    const { jobInputs } = observeResource('discover-hosts', {}, [computeDaemonSet(), ...pods], rolledOutCheckpoint);
    expect(JSON.parse(jobInputs ?? '{}')).toEqual({ cell, hosts: 'one,two' });
  });

  it('does not run again when hosts are removed', () => {
    const jobs = { 'discover-hosts': { cell, hosts: 'one,two' } };
    for (const pods of [[computePodOn('one')], []]) {
      expect(
        observeResource('discover-hosts', {}, [computeDaemonSet(), ...pods], { ...rolledOutCheckpoint, jobs }),
      ).toMatchObject({
        health: 'ready',
        reason: 'Succeeded',
      });
    }
  });

  it('is not needed if no compute host has ever existed', () => {
    expect(observeResource('discover-hosts', {}, [computeDaemonSet()], rolledOutCheckpoint)).toMatchObject({
      completed: true,
      reason: 'NotNeeded',
    });
  });
});

describe('the libvirt Pod', () => {
  it('lets sshd accept logins on a runtime that does not grant SYS_CHROOT', () => {
    const ssh = renderPodSpec({ virtType: 'kvm' }, 'libvirt').containers.find(({ name }) => name === 'nova-ssh');
    expect(ssh?.securityContext?.capabilities?.add).toContain('SYS_CHROOT');
  });

  it('keeps the secrets of libvirt in the memory of the node', () => {
    const { containers, volumes } = renderPodSpec({ virtType: 'kvm' }, 'libvirt');
    const mount = containers[0]?.volumeMounts?.find(({ mountPath }) => mountPath === '/etc/libvirt/secrets');
    expect(volumes?.find(({ name }) => name === mount?.name)?.hostPath?.path).toMatch(/^\/run\//);
  });

  it('lets QEMU open /dev/kvm if the group of the device is unknown in the image', () => {
    const source = readFileSync(new URL('scripts/run_libvirt.sh', import.meta.url), 'utf8');
    const script = source.match(/^grant_kvm_access(\(\) \{.*?^\})?$/gms)?.join('\n') ?? '';
    const shell = new ShellScriptRunner({ stat: 'echo 993', getent: 'exit 2', groupadd: '', usermod: '' });
    shell.write('kvm', '');
    expect(shell.run(script, { '/dev/kvm': 'kvm' }).status).toBe(0);
    expect(shell.calls().slice(-2)).toEqual(['groupadd --gid 993 host-kvm', 'usermod --append --groups 993 nova']);
    shell.dispose();
  });
});

describe('host state', () => {
  it.each(['libvirt', 'compute-node'])('of the %s Pod is under /var/lib and /run', (id) => {
    const { containers, initContainers = [], volumes } = renderPodSpec({ virtType: 'kvm' }, id);
    const writablePaths = [...containers, ...initContainers]
      .flatMap(({ volumeMounts = [] }) => volumeMounts.filter(({ readOnly }) => readOnly !== true))
      .flatMap((mount) => volumes?.find(({ name }) => name === mount.name)?.hostPath?.path ?? []);
    expect(writablePaths).toContain('/var/lib/nova');
    expect(writablePaths.filter((path) => !/^\/(var\/lib|run|dev|sys)(\/|$)/.test(path))).toEqual([]);
  });
});

describe('a node that gets the compute label', () => {
  const markerPath = 'nova/.openstack-cloud';
  // Version 0.2.0 wrote the same marker.
  const [own, other] = [{ [markerPath]: 'a/nova\n' }, { [markerPath]: 'b/nova\n' }];
  const disk = { 'nova/instances/7d2c4a0e-5a3b-4f7e-9a51-0d0f3c1b2a44/disk': '' };
  const socket = (name: string) => ({
    'proc/net/unix': `0: 00000002 00000000 00010000 0001 01 1 /run/libvirt/${name}`,
  });
  const ownDaemon = { ...socket('libvirt-sock'), 'run/libvirtd.pid': '5', 'proc/5/comm': 'libvirtd' };
  const guestState = (directory: string) => ({
    'run/qemu/vm.xml': `  <monitor path='${directory}/monitor.sock' type='unix'/>`,
    'run/qemu/vm.pid': '7',
  });
  const guest = (directory = '/tmp') => ({ ...guestState(directory), 'proc/7/comm': 'qemu-kvm' });

  function prepare(files: Record<string, string>) {
    const shell = new ShellScriptRunner({ install: '' });
    onTestFinished(() => shell.dispose());
    for (const [path, text] of Object.entries({ 'nova/compute_id': 'id', 'proc/net/unix': '', ...files })) {
      mkdirSync(dirname(shell.path(path)), { recursive: true });
      writeFileSync(shell.path(path), text);
    }
    const paths = { '/var/lib/nova': 'nova', '/run/libvirt': 'run', '/proc': 'proc' };
    const result = shell.run(prepareNodeScript, paths, { CLOUD: 'a/nova' });
    return { ...result, hasId: existsSync(shell.path('nova/compute_id')), marker: shell.read(markerPath) };
  }

  it.each<[string, Record<string, string>, string]>([
    ['the disks of another cloud', { ...other, ...disk }, 'b/nova'],
    ['disks and no marker', disk, 'unknown'],
    ['a guest and no marker', guest(), 'unknown'],
    ['a guest whose state is in a container volume', { ...own, ...guest('/missing') }, 'vm'],
    ['another libvirtd', { ...own, ...socket('libvirt-sock') }, 'daemon'],
    ['virtqemud', socket('virtqemud-sock'), 'daemon'],
  ])('is refused and left unchanged if it has %s', (_, files, cause) => {
    const stdout = expect.stringContaining(cause) as string;
    expect(prepare(files)).toEqual({ status: 1, stdout, hasId: true, marker: files[markerPath] ?? '' });
  });

  it('keeps its guests and its ID in a recreated or restored cloud', () => {
    expect(prepare({ ...own, ...disk, ...ownDaemon, ...guest() })).toMatchObject({ status: 0, hasId: true });
  });

  it.each([other, guestState('/missing')])(
    'joins without the ID of its previous cloud if it has no instances',
    (files) => {
      expect(prepare(files)).toMatchObject({ status: 0, hasId: false, marker: 'a/nova\n' });
    },
  );
});

describe('instance disks on a shared volume', () => {
  it.each(['libvirt', 'compute-node'])('are checked, and then mounted in each container of the %s Pod', (id) => {
    const { containers, initContainers = [], volumes = [] } = renderPodSpec({ storage: { size: '1Ti' } }, id);
    const name = 'a-instances';
    expect(volumes.filter((each) => each.persistentVolumeClaim)).toEqual([
      { name, persistentVolumeClaim: { claimName: name } },
    ]);
    expect(initContainers.map((each) => each.name)).toContain('shared-disks');
    for (const { volumeMounts = [] } of containers) {
      expect(volumeMounts).toContainEqual({ name, mountPath: '/var/lib/nova/instances' });
      expect(volumeMounts.map(({ mountPropagation }) => mountPropagation)).not.toContain('Bidirectional');
    }
  });

  const safe = 'rw,vers=4.2,hard,proto=tcp,lookupcache=none,local_lock=none';

  it.each([
    { options: safe, refusal: '' },
    { type: 'ceph', options: 'rw', refusal: '' },
    { options: safe.replace('hard', 'soft'), refusal: 'option hard' },
    { options: safe.replace('local_lock=none', 'local_lock=all'), refusal: 'option local_lock=none' },
    { options: safe.replace('lookupcache=none', 'lookupcache=pos'), refusal: 'option lookupcache=none' },
    { options: safe, owner: 'other', refusal: '.openstack-owner' },
    { options: safe, owner: null, refusal: '.openstack-owner' },
    { options: safe, local: '7d2c4a0e-5a3b-4f7e-9a51-0d0f3c1b2a44', refusal: 'would hide' },
  ])('are refused by a node only if that is unsafe: %o', (row) => {
    const { type = 'nfs4', options, owner = 'own', local = '_base', refusal } = row;
    const node = new ShellScriptRunner({});
    onTestFinished(() => node.dispose());
    for (const path of ['shared', `nova/instances/${local}`]) mkdirSync(node.path(path), { recursive: true });
    if (owner !== null) node.write('shared/.openstack-owner', owner);
    node.write('mounts', 'other:/ /other nfs4 soft 0 0', `server:/ ${node.path('shared')} ${type} ${options} 0 0`);
    const paths = { '/mnt/instances': 'shared', '/var/lib/nova': 'nova', '/proc/mounts': 'mounts' };
    expect(node.run(verifySharedDisksScript, paths, { INSTALLATION: 'own' })).toEqual({
      status: refusal === '' ? 0 : 1,
      stdout: expect.stringContaining(refusal) as string,
    });
  });
});
