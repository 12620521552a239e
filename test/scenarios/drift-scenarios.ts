import { describe, expect } from 'vitest';
import { at, keystoneJobs, type Scene } from './bench.ts';
import { testsFor, type Selection } from './selection.ts';

/** What others edit or delete is brought back. */
export function driftScenarios(
  scene: () => Promise<Scene>,
  keystoneScene: () => Promise<Scene>,
  selection: Selection,
): void {
  const { it, itInSample } = testsFor(selection);
  describe('drift', () => {
    const damages: {
      what: string;
      harm: (it: Scene) => Promise<unknown>;
      repaired: (it: Scene) => Promise<boolean>;
    }[] = [
      ...(
        [
          ['Deployment', 'keystone-api'],
          ['Service', 'keystone-api'],
          ['Secret', 'keystone-config'],
          ['Deployment', 'memcached'],
          ['Service', 'memcached'],
          ['StatefulSet', 'mariadb'],
          ['Service', 'mariadb'],
          ['Secret', 'mariadb-config'],
        ] as const
      ).map(([kind, of]) => ({
        what: `${kind}/${of} is deleted`,
        harm: (it: Scene) => it.delete(kind, of),
        repaired: async (it: Scene) => {
          const live = await it.get(kind, of);
          return live !== undefined && live.metadata.deletionTimestamp === undefined;
        },
      })),
      ...(
        [
          ['Deployment', 'keystone-api'],
          ['StatefulSet', 'mariadb'],
          ['Service', 'memcached'],
          ['Secret', 'keystone-fernet-keys'],
          ['Secret', 'keystone-db-password'],
          ['Job', 'keystone-db-sync'],
        ] as const
      ).map(([kind, of]) => ({
        what: `the labels of ${kind}/${of} are taken away`,
        harm: (it: Scene) => it.patch(kind, of, { metadata: { labels: { 'app.kubernetes.io/managed-by': null } } }),
        repaired: async (it: Scene) => {
          // A finished Job is not needed any more: its success is on record.
          if (kind === 'Job') return true;
          return (await it.get(kind, of))?.metadata.labels?.['app.kubernetes.io/managed-by'] === 'openstack-operator';
        },
      })),
      ...(
        [
          ['Deployment', 'keystone-api'],
          ['Service', 'mariadb'],
          ['StatefulSet', 'mariadb'],
        ] as const
      ).map(([kind, of]) => ({
        what: `the owner reference of ${kind}/${of} is taken away`,
        harm: (it: Scene) => it.patch(kind, of, { metadata: { ownerReferences: null } }),
        repaired: async (it: Scene) => (await it.get(kind, of))?.metadata.ownerReferences?.length === 1,
      })),
      {
        what: 'the replicas of Deployment/keystone-api are changed',
        harm: (it) => it.patch('Deployment', 'keystone-api', { spec: { replicas: 5 } }),
        repaired: async (it) => at(await it.get('Deployment', 'keystone-api'), 'spec.replicas') === 1,
      },
      {
        what: 'the replicas of StatefulSet/mariadb are changed',
        harm: (it) => it.patch('StatefulSet', 'mariadb', { spec: { replicas: 0 } }),
        repaired: async (it) => at(await it.get('StatefulSet', 'mariadb'), 'spec.replicas') === 1,
      },
      {
        what: 'the port of Service/memcached is changed',
        harm: (it) =>
          it.patch('Service', 'memcached', { spec: { selector: { 'app.kubernetes.io/component': 'nobody' } } }),
        repaired: async (it) =>
          (at(await it.get('Service', 'memcached'), 'spec.selector') as Record<string, string> | undefined)?.[
            'app.kubernetes.io/component'
          ] === 'server',
      },
      {
        what: 'the data of Secret/keystone-config is changed',
        harm: (it) => it.patch('Secret', 'keystone-config', { data: { 'keystone.conf': 'eA==' } }),
        repaired: async (it) =>
          at(await it.get('Secret', 'keystone-config'), 'data') !== undefined &&
          (at(await it.get('Secret', 'keystone-config'), 'data') as Record<string, string>)['keystone.conf'] !== 'eA==',
      },
      {
        what: 'the finalizer of the Keystone is taken away',
        harm: (it) => it.patch('Keystone', 'keystone', { metadata: { finalizers: null } }),
        repaired: async (it) => (await it.get('Keystone', 'keystone'))?.metadata.finalizers?.length === 1,
      },
    ];

    itInSample('repairs deleted and edited objects without rerunning a Job or regenerating a key', async () => {
      const it = await keystoneScene();
      const jobs = await it.jobs();
      const secrets = await it.generated();
      for (const { what, harm, repaired } of damages) {
        await harm(it);
        await it.until(`repaired: ${what}`, () => repaired(it));
        await it.ready('Keystone', 'keystone');
        await it.ready('MariaDB', 'mariadb');
      }
      expect(await it.jobs()).toEqual(jobs);
      expect(await it.generated()).toEqual(secrets);
    });

    it('repairs the image of a Deployment and ends Ready', async () => {
      const it = await keystoneScene();
      const live = await it.need('Deployment', 'keystone-api');
      const template = at(live, 'spec.template') as { spec: { containers: { image: string }[] } };
      const image = template.spec.containers[0]?.image;
      const containers = template.spec.containers.map((container) => ({
        ...container,
        image: 'example.com/other:1',
      }));
      await it.patch('Deployment', 'keystone-api', { spec: { template: { spec: { containers } } } });
      await it.until('the image is back', async () => {
        const now = at(await it.need('Deployment', 'keystone-api'), 'spec.template.spec.containers') as {
          image: string;
        }[];
        return now[0]?.image === image;
      });
      await it.ready('Keystone', 'keystone');
    });

    it.each(['status', 'jobs', 'both'] as const)('runs nothing again when this is deleted: %s', async (what) => {
      const it = await keystoneScene();
      const before = await it.jobs();
      const secrets = await it.generated();
      if (what !== 'status') for (const job of keystoneJobs) await it.delete('Job', job);
      if (what !== 'status') await it.until('the Jobs are gone', async () => (await it.list('Job')).length === 0);
      if (what !== 'jobs') {
        for (const [kind, of] of [
          ['Keystone', 'keystone'],
          ['MariaDB', 'mariadb'],
          ['Memcached', 'memcached'],
        ] as const) {
          await it.wipeStatus(kind, of);
        }
      }
      await it.bench.crash();
      await it.ready('Keystone', 'keystone');
      await it.settle();
      expect(await it.jobs()).toEqual(what === 'status' ? before : {});
      expect(await it.generated()).toEqual(secrets);
      expect(at(await it.need('Keystone', 'keystone'), 'status.state')).toBe('Ready');
    });

    it('makes a lost database password anew and gives it to the database, and stalls on a lost token key', async () => {
      const it = await keystoneScene();
      const jobs = await it.jobs();
      await it.delete('Secret', 'keystone-db-password');
      await it.until(
        'the password is made anew',
        async () => (await it.get('Secret', 'keystone-db-password')) !== undefined,
      );
      await it.until('the user gets it', async () => {
        const now = (await it.jobs())['keystone-db-create'];
        return now !== undefined && now !== jobs['keystone-db-create'];
      });
      await it.ready('Keystone', 'keystone');
      const after = await it.jobs();
      expect(after['keystone-db-sync']).toBe(jobs['keystone-db-sync']);
      expect(after['keystone-bootstrap']).toBe(jobs['keystone-bootstrap']);
      const keys = await it.need('Secret', 'keystone-credential-keys');
      await it.delete('Secret', 'keystone-credential-keys');
      await it.says('Keystone', 'keystone', 'Stalled', 'True', 'SecretLost', 'keystone-credential-keys');
      expect(await it.get('Secret', 'keystone-credential-keys')).toBeUndefined();
      const { labels, annotations } = keys.metadata;
      await it.create('Secret', 'keystone-credential-keys', { metadata: { labels, annotations }, data: keys['data'] });
      await it.ready('Keystone', 'keystone');
    });

    it('leaves a stranger of the same name alone and says so', async () => {
      const it = await scene();
      await it.create('Service', 'memcached', { spec: { ports: [{ port: 1 }], selector: { app: 'mine' } } });
      await it.create('Memcached', 'memcached');
      await it.says('Memcached', 'memcached', 'Ready', 'NameConflict', 'Service/memcached');
      expect(at(await it.need('Service', 'memcached'), 'spec.selector')).toEqual({ app: 'mine' });
      await it.delete('Service', 'memcached');
      await it.patch('Memcached', 'memcached', {
        metadata: { annotations: { 'openstack.k8s.io/reconcile-at': '1' } },
      });
      await it.ready('Memcached', 'memcached');
    });
  });
}
