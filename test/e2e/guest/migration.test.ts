// @module-tag data-safety
import { execFileSync, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { createInterface } from 'node:readline';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { isInNightlySample } from '../../support/tier.ts';
import { dumpClusterState } from '../support/dump.ts';
import { getObject, kubectl, kubectlTimeoutFlag, listObjects, waitFor, runPluginIn } from '../support/kubectl.ts';
import { listUnreadyResources } from '../support/readiness.ts';
import { additionalTestedReleases } from '../support/releases.ts';
import {
  addFloatingIP,
  api,
  bootInstance,
  cloudName,
  computeNodes,
  consoleLog,
  deleteInstance,
  ensureCloud,
  find,
  guestExec,
  namespace,
  outside,
  outsideCommand,
  patchSpec,
  powerOn,
} from './cloud.ts';
import {
  certificateNames,
  listLibvirtPods,
  readMigrationCertificate,
  runInLibvirtPod,
  runOnHypervisor,
  waitForMigrationCertificates,
} from './libvirt.ts';
import { recordBackupArgs } from '../../support/upgrade-backup.ts';

interface Guest {
  readonly id: string;
  readonly portId: string;
  readonly floatingIP: string;
}

interface Server {
  readonly status: string;
  readonly flavor: { readonly ram: number };
  readonly 'OS-EXT-SRV-ATTR:host': string;
  readonly 'OS-EXT-STS:task_state': string | null;
}

const nova = `nova/${cloudName}-nova`;
const liveMigration = { 'os-migrateLive': { host: null, block_migration: 'auto' } };

const getServer = async ({ id }: Guest) => (await api<{ server: Server }>('compute', 'GET', `/servers/${id}`)).server;
const hostOf = async (guest: Guest) => (await getServer(guest))['OS-EXT-SRV-ATTR:host'];
const otherNode = (node: string): string => computeNodes.find((other) => other !== node) ?? '';
const readNova = (path: string) => kubectl(['get', '-n', namespace, nova, '-o', `jsonpath={${path}}`]);
const waitForMaintenanceState = (state: string) =>
  waitFor(state, 180, async () => (await readNova('.status.machine.value.NodeMaintenance')) === state, 1000);
const drain = (node: string) =>
  kubectl(['drain', node, '--ignore-daemonsets', '--delete-emptydir-data', kubectlTimeoutFlag(400)]);

async function getService(host: string) {
  type Services = { services: { id: string; status: string; state: string; disabled_reason: string | null }[] };
  return (await api<Services>('compute', 'GET', `/os-services?binary=nova-compute&host=${host}`)).services[0]!;
}

async function waitForStatus(guest: Guest, status: string): Promise<void> {
  const hasStatus = async () => {
    const server = await getServer(guest);
    expect(server.status).not.toBe('ERROR');
    return server.status === status && server['OS-EXT-STS:task_state'] === null;
  };
  await waitFor(`instance ${guest.id} to be ${status}`, 240, hasStatus, 2000);
}

async function runAction(guest: Guest, action: object, status = 'ACTIVE'): Promise<void> {
  await api('compute', 'POST', `/servers/${guest.id}/action`, action);
  await waitForStatus(guest, status);
}

/** Runs a command in a guest as soon as the guest is reachable. */
async function run({ floatingIP }: Guest, command: string): Promise<string> {
  const attempt = () => guestExec(floatingIP, `${command}; echo`).catch(() => undefined);
  return (await waitFor(`${floatingIP} to run '${command}'`, 180, attempt, 1000)).trim();
}

/** Asserts that the guests keep running during `change`: the boot ID stays the same, and the uptime increases. */
async function expectNoReboot(guests: readonly Guest[], change: () => Promise<unknown>): Promise<void> {
  const read = (guest: Guest) => run(guest, 'echo $(cat /proc/sys/kernel/random/boot_id /proc/uptime)');
  const readAll = async () => (await Promise.all(guests.map(read))).map((text) => text.split(' '));
  const before = await readAll();
  await change();
  for (const [index, [bootId, uptime]] of (await readAll()).entries()) {
    console.log(`uptime: ${before[index]?.[1]} s, then ${uptime} s`);
    expect(bootId).toBe(before[index]?.[0]);
    expect(Number(uptime)).toBeGreaterThan(Number(before[index]?.[1]));
  }
}

/** Sends numbered lines through one TCP connection during `change`. Returns the longest round trip in milliseconds. */
async function measureConnection({ floatingIP }: Guest, change: () => Promise<unknown>): Promise<number> {
  const echoLoop = `exec 3<>/dev/tcp/${floatingIP}/7
    for ((i = 0; ; i++)); do echo $i >&3; read -r -t 60 reply <&3; echo $reply; sleep 0.1; done`;
  const client = spawn('ip', [...outsideCommand, 'bash', '-ec', echoLoop]);
  const replies: { line: string; at: number }[] = [];
  createInterface(client.stdout).on('line', (line) => replies.push({ line, at: performance.now() }));
  const waitForReply = (count = replies.length) =>
    waitFor('a reply on the open connection', 60, () => Promise.resolve(replies.length > count));
  try {
    await waitForReply();
    await change();
    await waitForReply();
  } finally {
    client.kill();
  }
  expect(replies.map(({ line }) => line)).toEqual(replies.map((_, index) => String(index)));
  return Math.max(...replies.map(({ at }, index) => at - (replies[index - 1]?.at ?? at)));
}

/** Returns how many bytes the switch of the migration network sends to a node during `change`. */
async function countMigrationBytes(node: string, change: () => Promise<unknown>): Promise<number> {
  const port = node.replace('node', 'migrate');
  const read = async () => Number(await outside('cat "/sys/class/net/$1/statistics/tx_bytes"', port));
  const before = await read();
  await change();
  return (await read()) - before;
}

/** Returns the UID and the restart counts of each Pod of a component. */
async function listPodRuns(component: string): Promise<string[]> {
  const columns = 'custom-columns=UID:.metadata.uid,RESTARTS:.status.containerStatuses[*].restartCount';
  const selector = `app.kubernetes.io/component=${component}`;
  const table = await kubectl(['get', 'pods', '-n', namespace, '-l', selector, '--no-headers', '-o', columns]);
  return table.trim().split('\n');
}

/** Returns the sorted creation timestamps of the Pods of a comma-separated list of components. */
async function listPodCreationTimes(components: string): Promise<string[]> {
  const pods = await listObjects(namespace, 'pods', '-l', `app.kubernetes.io/component in (${components})`);
  return pods.map(({ metadata }) => metadata.creationTimestamp ?? '').toSorted();
}

/** Waits until no rollout or workflow is in progress, and Nova can schedule instances to both compute nodes. */
async function waitUntilSettled(seconds = 400): Promise<void> {
  const nodeAgents = ['pods', '-n', namespace, '-l', 'app.kubernetes.io/component in (libvirt, compute-node)'];
  const isSettled = async () => (await listUnreadyResources(namespace)).length === 0;
  await waitFor('the control plane to settle', seconds, isSettled, 5000);
  await kubectl(['wait', ...nodeAgents, '--for=condition=Ready', kubectlTimeoutFlag(seconds)]);
  // nova-compute disables itself when it loses libvirt, and reconnects only at its next periodic task.
  for (const node of computeNodes) {
    const isAvailable = async () => {
      const { status, state } = await getService(node);
      return status === 'enabled' && state === 'up';
    };
    await waitFor(`nova-compute on ${node} to be available`, 120, isAvailable, 2000);
  }
}

/** Applies a change, and waits until all Pods of a component are replaced and the control plane has settled. */
async function rollOut(component: string, change: () => Promise<unknown>, seconds = 400): Promise<void> {
  const uids = async () => (await listPodRuns(component)).map((line) => line.split(' ')[0]);
  const before = await uids();
  await change();
  const isReplaced = async () => (await uids()).filter((uid) => !before.includes(uid)).length === before.length;
  await waitFor(`the ${component} Pods to be replaced`, seconds, isReplaced, 3000);
  await waitUntilSettled(seconds);
}

/** Returns one value of a Secret of Nova. */
async function readSecret(suffix: string, key: string): Promise<string> {
  const secret = await getObject(namespace, 'secret', `${cloudName}-nova-${suffix}`);
  return atob((secret?.['data'] as Record<string, string> | undefined)?.[key] ?? '');
}

const powerOff = (node: string) => execFileSync('bash', ['cluster/node-join.sh', '--power-off', node.slice(-1)]);

describe('Instances on two compute nodes', () => {
  let first: Guest;
  let second: Guest;

  beforeAll(async () => {
    await ensureCloud();
    const boot = async (name: string) => {
      const instance = await bootInstance(name, { host: computeNodes[0] });
      return { ...instance, floatingIP: await addFloatingIP(instance) };
    };
    const guests = await Promise.all([boot('migration-1'), boot('migration-2')]);
    [first, second] = guests;
    for (const guest of guests) await run(guest, `echo ${guest.id} >/disk/file`);
    return () => Promise.all(guests.map(deleteInstance));
  }, 1_500_000);
  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000);
  });

  const expectFileOnDisk = async (guest: Guest) =>
    expect(await run(guest, 'echo 3 >/proc/sys/vm/drop_caches; cat /disk/file')).toBe(guest.id);

  async function liveMigrate(guest: Guest): Promise<void> {
    const source = await hostOf(guest);
    await runAction(guest, liveMigration);
    expect(await hostOf(guest)).toBe(otherNode(source));
  }

  it('run on nodes that have certificates from the CAs of the operator, and no CA key', async () => {
    await waitForMigrationCertificates();
    const pods = await listLibvirtPods();
    expect(pods).toHaveLength(computeNodes.length);
    for (const name of certificateNames) {
      const ca = new X509Certificate(await readSecret(`${name}-tls-ca`, 'tls.crt'));
      const caKey = (await readSecret(`${name}-tls-ca`, 'tls.key')).split('\n')[1] ?? '';
      for (const { metadata, spec } of pods) {
        expect((await readMigrationCertificate(metadata.name, name)).verify(ca.publicKey)).toBe(true);
        expect(JSON.stringify(spec)).not.toContain('-tls-ca');
        const files = await runInLibvirtPod(
          metadata.name,
          'cat /etc/nova-migration/*/* /run/nova-migration/current/*/*',
        );
        // Compare outside `expect`, so that a failure prints no key.
        expect([files.includes('PRIVATE KEY'), files.includes(caKey)]).toEqual([true, false]);
      }
    }
  });

  it('keep an open TCP connection during a live migration', async () => {
    await expectNoReboot([first], async () => {
      console.log(`longest round trip: ${Math.round(await measureConnection(first, () => liveMigrate(first)))} ms`);
    });
    await expectFileOnDisk(first);
  });

  it('send their memory over the migration network during a live migration', async () => {
    const destination = otherNode(await hostOf(first));
    // The kernel of the guest alone is larger than this.
    expect(await countMigrationBytes(destination, () => liveMigrate(first))).toBeGreaterThan(10_000_000);
  });

  it('have an ACTIVE port after a live migration, even if the source node does not report the port as down', async () => {
    const onSource = ['--field-selector', `spec.nodeName=${await hostOf(first)}`];
    const [pod] = await listObjects(namespace, 'pods', '-l', 'app.kubernetes.io/component=controller', ...onSource);
    const inPod = ['exec', '-n', namespace, pod?.metadata.name ?? '', '-c', 'ovn-controller', '--'];
    const control = (command: string) => kubectl([...inPod, 'ovn-appctl', '-t', 'ovn-controller', command]);
    const isActive = async () => (await find<{ status: string }>('port', `id=${first.portId}`)).status === 'ACTIVE';
    await control('debug/pause');
    try {
      await liveMigrate(first);
      await waitFor('the port to be ACTIVE', 60, isActive, 1000);
    } finally {
      await control('debug/resume');
    }
  });

  it('keep their disk during a cold migration, which copies it over the migration network', async () => {
    const source = await hostOf(first);
    const migrate = () => runAction(first, { migrate: null }, 'VERIFY_RESIZE');
    // An SSH session that copies no disk transfers less than 10 kB.
    expect(await countMigrationBytes(otherNode(source), migrate)).toBeGreaterThan(100_000);
    await runAction(first, { confirmResize: null });
    expect(await hostOf(first)).toBe(otherNode(source));
    await expectFileOnDisk(first);
  });

  it.each([
    { target: 'another node', ram: 160, isSameNode: false },
    { target: 'the same node', ram: 192, isSameNode: true },
  ])('keep their disk during a resize to $target', async ({ ram, isSameNode }) => {
    const source = await hostOf(first);
    const [expected, excluded] = isSameNode ? [source, otherNode(source)] : [otherNode(source), source];
    const flavor = { id: `ram-${ram}-${first.id}`, name: `ram-${ram}-${first.id}`, ram, disk: 0, vcpus: 1 };
    await api('compute', 'POST', '/flavors', { flavor });
    const service = `/os-services/${(await getService(excluded)).id}`;
    await api('compute', 'PUT', service, { status: 'disabled' });
    try {
      await runAction(first, { resize: { flavorRef: flavor.id } }, 'VERIFY_RESIZE');
    } finally {
      await api('compute', 'PUT', service, { status: 'enabled' });
    }
    await runAction(first, { confirmResize: null });
    expect(await getServer(first)).toMatchObject({ flavor: { ram }, 'OS-EXT-SRV-ATTR:host': expected });
    await expectFileOnDisk(first);
  });

  it('both leave a drained node without a reboot', async () => {
    const node = await hostOf(second);
    if ((await hostOf(first)) !== node) await liveMigrate(first);
    await expectNoReboot([first, second], async () => {
      await kubectl(['cordon', node]);
      await waitForMaintenanceState('Cordoned');
      expect([(await getService(node)).status, await hostOf(first)]).toEqual(['disabled', node]);
      console.log(await drain(node));
      expect([await hostOf(first), await hostOf(second)]).toEqual([otherNode(node), otherNode(node)]);
    });
    await kubectl(['uncordon', node]);
    await waitForMaintenanceState('Idle');
    expect((await getService(node)).status).toBe('enabled');
  });

  it('block a drain while no other node is available, and a stopped instance is moved too', async () => {
    const node = await hostOf(first);
    await runAction(second, { 'os-stop': null }, 'SHUTOFF');
    const service = `/os-services/${(await getService(otherNode(node))).id}`;
    await api('compute', 'PUT', service, { status: 'disabled', disabled_reason: 'by an administrator' });
    const drained = drain(node);
    await waitForMaintenanceState('Blocked');
    const namesInstance = async () =>
      (await readNova('.status.conditions[?(@.type=="NodesDrainable")].message')).includes(first.id);
    await waitFor('the condition to name the running instance', 60, namesInstance, 2000);
    expect(await getService(otherNode(node))).toMatchObject({ disabled_reason: 'by an administrator' });
    await api('compute', 'PUT', service, { status: 'enabled' });
    await drained;
    expect([await hostOf(first), await hostOf(second)]).toEqual([otherNode(node), otherNode(node)]);
    await kubectl(['uncordon', node]);
    await runAction(second, { 'os-start': null });
    await expectFileOnDisk(second);
    await waitForMaintenanceState('Idle');
  });

  it('survive a restart of the libvirt Pods, keep their console log, and can still migrate', async () => {
    const selector = 'app.kubernetes.io/component=libvirt';
    await expectNoReboot([first, second], async () => {
      await rollOut('libvirt', () => kubectl(['delete', 'pods', '-n', namespace, '-l', selector]));
      await run(first, 'echo after the restart >/dev/console');
      expect(await consoleLog(first.id)).toContain('after the restart');
      await liveMigrate(first);
    });
  });

  it('keep their domains, running or stopped, and their priority when the libvirt Pods are replaced', async () => {
    const node = await hostOf(second);
    if ((await hostOf(first)) !== node) await liveMigrate(first);
    await runAction(second, { 'os-stop': null }, 'SHUTOFF');
    const onNode = (script: string) => runOnHypervisor(node, script);
    const oomScore = `/proc/$(cat /run/libvirt/qemu/$(virsh domname ${first.id}).pid)/oom_score_adj`;
    await onNode('echo 2 >/sys/fs/cgroup/cpu/machine/cpu.shares');
    const pods = ['pods', '-n', namespace, '-l', 'app.kubernetes.io/component=libvirt'];
    await expectNoReboot([first], () => rollOut('libvirt', () => kubectl(['delete', ...pods])));
    expect(await onNode('virsh list --persistent --uuid')).toContain(first.id);
    expect(await onNode('virsh list --inactive --uuid')).toContain(second.id);
    expect(await onNode(`cat ${oomScore}`)).toBe('0');
    const readShares = (group: string) => onNode(`cat /sys/fs/cgroup/cpu/${group}/cpu.shares`);
    expect(await readShares('machine')).toBe(await readShares('kubepods'));
    await runAction(second, { 'os-start': null });
    await expectFileOnDisk(second);
  });

  it.runIf(isInNightlySample('migration credentials'))(
    'can migrate during and after a rotation of the migration CAs and SSH keys, which restarts no Pod',
    async () => {
      const pods = await listPodRuns('libvirt');
      const names = (await listLibvirtPods()).map(({ metadata }) => metadata.name);
      const readOnNodes = (file: string) =>
        Promise.all(names.map((pod) => runInLibvirtPod(pod, `cat /run/nova-migration/current/${file}`)));
      for (const name of certificateNames) {
        const before = await readSecret(`${name}-tls-ca`, 'tls.crt');
        await runPluginIn(namespace, 'rotate', nova, `${name}-tls-ca`);
        await waitFor(
          `a new ${name} CA`,
          60,
          async () => (await readSecret(`${name}-tls-ca`, 'tls.crt')) !== before,
          1000,
        );
      }
      // In the end, the nodes reject the original credentials. A migration then proves that they were reloaded. For the
      // SSH keys, that takes two rotations.
      for (const rotation of [1, 2]) {
        const before = await readOnNodes('ssh/known_hosts');
        await runPluginIn(namespace, 'rotate', nova, 'migration-keys');
        const isLoaded = async () => (await readOnNodes('ssh/known_hosts')).every((text) => !before.includes(text));
        await waitFor(`rotation ${rotation} of the SSH keys`, 180, isLoaded, 2000);
        await liveMigrate(first);
      }
      for (const name of certificateNames) {
        const ca = (await readSecret(`${name}-tls-ca`, 'tls.crt')).trim();
        const isOnlyCA = async () => (await readOnNodes(`${name}/ca-cert.pem`)).every((bundle) => bundle.trim() === ca);
        await waitFor(`the nodes to trust only the new ${name} CA`, 420, isOnlyCA, 5000);
      }
      await runAction(second, { migrate: null }, 'VERIFY_RESIZE');
      await runAction(second, { confirmResize: null });
      await liveMigrate(first);
      await waitUntilSettled();
      expect(await listPodRuns('libvirt')).toEqual(pods);
    },
    1_200_000,
  );

  it('keep running during a configuration change and a password rotation, which do not restart libvirt', async () => {
    const pods = await listPodRuns('libvirt');
    const value = String(600 + (Math.floor(Date.now() / 1000) % 600));
    const extraConfig = [{ file: 'nova.conf', section: 'DEFAULT', key: 'sync_power_state_interval', value }];
    await expectNoReboot([first, second], async () => {
      await rollOut('compute-node', () => patchSpec({ nova: { extraConfig } }));
      await rollOut('compute-node', () => runPluginIn(namespace, 'rotate', nova, 'node-user'));
    });
    expect(await listPodRuns('libvirt')).toEqual(pods);
  });

  it.each(additionalTestedReleases.slice(-1))(
    'keep running during an upgrade to %s, and can then migrate',
    async (release) => {
      await expectNoReboot([first, second], async () => {
        await kubectl(recordBackupArgs(namespace));
        await rollOut('libvirt', () => patchSpec({ release }), 1200);
        expect(await getObject(namespace, 'oscp', cloudName)).toMatchObject({ status: { release } });
        await liveMigrate(first);
      });
    },
    1_800_000,
  );

  it.runIf(isInNightlySample('OVN upgrade')).each(additionalTestedReleases.slice(-1))(
    'keep running during an upgrade of OVN to the images of %s, which follows the order that OVN requires',
    async (release) => {
      await kubectl(recordBackupArgs(namespace));
      await expectNoReboot([first, second], () => rollOut('northd', () => patchSpec({ ovnNetwork: { release } })));
      // OVN supports only this upgrade order: ovn-controller, the databases, and then ovn-northd.
      const stages = ['controller', 'nb-db, sb-db', 'northd'];
      const creationTimes = await Promise.all(stages.map(listPodCreationTimes));
      console.log(stages.map((stage, index) => `${stage}: ${creationTimes[index]?.join(' ')}`).join('\n'));
      expect(creationTimes.map(({ length }) => length)).toEqual([3, 2, 1]);
      expect(creationTimes.flat()).toEqual(creationTimes.flat().toSorted());
    },
    1_800_000,
  );

  it('start again after a power failure of their node', async () => {
    const node = await hostOf(first);
    const bootId = await run(first, 'cat /proc/sys/kernel/random/boot_id');
    powerOff(node);
    powerOn(node);
    expect(await run(first, 'cat /proc/sys/kernel/random/boot_id')).not.toBe(bootId);
    await expectFileOnDisk(first);
    await waitForStatus(first, 'ACTIVE');
    await waitUntilSettled();
  });

  it('are evacuated from a node that stays off, and lose their disk', async () => {
    const node = await hostOf(first);
    await expect(runPluginIn(namespace, 'evacuate', node, '--powered-off')).rejects.toThrow();
    powerOff(node);
    await kubectl(['wait', `node/${node}`, '--for=condition=Ready=Unknown', kubectlTimeoutFlag(120)]);
    const output = await runPluginIn(namespace, 'evacuate', node, '--powered-off').finally(() => powerOn(node));
    expect(output).toContain(`${first.id} ('migration-1') is ACTIVE on ${otherNode(node)}`);
    expect(await run(first, 'cat /disk/file')).toContain('No such file');
    await waitUntilSettled();
  });
});
