import { describe, expect } from 'vitest';
import { valueAtPath, type ScenarioContext } from './harness.ts';
import { testRegistrarsFor, type ScenarioSelection } from './selection.ts';

/** Registers the scenarios for spec changes and rotations. Each scenario checks which Jobs and Pods are affected. */
export function registerSpecChangeScenarios(
  newScenario: () => Promise<ScenarioContext>,
  newKeystoneScenario: () => Promise<ScenarioContext>,
  selection: ScenarioSelection,
): void {
  const { it, itInSample } = testRegistrarsFor(selection);
  describe('spec changes', () => {
    const rerunJobs = (before: Record<string, string | undefined>, after: Record<string, string | undefined>) =>
      Object.keys(after)
        .filter((job) => after[job] !== before[job])
        .sort();
    const podUids = async (ctx: ScenarioContext, component: string) =>
      (await ctx.list('Pod', `app.kubernetes.io/component=${component},app.kubernetes.io/name=keystone`))
        .map((pod) => pod.metadata.uid)
        .sort();

    itInSample('reruns only the schema Job for a new image, and then rolls out the API', async () => {
      const ctx = await newKeystoneScenario();
      const jobs = await ctx.jobUids();
      await ctx.patch('Keystone', 'keystone', { spec: { image: 'quay.io/openstack.kolla/keystone:2026.1-next' } });
      await ctx.waitForReady('Keystone', 'keystone');
      expect(rerunJobs(jobs, await ctx.jobUids())).toEqual(['keystone-db-sync']);
      const deployment = await ctx.getOrThrow('Deployment', 'keystone-api');
      expect(JSON.stringify(deployment['spec'])).toContain('quay.io/openstack.kolla/keystone:2026.1-next');
    });

    it('runs a check and restarts Pods when extraConfig changes, but not when replicas change', async () => {
      const ctx = await newKeystoneScenario();
      const jobs = await ctx.jobUids();
      const pods = await podUids(ctx, 'api');
      await ctx.patch('Keystone', 'keystone', { spec: { replicas: 3 } });
      await ctx.waitForReady('Keystone', 'keystone');
      expect(await podUids(ctx, 'api')).toEqual(expect.arrayContaining(pods));
      expect(await podUids(ctx, 'api')).toHaveLength(3);
      await ctx.patch('Keystone', 'keystone', {
        spec: {
          replicas: 1,
          extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'true' }],
        },
      });
      await ctx.waitForReady('Keystone', 'keystone');
      await ctx.waitFor('one new Pod is left', async () => (await podUids(ctx, 'api')).length === 1);
      expect(pods).not.toEqual(await podUids(ctx, 'api'));
      expect(rerunJobs(jobs, await ctx.jobUids())).toEqual(['keystone-config-check']);
      const conf = valueAtPath(await ctx.getOrThrow('Secret', 'keystone-config'), 'data') as Record<string, string>;
      expect(Buffer.from(conf['keystone.conf'] ?? '', 'base64').toString()).toContain('debug = true');
    });

    itInSample('expands a volume without restarting the Pod', async () => {
      const ctx = await newScenario();
      await ctx.create('MariaDB', 'mariadb', { spec: { storage: { size: '2Gi' } } });
      await ctx.waitForReady('MariaDB', 'mariadb');
      const pod = (await ctx.getOrThrow('Pod', 'mariadb-0')).metadata.uid;
      await ctx.patch('MariaDB', 'mariadb', { spec: { storage: { size: '3Gi' } } });
      await ctx.waitFor(
        'the PVC requests the new size',
        async () =>
          valueAtPath(await ctx.get('PersistentVolumeClaim', 'data-mariadb-0'), 'spec.resources.requests.storage') ===
          '3Gi',
      );
      await ctx.waitFor('the StatefulSet requests the new size', async () => {
        const set = await ctx.get('StatefulSet', 'mariadb');
        return JSON.stringify(valueAtPath(set, 'spec.volumeClaimTemplates') ?? '').includes('3Gi');
      });
      await ctx.waitForReady('MariaDB', 'mariadb');
      expect((await ctx.getOrThrow('Pod', 'mariadb-0')).metadata.uid).toBe(pod);
    });

    it('rejects an unknown release, leaves the API unchanged, and recovers when the change is reverted', async () => {
      const ctx = await newKeystoneScenario();
      const before = valueAtPath(await ctx.getOrThrow('Deployment', 'keystone-api'), 'spec');
      await ctx.patch('Keystone', 'keystone', { spec: { image: 'quay.io/openstack.kolla/keystone:2024.1' } });
      await ctx.waitForCondition('Keystone', 'keystone', 'Stalled', 'True', 'IncompatibleRelease', '2024.1');
      expect(valueAtPath(await ctx.getOrThrow('Deployment', 'keystone-api'), 'spec')).toEqual(before);
      await ctx.patch('Keystone', 'keystone', { spec: { image: null } });
      await ctx.waitForReady('Keystone', 'keystone');
    });

    it('changes nothing while paused, and applies pending changes when resumed', async () => {
      const ctx = await newKeystoneScenario();
      await ctx.patch('Keystone', 'keystone', {
        metadata: { annotations: { 'openstack.k8s.io/paused': 'true' } },
        spec: { replicas: 2 },
      });
      await ctx.waitFor(
        'the Keystone is paused',
        async () => valueAtPath(await ctx.get('Keystone', 'keystone'), 'status.state') === 'Paused',
      );
      await ctx.settle();
      expect(valueAtPath(await ctx.getOrThrow('Deployment', 'keystone-api'), 'spec.replicas')).toBe(1);
      await ctx.patch('Keystone', 'keystone', { metadata: { annotations: { 'openstack.k8s.io/paused': null } } });
      await ctx.waitFor(
        'the pending change is applied',
        async () => valueAtPath(await ctx.get('Deployment', 'keystone-api'), 'spec.replicas') === 2,
      );
      await ctx.waitForReady('Keystone', 'keystone');
    });

    it('rotates the requested credential once for each nonce', async () => {
      const ctx = await newKeystoneScenario();
      const before = await ctx.generatedSecretData();
      await ctx.patch('Keystone', 'keystone', {
        metadata: { annotations: { 'openstack.k8s.io/rotate': 'fernet-keys=1' } },
      });
      await ctx.waitFor(
        'a third key exists',
        async () => Object.keys((await ctx.generatedSecretData())['keystone-fernet-keys'] as object).length === 3,
      );
      await ctx.waitForReady('Keystone', 'keystone');
      await ctx.settle();
      const [old, rotated] = [
        before['keystone-fernet-keys'],
        (await ctx.generatedSecretData())['keystone-fernet-keys'],
      ] as Record<string, string>[];
      expect(rotated?.['2']).toBe(old?.['0']);
      expect(rotated?.['1']).toBe(old?.['1']);
      await ctx.patch('Keystone', 'keystone', {
        metadata: { annotations: { 'openstack.k8s.io/rotate': 'db-password=1' } },
      });
      await ctx.waitFor(
        'the password has changed',
        async () =>
          JSON.stringify((await ctx.generatedSecretData())['keystone-db-password']) !==
          JSON.stringify(before['keystone-db-password']),
      );
      const jobs = await ctx.jobUids();
      await ctx.waitFor(
        'the db-create Job exists',
        async () => (await ctx.jobUids())['keystone-db-create'] !== undefined,
      );
      await ctx.waitForReady('Keystone', 'keystone');
      expect((await ctx.jobUids())['keystone-bootstrap']).toBe(jobs['keystone-bootstrap']);
    });
  });
}
