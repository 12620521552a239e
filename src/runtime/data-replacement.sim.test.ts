import { describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace } from '../../test/support/test-cluster.ts';
import { testObjectRef, startKeystoneStack } from '../../test/support/keystone-stack.ts';
import { mentions } from '../../test/support/messages.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';

type Harness = Awaited<ReturnType<typeof startKeystoneStack>>;

/** Starts the Keystone stack and a Ready Glance. */
async function startWithGlance(specs?: Parameters<typeof startKeystoneStack>[0]) {
  const storage = { size: '1Gi' };
  const harness = await startKeystoneStack(specs, undefined, undefined, [['Glance', 'glance', { storage }]]);
  const { cluster } = harness;
  const applyGlance = async (spec: object = {}): Promise<void> => {
    await cluster.apply('Glance', 'glance', { storage, ...spec });
    expect(await cluster.clock.advanceUntil(() => isAllReady(harness), 600_000)).toBe(true);
    // Allow time for repairs that are triggered after the resources become Ready.
    await cluster.clock.advance(600_000);
    expect(isAllReady(harness)).toBe(true);
  };
  await applyGlance();
  return { ...harness, applyGlance };
}

const isAllReady = ({ cluster, isStackReady }: Harness): boolean =>
  isStackReady() && isReady(cluster.cr('Glance', 'glance'));

/** Runs `action` and returns the sorted names of the Jobs that started meanwhile. */
async function jobsStartedBy(harness: Harness, action: () => Promise<unknown>): Promise<string[]> {
  harness.createdJobs.splice(0);
  await action();
  return [...new Set(harness.createdJobs)].sort();
}

const registrationJobs = ['glance-app-credential-grant', 'glance-app-credential-revoke', 'glance-endpoint-create'];
const allGlanceJobs = ['glance-db-create', 'glance-db-sync', ...registrationJobs].toSorted();
const glanceJobsAfter = (contents = '') =>
  [...(contents.startsWith('restored') ? ['glance-audit'] : []), ...allGlanceJobs].toSorted();

async function remove(harness: Harness, kind: string): Promise<void> {
  await harness.remove(kind);
  expect(await harness.waitForDeletion(kind)).toBe(true);
}

/**
 * Deletes MariaDB's PVC. Then acts as the administrator and confirms the contents of the new PVC: empty or restored.
 * Resolves to the new PVC's UID.
 */
async function replaceData({ cluster }: Harness, contents: 'empty' | 'restored'): Promise<string> {
  const claim = () => cluster.get(Builtin.PersistentVolumeClaim, 'data-mariadb-0');
  const before = claim()?.metadata.uid;
  await cluster.admin.delete(Builtin.PersistentVolumeClaim, testObjectRef('data-mariadb-0'));
  await cluster.admin.delete(Builtin.Pod, testObjectRef('mariadb-0'));
  const stalled = () => conditionOf(cluster.cr('MariaDB', 'mariadb'), 'Stalled')?.reason === 'DataReplaced';
  expect(await cluster.clock.advanceUntil(() => claim()?.metadata.uid !== before && stalled(), 600_000)).toBe(true);
  const uid = claim()?.metadata.uid ?? '';
  await acceptData({ cluster }, `${uid}=${contents}`);
  return uid;
}

const claimUidOf = ({ cluster }: Pick<Harness, 'cluster'>) =>
  cluster.get(Builtin.PersistentVolumeClaim, 'data-mariadb-0')?.metadata.uid ?? '';

async function acceptData({ cluster }: Pick<Harness, 'cluster'>, text: string): Promise<void> {
  const metadata = { annotations: { 'openstack.k8s.io/accept-data': text } };
  await cluster.admin.mergePatch(cluster.typeOf('MariaDB'), testObjectRef('mariadb'), { metadata });
  const acceptedData = () =>
    (cluster.cr('MariaDB', 'mariadb')?.['status'] as { acceptedData?: string } | undefined)?.acceptedData;
  expect(await cluster.clock.advanceUntil(() => acceptedData() === text, 600_000)).toBe(true);
}

describe('a service that is recreated after its dependency was replaced', () => {
  it('registers its user and catalog entry in a recreated Keystone', async () => {
    const harness = await startWithGlance({ Keystone: { deletionPolicy: 'Delete' } });
    await remove(harness, 'Glance');
    await remove(harness, 'Keystone');
    await harness.apply();
    expect(await harness.cluster.clock.advanceUntil(harness.isStackReady, 600_000)).toBe(true);
    expect(await jobsStartedBy(harness, harness.applyGlance)).toEqual(registrationJobs);
    harness.end();
  });

  it('reruns no Job if Keystone kept its data', async () => {
    const harness = await startWithGlance();
    await remove(harness, 'Glance');
    await remove(harness, 'Keystone');
    const recreate = async () => {
      await harness.apply();
      await harness.applyGlance();
    };
    expect(await jobsStartedBy(harness, recreate)).toEqual([]);
    harness.end();
  });

  it.each([
    { description: 'emptied', steps: ['empty'] as const },
    { description: 'emptied and then restored', steps: ['empty', 'restored'] as const },
    { description: 'restored and then emptied', steps: ['restored', 'empty'] as const },
  ])('reruns every Job on a MariaDB that was $description', async ({ steps }) => {
    const harness = await startWithGlance();
    await remove(harness, 'Glance');
    for (const contents of steps) {
      await replaceData(harness, contents);
      expect(await harness.cluster.clock.advanceUntil(harness.isStackReady, 600_000)).toBe(true);
      await harness.cluster.clock.advance(60_000);
    }
    expect(await jobsStartedBy(harness, harness.applyGlance)).toEqual(glanceJobsAfter(steps.at(-1)));
    harness.end();
  });

  it('reruns every Job if the same volume was accepted as empty and later as restored', async () => {
    const harness = await startWithGlance();
    await remove(harness, 'Glance');
    const uid = await replaceData(harness, 'empty');
    expect(await harness.cluster.clock.advanceUntil(harness.isStackReady, 600_000)).toBe(true);
    await acceptData(harness, `${uid}=restored`);
    await harness.cluster.clock.advance(600_000);
    expect(await jobsStartedBy(harness, harness.applyGlance)).toEqual(glanceJobsAfter('restored'));
    harness.end();
  });
});

describe('a running service', () => {
  it('reruns every Job for each new accept-data value, even for the same volume', async () => {
    const harness = await startWithGlance();
    for (const annotationValue of ['restored', 'empty', 'restored:2']) {
      const runs = await jobsStartedBy(harness, async () => {
        await acceptData(harness, `${claimUidOf(harness)}=${annotationValue}`);
        await harness.cluster.clock.advance(600_000);
      });
      expect(isAllReady(harness)).toBe(true);
      expect(runs).toEqual([
        ...glanceJobsAfter(annotationValue),
        'keystone-bootstrap',
        'keystone-db-create',
        'keystone-db-sync',
      ]);
    }
    expect(await jobsStartedBy(harness, () => harness.cluster.clock.advance(600_000))).toEqual([]);
    harness.end();
  });
});

it('a MariaDB whose PVC was deleted while it was scaled to zero gets a new PVC and waits for accept-data', async () => {
  const harness = await startKeystoneStack();
  const { cluster } = harness;
  const scale = (replicas: number) =>
    cluster.admin.mergePatch(cluster.typeOf('MariaDB'), testObjectRef('mariadb'), { spec: { replicas } });
  const before = claimUidOf(harness);
  await scale(0);
  expect(await cluster.clock.advanceUntil(() => cluster.get(Builtin.Pod, 'mariadb-0') === undefined, 600_000)).toBe(
    true,
  );
  await cluster.admin.delete(Builtin.PersistentVolumeClaim, testObjectRef('data-mariadb-0'));
  await cluster.clock.advance(60_000);
  await scale(1);
  const reason = () => conditionOf(cluster.cr('MariaDB', 'mariadb'), 'Stalled')?.reason;
  expect(await cluster.clock.advanceUntil(() => reason() === 'DataReplaced', 600_000)).toBe(true);
  expect(claimUidOf(harness)).not.toBe(before);
  await acceptData(harness, `${claimUidOf(harness)}=empty`);
  expect(await cluster.clock.advanceUntil(harness.isStackReady, 600_000)).toBe(true);
  harness.end();
});

describe('restoring Secrets', () => {
  const backUpSecret = (secret: KubeObject | undefined): KubeObject => {
    const { name, labels, annotations } = secret?.metadata ?? { name: '' };
    const metadata = { name, namespace, labels, annotations } as KubeObject['metadata'];
    return { apiVersion: 'v1', kind: 'Secret', type: 'Opaque', metadata, data: secret?.['data'] };
  };
  const passwordOf = ({ cluster }: Harness) => cluster.get(Builtin.Secret, 'keystone-db-password')?.['data'];

  async function restoreSecret({ cluster }: Harness, secret: KubeObject): Promise<void> {
    await cluster.admin.delete(Builtin.Secret, testObjectRef(secret.metadata.name));
    await cluster.admin.create(Builtin.Secret, secret);
  }

  it('after the database was dropped recreates it, and dependent services register again', async () => {
    const harness = await startWithGlance({ Keystone: { deletionPolicy: 'Delete' } });
    const { cluster } = harness;
    const names = ['db-password', 'admin-password', 'fernet-keys', 'credential-keys'];
    const backups = names.map((name) => backUpSecret(cluster.get(Builtin.Secret, `keystone-${name}`)));
    await remove(harness, 'Glance');
    await remove(harness, 'Keystone');
    for (const secret of backups) await cluster.admin.create(Builtin.Secret, secret);
    const recreate = async () => {
      await harness.apply();
      expect(await cluster.clock.advanceUntil(harness.isStackReady, 600_000)).toBe(true);
    };
    expect(await jobsStartedBy(harness, recreate)).toEqual([
      'keystone-bootstrap',
      'keystone-db-create',
      'keystone-db-sync',
    ]);
    expect(await jobsStartedBy(harness, harness.applyGlance)).toEqual(registrationJobs);
    harness.end();
  });

  it('over those of a recreated Keystone still makes a recreated service register in it', async () => {
    const harness = await startWithGlance({ Keystone: { deletionPolicy: 'Delete' } });
    const { cluster } = harness;
    const old = backUpSecret(cluster.get(Builtin.Secret, 'keystone-db-password'));
    await remove(harness, 'Glance');
    await remove(harness, 'Keystone');
    await harness.apply();
    expect(await cluster.clock.advanceUntil(harness.isStackReady, 600_000)).toBe(true);
    await restoreSecret(harness, old);
    await cluster.clock.advance(600_000);
    expect(await jobsStartedBy(harness, harness.applyGlance)).toEqual(registrationJobs);
    harness.end();
  });

  it('while the resource is deleted reruns every Job once, not on each later recreation', async () => {
    const harness = await startKeystoneStack();
    const { cluster } = harness;
    const recreate = async () => {
      await harness.apply();
      expect(await cluster.clock.advanceUntil(harness.isStackReady, 600_000)).toBe(true);
      await cluster.clock.advance(600_000);
    };
    await remove(harness, 'Keystone');
    await restoreSecret(harness, backUpSecret(cluster.get(Builtin.Secret, 'keystone-db-password')));
    expect(await jobsStartedBy(harness, recreate)).toEqual([
      'keystone-bootstrap',
      'keystone-db-create',
      'keystone-db-sync',
    ]);
    await remove(harness, 'Keystone');
    expect(await jobsStartedBy(harness, recreate)).toEqual([]);
    harness.end();
  });

  it('from before a rotation while the resource is paused does not repeat the rotation', async () => {
    const harness = await startKeystoneStack();
    const { cluster } = harness;
    const annotate = (annotations: object) =>
      cluster.admin.mergePatch(cluster.typeOf('Keystone'), testObjectRef('keystone'), { metadata: { annotations } });
    let first = backUpSecret(undefined);
    for (const nonce of [1, 2]) {
      first = backUpSecret(cluster.get(Builtin.Secret, 'keystone-db-password'));
      await annotate({ 'openstack.k8s.io/rotate': `db-password=${nonce}` });
      const isRotated = () => JSON.stringify(passwordOf(harness)) !== JSON.stringify(first['data']);
      expect(await cluster.clock.advanceUntil(() => isRotated(), 60_000)).toBe(true);
      await cluster.clock.advance(600_000);
      expect(harness.isStackReady()).toBe(true);
    }
    await annotate({ 'openstack.k8s.io/paused': 'true' });
    await cluster.clock.advance(60_000);
    await restoreSecret(harness, first);
    const runs = await jobsStartedBy(harness, async () => {
      await annotate({ 'openstack.k8s.io/paused': null });
      await cluster.clock.advance(1_200_000);
    });
    expect(harness.isStackReady()).toBe(true);
    expect(passwordOf(harness)).toEqual(first['data']);
    expect(runs).toContain('keystone-db-create');
    harness.end();
  });
});

it('a Secret is not deleted while another resource references it', async () => {
  const harness = await startKeystoneStack({ Keystone: { deletionPolicy: 'Delete' } });
  const { cluster } = harness;
  await cluster.apply('Keystone', 'second', { adminPasswordSecretName: 'keystone-admin-password' });
  expect(await cluster.clock.advanceUntil(() => isReady(cluster.cr('Keystone', 'second')), 600_000)).toBe(true);
  await harness.remove('Keystone');
  await cluster.clock.advance(600_000);
  expect(conditionOf(cluster.cr('Keystone', 'keystone'), 'Ready')).toMatchObject({
    reason: 'StillReferenced',
    message: expect.stringContaining('Keystone/second'),
  });
  expect(cluster.get(Builtin.Secret, 'keystone-admin-password')).toBeDefined();
  await cluster.admin.delete(cluster.typeOf('Keystone'), testObjectRef('second'));
  expect(await harness.waitForDeletion('Keystone')).toBe(true);
  expect(cluster.get(Builtin.Secret, 'keystone-admin-password')).toBeUndefined();
  harness.end();
});

describe('an operator-managed Secret that was overwritten', () => {
  it.each([
    ['keystone-admin-password', 'password', 'hunter2\n', 'printf'],
    ['keystone-fernet-keys', '0', 'anything', 'openssl rand'],
  ])('stalls the resource if the value in %s is invalid', async (name, key, value, command) => {
    const harness = await startKeystoneStack();
    const { cluster } = harness;
    const before = cluster.get(Builtin.Secret, name)?.['data'] as object;
    const config = () => cluster.get(Builtin.Secret, 'keystone-config')?.metadata.resourceVersion;
    const rendered = config();
    const stalled = () => conditionOf(cluster.cr('Keystone', 'keystone'), 'Stalled');
    const startedJobs = await jobsStartedBy(harness, async () => {
      await cluster.admin.mergePatch(Builtin.Secret, testObjectRef(name), { data: { ...before, [key]: btoa(value) } });
      expect(await cluster.clock.advanceUntil(() => stalled()?.reason === 'SecretInvalid', 60_000)).toBe(true);
      await cluster.clock.advance(600_000);
    });
    expect(stalled()?.message).toMatch(mentions(`Secret/${name}`, command));
    expect([startedJobs, config()]).toEqual([[], rendered]);
    await cluster.admin.mergePatch(Builtin.Secret, testObjectRef(name), { data: before });
    expect(await cluster.clock.advanceUntil(() => harness.isStackReady(), 600_000)).toBe(true);
  });
});
