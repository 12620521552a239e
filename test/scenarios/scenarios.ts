import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { parse } from 'yaml';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { keystoneStack } from '../support/cloud.ts';
import { at, conditionOf, keystoneJobs, readyScene, Scene, type Bench } from './bench.ts';
import { changeScenarios } from './change-scenarios.ts';
import { driftScenarios } from './drift-scenarios.ts';
import { problemsOf } from './pods.ts';
import { testsFor, type Selection } from './selection.ts';

const folder = join(import.meta.dirname, '..', '..', 'samples');
const isWhole = (file: string): boolean => file.startsWith('controlplane-');
const files = readdirSync(folder).filter((file) => file !== 'kustomization.yaml');
/** Control planes each alone, the kinds alone all together. */
const samples = [
  ...files.filter(isWhole).map((file) => ({ name: file, files: [file] })),
  { name: 'every kind alone', files: files.filter((file) => !isWhole(file)) },
];

/** What must hold on any cluster. Written once; run on the sandbox and on a real kube-apiserver. */
export function scenarios(
  name: string,
  open: () => Promise<Bench & { end(): void | Promise<void> }>,
  selection: Selection = 'all',
): void {
  const { it, itInSample } = testsFor(selection);
  describe(name, () => {
    let bench: Awaited<ReturnType<typeof open>>;
    beforeAll(async () => void (bench = await open()));
    afterAll(() => bench.end());
    const scene = async (): Promise<Scene> => new Scene(bench, await bench.namespace());
    const keystoneScene = (): Promise<Scene> => readyScene(bench, keystoneStack);

    describe('bring-up', () => {
      itInSample('creates the documented objects for a MariaDB, a Memcached and a Keystone', async () => {
        const it = await scene();
        await it.cloud();
        const names = async (kind: string) => (await it.list(kind)).map((object) => object.metadata.name).sort();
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
        ]);
        expect(await names('Service')).toEqual(['keystone-api', 'mariadb', 'memcached']);
        expect(await names('Deployment')).toEqual(['keystone-api', 'memcached']);
        expect(await names('StatefulSet')).toEqual(['mariadb']);
        expect(await names('PersistentVolumeClaim')).toEqual(['data-mariadb-0']);
        expect(await names('Job')).toEqual(keystoneJobs);
        const keystone = await it.need('Keystone', 'keystone');
        expect(at(keystone, 'status.apiEndpoint')).toBe(`http://keystone-api.${it.namespace}.svc:5000/v3`);
        expect(at(keystone, 'status.state')).toBe('Ready');
        expect(at(keystone, 'status.waitingFor')).toBeUndefined();
        const claim = await it.need('PersistentVolumeClaim', 'data-mariadb-0');
        expect(at(await it.need('MariaDB', 'mariadb'), 'status.dataID')).toBe(claim.metadata.uid);
      });

      it('makes only Pods whose every Secret, key, ConfigMap, claim and account exists, and that are restricted', async () => {
        const it = await scene();
        await it.cloud();
        const pods = await it.list('Pod');
        expect(pods.length).toBeGreaterThanOrEqual(6);
        const problems = await Promise.all(pods.map((pod) => problemsOf(pod, (kind, of) => it.get(kind, of))));
        expect(problems.flat()).toEqual([]);
      });

      it('writes nothing in rest, and nothing after a crash', async () => {
        const it = await scene();
        await it.cloud();
        await it.settle();
        const before = [...(await bench.writes(it.namespace))];
        await it.settle();
        await bench.crash();
        await it.settle();
        expect((await bench.writes(it.namespace)).slice(before.length)).toEqual([]);
      });

      it('says which object it waits for, from the first second', async () => {
        const it = await scene();
        await it.create('Keystone', 'keystone');
        await it.says('Keystone', 'keystone', 'Ready', 'False', 'DependencyNotReady', 'MariaDB/mariadb');
        const keystone = await it.need('Keystone', 'keystone');
        expect(at(keystone, 'status.waitingFor')).toBe(conditionOf(keystone, 'Ready')?.message);
        expect(at(keystone, 'status.cause')).toMatchObject({ kind: 'MariaDB', name: 'mariadb' });
        for (const step of ['SecretsReady', 'DBCreated', 'DBSynced', 'Deployed', 'Bootstrapped']) {
          expect(conditionOf(keystone, step), step).toBeDefined();
        }
        await it.create('MariaDB', 'mariadb');
        await it.create('Memcached', 'memcached');
        await it.ready('Keystone', 'keystone');
      });

      it('keeps two clouds in one namespace apart', async () => {
        const it = await scene();
        await it.cloud();
        await it.create('Keystone', 'second-keystone', { spec: {} });
        await it.ready('Keystone', 'second-keystone');
        const record = at(
          await it.need('Keystone', 'second-keystone'),
          'status.machine.checkpoint.jobs.db-create.user',
        );
        expect(record).toBe('second_keystone__keystone');
      });
    });

    describe('samples', () => {
      itInSample.each(selection === 'all' ? samples : samples.slice(-1))(
        'brings $name to Ready, with Pods that are restricted and lack nothing',
        async ({ files }) => {
          const it = await scene();
          const objects = files.map((file) => parse(readFileSync(join(folder, file), 'utf8')) as KubeObject);
          for (const { kind, metadata, ...rest } of objects) await it.create(kind, metadata.name, rest);
          for (const { kind, metadata } of objects) await it.ready(kind, metadata.name, 300);
          const pods = await it.list('Pod');
          expect(pods.length).toBeGreaterThan(10);
          expect(
            (await Promise.all(pods.map((pod) => problemsOf(pod, (kind, of) => it.get(kind, of))))).flat(),
          ).toEqual([]);
        },
      );
    });

    driftScenarios(scene, keystoneScene, selection);
    changeScenarios(scene, keystoneScene, selection);

    describe('failure', () => {
      itInSample('reports the exit code and the redacted log of a failed Job, and then recovers', async () => {
        const it = await scene();
        const log = 'cannot connect to mysql+pymysql://keystone:s3cretpassword@mariadb/keystone';
        await bench.fault(it.namespace, 'db-sync', { fail: { exitCode: 173, log } });
        await it.create('MariaDB', 'mariadb');
        await it.create('Memcached', 'memcached');
        await it.create('Keystone', 'keystone');
        await it.says(
          'Keystone',
          'keystone',
          'DBSynced',
          'JobFailed',
          'Job/keystone-db-sync',
          '173',
          'mysql+pymysql://***@mariadb/keystone',
        );
        const status = JSON.stringify((await it.need('Keystone', 'keystone'))['status']);
        expect(status).not.toContain('s3cretpassword');
        await bench.fault(it.namespace, 'db-sync', undefined);
        await it.ready('Keystone', 'keystone');
      });

      it('retries at once when asked by annotation', async () => {
        const it = await scene();
        await bench.fault(it.namespace, 'db-create', { fail: { exitCode: 1, log: 'no' } });
        await it.create('MariaDB', 'mariadb');
        await it.create('Memcached', 'memcached');
        await it.create('Keystone', 'keystone');
        await it.says('Keystone', 'keystone', 'DBCreated', 'JobFailed');
        await it.until(
          'a retry is scheduled',
          async () => at(await it.need('Keystone', 'keystone'), 'status.machine.retryAt') !== undefined,
        );
        await bench.fault(it.namespace, 'db-create', undefined);
        await it.patch('Keystone', 'keystone', { metadata: { annotations: { 'openstack.k8s.io/retry': 'now' } } });
        await it.ready('Keystone', 'keystone');
      });

      it('names a Job whose image cannot be pulled, and replaces it when the image is corrected', async () => {
        const it = await scene();
        await it.create('MariaDB', 'mariadb');
        await it.create('Memcached', 'memcached');
        await it.create('Keystone', 'keystone', { spec: { image: 'quay.io/openstack.kolla/keystone:missing' } });
        await it.says(
          'Keystone',
          'keystone',
          'Ready',
          'Job/keystone-db-sync',
          'ImagePull',
          'quay.io/openstack.kolla/keystone:missing',
        );
        await it.patch('Keystone', 'keystone', { spec: { image: 'quay.io/openstack.kolla/keystone:2026.1' } });
        await it.ready('Keystone', 'keystone');
      });

      it('names a Job that hangs, waits for it, and goes on when it ends', async () => {
        const it = await scene();
        await bench.fault(it.namespace, 'bootstrap', { hang: true });
        await it.create('MariaDB', 'mariadb');
        await it.create('Memcached', 'memcached');
        await it.create('Keystone', 'keystone');
        await it.says('Keystone', 'keystone', 'Ready', 'JobRunning', 'Job/keystone-bootstrap');
        await bench.fault(it.namespace, 'bootstrap', undefined);
        for (const pod of await it.list('Pod', 'app.kubernetes.io/component=bootstrap'))
          await it.delete('Pod', pod.metadata.name);
        await it.ready('Keystone', 'keystone');
      });

      itInSample('recovers a MariaDB whose StatefulSet is blocked by a Pod with a wrong image', async () => {
        const it = await scene();
        await it.create('MariaDB', 'mariadb', { spec: { image: 'quay.io/openstack.kolla/mariadb:missing' } });
        await it.says('MariaDB', 'mariadb', 'Ready', 'ImagePull');
        await it.patch('MariaDB', 'mariadb', { spec: { image: 'quay.io/openstack.kolla/mariadb:2026.1' } });
        await it.ready('MariaDB', 'mariadb');
      });

      it('names a Secret, a key and a StorageClass that do not exist, and heals when they appear', async () => {
        const it = await scene();
        await it.create('MariaDB', 'mariadb', { spec: { storage: { storageClassName: `later-${it.namespace}` } } });
        await it.says('MariaDB', 'mariadb', 'Ready', 'StorageClassNotFound', `StorageClass/later-${it.namespace}`);
        const classes = await bench.client.list(Builtin.StorageClass);
        const provisioner = classes.items.find((each) => each.metadata.name === 'standard')?.['provisioner'];
        await it.create('StorageClass', `later-${it.namespace}`, {
          metadata: { namespace: undefined },
          provisioner,
          allowVolumeExpansion: true,
        });
        await it.ready('MariaDB', 'mariadb');
        await it.create('Memcached', 'memcached');
        await it.create('Keystone', 'keystone', {
          spec: { database: { secretName: 'my-database' }, adminPasswordSecretName: 'my-admin' },
        });
        await it.says('Keystone', 'keystone', 'Ready', 'SecretNotFound', 'Secret/my-database');
        await it.create('Secret', 'my-database', { data: { wrong: 'eA==' } });
        await it.says('Keystone', 'keystone', 'Ready', 'SecretKeyNotFound', 'password');
        await it.patch('Secret', 'my-database', { data: { password: Buffer.from('a$b"c\'d').toString('base64') } });
        await it.says('Keystone', 'keystone', 'Ready', 'Secret/my-admin');
        await it.create('Secret', 'my-admin', { data: { password: 'c2VjcmV0' } });
        await it.ready('Keystone', 'keystone');
        const conf = at(await it.need('Secret', 'keystone-config'), 'data') as Record<string, string>;
        expect(Buffer.from(conf['keystone.conf'] ?? '', 'base64').toString()).toContain('a%24b%22c%27d@mariadb');
      });
    });

    describe('data', () => {
      it('shares a MariaDB between two Keystones without a shared database or user', async () => {
        const it = new Scene(bench, await bench.namespace());
        await it.cloud();
        await it.create('Keystone', 'second');
        await it.ready('Keystone', 'second');
        const sql = async (name: string): Promise<string> => {
          const data = at(await it.need('Secret', `${name}-config`), 'data') as Record<string, string>;
          return Buffer.from(data['database.sql'] ?? '', 'base64').toString();
        };
        const named = (text: string): string[] =>
          [...text.matchAll(/`([a-z_]+)`|'([a-z_]+)'@/g)].map((hit) => hit[1] ?? hit[2] ?? '');
        const [one, two] = [new Set(named(await sql('keystone'))), new Set(named(await sql('second')))];
        expect([...one].filter((word) => two.has(word))).toEqual([]);
        expect(one).toContain('keystone');
        expect(two).toContain('second__keystone');
      });

      itInSample('reruns each Job on a replaced volume only after the data is accepted', async () => {
        const it = await scene();
        await it.cloud();
        const jobs = await it.jobs();
        const old = (await it.need('PersistentVolumeClaim', 'data-mariadb-0')).metadata.uid;
        await it.delete('PersistentVolumeClaim', 'data-mariadb-0');
        await it.says('MariaDB', 'mariadb', 'Ready', 'False', 'VolumeTerminating', 'data-mariadb-0');
        await it.delete('Pod', 'mariadb-0');
        await it.until('another claim is there', async () => {
          const uid = (await it.get('PersistentVolumeClaim', 'data-mariadb-0'))?.metadata.uid;
          return uid !== undefined && uid !== old;
        });
        await it.says('MariaDB', 'mariadb', 'Stalled', 'True', 'DataReplaced', 'accept-data');
        await it.says('Keystone', 'keystone', 'Stalled', 'True', 'DataReplaced', 'accept-data');
        expect(await it.jobs()).toEqual(jobs);
        expect(await it.get('Deployment', 'keystone-api')).toBeDefined();
        const uid = (await it.need('PersistentVolumeClaim', 'data-mariadb-0')).metadata.uid;
        await it.patch('MariaDB', 'mariadb', {
          metadata: { annotations: { 'openstack.k8s.io/accept-data': `${uid}=restored` } },
        });
        await it.ready('MariaDB', 'mariadb');
        await it.until('every Job has run anew', async () => {
          const now = await it.jobs();
          return Object.keys(jobs).every((name) => now[name] !== undefined && now[name] !== jobs[name]);
        });
        await it.ready('Keystone', 'keystone');
      });

      it('says that nothing is called so when asked to rotate it', async () => {
        const it = await scene();
        await it.create('MariaDB', 'mariadb');
        await it.ready('MariaDB', 'mariadb');
        await it.patch('MariaDB', 'mariadb', { metadata: { annotations: { 'openstack.k8s.io/rotate': 'moon=1' } } });
        await it.until('an Event tells it', async () => {
          const events = await it.list('Event');
          return events.some(
            (event) => event['reason'] === 'UnknownRotation' && String(event['note']).includes('moon=1'),
          );
        });
      });
    });

    describe('deletion', () => {
      it('leaves data and keys with Retain, and takes them back for a new resource of that name', async () => {
        const it = await scene();
        await it.cloud();
        const secrets = await it.generated();
        await it.delete('Keystone', 'keystone');
        await it.gone('Keystone', 'keystone');
        await it.gone('Deployment', 'keystone-api');
        await it.until('the Jobs are gone', async () => (await it.list('Job')).length === 0);
        expect(await it.generated()).toEqual(secrets);
        await it.create('Keystone', 'keystone');
        await it.ready('Keystone', 'keystone');
        expect(await it.generated()).toEqual(secrets);
        expect(await it.jobs()).toEqual({});
      });

      it('waits while another resource refers to it, and says which', async () => {
        const it = await scene();
        await it.cloud();
        await it.delete('MariaDB', 'mariadb');
        await it.says('MariaDB', 'mariadb', 'Ready', 'StillReferenced', 'Keystone/keystone');
        expect(await it.get('StatefulSet', 'mariadb')).toBeDefined();
        await it.delete('Keystone', 'keystone');
        await it.gone('MariaDB', 'mariadb');
        expect(await it.get('PersistentVolumeClaim', 'data-mariadb-0')).toBeDefined();
      });

      itInSample('drops the database and removes everything with Delete, in any order', async () => {
        const it = await scene();
        const spec = { deletionPolicy: 'Delete' };
        await it.cloud({ mariadb: spec, memcached: spec, keystone: spec });
        for (const [kind, of] of [
          ['MariaDB', 'mariadb'],
          ['Memcached', 'memcached'],
          ['Keystone', 'keystone'],
        ] as const)
          await it.delete(kind, of);
        for (const [kind, of] of [
          ['Keystone', 'keystone'],
          ['MariaDB', 'mariadb'],
          ['Memcached', 'memcached'],
        ] as const)
          await it.gone(kind, of);
        for (const kind of ['Deployment', 'StatefulSet', 'Service', 'Job', 'Secret', 'PersistentVolumeClaim']) {
          await it.until(`no ${kind} is left`, async () => (await it.list(kind)).length === 0);
        }
      });

      it.each([0, 1, 3, 6])('ends with its namespace, begun %i s after the resources were made', async (seconds) => {
        const it = await scene();
        await it.create('MariaDB', 'mariadb', { spec: { deletionPolicy: 'Delete' } });
        await it.create('Memcached', 'memcached');
        await it.create('Keystone', 'keystone', { spec: { deletionPolicy: 'Delete' } });
        await bench.rest(seconds);
        await it.delete('Namespace', it.namespace);
        await it.gone('Namespace', it.namespace);
      });
    });
  });
}
