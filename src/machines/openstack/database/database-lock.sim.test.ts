/** Starts each operation on a control plane in each state of every other one, and checks the effects on the cluster. */

import { describe, expect, it, onTestFinished } from 'vitest';
import {
  backupSpec,
  checkOutput,
  keys,
  readKeys,
  restoreSpec,
  startCloud,
  type Cloud,
} from '../../../../test/support/backup-cloud.ts';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { byTier, everyNth } from '../../../../test/support/tier.ts';
import { Builtin, type KubeObject, type Pod } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { Annotation } from '../operator.ts';
import { specRelease } from '../upgrade/releases.ts';
import { databaseLock } from './database-lock.ts';

interface Operation {
  readonly start: (cloud: Cloud) => Promise<unknown>;
  /** The states in which another operation starts, each with the condition that identifies it. */
  readonly states: Readonly<Record<string, (cloud: Cloud) => boolean>>;
  readonly hasEnded: (cloud: Cloud) => boolean;
}

const patchSpec = (spec: object) => (cloud: Cloud) => cloud.patch('OpenStackControlPlane', 'c', { spec });
const inStates = (kind: string, name: string, region: string, states: readonly string[]): Operation['states'] =>
  Object.fromEntries(
    states.map((state) => [state, ({ cr }: Cloud) => cr(kind, name)?.status?.machine?.value[region] === state]),
  );
const listPods = ({ world }: Cloud, component: string): Pod[] =>
  (world.api.store.list(Builtin.Pod) as Pod[]).filter(
    ({ metadata }) => metadata.labels?.[Label.component] === component,
  );
const isDumping = (cloud: Cloud) => listPods(cloud, 'upload').some(({ status }) => status?.phase === 'Pending');
const listKekEntries = (cloud: Cloud) => Object.keys(cloud.get(Builtin.Secret, 'c-barbican-kek')?.data ?? {});

const operations = {
  backup: {
    start: (cloud) => {
      // The main container starts only after the dump, which is an init container.
      cloud.override('upload', { pullMs: 90_000 });
      return cloud.apply('OpenStackBackup', 'b', backupSpec);
    },
    states: { Dumping: isDumping, ...inStates('OpenStackBackup', 'b', 'Provisioning', ['Uploaded']) },
    hasEnded: ({ cr }) => isReady(cr('OpenStackBackup', 'b')),
  },
  restore: {
    start: (cloud) => {
      cloud.override('check', checkOutput());
      cloud.override('import', { runMs: 90_000 });
      return cloud.apply('OpenStackRestore', 'r', restoreSpec);
    },
    states: inStates('OpenStackRestore', 'r', 'Provisioning', [
      'SecretsReady',
      'Compatible',
      'ServicesStopped',
      'ServicesResumed',
    ]),
    // A restore is refused if an upgrade has started first.
    hasEnded: ({ cr, job }) =>
      job('r-import') === undefined
        ? conditionOf(cr('OpenStackRestore', 'r'), 'Ready')?.reason === 'BackupIncompatible'
        : isReady(cr('OpenStackRestore', 'r')),
  },
  upgrade: {
    start: patchSpec({ release: '2026.1' }),
    states: inStates('OpenStackControlPlane', 'c', 'Upgrade', [
      'UpgradingKeystone',
      'UpgradingNeutron',
      'PointOfNoReturn',
    ]),
    hasEnded: ({ controlPlane }) => controlPlane()?.status?.['release'] === '2026.1',
  },
  conversion: {
    start: patchSpec({ availability: 'HA' }),
    states: inStates('MariaDB', 'c-mariadb', 'Membership', ['Replacing', 'Joining']),
    hasEnded: (cloud) => cloud.get(Builtin.StatefulSet, 'c-mariadb')?.status?.readyReplicas === 3,
  },
  'key rotation': {
    start: ({ patch }) =>
      patch('Barbican', 'c-barbican', { metadata: { annotations: { [Annotation.rotate]: 'kek=1' } } }),
    states: {
      Staging: (cloud) => listKekEntries(cloud).includes('new-kek'),
      Rewrapping: (cloud) => listKekEntries(cloud).includes('old-kek'),
    },
    hasEnded: (cloud) =>
      cloud.cr('Barbican', 'c-barbican')?.status?.machine?.checkpoint.handledRequests['rotate'] === 'kek=1' &&
      listKekEntries(cloud).length === 1,
  },
} satisfies Record<string, Operation>;

type Name = keyof typeof operations;

/** Classifies a change of an object as the work of one operation. It does not use the lock's own records. */
function classifyChange(object: KubeObject, old: KubeObject | undefined): string | undefined {
  const hasChanged = (read: (version: KubeObject) => unknown) =>
    old !== undefined && JSON.stringify(read(old)) !== JSON.stringify(read(object));
  const { kind, metadata } = object;
  if (kind === 'Job' && old === undefined) return /-(db-sync|upload|import)$/.exec(metadata.name)?.[1];
  if (kind === 'Secret' && metadata.name === 'c-barbican-kek') {
    const isRestored = metadata.annotations?.[Annotation.rotatedFor]?.startsWith('restore=') === true;
    return hasChanged(({ data }) => data) && !isRestored ? 'key change' : undefined;
  }
  if (kind === 'StatefulSet' && metadata.name === 'c-mariadb')
    return hasChanged((version) => (version as StoredResource<{ replicas: number }>).spec?.replicas)
      ? 'scaling'
      : undefined;
  return kind === 'Keystone' && hasChanged(specRelease) ? 'release change' : undefined;
}

/** Returns a list that collects every change that happens while it would damage a restore or a dump. */
function watchForConflicts(cloud: Cloud): string[] {
  const { store } = cloud.world.api;
  const conflicts: string[] = [];
  const types = [Builtin.Secret, Builtin.Job, Builtin.StatefulSet, cloud.typeOf('Keystone')];
  const versions = new Map(
    types.flatMap((type): KubeObject[] => store.list(type)).map((each) => [each.metadata.uid, each]),
  );
  store.subscribe(undefined, ({ object }) => {
    const change = classifyChange(object, versions.get(object.metadata.uid));
    versions.set(object.metadata.uid, object);
    if (change === undefined) return;
    const isRestoring = Annotation.restore in (cloud.cr('MariaDB', 'c-mariadb')?.metadata.annotations ?? {});
    if (isRestoring !== (change === 'import'))
      conflicts.push(`${change} ${isRestoring ? 'during' : 'outside'} a restore`);
    if (isDumping(cloud) && ['db-sync', 'import', 'key change'].includes(change))
      conflicts.push(`${change} during a dump`);
  });
  return conflicts;
}

/** Starts `second` in a state of `first`. Returns the cloud and the list of conflicting changes. */
async function overlap(first: Name, state: string, second: Name, restartsOperator = false) {
  const cloud = await startCloud();
  const conflicts = watchForConflicts(cloud);
  const { start, states }: Operation = operations[first];
  await start(cloud);
  await cloud.until(() => states[state]!(cloud));
  if (restartsOperator) await cloud.restartOperator(() => operations[second].start(cloud));
  else await operations[second].start(cloud);
  return { cloud, conflicts };
}

const names = Object.keys(operations) as Name[];
const cases = names.flatMap((first) =>
  Object.keys(operations[first].states).flatMap((state) =>
    names
      .filter((second) => second !== first)
      .flatMap((second) => [false, true].map((restartsOperator) => ({ first, state, second, restartsOperator }))),
  ),
);
const upgradeDuringImport = cases.filter(
  ({ state, second, restartsOperator }) => state === 'ServicesStopped' && second === 'upgrade' && restartsOperator,
);

describe('The database lock', () => {
  it.each([...new Set([...upgradeDuringImport, ...everyNth(byTier({ gate: 53, nightly: 7, onDemand: 1 }), cases)])])(
    'orders $second and $first in the state $state (operator restart: $restartsOperator)',
    async ({ first, state, second, restartsOperator }) => {
      const { cloud, conflicts } = await overlap(first, state, second, restartsOperator);
      const haveEnded = () => operations[first].hasEnded(cloud) && operations[second].hasEnded(cloud);
      await cloud.until(() => conflicts.length > 0 || (haveEnded() && isReady(cloud.controlPlane())));
      expect(conflicts).toEqual([]);
      const resources = ['OpenStackControlPlane', 'MariaDB', 'OpenStackRestore'].flatMap((kind): StoredResource[] =>
        cloud.world.api.store.list(cloud.typeOf(kind)),
      );
      expect(resources.flatMap(({ status }) => status?.locks ?? [])).toEqual([]);
      if (cloud.job('r-import') !== undefined && ![first, second].includes('key rotation'))
        expect(readKeys(cloud)).toEqual(keys);
    },
  );

  it.each([
    { modes: ['upgrade'], first: 'restore', state: 'ServicesStopped', second: 'upgrade' },
    // A conversion starts with a restart.
    { modes: ['conversion', 'restart'], first: 'restore', state: 'ServicesStopped', second: 'conversion' },
    { modes: ['dump'], first: 'restore', state: 'ServicesStopped', second: 'backup' },
    { modes: ['restore'], first: 'backup', state: 'Dumping', second: 'restore' },
    { modes: ['migration'], first: 'backup', state: 'Dumping', second: 'upgrade' },
    { modes: ['keyRotation'], first: 'backup', state: 'Dumping', second: 'key rotation' },
  ] as const)('is needed: without $modes, $second conflicts with $first', async ({ modes, first, state, second }) => {
    for (const mode of modes) {
      const original = { ...databaseLock.modes[mode] };
      onTestFinished(() => void Object.assign(databaseLock.modes[mode], original));
      Object.assign(databaseLock.modes[mode], { waitsFor: [] });
    }
    const { cloud, conflicts } = await overlap(first, state, second);
    expect(await cloud.clock.advanceUntil(() => conflicts.length > 0, 300_000)).toBe(true);
  });

  it('names the restore that delays an upgrade', async () => {
    const { cloud } = await overlap('restore', 'ServicesStopped', 'upgrade');
    await cloud.until(() => cloud.controlPlane()?.status?.locks !== undefined);
    expect(cloud.controlPlane()?.status).toMatchObject({
      locks: [{ lock: 'MariaDB/c-mariadb', mode: 'upgrade', phase: 'Waiting' }],
      waitingFor: expect.stringContaining('OpenStackRestore/r') as unknown,
    });
  });

  it('lets a restore continue after the loss of its status, although another restore has a higher priority', async () => {
    const cloud = await startCloud();
    await operations.restore.start(cloud);
    await cloud.until(() => cloud.job('r-import') !== undefined);
    await cloud.apply('OpenStackRestore', 'a', restoreSpec);
    await cloud.until(() => cloud.cr('OpenStackRestore', 'a')?.status?.locks !== undefined);
    await cloud.restartOperator(() =>
      cloud.admin.mergePatch(
        cloud.typeOf('OpenStackRestore'),
        { namespace, name: 'r' },
        { status: null },
        { subresource: 'status' },
      ),
    );
    await cloud.until(() => cloud.job('a-import') !== undefined);
    expect(cloud.cr('OpenStackRestore', 'r')?.status?.state).toBe('ServicesResumed');
  });

  it('postpones a restart of MariaDB, and completes the restore although a service gets its own release', async () => {
    const cloud = await startCloud();
    await operations.restore.start(cloud);
    await cloud.until(() => cloud.job('r-import') !== undefined);
    const readPodUid = () => cloud.get(Builtin.Pod, 'c-mariadb-0')?.metadata.uid;
    const uid = readPodUid();
    await patchSpec({ mariadb: { resources: { requests: { memory: '1Gi' } } }, glance: { release: '2026.1' } })(cloud);
    await cloud.until(() => readPodUid() !== uid);
    expect(cloud.cr('MariaDB', 'c-mariadb')?.metadata.annotations).not.toHaveProperty([Annotation.restore]);
    await cloud.until(() => operations.restore.hasEnded(cloud));
  });

  it('reports a CRD that cannot store it', async () => {
    const cloud = await startCloud();
    const ref = { name: 'openstackcontrolplanes.openstack.k8s.io' };
    const crd = await cloud.admin.get(Builtin.CustomResourceDefinition, ref);
    await cloud.admin.replace(
      Builtin.CustomResourceDefinition,
      JSON.parse(JSON.stringify(crd).replace('"locks":', '"other":')),
    );
    await operations.upgrade.start(cloud);
    await cloud.until(() => cloud.world.api.store.list(Builtin.Event).some(({ reason }) => reason === 'OutdatedCRD'));
    expect(specRelease(cloud.cr('Keystone', 'c-keystone'))).toBe('2025.2');
  });

  it('allows a backup and a restore while a failed upgrade holds it', async () => {
    const cloud = await startCloud();
    await operations.upgrade.start(cloud);
    await cloud.until(() => cloud.controlPlane()?.status?.machine?.value['Upgrade'] === 'UpgradingBarbican');
    cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-barbican-api-'), { crash: true });
    await cloud.until(() => cloud.controlPlane()?.status?.state === 'Degraded');
    expect(cloud.controlPlane()?.status?.locks).toMatchObject([{ mode: 'upgrade', phase: 'Held' }]);

    await operations.backup.start(cloud);
    await cloud.until(() => operations.backup.hasEnded(cloud));
    cloud.override('check', checkOutput('2026.1'));
    await cloud.apply('OpenStackRestore', 'r', restoreSpec);
    await cloud.until(() => cloud.job('r-import') !== undefined);
  });
});
