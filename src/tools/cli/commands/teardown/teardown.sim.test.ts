import { beforeEach, describe, expect, it } from 'vitest';
import { createTestCli } from '../../../../../test/support/cli.ts';
import {
  createReadyCluster,
  minimalControlPlane,
  isReady,
  namespace,
  createTestCluster,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { mentioning, mentions } from '../../../../../test/support/messages.ts';
import { fakeLogReader } from '../../../../../test/support/pod-log.ts';
import { ApiError } from '../../../../kube/errors.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { kinds } from '../../../../machines/index.ts';
import type { CliEnvironment } from '../../environment.ts';
import { runCli } from '../../run.ts';
import { Annotation } from '../../../../machines/openstack/operator.ts';

const resources = ['MariaDB', 'Memcached', 'Keystone'] as const;

let cloud: TestCluster;
let out: string;
let err: string;
let questions: string[];
let isConfirmed: boolean;
let cli: CliEnvironment;

beforeEach(async () => connectTo(await createTestCluster()));

function connectTo(next: TestCluster): void {
  cloud = next;
  [out, err, questions, isConfirmed] = ['', '', [], false];
  cli = createTestCli({ client: cloud.admin, clock: cloud.clock, namespace }, (text) => void (out += text), {
    prompt: (question) => {
      questions.push(question);
      return Promise.resolve(isConfirmed);
    },
    printError: (text) => void (err += text),
  });
}

/** Runs a command and advances the simulated clock until the command exits. */
async function runCommand(...args: string[]): Promise<number> {
  [out, err, questions] = ['', '', []];
  let code: number | undefined;
  const finished = runCli(args, cli).then((result) => (code = result));
  await cloud.clock.advanceUntil(() => code !== undefined, 7_200_000);
  return finished;
}

async function deployResources(policy: 'Retain' | 'Delete' = 'Retain'): Promise<void> {
  connectTo(await createReadyCluster(resources.map((kind) => [kind, kind.toLowerCase(), { deletionPolicy: policy }])));
  await cloud.start();
}

/** Returns the columns of a resource's row in the table that `teardown` prints first. */
function findPlanRow(resource: string) {
  const [, policy, deleted, retained] =
    out
      .split('\n')
      .find((line) => line.startsWith(resource))
      ?.split(/ {2,}/) ?? [];
  return { policy, deleted, retained };
}

describe('kubectl openstack teardown', () => {
  it('shows which objects are deleted and retained, and deletes nothing without confirmation', async () => {
    await deployResources();
    expect(await runCommand('teardown')).toBe(1);
    expect(questions).toEqual([mentioning(3)]);
    expect(err).toContain('--yes');
    expect(findPlanRow('Keystone/keystone')).toEqual({
      policy: 'Retain',
      deleted: expect.not.stringContaining('Secret/'),
      retained: mentioning('Secret/keystone-db-password', 'Secret/keystone-fernet-keys'),
    });
    expect(out).toMatch(/^MariaDB\/mariadb +Retain .*PersistentVolumeClaim\/data-mariadb-0/m);
    expect(resources.map((kind) => cloud.cr(kind, kind.toLowerCase())?.metadata.deletionTimestamp)).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  });

  it('deletes dependents first, then lists the retained objects and the uninstall commands', async () => {
    await deployResources();
    const deleted: string[] = [];
    cloud.world.api.store.subscribe(undefined, ({ type, object, previous }) => {
      const isTerminating = object.metadata.deletionTimestamp !== undefined;
      if (type !== 'ADDED' && isTerminating && previous?.metadata.deletionTimestamp === undefined)
        if (resources.some((kind) => kind === object.kind)) deleted.push(object.kind);
    });
    isConfirmed = true;
    expect(await runCommand('teardown')).toBe(0);
    expect(deleted).toEqual(['Keystone', expect.any(String), expect.any(String)]);
    expect(out).toMatch(/^\d\d:\d\d:\d\d +MariaDB\/mariadb /m);
    expect(out).toMatch(/^ {2}Secret\/keystone-db-password .*Keystone\/keystone$/m);
    expect(out).toMatch(/^ {2}PersistentVolumeClaim\/data-mariadb-0 .*MariaDB\/mariadb$/m);
    expect(out).not.toContain('Secret/keystone-config');
    expect(out).toMatch(/\n {2}helm uninstall .*kubectl delete -k config\/\n {2}kubectl delete -k crds\/\n/);
    // A second run does not prompt and lists the same retained objects.
    expect(await runCommand('teardown')).toBe(0);
    expect([questions, out]).toEqual([[], expect.stringContaining('Secret/keystone-db-password')]);
  });

  it('retains nothing with deletionPolicy Delete', async () => {
    await deployResources('Delete');
    expect(await runCommand('teardown', '--yes')).toBe(0);
    expect(questions).toEqual([]);
    expect(findPlanRow('Keystone/keystone')).toEqual({
      policy: 'Delete',
      deleted: expect.stringContaining('Secret/keystone-db-password'),
      retained: expect.not.stringContaining('/'),
    });
    expect(findPlanRow('Keystone/keystone').deleted).toContain('databases');
    expect(findPlanRow('Memcached/memcached').deleted).not.toContain('databases');
    expect(out).not.toMatch(/^ +(Secret|PersistentVolumeClaim)\//m);
  });

  it('deletes a control plane as a unit, after the standalone resources that depend on it', async () => {
    connectTo(await createReadyCluster([minimalControlPlane]));
    await cloud.start();
    await cloud.apply('Keystone', 'second', { mariadbRef: 'cloud-mariadb', memcachedRef: 'cloud-memcached' });
    expect(await cloud.clock.advanceUntil(() => isReady(cloud.cr('Keystone', 'second')), 3_600_000)).toBe(true);
    const order: string[] = [];
    cloud.world.api.store.subscribe(undefined, ({ type, object }) => {
      if (type === 'DELETED' && (object.metadata.name === 'second' || object.kind === 'OpenStackControlPlane'))
        if (kinds.some(({ declaration }) => declaration.kind === object.kind)) order.push(object.kind);
    });
    expect(await runCommand('teardown', '-A', '-y')).toBe(0);
    expect(order).toEqual(['Keystone', 'OpenStackControlPlane']);
    expect(out).toMatch(/^default +OpenStackControlPlane\/cloud +Retain/m);
    expect(out).toMatch(/^default + {2}MariaDB\/cloud-mariadb +Retain/m);
  });

  it('revokes the accounts of an inventory before it deletes the control plane', async () => {
    connectTo(await createReadyCluster([minimalControlPlane]));
    await cloud.start();
    await cloud.apply('OpenStackInventory', 'site', { controlPlaneRef: 'cloud', deletionPolicy: 'Delete' });
    expect(await cloud.clock.advanceUntil(() => isReady(cloud.cr('OpenStackInventory', 'site')))).toBe(true);
    const cloudStates: boolean[] = [];
    cloud.world.api.store.subscribe(Builtin.Job, ({ type, object }) => {
      if (type === 'ADDED' && object.metadata.name === 'site-revoke')
        cloudStates.push(isReady(cloud.cr('OpenStackControlPlane', 'cloud')));
    });
    expect(await runCommand('teardown', '-A', '-y')).toBe(0);
    expect(cloudStates).toEqual([true]);
    expect(out).toMatch(/OpenStackInventory\/site +Delete +workloads, Keystone accounts/);
  });

  it('shows the instances of a cloud with compute nodes, and unlocks it only after confirmation', async () => {
    await cloud.start();
    await cloud.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {} });
    await cloud.clock.advanceUntil(() => cloud.cr('Nova', 'cloud-nova') !== undefined, 3_600_000);
    const uid = cloud.cr('OpenStackControlPlane', 'cloud')?.metadata.uid;
    const unlocks = new Set<string | undefined>();
    cloud.world.api.store.subscribe(undefined, ({ object: { metadata } }) => {
      if (metadata.uid === uid && metadata.deletionTimestamp === undefined)
        unlocks.add(metadata.annotations?.[Annotation.allowDeletion]);
    });
    cli = { ...cli, readLog: fakeLogReader(() => 'the last line') };
    expect(await runCommand('teardown')).toBe(1);
    expect(out).toMatch(/Nova\/cloud-nova .*lose their network.*\n {2}the last line\n/);
    expect(unlocks).not.toContain(uid);
    const isListing = ({ metadata }: KubeObject) => metadata.name.startsWith('openstack-list-instances-');
    expect(cloud.world.api.store.list(Builtin.Job).filter(isListing)).toEqual([]);

    cloud.world.overridePodBehavior(isListing, { exitCode: 1 });
    isConfirmed = true;
    expect(await runCommand('teardown')).toBe(0);
    expect(out).toMatch(/could not be listed.*the last line/);
    expect(unlocks).toContain(uid);
  });

  it('shows the policy that a control plane gives an optional service during the deletion', async () => {
    await cloud.start();
    const spec = { deletionPolicy: 'Delete', ovnNetwork: {}, nova: { virtType: 'fake' }, barbican: {} };
    await cloud.apply('OpenStackControlPlane', 'cloud', { ...spec, glance: { deletionPolicy: 'Retain' } });
    await cloud.clock.advanceUntil(() => isReady(cloud.cr('OpenStackControlPlane', 'cloud')), 3_600_000);
    expect(await runCommand('teardown', '--yes')).toBe(0);
    expect(cloud.get(Builtin.Secret, 'cloud-barbican-kek')).toBeUndefined();
    expect(out).toMatch(/^ +Barbican\/cloud-barbican +Delete .*Secret\/cloud-barbican-kek.* none *$/m);
    expect(out).toMatch(/^ +Glance\/cloud-glance +Retain /m);
    expect(out).toMatch(/^Warning: .*: Glance\/cloud-glance\.$/m);
  });

  it('exits at the timeout and names the finalizer that blocks the deletion', async () => {
    await deployResources();
    await cloud.admin.mergePatch(
      cloud.typeOf('Memcached'),
      { namespace, name: 'memcached' },
      { metadata: { finalizers: ['openstack.k8s.io/cleanup', 'example.com/backup'] } },
    );
    expect(await runCommand('teardown', '--yes', '--timeout', '5m')).toBe(1);
    expect(out).toMatch(/Memcached\/memcached.*example\.com\/backup/);
    expect(out).not.toContain('kubectl delete -k');
  });

  it('does not report a resource as Ready while a foreign finalizer holds it', async () => {
    await deployResources();
    const metadata = { finalizers: ['openstack.k8s.io/cleanup', 'example.com/backup'] };
    await cloud.admin.mergePatch(cloud.typeOf('Keystone'), { namespace, name: 'keystone' }, { metadata });
    expect(await runCommand('teardown', '--yes', '--timeout', '1m')).toBe(1);
    expect(out).not.toContain('✓ Keystone/keystone');
    expect(isReady(cloud.cr('Keystone', 'keystone'))).toBe(false);
  });

  it('does not report a terminating resource as Ready while the operator is down', async () => {
    const operator = await cloud.start();
    await cloud.apply('Memcached', 'memcached');
    expect(await cloud.clock.advanceUntil(() => isReady(cloud.cr('Memcached', 'memcached')))).toBe(true);
    operator.kill();
    expect(await runCommand('teardown', '--yes', '--timeout', '1m')).toBe(1);
    expect(out).not.toContain('✓');
  });

  it('suggests checking the operator if no operator removes the finalizer', async () => {
    await cloud.apply('Memcached', 'memcached', {}, { finalizers: ['openstack.k8s.io/cleanup'] });
    expect(await runCommand('teardown', '--yes', '--timeout', '2m')).toBe(1);
    expect(out).toMatch(/Memcached\/memcached.*kubectl get pods -n openstack-operator/);
  });

  it('does not suggest the default namespace for an operator that runs in another one', async () => {
    const annotations = { [Annotation.operator]: 'operators' };
    await cloud.apply('Memcached', 'memcached', {}, { finalizers: ['openstack.k8s.io/cleanup'], annotations });
    await runCommand('teardown', '--yes', '--timeout', '2m');
    expect(out).toMatch(/Memcached\/memcached.*kubectl get pods -n operators/);
  });

  it('omits the uninstall commands if another namespace has resources or cannot be checked', async () => {
    await deployResources();
    await cloud.admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'other' } });
    expect(await runCommand('teardown', '-n', 'other')).toBe(0);
    expect(out).toMatch(
      mentions('MariaDB/default/mariadb', 'Memcached/default/memcached', 'Keystone/default/keystone'),
    );
    expect(out).not.toContain('kubectl delete -k');
    const list: typeof cloud.admin.list = (type, options) =>
      options?.namespace === undefined
        ? Promise.reject(new ApiError('Forbidden', 'cannot list at the cluster scope'))
        : cloud.admin.list(type, options);
    cli = { ...cli, connect: () => Promise.resolve({ client: { ...cloud.admin, list }, namespace: 'other' }) };
    expect(await runCommand('teardown')).toBe(0);
    expect(out).not.toContain('MariaDB/');
    expect(out).not.toContain('kubectl delete -k');
  });

  it('rejects a resource argument', async () => {
    await cloud.apply('Keystone', 'keystone');
    expect(await runCommand('teardown', 'keystone/keystone', '--yes')).toBe(3);
    expect(err).toContain('teardown --help');
    expect(cloud.cr('Keystone', 'keystone')?.metadata.deletionTimestamp).toBeUndefined();
  });
});
