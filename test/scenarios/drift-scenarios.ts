import { describe, expect } from 'vitest';
import { valueAtPath, keystoneJobNames, type ScenarioContext } from './harness.ts';
import { testRegistrarsFor, type ScenarioSelection } from './selection.ts';

/** Registers the scenarios in which the operator repairs objects that a third party edited or deleted. */
export function registerDriftScenarios(
  newScenario: () => Promise<ScenarioContext>,
  newKeystoneScenario: () => Promise<ScenarioContext>,
  selection: ScenarioSelection,
): void {
  const { it, itInSample } = testRegistrarsFor(selection);
  describe('drift', () => {
    const driftCases: {
      description: string;
      tamper: (ctx: ScenarioContext) => Promise<unknown>;
      isRepaired: (ctx: ScenarioContext) => Promise<boolean>;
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
      ).map(([kind, name]) => ({
        description: `${kind}/${name} is deleted`,
        tamper: (ctx: ScenarioContext) => ctx.delete(kind, name),
        isRepaired: async (ctx: ScenarioContext) => {
          const live = await ctx.get(kind, name);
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
      ).map(([kind, name]) => ({
        description: `the labels of ${kind}/${name} are removed`,
        tamper: (ctx: ScenarioContext) =>
          ctx.patch(kind, name, { metadata: { labels: { 'app.kubernetes.io/managed-by': null } } }),
        isRepaired: async (ctx: ScenarioContext) => {
          // Skips Jobs. The operator does not repair a finished Job, because it has already persisted the Job's
          // success.
          if (kind === 'Job') return true;
          return (
            (await ctx.get(kind, name))?.metadata.labels?.['app.kubernetes.io/managed-by'] === 'openstack-operator'
          );
        },
      })),
      ...(
        [
          ['Deployment', 'keystone-api'],
          ['Service', 'mariadb'],
          ['StatefulSet', 'mariadb'],
        ] as const
      ).map(([kind, name]) => ({
        description: `the owner reference of ${kind}/${name} is removed`,
        tamper: (ctx: ScenarioContext) => ctx.patch(kind, name, { metadata: { ownerReferences: null } }),
        isRepaired: async (ctx: ScenarioContext) => (await ctx.get(kind, name))?.metadata.ownerReferences?.length === 1,
      })),
      {
        description: 'the replicas of Deployment/keystone-api are changed',
        tamper: (ctx) => ctx.patch('Deployment', 'keystone-api', { spec: { replicas: 5 } }),
        isRepaired: async (ctx) => valueAtPath(await ctx.get('Deployment', 'keystone-api'), 'spec.replicas') === 1,
      },
      {
        description: 'the replicas of StatefulSet/mariadb are changed',
        tamper: (ctx) => ctx.patch('StatefulSet', 'mariadb', { spec: { replicas: 0 } }),
        isRepaired: async (ctx) => valueAtPath(await ctx.get('StatefulSet', 'mariadb'), 'spec.replicas') === 1,
      },
      {
        description: 'the selector of Service/memcached is changed',
        tamper: (ctx) =>
          ctx.patch('Service', 'memcached', { spec: { selector: { 'app.kubernetes.io/component': 'unmatched' } } }),
        isRepaired: async (ctx) =>
          (valueAtPath(await ctx.get('Service', 'memcached'), 'spec.selector') as Record<string, string> | undefined)?.[
            'app.kubernetes.io/component'
          ] === 'server',
      },
      {
        description: 'the data of Secret/keystone-config is changed',
        tamper: (ctx) => ctx.patch('Secret', 'keystone-config', { data: { 'keystone.conf': 'eA==' } }),
        isRepaired: async (ctx) =>
          valueAtPath(await ctx.get('Secret', 'keystone-config'), 'data') !== undefined &&
          (valueAtPath(await ctx.get('Secret', 'keystone-config'), 'data') as Record<string, string>)[
            'keystone.conf'
          ] !== 'eA==',
      },
      {
        description: 'the finalizer of the Keystone is removed',
        tamper: (ctx) => ctx.patch('Keystone', 'keystone', { metadata: { finalizers: null } }),
        isRepaired: async (ctx) => (await ctx.get('Keystone', 'keystone'))?.metadata.finalizers?.length === 1,
      },
    ];

    itInSample('repairs deleted and edited objects without rerunning a Job or regenerating a key', async () => {
      const ctx = await newKeystoneScenario();
      const jobs = await ctx.jobUids();
      const secrets = await ctx.generatedSecretData();
      for (const { description, tamper, isRepaired } of driftCases) {
        await tamper(ctx);
        await ctx.waitFor(`repaired: ${description}`, () => isRepaired(ctx));
        await ctx.waitForReady('Keystone', 'keystone');
        await ctx.waitForReady('MariaDB', 'mariadb');
      }
      expect(await ctx.jobUids()).toEqual(jobs);
      expect(await ctx.generatedSecretData()).toEqual(secrets);
    });

    it('reverts the image of a Deployment and becomes Ready', async () => {
      const ctx = await newKeystoneScenario();
      const live = await ctx.getOrThrow('Deployment', 'keystone-api');
      const template = valueAtPath(live, 'spec.template') as { spec: { containers: { image: string }[] } };
      const image = template.spec.containers[0]?.image;
      const containers = template.spec.containers.map((container) => ({
        ...container,
        image: 'example.com/other:1',
      }));
      await ctx.patch('Deployment', 'keystone-api', { spec: { template: { spec: { containers } } } });
      await ctx.waitFor('the image is reverted', async () => {
        const current = valueAtPath(
          await ctx.getOrThrow('Deployment', 'keystone-api'),
          'spec.template.spec.containers',
        ) as {
          image: string;
        }[];
        return current[0]?.image === image;
      });
      await ctx.waitForReady('Keystone', 'keystone');
    });

    it.each(['status', 'jobs', 'both'] as const)('reruns no Job after deleting: %s', async (deleted) => {
      const ctx = await newKeystoneScenario();
      const before = await ctx.jobUids();
      const secrets = await ctx.generatedSecretData();
      if (deleted !== 'status') for (const job of keystoneJobNames) await ctx.delete('Job', job);
      if (deleted !== 'status')
        await ctx.waitFor('the Jobs are deleted', async () => (await ctx.list('Job')).length === 0);
      if (deleted !== 'jobs') {
        for (const [kind, name] of [
          ['Keystone', 'keystone'],
          ['MariaDB', 'mariadb'],
          ['Memcached', 'memcached'],
        ] as const) {
          await ctx.wipeStatus(kind, name);
        }
      }
      await ctx.harness.crashOperator();
      await ctx.waitForReady('Keystone', 'keystone');
      await ctx.settle();
      expect(await ctx.jobUids()).toEqual(deleted === 'status' ? before : {});
      expect(await ctx.generatedSecretData()).toEqual(secrets);
      expect(valueAtPath(await ctx.getOrThrow('Keystone', 'keystone'), 'status.state')).toBe('Ready');
    });

    it('regenerates and applies a lost database password, and stalls if the credential keys are lost', async () => {
      const ctx = await newKeystoneScenario();
      const jobs = await ctx.jobUids();
      await ctx.delete('Secret', 'keystone-db-password');
      await ctx.waitFor(
        'the password is regenerated',
        async () => (await ctx.get('Secret', 'keystone-db-password')) !== undefined,
      );
      await ctx.waitFor('the db-create Job reruns', async () => {
        const current = (await ctx.jobUids())['keystone-db-create'];
        return current !== undefined && current !== jobs['keystone-db-create'];
      });
      await ctx.waitForReady('Keystone', 'keystone');
      const after = await ctx.jobUids();
      expect(after['keystone-db-sync']).toBe(jobs['keystone-db-sync']);
      expect(after['keystone-bootstrap']).toBe(jobs['keystone-bootstrap']);
      const keys = await ctx.getOrThrow('Secret', 'keystone-credential-keys');
      await ctx.delete('Secret', 'keystone-credential-keys');
      await ctx.waitForCondition('Keystone', 'keystone', 'Stalled', 'True', 'SecretLost', 'keystone-credential-keys');
      expect(await ctx.get('Secret', 'keystone-credential-keys')).toBeUndefined();
      const { labels, annotations } = keys.metadata;
      await ctx.create('Secret', 'keystone-credential-keys', { metadata: { labels, annotations }, data: keys['data'] });
      await ctx.waitForReady('Keystone', 'keystone');
    });
  });
}
