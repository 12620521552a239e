import { describe, expect } from 'vitest';
import { at, type Scene } from './bench.ts';
import { testsFor, type Selection } from './selection.ts';

/** What follows from another spec, or a rotation, and what does not. */
export function changeScenarios(
  scene: () => Promise<Scene>,
  keystoneScene: () => Promise<Scene>,
  selection: Selection,
): void {
  const { it, itInSample } = testsFor(selection);
  describe('change', () => {
    const changed = (before: Record<string, string | undefined>, after: Record<string, string | undefined>) =>
      Object.keys(after)
        .filter((job) => after[job] !== before[job])
        .sort();
    const podOf = async (it: Scene, component: string) =>
      (await it.list('Pod', `app.kubernetes.io/component=${component},app.kubernetes.io/name=keystone`))
        .map((pod) => pod.metadata.uid)
        .sort();

    itInSample('reruns only the schema Job for a new image, and then rolls out the API', async () => {
      const it = await keystoneScene();
      const jobs = await it.jobs();
      await it.patch('Keystone', 'keystone', { spec: { image: 'quay.io/openstack.kolla/keystone:2026.1-next' } });
      await it.ready('Keystone', 'keystone');
      expect(changed(jobs, await it.jobs())).toEqual(['keystone-db-sync']);
      const deployment = await it.need('Deployment', 'keystone-api');
      expect(JSON.stringify(deployment['spec'])).toContain('quay.io/openstack.kolla/keystone:2026.1-next');
    });

    it('runs no Job for replicas, resources or a setting, and restarts Pods for the setting only', async () => {
      const it = await keystoneScene();
      const jobs = await it.jobs();
      const pods = await podOf(it, 'api');
      await it.patch('Keystone', 'keystone', { spec: { replicas: 3 } });
      await it.ready('Keystone', 'keystone');
      expect(await podOf(it, 'api')).toEqual(expect.arrayContaining(pods));
      expect(await podOf(it, 'api')).toHaveLength(3);
      await it.patch('Keystone', 'keystone', {
        spec: {
          replicas: 1,
          extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'true' }],
        },
      });
      await it.ready('Keystone', 'keystone');
      await it.until('one new Pod is left', async () => (await podOf(it, 'api')).length === 1);
      expect(pods).not.toEqual(await podOf(it, 'api'));
      expect(changed(jobs, await it.jobs())).toEqual([]);
      const conf = at(await it.need('Secret', 'keystone-config'), 'data') as Record<string, string>;
      expect(Buffer.from(conf['keystone.conf'] ?? '', 'base64').toString()).toContain('debug = true');
    });

    itInSample('grows a volume without ending the Pod', async () => {
      const it = await scene();
      await it.create('MariaDB', 'mariadb', { spec: { storage: { size: '2Gi' } } });
      await it.ready('MariaDB', 'mariadb');
      const pod = (await it.need('Pod', 'mariadb-0')).metadata.uid;
      await it.patch('MariaDB', 'mariadb', { spec: { storage: { size: '3Gi' } } });
      await it.until(
        'the claim asks for more',
        async () =>
          at(await it.get('PersistentVolumeClaim', 'data-mariadb-0'), 'spec.resources.requests.storage') === '3Gi',
      );
      await it.until('the set asks for more', async () => {
        const set = await it.get('StatefulSet', 'mariadb');
        return JSON.stringify(at(set, 'spec.volumeClaimTemplates') ?? '').includes('3Gi');
      });
      await it.ready('MariaDB', 'mariadb');
      expect((await it.need('Pod', 'mariadb-0')).metadata.uid).toBe(pod);
    });

    it('refuses a release that it does not know, leaves the API as it is, and goes on when that is taken back', async () => {
      const it = await keystoneScene();
      const before = at(await it.need('Deployment', 'keystone-api'), 'spec');
      await it.patch('Keystone', 'keystone', { spec: { image: 'quay.io/openstack.kolla/keystone:2024.1' } });
      await it.says('Keystone', 'keystone', 'Stalled', 'True', 'IncompatibleRelease', '2024.1');
      expect(at(await it.need('Deployment', 'keystone-api'), 'spec')).toEqual(before);
      await it.patch('Keystone', 'keystone', { spec: { image: null } });
      await it.ready('Keystone', 'keystone');
    });

    it('changes nothing while paused, and catches up after', async () => {
      const it = await keystoneScene();
      await it.patch('Keystone', 'keystone', {
        metadata: { annotations: { 'openstack.k8s.io/paused': 'true' } },
        spec: { replicas: 2 },
      });
      await it.until('it is paused', async () => at(await it.get('Keystone', 'keystone'), 'status.state') === 'Paused');
      await it.settle();
      expect(at(await it.need('Deployment', 'keystone-api'), 'spec.replicas')).toBe(1);
      await it.patch('Keystone', 'keystone', { metadata: { annotations: { 'openstack.k8s.io/paused': null } } });
      await it.until(
        'it catches up',
        async () => at(await it.get('Deployment', 'keystone-api'), 'spec.replicas') === 2,
      );
      await it.ready('Keystone', 'keystone');
    });

    it('rotates what it is asked to, once for each nonce', async () => {
      const it = await keystoneScene();
      const before = await it.generated();
      await it.patch('Keystone', 'keystone', {
        metadata: { annotations: { 'openstack.k8s.io/rotate': 'fernet-keys=1' } },
      });
      await it.until(
        'a third key is there',
        async () => Object.keys((await it.generated())['keystone-fernet-keys'] as object).length === 3,
      );
      await it.ready('Keystone', 'keystone');
      await it.settle();
      const [old, now] = [before['keystone-fernet-keys'], (await it.generated())['keystone-fernet-keys']] as Record<
        string,
        string
      >[];
      expect(now?.['2']).toBe(old?.['0']);
      expect(now?.['1']).toBe(old?.['1']);
      await it.patch('Keystone', 'keystone', {
        metadata: { annotations: { 'openstack.k8s.io/rotate': 'db-password=1' } },
      });
      await it.until(
        'the password is another',
        async () =>
          JSON.stringify((await it.generated())['keystone-db-password']) !==
          JSON.stringify(before['keystone-db-password']),
      );
      const jobs = await it.jobs();
      await it.until('the user gets it', async () => (await it.jobs())['keystone-db-create'] !== undefined);
      await it.ready('Keystone', 'keystone');
      expect((await it.jobs())['keystone-bootstrap']).toBe(jobs['keystone-bootstrap']);
    });
  });
}
