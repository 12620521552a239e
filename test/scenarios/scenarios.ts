import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import { conditionOf, keystoneStack } from '../support/test-cluster.ts';
import {
  valueAtPath,
  keystoneJobNames,
  createReadyScenario,
  ScenarioContext,
  type ScenarioHarness,
} from './harness.ts';
import { registerSpecChangeScenarios } from './spec-change-scenarios.ts';
import { registerDriftScenarios } from './drift-scenarios.ts';
import { findPodSpecProblems } from './pod-checks.ts';
import { expectSamplesToDeploy, listSampleGroups } from './samples.ts';
import { testRegistrarsFor, type ScenarioSelection } from './selection.ts';

const samples = listSampleGroups(join(import.meta.dirname, '..', '..'));

/**
 * Registers the bring-up, drift, spec change, failure, data and deletion scenarios. They run on the sandbox and on a
 * real API server.
 */
export function registerCoreScenarios(
  name: string,
  open: () => Promise<ScenarioHarness & { end(): void | Promise<void> }>,
  selection: ScenarioSelection = 'all',
): void {
  const { it, itInSample } = testRegistrarsFor(selection);
  describe(name, () => {
    let harness: Awaited<ReturnType<typeof open>>;
    beforeAll(async () => void (harness = await open()));
    afterAll(() => harness.end());
    const newScenario = async (): Promise<ScenarioContext> =>
      new ScenarioContext(harness, await harness.createNamespace());
    const newKeystoneScenario = (): Promise<ScenarioContext> => createReadyScenario(harness, keystoneStack);

    describe('bring-up', () => {
      itInSample('creates the documented objects for a MariaDB, a Memcached and a Keystone', async () => {
        const ctx = await newScenario();
        await ctx.createKeystoneStack();
        const names = async (kind: string) => (await ctx.list(kind)).map((object) => object.metadata.name).sort();
        expect(await names('Secret')).toEqual([
          'keystone-admin-password',
          'keystone-config',
          'keystone-credential-keys',
          'keystone-db-password',
          'keystone-fernet-keys',
          'mariadb-config',
          'mariadb-root-password',
          'mariadb-tls',
          'mariadb-tls-ca',
          'memcached-identity-tls',
          'memcached-identity-tls-ca',
          'memcached-tls',
          'memcached-tls-ca',
        ]);
        expect(await names('Service')).toEqual(['keystone-api', 'mariadb', 'memcached']);
        expect(await names('Deployment')).toEqual(['keystone-api', 'memcached']);
        expect(await names('StatefulSet')).toEqual(['mariadb']);
        expect(await names('PersistentVolumeClaim')).toEqual(['data-mariadb-0']);
        expect(await names('Job')).toEqual(keystoneJobNames);
        const keystone = await ctx.getOrThrow('Keystone', 'keystone');
        expect(valueAtPath(keystone, 'status.apiEndpoint')).toBe(`http://keystone-api.${ctx.namespace}.svc:5000/v3`);
        expect(valueAtPath(keystone, 'status.state')).toBe('Ready');
        expect(valueAtPath(keystone, 'status.waitingFor')).toBeUndefined();
        const claim = await ctx.getOrThrow('PersistentVolumeClaim', 'data-mariadb-0');
        expect(valueAtPath(await ctx.getOrThrow('MariaDB', 'mariadb'), 'status.dataID')).toBe(claim.metadata.uid);
      });

      it('creates only restricted Pods whose Secrets, keys, ConfigMaps, PVCs and ServiceAccounts exist', async () => {
        const ctx = await newScenario();
        await ctx.createKeystoneStack();
        const pods = await ctx.list('Pod');
        expect(pods.length).toBeGreaterThanOrEqual(6);
        const problems = await Promise.all(
          pods.map((pod) => findPodSpecProblems(pod, (kind, objectName) => ctx.get(kind, objectName))),
        );
        expect(problems.flat()).toEqual([]);
      });

      it('makes no writes in steady state or after a crash', async () => {
        const ctx = await newScenario();
        await ctx.createKeystoneStack();
        await ctx.settle();
        const before = [...(await harness.writes(ctx.namespace))];
        await ctx.settle();
        await harness.crashOperator();
        await ctx.settle();
        expect((await harness.writes(ctx.namespace)).slice(before.length)).toEqual([]);
      });

      it('reports the missing dependency from the first reconcile', async () => {
        const ctx = await newScenario();
        await ctx.create('Keystone', 'keystone');
        await ctx.waitForCondition('Keystone', 'keystone', 'Ready', 'False', 'DependencyNotReady', 'MariaDB/mariadb');
        const keystone = await ctx.getOrThrow('Keystone', 'keystone');
        expect(valueAtPath(keystone, 'status.waitingFor')).toBe(conditionOf(keystone, 'Ready')?.message);
        expect(valueAtPath(keystone, 'status.cause')).toMatchObject({ kind: 'MariaDB', name: 'mariadb' });
        for (const step of ['SecretsReady', 'DBCreated', 'DBSynced', 'Deployed', 'Bootstrapped']) {
          expect(conditionOf(keystone, step), step).toBeDefined();
        }
        await ctx.create('MariaDB', 'mariadb');
        await ctx.create('Memcached', 'memcached');
        await ctx.waitForReady('Keystone', 'keystone');
      });

      it('gives a second Keystone in the same namespace its own database user', async () => {
        const ctx = await newScenario();
        await ctx.createKeystoneStack();
        await ctx.create('Keystone', 'second-keystone', { spec: {} });
        await ctx.waitForReady('Keystone', 'second-keystone');
        const databaseUser = valueAtPath(
          await ctx.getOrThrow('Keystone', 'second-keystone'),
          'status.machine.checkpoint.jobs.db-create.user',
        );
        expect(databaseUser).toBe('second_keystone__keystone');
      });
    });

    describe('samples', () => {
      itInSample.each(selection === 'all' ? samples : samples.slice(-1))(
        'brings $name to Ready with restricted Pods that have no dangling references',
        async ({ files }) => expectSamplesToDeploy(await newScenario(), files),
      );
    });

    registerDriftScenarios(newScenario, newKeystoneScenario, selection);
    registerSpecChangeScenarios(newScenario, newKeystoneScenario, selection);

    describe('failure', () => {
      itInSample('reports the exit code and the redacted log of a failed Job, and then recovers', async () => {
        const ctx = await newScenario();
        const log = 'cannot connect to mysql+pymysql://keystone:s3cretpassword@mariadb/keystone';
        await harness.fault(ctx.namespace, 'db-sync', { fail: { exitCode: 173, log } });
        await ctx.create('MariaDB', 'mariadb');
        await ctx.create('Memcached', 'memcached');
        await ctx.create('Keystone', 'keystone');
        await ctx.waitForCondition(
          'Keystone',
          'keystone',
          'DBSynced',
          'JobFailed',
          'Job/keystone-db-sync',
          '173',
          'mysql+pymysql://***@mariadb/keystone',
        );
        const status = JSON.stringify((await ctx.getOrThrow('Keystone', 'keystone'))['status']);
        expect(status).not.toContain('s3cretpassword');
        await harness.fault(ctx.namespace, 'db-sync', undefined);
        await ctx.waitForReady('Keystone', 'keystone');
      });

      it('retries a failed Job immediately when the retry annotation is set', async () => {
        const ctx = await newScenario();
        await harness.fault(ctx.namespace, 'db-create', { fail: { exitCode: 1, log: 'no' } });
        await ctx.create('MariaDB', 'mariadb');
        await ctx.create('Memcached', 'memcached');
        await ctx.create('Keystone', 'keystone');
        await ctx.waitForCondition('Keystone', 'keystone', 'DBCreated', 'JobFailed');
        await ctx.waitFor(
          'a retry is scheduled',
          async () => valueAtPath(await ctx.getOrThrow('Keystone', 'keystone'), 'status.machine.retryAt') !== undefined,
        );
        await harness.fault(ctx.namespace, 'db-create', undefined);
        await ctx.patch('Keystone', 'keystone', { metadata: { annotations: { 'openstack.k8s.io/retry': 'now' } } });
        await ctx.waitForReady('Keystone', 'keystone');
      });

      it('reports a Job whose image cannot be pulled, and replaces it when the image is corrected', async () => {
        const ctx = await newScenario();
        await ctx.create('MariaDB', 'mariadb');
        await ctx.create('Memcached', 'memcached');
        await ctx.create('Keystone', 'keystone', { spec: { image: 'quay.io/openstack.kolla/keystone:missing' } });
        await ctx.waitForCondition(
          'Keystone',
          'keystone',
          'Ready',
          'Job/keystone-db-sync',
          'ImagePull',
          'quay.io/openstack.kolla/keystone:missing',
        );
        await ctx.patch('Keystone', 'keystone', { spec: { image: 'quay.io/openstack.kolla/keystone:2026.1' } });
        await ctx.waitForReady('Keystone', 'keystone');
      });

      it('reports a hanging Job, waits for it, and continues when it completes', async () => {
        const ctx = await newScenario();
        await harness.fault(ctx.namespace, 'bootstrap', { hang: true });
        await ctx.create('MariaDB', 'mariadb');
        await ctx.create('Memcached', 'memcached');
        await ctx.create('Keystone', 'keystone');
        await ctx.waitForCondition('Keystone', 'keystone', 'Ready', 'JobRunning', 'Job/keystone-bootstrap');
        await harness.fault(ctx.namespace, 'bootstrap', undefined);
        for (const pod of await ctx.list('Pod', 'app.kubernetes.io/component=bootstrap'))
          await ctx.delete('Pod', pod.metadata.name);
        await ctx.waitForReady('Keystone', 'keystone');
      });

      itInSample('recovers a MariaDB whose StatefulSet is blocked by a Pod with a wrong image', async () => {
        const ctx = await newScenario();
        await ctx.create('MariaDB', 'mariadb', { spec: { image: 'quay.io/openstack.kolla/mariadb:missing' } });
        await ctx.waitForCondition('MariaDB', 'mariadb', 'Ready', 'ImagePull');
        await ctx.patch('MariaDB', 'mariadb', { spec: { image: 'quay.io/openstack.kolla/mariadb:2026.1' } });
        await ctx.waitForReady('MariaDB', 'mariadb');
      });

      it('reports a missing Secret, key or StorageClass, and recovers when it is created', async () => {
        const ctx = await newScenario();
        await ctx.create('MariaDB', 'mariadb', { spec: { storage: { storageClassName: `later-${ctx.namespace}` } } });
        await ctx.waitForCondition(
          'MariaDB',
          'mariadb',
          'Ready',
          'StorageClassNotFound',
          `StorageClass/later-${ctx.namespace}`,
        );
        const classes = await harness.client.list(Builtin.StorageClass);
        const provisioner = classes.items.find((storageClass) => storageClass.metadata.name === 'standard')?.[
          'provisioner'
        ];
        await ctx.create('StorageClass', `later-${ctx.namespace}`, {
          metadata: { namespace: undefined },
          provisioner,
          allowVolumeExpansion: true,
        });
        await ctx.waitForReady('MariaDB', 'mariadb');
        await ctx.create('Memcached', 'memcached');
        await ctx.create('Keystone', 'keystone', {
          spec: { database: { secretName: 'my-database' }, adminPasswordSecretName: 'my-admin' },
        });
        await ctx.waitForCondition('Keystone', 'keystone', 'Ready', 'SecretNotFound', 'Secret/my-database');
        await ctx.create('Secret', 'my-database', { data: { wrong: 'eA==' } });
        await ctx.waitForCondition('Keystone', 'keystone', 'Ready', 'SecretKeyNotFound', 'password');
        await ctx.patch('Secret', 'my-database', { data: { password: Buffer.from('a$b"c\'d').toString('base64') } });
        await ctx.waitForCondition('Keystone', 'keystone', 'Ready', 'Secret/my-admin');
        await ctx.create('Secret', 'my-admin', { data: { password: 'c2VjcmV0' } });
        await ctx.waitForReady('Keystone', 'keystone');
        const conf = valueAtPath(await ctx.getOrThrow('Secret', 'keystone-config'), 'data') as Record<string, string>;
        expect(Buffer.from(conf['keystone.conf'] ?? '', 'base64').toString()).toContain('a%24b%22c%27d@mariadb');
      });
    });

    describe('data', () => {
      it('shares a MariaDB between two Keystones without a shared database or user', async () => {
        const ctx = new ScenarioContext(harness, await harness.createNamespace());
        await ctx.createKeystoneStack();
        await ctx.create('Keystone', 'second');
        await ctx.waitForReady('Keystone', 'second');
        const sql = async (name: string): Promise<string> => {
          const data = valueAtPath(await ctx.getOrThrow('Secret', `${name}-config`), 'data') as Record<string, string>;
          return Buffer.from(data['database.sql'] ?? '', 'base64').toString();
        };
        const sqlIdentifiers = (text: string): string[] =>
          [...text.matchAll(/`([a-z_]+)`|'([a-z_]+)'@/g)].map((match) => match[1] ?? match[2] ?? '');
        const [first, second] = [
          new Set(sqlIdentifiers(await sql('keystone'))),
          new Set(sqlIdentifiers(await sql('second'))),
        ];
        expect([...first].filter((word) => second.has(word))).toEqual([]);
        expect(first).toContain('keystone');
        expect(second).toContain('second__keystone');
      });

      itInSample('reruns each Job on a replaced volume only after the data is accepted', async () => {
        const ctx = await newScenario();
        await ctx.createKeystoneStack();
        const jobs = await ctx.jobUids();
        const old = (await ctx.getOrThrow('PersistentVolumeClaim', 'data-mariadb-0')).metadata.uid;
        await ctx.delete('PersistentVolumeClaim', 'data-mariadb-0');
        await ctx.waitForCondition('MariaDB', 'mariadb', 'Ready', 'False', 'VolumeTerminating', 'data-mariadb-0');
        await ctx.delete('Pod', 'mariadb-0');
        await ctx.waitFor('the PVC is recreated', async () => {
          const uid = (await ctx.get('PersistentVolumeClaim', 'data-mariadb-0'))?.metadata.uid;
          return uid !== undefined && uid !== old;
        });
        await ctx.waitForCondition('MariaDB', 'mariadb', 'Stalled', 'True', 'DataReplaced', 'accept-data');
        await ctx.waitForCondition('Keystone', 'keystone', 'Stalled', 'True', 'DataReplaced', 'accept-data');
        expect(await ctx.jobUids()).toEqual(jobs);
        expect(await ctx.get('Deployment', 'keystone-api')).toBeDefined();
        const uid = (await ctx.getOrThrow('PersistentVolumeClaim', 'data-mariadb-0')).metadata.uid;
        await ctx.patch('MariaDB', 'mariadb', {
          metadata: { annotations: { 'openstack.k8s.io/accept-data': `${uid}=restored` } },
        });
        await ctx.waitForReady('MariaDB', 'mariadb');
        await ctx.waitFor('every Job has run again', async () => {
          const current = await ctx.jobUids();
          return Object.keys(jobs).every((name) => current[name] !== undefined && current[name] !== jobs[name]);
        });
        await ctx.waitForReady('Keystone', 'keystone');
      });

      it('emits an Event when the rotation target is unknown', async () => {
        const ctx = await newScenario();
        await ctx.create('MariaDB', 'mariadb');
        await ctx.waitForReady('MariaDB', 'mariadb');
        await ctx.patch('MariaDB', 'mariadb', { metadata: { annotations: { 'openstack.k8s.io/rotate': 'moon=1' } } });
        await ctx.waitFor('an Event reports the unknown target', async () => {
          const events = await ctx.list('Event');
          return events.some(
            (event) => event['reason'] === 'UnknownRotation' && String(event['note']).includes('moon=1'),
          );
        });
      });
    });

    describe('deletion', () => {
      it('blocks deletion while another resource refers to it, and reports that resource', async () => {
        const ctx = await newScenario();
        await ctx.createKeystoneStack();
        await ctx.delete('MariaDB', 'mariadb');
        await ctx.waitForCondition('MariaDB', 'mariadb', 'Ready', 'StillReferenced', 'Keystone/keystone');
        expect(await ctx.get('StatefulSet', 'mariadb')).toBeDefined();
        await ctx.delete('Keystone', 'keystone');
        await ctx.waitForDeletion('MariaDB', 'mariadb');
        expect(await ctx.get('PersistentVolumeClaim', 'data-mariadb-0')).toBeDefined();
      });

      itInSample('drops the database and removes everything with Delete, in any order', async () => {
        const ctx = await newScenario();
        const spec = { deletionPolicy: 'Delete' };
        await ctx.createKeystoneStack({ mariadb: spec, memcached: spec, keystone: spec });
        for (const [kind, objectName] of [
          ['MariaDB', 'mariadb'],
          ['Memcached', 'memcached'],
          ['Keystone', 'keystone'],
        ] as const)
          await ctx.delete(kind, objectName);
        for (const [kind, objectName] of [
          ['Keystone', 'keystone'],
          ['MariaDB', 'mariadb'],
          ['Memcached', 'memcached'],
        ] as const)
          await ctx.waitForDeletion(kind, objectName);
        for (const kind of ['Deployment', 'StatefulSet', 'Service', 'Job', 'Secret', 'PersistentVolumeClaim']) {
          await ctx.waitFor(`no ${kind} is left`, async () => (await ctx.list(kind)).length === 0);
        }
      });

      it.each([0, 1, 3, 6])(
        'does not block the deletion of its namespace %i s after the resources are created',
        async (seconds) => {
          const ctx = await newScenario();
          await ctx.create('MariaDB', 'mariadb', { spec: { deletionPolicy: 'Delete' } });
          await ctx.create('Memcached', 'memcached');
          await ctx.create('Keystone', 'keystone', { spec: { deletionPolicy: 'Delete' } });
          await harness.sleep(seconds);
          await ctx.delete('Namespace', ctx.namespace);
          await ctx.waitForDeletion('Namespace', ctx.namespace);
        },
      );
    });
  });
}
