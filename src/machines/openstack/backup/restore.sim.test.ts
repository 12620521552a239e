// @module-tag data-safety
/** Restores backups that the simulated Jobs have stored, so that the keys, times and writers are those of the cloud. */

import { describe, expect, it, onTestFinished } from 'vitest';
import {
  backupSpec,
  checkOutput,
  confirmRestore,
  createBackupObjects,
  readKeys,
  readRequest,
  restoreSpec,
  services,
  startCloud,
  type Cloud,
  checkOutputWith,
} from '../../../../test/support/backup-cloud.ts';
import { startComputeCluster } from '../../../../test/support/compute-cluster.ts';
import { kinds } from '../../index.ts';
import { buildActivityTimeline } from '../../../tools/diagnosis/history/activity.ts';
import { rejectedLabel, rejectLabeledPods } from '../../../../test/support/pod-admission.ts';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { isGate } from '../../../../test/support/tier.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { isResourceNotReady } from '../../engine/status/dependencies.ts';
import { listRuns } from '../../engine/status/run.ts';
import { Annotation } from '../../openstack/operator.ts';
import { passWith } from '../../../tools/sandbox/nodes/behavior.ts';

const [kind, minute] = ['OpenStackRestore', 60_000];

async function backUp({ apply, clock, cr, until }: Cloud, name = 'b', spec: object = {}): Promise<void> {
  await clock.advance(minute);
  await apply('OpenStackBackup', name, { ...backupSpec, ...spec });
  await until(() => isReady(cr('OpenStackBackup', name)));
}

async function startBackedUpCloud(): Promise<Cloud> {
  const cloud = await startCloud();
  await backUp(cloud);
  return cloud;
}

/** Runs a restore, and returns the names of the Jobs that ran meanwhile. */
async function restore(cloud: Cloud, name: string, spec: object): Promise<string[]> {
  const jobs: string[] = [];
  const unsubscribe = cloud.world.api.store.subscribe(Builtin.Job, ({ type, object }) => {
    if (type === 'ADDED') jobs.push(object.metadata.name);
  });
  await cloud.restore(name, spec);
  await cloud.until(() => isReady(cloud.cr(kind, name)));
  unsubscribe();
  return jobs.toSorted();
}

async function rotate({ clock, controlPlane, patch, until }: Cloud, service: string, target: string): Promise<void> {
  const annotations = { [Annotation.rotate]: `${target}=${clock.now()}` };
  await patch(service, `c-${service.toLowerCase()}`, { metadata: { annotations } });
  await clock.advance(10 * minute);
  await until(() => isReady(controlPlane()));
}

const readSecret = ({ get }: Cloud, name: string) => get(Builtin.Secret, name)?.data ?? {};

describe('the confirmation of a restore', () => {
  it('is required, and is not valid for a recreated restore', { tags: 'gate' }, async () => {
    const cloud = await startCloud();
    const { admin, apply, clock, cr, job, names, typeOf, until } = cloud;
    cloud.override('check', checkOutputWith({ missingKeys: ['barbican-kek'] }));
    await apply(kind, 'r', restoreSpec);
    await until(() => cr(kind, 'r')?.status?.cause?.reason === 'ConfirmationRequired');
    expect(cr(kind, 'r')?.status).toMatchObject({
      backupTime: '2025-12-31T02:00:00Z',
      isFromOtherInstallation: true,
      missingKeys: ['barbican-kek'],
      waitingFor: expect.stringMatching(/barbican-kek cannot decrypt.*To confirm/),
    });
    const annotations = { [Annotation.confirmRestore]: cr(kind, 'r')?.metadata.uid };
    await admin.delete(typeOf(kind), { namespace, name: 'r' });
    await until(() => cr(kind, 'r') === undefined);
    await apply(kind, 'r', restoreSpec, { annotations });
    await clock.advance(59 * minute);
    expect(cr(kind, 'r')?.status?.cause?.reason).toBe('ConfirmationRequired');
    await until(() => cr(kind, 'r')?.status?.state === 'Failed');
    expect([job('r-import'), names('OpenStackBackup'), isReady(cloud.controlPlane())]).toEqual([undefined, [], true]);
  });

  it('suspends the retention that could delete its backup', async () => {
    const cloud = await startCloud();
    const { apply, clock, cr, job, until } = cloud;
    await backUp(cloud);
    await apply(kind, 'r', { ...restoreSpec, backupID: cr('OpenStackBackup', 'b')?.status?.['backupID'] });
    await backUp(cloud, 'later', { keep: 1 });
    expect([job('later-prune'), readRequest(cloud, 'later-upload')['keep']]).toEqual([undefined, undefined]);
    await clock.advance(60 * minute);
    await until(() => cr(kind, 'r')?.status?.state === 'Failed');
    await backUp(cloud, 'last', { keep: 1 });
    expect(['last-upload', 'last-prune'].map((name) => readRequest(cloud, name)['keep'])).toEqual([1, 1]);
  });
});

it('the undo backup does not start an upgrade that waits for a backup', async () => {
  const cloud = await startCloud();
  cloud.override('check', checkOutput());
  await cloud.patch('OpenStackControlPlane', 'c', { spec: { release: '2026.1', backupBeforeUpgrade: {} } });
  await cloud.restore('r');
  await cloud.until(() => cloud.cr(kind, 'r')?.status?.state === 'Audited');
  expect(cloud.cr('Keystone', 'c-keystone')?.spec?.release).toBe('2025.2');
});

it('the final undo backup runs after the services have stopped, and its failure replaces no data', async () => {
  const cloud = await startBackedUpCloud();
  const { admin, cr, get, job, typeOf, until, world } = cloud;
  const repair = world.overridePodBehavior(({ metadata }) => metadata.name.includes('undo-final-upload'), {
    exitCode: 1,
  });
  await cloud.restore('r', { backupRef: 'b' });
  await until(() => job('r-undo-final-upload') !== undefined);
  expect(get(Builtin.Deployment, 'c-keystone-api')?.status?.replicas ?? 0).toBe(0);
  await until(() => cr(kind, 'r')?.status?.cause?.reason === 'FinalUndoBackupFailed');
  await until(() => cloud.controlPlane()?.status?.state === 'Degraded');
  expect([job('r-import'), cr('MariaDB', 'c-mariadb')?.metadata.annotations?.[Annotation.restore]]).toEqual([
    undefined,
    undefined,
  ]);
  repair();
  await admin.delete(typeOf('OpenStackBackup'), { namespace, name: 'r-undo-final' });
  await until(() => isReady(cr(kind, 'r')));
  expect(cr(kind, 'r')?.status?.['undoBackupID']).toMatch(/^r-undo-final-/);
});

/** Returns a set that collects the faults of all custom resources. */
function watchFaults({ world }: Pick<Cloud, 'world'>): Set<string> {
  const faults = new Set<string>();
  world.api.store.subscribe(undefined, ({ object }) => {
    const condition = conditionOf(object, 'Degraded');
    if (condition?.status === 'True') faults.add(`${object.kind}: ${condition.message}`);
  });
  return faults;
}

it('no resource is Degraded during a restore', async () => {
  const cloud = await startBackedUpCloud();
  const faults = watchFaults(cloud);
  await cloud.restore('r', { backupRef: 'b', backupCurrentState: false });
  await cloud.until(() => cloud.job('r-import') !== undefined);
  expect(conditionOf(cloud.controlPlane(), 'Available')?.status).toBe('False');
  await cloud.until(() => isReady(cloud.cr(kind, 'r')));
  await cloud.clock.advance(minute);
  expect([...faults]).toEqual([]);
});

it('no resource is Degraded while a restore restarts nova-compute on the nodes', async () => {
  const cloud = await startComputeCluster({}, ['n1', 'n2']);
  const { admin, apply, cr, typeOf, waitFor } = cloud;
  onTestFinished(cloud.stop);
  await createBackupObjects(admin);
  await apply('OpenStackBackup', 'b', backupSpec);
  await waitFor(() => isReady(cr('OpenStackBackup', 'b')));
  const faults = watchFaults(cloud);
  cloud.world.overridePodBehavior(({ metadata }) => metadata.labels?.[Label.component] === 'compute-node', {
    readyAfterMs: minute,
  });
  await apply(kind, 'r', {
    controlPlaneRef: 'c',
    backupRef: 'b',
    privateKeySecretName: 'keys',
    backupCurrentState: false,
  });
  await confirmRestore(admin, typeOf(kind), { namespace, name: 'r' });
  await waitFor(() => isReady(cr(kind, 'r')));
  await cloud.clock.advance(2 * minute);
  expect([...faults]).toEqual([]);
});

it('a Pod that stays unready after its restart by a restore is a fault', async () => {
  const cloud = await startBackedUpCloud();
  await cloud.restore('r', { backupRef: 'b', backupCurrentState: false });
  await cloud.until(() => cloud.job('r-import') !== undefined);
  cloud.override('compute', { neverReady: true });
  await cloud.until(
    () => conditionOf(cloud.cr('Nova', 'c-nova'), 'Degraded')?.message.includes('c-nova-compute') === true,
  );
});

it('a restore pauses the monitor and is planned downtime, and the restart of Memcached is no fault', async () => {
  const cloud = await startBackedUpCloud();
  const { controlPlane, cr, get, job, until } = cloud;
  await cloud.restore('r', { backupRef: 'b' });
  await until(() => job('r-import') !== undefined && get(Builtin.Deployment, 'c-monitor') === undefined);
  await until(() => conditionOf(controlPlane(), 'ChecksPassing')?.reason === 'RestoreInProgress');
  await until(() => isReady(cr(kind, 'r')) && conditionOf(controlPlane(), 'ChecksPassing')?.status === 'True');
  expect(buildActivityTimeline([controlPlane()!]).find(({ type }) => type === 'Restore')?.disruptions).toContainEqual(
    expect.objectContaining({ available: false, isPlanned: true }),
  );
  const periods = listRuns(cr('Memcached', 'c-memcached')!).flatMap(({ disruptions }) => disruptions);
  expect(periods.filter(({ isPlanned }) => isPlanned !== true)).toEqual([]);
  const rows = buildActivityTimeline(kinds.flatMap(({ type }) => cloud.world.api.store.list(type)));
  const row = rows.find(({ name }) => name === 'r');
  expect(rows.filter(({ type }) => type === 'Restore')).toEqual([]);
  expect(row?.message).toContain(String(cr(kind, 'r')?.status?.['backupID']));
  expect(row?.affected).toContain('Keystone/c-keystone');
});

it('a broker upgrade that is requested during the import waits for it', async () => {
  const cloud = await startBackedUpCloud();
  const { clock, cr, job, patch, until } = cloud;
  const release = () => cr('RabbitMQ', 'c-rabbitmq')?.spec?.release;
  cloud.override('import', { runMs: 5 * minute });
  await cloud.restore('r', { backupRef: 'b' });
  await until(() => job('r-import') !== undefined);
  await patch('OpenStackControlPlane', 'c', { spec: { rabbitmq: { release: '2026.1' } } });
  await clock.advance(2 * minute);
  expect(release()).toBe('2025.2');
  await until(() => isReady(cr(kind, 'r')) && release() === '2026.1');
});

it('the services can be resumed, and paused by a user, if their restore is deleted before its import', async () => {
  const cloud = await startBackedUpCloud();
  const { admin, cr, job, patch, until, typeOf } = cloud;
  await cloud.restore('r', { backupRef: 'b' });
  const listPaused = () =>
    services
      .map((name) => name[0]!.toUpperCase() + name.slice(1))
      .filter((each) => cr(each, `c-${each.toLowerCase()}`)?.status?.state === 'Paused');
  await until(() => listPaused().length === services.length);
  await admin.delete(typeOf(kind), { namespace, name: 'r' });
  await until(() => cr('Keystone', 'c-keystone')?.status?.cause?.reason === 'RestoreIncomplete');
  expect([job('r-import'), cr('Keystone', 'c-keystone')?.status?.waitingFor]).toEqual([
    undefined,
    expect.stringContaining('resume'),
  ]);
  for (const each of listPaused())
    await patch(each, `c-${each.toLowerCase()}`, { metadata: { annotations: { [Annotation.paused]: null } } });
  await until(() => isReady(cloud.controlPlane()));

  // A later pause belongs to the user, so the next restore does not end it.
  await patch('Glance', 'c-glance', { metadata: { annotations: { [Annotation.paused]: 'true' } } });
  await cloud.restore('second', { backupRef: 'b', backupCurrentState: false });
  await until(() => cr(kind, 'second')?.status?.state === 'ServicesResumed');
  expect(cr('Glance', 'c-glance')?.metadata.annotations?.[Annotation.paused]).toBe('true');
});

it('a restore without its undo backup does not start after another restore has repaired the cloud', async () => {
  const cloud = await startBackedUpCloud();
  const { admin, clock, cr, job, until } = cloud;
  await admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: 'data-c-mariadb-0' });
  await admin.delete(Builtin.Pod, { namespace, name: 'c-mariadb-0' });
  await until(() => cr('MariaDB', 'c-mariadb')?.status?.cause?.reason === 'DataReplaced');
  await cloud.restore('r', { backupRef: 'b' });
  await until(() => cr(kind, 'r')?.status?.cause?.reason === 'UndoBackupUnavailable');
  await restore(cloud, 'second', { backupRef: 'b', backupCurrentState: false });
  await clock.advance(5 * minute);
  expect([cr(kind, 'r')?.status?.state, job('r-import')]).toEqual(['Failed', undefined]);
});

it('restores a Galera cluster that has only outdated data, and starts its proxies only for the import', async () => {
  const cloud = await startCloud({ availability: 'HA' });
  const { admin, clock, controlPlane, cr, get, job, until, world } = cloud;
  const proxies = () => get(Builtin.Deployment, 'c-mariadb-proxy');
  await backUp(cloud);
  const resume = world.overridePodBehavior(({ metadata }) => metadata.name === 'c-mariadb-2', { neverReady: true });
  await clock.advance(3 * minute);
  for (const name of ['c-mariadb-0', 'c-mariadb-1']) {
    await admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: `data-${name}` });
    await admin.delete(Builtin.Pod, { namespace, name });
  }
  await until(() => cr('MariaDB', 'c-mariadb')?.status?.cause?.reason === 'DataReplaced' && proxies() === undefined);
  resume();
  await cloud.restore('r', { backupRef: 'b', backupCurrentState: false });
  await until(() => proxies() !== undefined);
  expect(get(Builtin.Deployment, 'c-keystone-api')?.spec?.replicas).toBe(0);
  await until(() => job('r-import') !== undefined);
  expect(proxies()?.status?.readyReplicas).toBeGreaterThan(0);
  await until(() => isReady(cr(kind, 'r')) && isReady(controlPlane()));
});

it.each(['OpenStackControlPlane', 'MariaDB'])('a recreated %s does not use a partial import', async (recreated) => {
  const cloud = await startCloud();
  const { admin, apply, clock, controlPlane, cr, get, job, patch, typeOf, until } = cloud;
  const spec = controlPlane()!.spec!;
  await backUp(cloud);
  const repair = cloud.override('import', { exitCode: 1 });
  await cloud.restore('r', { backupRef: 'b', backupCurrentState: false });
  await until(() => cr(kind, 'r')?.status?.cause?.reason === 'JobFailed');
  await admin.delete(typeOf(kind), { namespace, name: 'r' });
  if (recreated === 'MariaDB') {
    await admin.delete(typeOf(recreated), { namespace, name: 'c-mariadb' });
    await patch(recreated, 'c-mariadb', { metadata: { finalizers: null } });
    await patch('Keystone', 'c-keystone', { metadata: { annotations: { [Annotation.paused]: null } } });
  } else {
    await admin.delete(typeOf(recreated), { namespace, name: 'c' });
    await until(() => controlPlane() === undefined);
    // A copy of the Secret from before the restore lacks the mark.
    const metadata = { annotations: { [Annotation.restore]: null } };
    await admin.mergePatch(Builtin.Secret, { namespace, name: 'c-mariadb-root-password' }, { metadata });
    await cloud.restartOperator(() => apply(recreated, 'c', spec));
  }
  await apply('OpenStackBackup', 'partial', backupSpec);
  await clock.advance(5 * minute);
  expect(conditionOf(cr('Keystone', 'c-keystone'), 'Stalled')).toMatchObject({
    status: 'True',
    reason: 'RestoreIncomplete',
  });
  expect(conditionOf(controlPlane(), 'Stalled')).toMatchObject({
    status: 'True',
    message: expect.stringContaining(`${kind}/r`),
  });
  expect(cr('Glance', 'c-glance')?.status?.waitingFor).not.toContain('resume');
  expect(services.filter((name) => get(Builtin.Deployment, `c-${name}-api`)?.spec?.replicas)).toEqual([]);
  expect(job('partial-upload')).toBeUndefined();

  repair();
  expect(await restore(cloud, 'second', { backupRef: 'b', backupCurrentState: false })).toContain('c-neutron-ovn-sync');
  await until(() => isReady(controlPlane()) && isReady(cr('OpenStackBackup', 'partial')));
});

async function expectUnsafeRestore(cloud: Cloud): Promise<void> {
  cloud.override('check', checkOutput());
  await cloud.restore('r', { backupCurrentState: false });
  await cloud.clock.advance(5 * minute);
  expect(conditionOf(cloud.controlPlane(), 'Available')?.status).toBe('True');
  expect(conditionOf(cloud.cr(kind, 'r'), 'Stalled')).toMatchObject({ status: 'True', reason: 'RestoreUnsafe' });
}

it('a restore stops no service while the patch that protects the instances is disabled', async () => {
  const cloud = await startCloud();
  const { clock, controlPlane, cr, job, patch, until } = cloud;
  const disable = (disabledPatches: string[]) =>
    patch('OpenStackControlPlane', 'c', { spec: { nova: { disabledPatches } } });
  await disable(['nova-restored-instances']);
  cloud.override('check', checkOutput());
  await cloud.restore('r', { backupCurrentState: false });
  await clock.advance(5 * minute);
  expect(conditionOf(cr(kind, 'r'), 'Stalled')).toMatchObject({ status: 'True', reason: 'RestoreUnsafe' });
  expect(isReady(controlPlane())).toBe(true);
  await disable([]);
  await until(() => job('r-import') !== undefined);
});

it('a restore stops no service while a held one has no revision with which it could start again', async () => {
  const cloud = await startCloud();
  const { admin, cr, job, patch, typeOf, until } = cloud;
  const select = (nodeSelector: object | null) =>
    patch('OpenStackControlPlane', 'c', { spec: { keystone: { nodeSelector } } });
  const keystone = () => cr('Keystone', 'c-keystone');
  await select({ role: 'contrl' });
  await until(() => keystone()?.status?.cause?.reason === 'ChangeHeld');
  await Promise.all([
    patch('Keystone', 'c-keystone', { metadata: { annotations: { [Annotation.acceptedRevision]: null } } }),
    admin.mergePatch(
      typeOf('Keystone'),
      { namespace, name: 'c-keystone' },
      { status: null },
      { subresource: 'status' },
    ),
  ]);
  await expectUnsafeRestore(cloud);
  await select(null);
  await until(() => job('r-import') !== undefined);
});

it('a restore stops no service while a source of files and its copy are missing', async () => {
  const cloud = await startCloud();
  const { admin, clock, job, patch, until, world } = cloud;
  const metadata = { namespace, name: 'extra' };
  const createFile = () =>
    admin.apply<KubeObject>(Builtin.ConfigMap, { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { file: 'a' } });
  await createFile();
  const overrides = [{ targets: ['keystone/api'], files: [{ configMapName: 'extra' }] }];
  await patch('OpenStackControlPlane', 'c', { spec: { overrides } });
  await clock.advance(10 * minute);
  await admin.delete(Builtin.ConfigMap, metadata);
  for (const secret of world.api.store.list(Builtin.Secret, namespace))
    if (secret.metadata.name.startsWith('c-keystone-override-files'))
      await admin.delete(Builtin.Secret, secret.metadata);
  await expectUnsafeRestore(cloud);
  await createFile();
  await until(() => job('r-import') !== undefined);
});

it('a backup and a restore complete after a source of their files is deleted, and another is mistyped', async () => {
  const cloud = await startCloud();
  const { admin, clock, cr, patch, until } = cloud;
  const metadata = { namespace, name: 'extra' };
  await admin.apply<KubeObject>(Builtin.ConfigMap, { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { a: 'b' } });
  const overrides = [{ targets: ['keystone', 'backup'], files: [{ configMapName: 'extra' }] }];
  await patch('OpenStackControlPlane', 'c', { spec: { overrides } });
  await clock.advance(10 * minute);
  await admin.delete(Builtin.ConfigMap, metadata);
  const typo = { targets: ['backup'], files: [{ configMapName: 'typo' }] };
  await patch('OpenStackControlPlane', 'c', { spec: { overrides: [...overrides, typo] } });
  cloud.override('check', checkOutput());
  await cloud.restore('r', {});
  await until(() => isReady(cr(kind, 'r')));
});

it('a restore does not release a held image or a rejected edit', async () => {
  const cloud = await startCloud();
  const { clock, controlPlane, cr, patch, until, world } = cloud;
  rejectLabeledPods(world);
  world.overridePodBehavior((pod) => JSON.stringify(pod['spec']).includes('-typo'), { imageMissing: true });
  const spec = {
    keystone: { image: 'quay.io/openstack.kolla/keystone:2025.2-typo' },
    glance: { podLabels: rejectedLabel },
  };
  await patch('OpenStackControlPlane', 'c', { metadata: { annotations: { [Annotation.skipChecks]: 'order' } }, spec });
  const listReasons = () =>
    [cr('Keystone', 'c-keystone'), cr('Glance', 'c-glance')].map((each) => conditionOf(each, 'Stalled')?.reason);
  await until(() => listReasons().every((reason) => reason === 'ChangeHeld'));
  cloud.override('check', checkOutput());
  await cloud.restore('r', { backupCurrentState: false });
  await until(() => isReady(cr(kind, 'r')));
  await clock.advance(minute);
  expect([conditionOf(controlPlane(), 'Available')?.status, ...listReasons()]).toEqual([
    'True',
    'ChangeHeld',
    'ChangeHeld',
  ]);
});

it('a restore stops no service while the next Pod of one would be rejected or would fit no node', async () => {
  const cloud = await startCloud();
  const { admin, clock, controlPlane, cr, job, until, world } = cloud;
  const expectRefusal = async (cause: string) => {
    await clock.advance(3 * minute);
    expect(conditionOf(controlPlane(), 'Available')?.status).toBe('True');
    const stalled = { status: 'True', reason: 'RestoreUnsafe', message: expect.stringContaining(cause) };
    expect(conditionOf(cr(kind, 'r'), 'Stalled')).toMatchObject(stalled);
  };
  const setTaints = (taints: object[]) =>
    Promise.all(['a', 'b', 'c'].map((name) => admin.mergePatch(Builtin.Node, { name }, { spec: { taints } })));
  const admit = rejectLabeledPods(world, { [Label.instance]: 'c-keystone' });
  cloud.override('check', checkOutput());
  await cloud.restore('r', { backupCurrentState: false });
  await expectRefusal('the policy example');
  await setTaints([{ key: 'gpu', effect: 'NoSchedule' }]);
  admit();
  await expectRefusal('gpu');
  await setTaints([]);
  await until(() => job('r-import') !== undefined);
});

it('a restore stops no service while it would wait for a Job that cannot start', async () => {
  const cloud = await startCloud();
  const { clock, controlPlane, cr, job, patch, until } = cloud;
  const repair = cloud.override('db-create', { imageMissing: true });
  await patch('Placement', 'c-placement', { metadata: { annotations: { [Annotation.rotate]: 'db-password=1' } } });
  await clock.advance(minute);
  cloud.override('check', checkOutput());
  await cloud.restore('r', { backupCurrentState: false });
  await clock.advance(3 * minute);
  expect(conditionOf(controlPlane(), 'Available')?.status).toBe('True');
  expect(conditionOf(cr(kind, 'r'), 'Stalled')).toMatchObject({ status: 'True', reason: 'RestoreUnsafe' });
  repair();
  await until(() => job('r-import') !== undefined);
});

it('a backup of an overwritten key does not displace the backups of the original key', async () => {
  const cloud = await startCloud();
  const data = { kek: btoa(btoa('x'.repeat(32))) };
  await cloud.admin.mergePatch(Builtin.Secret, { namespace, name: 'c-barbican-kek' }, { data });
  await cloud.until(() => conditionOf(cloud.cr('Barbican', 'c-barbican'), 'Stalled')?.reason === 'KeyReplaced');
  await backUp(cloud, 'b', { keep: 1 });
  expect([cloud.job('b-prune'), readRequest(cloud, 'b-upload')['keep']]).toEqual([undefined, undefined]);
});

it('a restore stops no service while a key Secret is missing', async () => {
  const cloud = await startBackedUpCloud();
  await cloud.admin.delete(Builtin.Secret, { namespace, name: 'c-barbican-kek' });
  await cloud.restore('r', { backupRef: 'b', backupCurrentState: false });
  await cloud.until(() => cloud.cr(kind, 'r')?.status?.cause?.reason === 'SecretLost');
  expect([cloud.job('r-import'), isReady(cloud.cr('Keystone', 'c-keystone'))]).toEqual([undefined, true]);
});

it.each(['upload', 'prune'])('a restore does not check a backup that a running %s Pod can delete', async (id) => {
  const { apply, clock, job, override, until } = await startCloud();
  override(id, { runMs: 2 * minute });
  await apply('OpenStackBackup', 'b', { ...backupSpec, keep: 1 });
  await until(() => job(`b-${id}`)?.status?.ready === 1);
  await apply(kind, 'r', restoreSpec);
  await clock.advance(10_000);
  expect(job('r-check') !== undefined && job(`b-${id}`)?.status?.ready === 1).toBe(false);
  await until(() => job('r-check') !== undefined);
});

it('a restore resumes the services although its status and its annotations are lost', async () => {
  const cloud = await startBackedUpCloud();
  const { admin, cr, typeOf, until } = cloud;
  await cloud.restore('r', { backupRef: 'b', backupCurrentState: false });
  const isResumed = () => cr('Keystone', 'c-keystone')?.metadata.annotations?.[Annotation.paused] === undefined;
  await until(() => !isResumed());
  const loseState = async () => {
    expect(cr('Barbican', 'c-barbican')?.metadata.annotations).toHaveProperty([Annotation.paused]);
    const patch = { metadata: { annotations: { [Annotation.restore]: null } } };
    await admin.mergePatch(Builtin.Secret, { namespace, name: 'c-mariadb-root-password' }, patch);
    await admin.mergePatch(Builtin.PersistentVolumeClaim, { namespace, name: 'data-c-mariadb-0' }, patch);
    await cloud.patch('MariaDB', 'c-mariadb', patch);
    await admin.mergePatch(typeOf(kind), { namespace, name: 'r' }, { status: null }, { subresource: 'status' });
  };
  let restart: Promise<void> | undefined;
  cloud.world.api.store.subscribe(typeOf('Keystone'), () => {
    if (isResumed()) restart ??= cloud.restartOperator(loseState);
  });
  await until(isResumed);
  await restart;
  await until(() => isReady(cr(kind, 'r')) && isReady(cloud.controlPlane()));
});

it.skipIf(isGate)('the Jobs of a finished restore and of its backups expire, and do not run again', async () => {
  const cloud = await startBackedUpCloud();
  const listJobs = () => cloud.world.api.store.list(Builtin.Job).filter(({ metadata }) => /^[br]-/.test(metadata.name));
  await restore(cloud, 'r', { backupRef: 'b' });
  expect(listJobs()).toHaveLength(9);
  await cloud.restartOperator(() => cloud.clock.advance(8 * 24 * 60 * minute));
  await cloud.clock.advance(minute);
  expect([listJobs(), isReady(cloud.cr(kind, 'r'))]).toEqual([[], true]);
});

it('an interrupted restore that a GitOps tool recreates does not block the next restore', async () => {
  const cloud = await startCloud();
  const { admin, apply, cr, job, typeOf, until } = cloud;
  cloud.override('check', checkOutput());
  await cloud.restore('r');
  await until(() => job('r-import') !== undefined);
  await admin.delete(typeOf(kind), { namespace, name: 'r' });
  await until(() => cr(kind, 'r') === undefined);
  await apply(kind, 'r', restoreSpec);
  await restore(cloud, 'second', { backupCurrentState: false });
  expect(cr(kind, 'r')?.status?.cause?.reason).toBe('ConfirmationRequired');
});

describe('the keys of a restored cloud', () => {
  it('are retained when they are replaced, and return with the undo backup', { tags: 'gate' }, async () => {
    const cloud = await startCloud();
    await backUp(cloud);
    const original = readKeys(cloud);
    await rotate(cloud, 'Barbican', 'kek');
    const [rotated, { kek }] = [readKeys(cloud), readSecret(cloud, 'c-barbican-kek')];
    const { 0: _, ...tokenKeys } = readSecret(cloud, 'c-keystone-fernet-keys');
    expect(rotated).not.toEqual(original);

    await restore(cloud, 'r', { backupRef: 'b' });
    expect(readKeys(cloud)).toEqual(original);
    await cloud.until(() => isReady(cloud.controlPlane()));
    const rows = buildActivityTimeline([cloud.controlPlane()!]).filter(({ disruptions }) => disruptions.length > 0);
    expect(rows.map(({ type, outcome }) => `${type} ${outcome}`).sort()).toEqual([
      'Outage Recovered',
      'Restore Completed',
    ]);
    expect(
      rows.flatMap(({ disruptions }) => disruptions).filter(({ available, isPlanned }) => available || !isPlanned),
    ).toEqual([]);
    const currentTokenKeys = Object.values(readSecret(cloud, 'c-keystone-fernet-keys'));
    expect(Object.values(tokenKeys).filter((key) => currentTokenKeys.includes(key))).toEqual([]);
    const { metadata, status } = cloud.cr(kind, 'r') ?? {};
    await cloud.admin.delete(cloud.typeOf(kind), { namespace, name: 'r' });
    await cloud.until(() => cloud.cr('OpenStackBackup', 'r-undo') === undefined);
    expect(readSecret(cloud, `r-replaced-keys-${metadata?.uid?.slice(-8)}`)['c-barbican-kek.kek']).toBe(kek);

    await restore(cloud, 'undo', { backupID: status?.['undoBackupID'] });
    expect(readKeys(cloud)).toEqual(rotated);
    expect(readRequest(cloud, 'undo-undo-prune')['restoredID']).toBe(status?.['undoBackupID']);
    expect(readSecret(cloud, 'undo-public-key')['authenticationKey']).toBe(
      readSecret(cloud, 'keys')['authenticationKey'],
    );
  });

  it('include those of a standalone service, which is stopped for the import', async () => {
    const cloud = await startCloud();
    const { apply, cr, get, job, until } = cloud;
    const refs = { mariadbRef: 'c-mariadb', keystoneRef: 'c-keystone', memcachedRef: 'c-memcached' };
    await apply('Heat', 'h', { ...refs, rabbitmqRef: 'c-rabbitmq', release: '2025.2' });
    await until(() => isReady(cr('Heat', 'h')));
    await backUp(cloud);
    await cloud.restore('r', { backupRef: 'b' });
    await until(() => job('r-import') !== undefined);
    expect(get(Builtin.Deployment, 'h-api')?.spec?.replicas).toBe(0);
    await until(() => isReady(cr(kind, 'r')) && isReady(cr('Heat', 'h')));
    expect(get(Builtin.Secret, 'h-encryption-key')?.metadata.annotations?.[Annotation.rotatedFor]).toMatch(/^restore=/);
  });
});

describe('the Jobs after a restore', () => {
  const own = (name: string) =>
    ['check', 'import', 'undo-final-upload', 'undo-final-verify', 'undo-prune', 'undo-upload', 'undo-verify'].map(
      (id) => `${name}-${id}`,
    );
  const always = ['c-glance-audit', 'c-neutron-ovn-sync'];

  it('repeat only the runs that the backup lacks, also after an earlier restore', async () => {
    const cloud = await startCloud();
    await backUp(cloud, 'old');
    await rotate(cloud, 'Glance', 'app-credential');
    await rotate(cloud, 'Keystone', 'db-password');
    await rotate(cloud, 'Nova', 'broker-user');
    await backUp(cloud, 'new');
    const credential = ['c-glance-app-credential-grant', 'c-glance-app-credential-revoke'];
    expect(await restore(cloud, 'r1', { backupRef: 'new' })).toEqual([...always, ...own('r1')]);
    expect(await restore(cloud, 'r2', { backupRef: 'old' })).toEqual([...credential, ...always, ...own('r2')]);
    expect(await restore(cloud, 'r3', { backupRef: 'old' })).toEqual([...credential, ...always, ...own('r3')]);
  });

  it.skipIf(isGate)('recreate the HTTPS endpoints of a cloud that has enabled TLS since', async () => {
    const cloud = await startCloud({ tls: { enabled: false } });
    await backUp(cloud);
    await cloud.patch('OpenStackControlPlane', 'c', { spec: { tls: { enabled: true } } });
    await cloud.until(() => !isResourceNotReady(cloud.controlPlane()!));
    const novaJobs = ['endpoint-create', 'app-credential-grant', 'node-user-grant', 'node-user-revoke'];
    expect(await restore(cloud, 'r', { backupRef: 'b' })).toEqual(
      expect.arrayContaining(['c-keystone-bootstrap', ...novaJobs.map((id) => `c-nova-${id}`)]),
    );
  });

  it('register every service again if another installation wrote the backup', async () => {
    const cloud = await startCloud();
    cloud.override('check', checkOutput());
    const jobs = await restore(cloud, 'r', {});
    const registrations = services
      .slice(1)
      .flatMap((name) => [`c-${name}-endpoint-create`, `c-${name}-app-credential-grant`]);
    expect(jobs).toEqual(
      expect.arrayContaining(['c-keystone-bootstrap', 'c-nova-cell-setup', 'c-nova-node-user-grant', ...registrations]),
    );
  });

  it('rebuild OVN once, and do not rebuild it for a lost northbound volume', async () => {
    const cloud = await startCloud();
    const { admin, clock, job, until } = cloud;
    const sync = () => job('c-neutron-ovn-sync');
    const isRebuild = () =>
      sync()?.spec?.template.spec?.containers[0]?.env?.some(({ name }) => name === 'REBUILD') === true;
    await backUp(cloud);
    await restore(cloud, 'r', { backupRef: 'b' });
    const first = sync()?.metadata.uid;
    expect(isRebuild()).toBe(true);
    await admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: 'data-c-ovn-nb-db-0' });
    await admin.delete(Builtin.Pod, { namespace, name: 'c-ovn-nb-db-0' });
    await until(() => ![undefined, first].includes(sync()?.metadata.uid));
    await clock.advance(minute);
    expect(isRebuild()).toBe(false);
  });
});

it('an incomplete OVN is reported until a retry has completed it', async () => {
  const cloud = await startCloud();
  const getCondition = () => conditionOf(cloud.controlPlane(), 'DataConsistent');
  await backUp(cloud);
  const repair = cloud.override('ovn-sync', passWith({ isIncomplete: true }));
  await restore(cloud, 'r', { backupRef: 'b' });
  expect(getCondition()).toMatchObject({ status: 'False', reason: 'OVNIncomplete' });
  repair();
  await cloud.patch('Neutron', 'c-neutron', { metadata: { annotations: { [Annotation.retry]: '1' } } });
  await cloud.until(() => getCondition()?.status === 'True' && isReady(cloud.controlPlane()));
});

describe('the audit after a restore', () => {
  const getCondition = ({ controlPlane }: Cloud) => conditionOf(controlPlane(), 'DataConsistent');

  it('keeps the condition False until a repetition finds no dangerous difference', async () => {
    const cloud = await startCloud();
    const { clock, override, until } = cloud;
    expect(getCondition(cloud)).toBeUndefined();
    await backUp(cloud);
    const orphan = { difference: 'orphaned', type: 'image', count: 1, dangerous: false };
    const stopReporting = override(
      'audit',
      passWith({ differences: [{ difference: 'missing', type: 'image', count: 2, dangerous: true }, orphan] }),
    );
    await restore(cloud, 'r', { backupRef: 'b' });
    const found = { status: 'False', message: expect.stringContaining('2 missing images, 1 orphaned image') };
    expect(getCondition(cloud)).toMatchObject(found);

    stopReporting();
    const stopFailing = override('audit', { exitCode: 1 });
    await clock.advance(30 * minute);
    expect([getCondition(cloud), isReady(cloud.controlPlane())]).toMatchObject([found, true]);
    stopFailing();
    override('audit', passWith({ differences: [orphan] }));
    await until(() => getCondition(cloud)?.status === 'True');
    const last = cloud.job('c-glance-audit')?.metadata.uid;
    await clock.advance(30 * minute);
    expect([getCondition(cloud)?.reason, cloud.job('c-glance-audit')?.metadata.uid]).toEqual(['OrphansFound', last]);
  });

  it('does not report the result of earlier data, and does not block the restore if it fails', async () => {
    const cloud = await startCloud();
    await backUp(cloud);
    await restore(cloud, 'first', { backupRef: 'b' });
    expect(getCondition(cloud)?.reason).toBe('NoDifferences');
    cloud.override('audit', { exitCode: 1 });
    await restore(cloud, 'second', { backupRef: 'b' });
    expect(getCondition(cloud)).toMatchObject({ status: 'Unknown', reason: 'AuditFailed' });
  });
});
