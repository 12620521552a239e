import { afterAll, beforeAll, describe, expect } from 'vitest';
import { kinds } from '../../src/machines/index.ts';
import { at, conditionOf, readyScene, Scene, type Bench } from './bench.ts';
import { minimal, phases, childKinds, ready, ours, debug, label, version } from './cloud-scene.ts';
import { problemsOf } from './pods.ts';
import { isTold, secretsOf } from './secrets.ts';
import { testsFor, type Selection } from './selection.ts';

/** What must hold of whole clouds on any cluster. Written once; run on the sandbox and on a real kube-apiserver. */
export function cloudScenarios(
  name: string,
  open: () => Promise<Bench & { end(): void | Promise<void> }>,
  selection: Selection = 'all',
): void {
  const { it, itInSample } = testsFor(selection);
  describe(name, () => {
    let bench: Awaited<ReturnType<typeof open>>;
    beforeAll(async () => void (bench = await open()));
    afterAll(() => bench.end());

    const cloud = async (spec: object = {}, name = 'cloud'): Promise<Scene> => {
      const it = new Scene(bench, await bench.namespace());
      await it.create('OpenStackControlPlane', name, { spec: { ...minimal, ...spec } });
      return it;
    };
    const readyControlPlane = (spec: object = {}): Promise<Scene> =>
      readyScene(bench, [['OpenStackControlPlane', 'cloud', { ...minimal, ...spec }]]);

    it('comes up phase by phase: no resource before all of the phase before have been Ready', async () => {
      const it = await cloud();
      await ready(it);
      const control = await it.need('OpenStackControlPlane', 'cloud');
      expect(at(control, 'status')).toMatchObject({ phase: 'Ready', progress: '9/9', state: 'Ready' });
      const story = await Promise.all(
        phases.map(async (names) => {
          const crs = await Promise.all(names.map((ref) => it.need(...(ref.split('/') as [string, string]))));
          return {
            made: Math.min(...crs.map(({ metadata }) => Date.parse(metadata.creationTimestamp ?? ''))),
            // A condition has whole seconds only.
            ready: Math.max(...crs.map((cr) => Date.parse(conditionOf(cr, 'Ready')?.lastTransitionTime ?? ''))),
          };
        }),
      );
      expect(story[1]!.made).toBeGreaterThanOrEqual(story[0]!.ready);
      expect(story[2]!.made).toBeGreaterThanOrEqual(story[1]!.ready);
      const written = (await bench.writes(it.namespace)).map((write) => write.split(' ')[1]);
      const first = phases.flat().map((ref) => written.indexOf(ref));
      const [infrastructure, identity, core] = [first.slice(0, 4), first.slice(4, 5), first.slice(5)];
      expect(Math.max(...infrastructure)).toBeLessThan(Math.min(...identity));
      expect(Math.max(...identity)).toBeLessThan(Math.min(...core));
    });

    it('makes only Pods whose every Secret, key, claim and account exists, and that are restricted', async () => {
      const it = await readyControlPlane();
      const pods = await it.list('Pod');
      expect(pods.length).toBeGreaterThanOrEqual(30);
      const problems = await Promise.all(pods.map((pod) => problemsOf(pod, (kind, of) => it.get(kind, of))));
      expect(problems.flat()).toEqual([]);
    });

    it('tells no password in any object but Secrets, in no Event, no line of its log and no metric', async () => {
      const it = await readyControlPlane();
      const secrets = secretsOf(await it.list('Secret'));
      expect(secrets.length).toBeGreaterThanOrEqual(20);
      const everything = await Promise.all(
        [...kinds.map(({ declaration }) => declaration.kind), ...childKinds, 'ConfigMap', 'Pod', 'Event']
          .filter((kind) => kind !== 'Secret')
          .map((kind) => it.list(kind)),
      );
      expect(
        everything
          .flat()
          .filter((object) => isTold(JSON.stringify(object), secrets))
          .map(label),
      ).toEqual([]);
      const texts = (await bench.texts?.()) ?? [];
      expect(texts.filter((text) => isTold(text, secrets))).toEqual([]);
      // Of Secrets themselves neither the name nor an annotation.
      const metadata = (await it.list('Secret')).map((secret) => ({ ...secret, data: {} }));
      expect(metadata.filter((object) => isTold(JSON.stringify(object), secrets)).map(label)).toEqual([]);
    });

    itInSample('writes nothing in rest, and nothing after a crash', async () => {
      const it = await cloud();
      await ready(it);
      await it.settle();
      const before = (await bench.writes(it.namespace)).length;
      await it.settle();
      await bench.crash();
      await it.settle();
      expect((await bench.writes(it.namespace)).slice(before)).toEqual([]);
    });

    it('repairs every child that is edited or deleted, without running a Job or making a password anew', async () => {
      const it = await readyControlPlane();
      const [jobs, secrets] = [await it.jobs(), await it.generated()];
      const victims = await ours(it, 'Service', 'Deployment', 'StatefulSet');
      expect(victims.length).toBeGreaterThanOrEqual(25);
      for (const { kind, metadata } of victims)
        await it.patch(kind, metadata.name, { metadata: { labels: { 'app.kubernetes.io/instance': 'somebody' } } });
      await it.until('every label is back', async () => {
        const now = await ours(it, 'Service', 'Deployment', 'StatefulSet');
        return (
          now.length === victims.length &&
          now.every(({ metadata }) => metadata.labels?.['app.kubernetes.io/instance'] !== 'somebody')
        );
      });
      for (const { kind, metadata } of victims) await it.delete(kind, metadata.name);
      await it.until('everything is made again', async () => {
        const now = await ours(it, 'Service', 'Deployment', 'StatefulSet');
        const old = new Set(victims.map(({ metadata }) => metadata.uid));
        return now.length === victims.length && now.every(({ metadata }) => !old.has(metadata.uid));
      });
      await it.until(
        'every service is well again',
        async () => {
          const control = await it.need('OpenStackControlPlane', 'cloud');
          return at(control, 'status.progress') === '9/9';
        },
        300,
      );
      await ready(it);
      expect(await it.jobs()).toEqual(jobs);
      expect(await it.generated()).toEqual(secrets);
    });

    it('takes away what somebody adds to a resource that it made, and what has come of it', async () => {
      const it = await readyControlPlane();
      const { spec } = await it.need('Memcached', 'cloud-memcached');
      const { spec: workload } = await it.need('Deployment', 'cloud-memcached');
      const added = { image: 'quay.io/openstack.kolla/another:2026.1', nodeSelector: { nobody: 'here' } };
      await it.patch('Memcached', 'cloud-memcached', { spec: added });
      await it.until('it is as before', async () => {
        const now = await it.need('Memcached', 'cloud-memcached');
        return !Object.keys(added).some((field) => field in (now['spec'] as object));
      });
      // Memcached may have begun with it before it was taken away.
      await it.until('its Deployment is as before', async () => {
        const now = await it.need('Deployment', 'cloud-memcached');
        return (
          at(now, 'spec.template.spec.containers.0.image') ===
            at({ spec: workload }, 'spec.template.spec.containers.0.image') &&
          at(now, 'spec.template.spec.nodeSelector') === undefined
        );
      });
      await ready(it);
      expect((await it.need('Memcached', 'cloud-memcached'))['spec']).toEqual(spec);
      expect((await it.need('Deployment', 'cloud-memcached'))['spec']).toEqual(workload);
    });

    it('leaves it to others how many there are of what it does not say, and lets a node be drained all the same', async () => {
      const it = await readyControlPlane({ placement: { replicas: 1 } });
      const [jobs, budgets] = [await it.jobs(), await it.list('PodDisruptionBudget')];
      expect(budgets).toEqual([]);
      for (const kind of ['Keystone', 'Placement'])
        await it.patch(kind, `cloud-${kind.toLowerCase()}`, { spec: { replicas: 3 } });
      const podsOf = async (name: string): Promise<unknown> =>
        at(await it.get('Deployment', name), 'status.readyReplicas');
      await it.until('Keystone has three', async () => (await podsOf('cloud-keystone-api')) === 3);
      await it.until('Placement is as it was', async () => {
        const placement = await it.get('Placement', 'cloud-placement');
        return at(placement, 'spec.replicas') === 1 && at(placement, 'status.replicas') === 1;
      });
      await ready(it);
      expect(at(await it.need('Keystone', 'cloud-keystone'), 'status')).toMatchObject({
        replicas: 3,
        selector: expect.stringContaining('app.kubernetes.io/component=api') as string,
      });
      expect(at(await it.need('PodDisruptionBudget', 'cloud-keystone-api'), 'spec.maxUnavailable')).toBe(1);
      await it.patch('Keystone', 'cloud-keystone', { spec: { replicas: 1 } });
      await it.until('the budget is gone', async () => (await it.list('PodDisruptionBudget')).length === 0);
      await ready(it);
      expect(await it.jobs()).toEqual(jobs);
    });

    it('makes a resource again that somebody deleted, with its data, and runs nothing', async () => {
      const it = await readyControlPlane();
      const secrets = await it.generated();
      const jobs = await it.jobs();
      const before = (await it.need('Nova', 'cloud-nova')).metadata.uid;
      await it.delete('Nova', 'cloud-nova');
      await it.until('there is another Nova', async () => {
        const uid = (await it.get('Nova', 'cloud-nova'))?.metadata.uid;
        return uid !== undefined && uid !== before;
      });
      await ready(it);
      expect(await it.generated()).toEqual(secrets);
      expect(await it.jobs()).toEqual(jobs);
    });

    it('runs nothing again when every status is lost, and every Job, and the operator is killed', async () => {
      const it = await readyControlPlane();
      const secrets = await it.generated();
      const uuid = at(await it.need('Nova', 'cloud-nova'), 'status.cellUUID');
      for (const { metadata } of await it.list('Job')) await it.delete('Job', metadata.name);
      await it.until('the Jobs are gone', async () => (await it.list('Job')).length === 0);
      for (const ref of [...phases.flat(), 'OpenStackControlPlane/cloud'])
        await it.wipeStatus(...(ref.split('/') as [string, string]));
      await bench.crash();
      await ready(it);
      await it.settle();
      expect(await it.jobs()).toEqual({});
      expect(await it.generated()).toEqual(secrets);
      expect(at(await it.need('Nova', 'cloud-nova'), 'status.cellUUID')).toBe(uuid);
    });

    it('comes up though the operator is killed again and again on the way', async () => {
      const it = await cloud();
      for (let crash = 0; crash < 6; crash++) {
        await bench.rest(0.7);
        await bench.crash();
      }
      await ready(it);
      const twice = (await it.list('Job')).filter(
        ({ metadata }) => metadata.annotations?.['openstack.k8s.io/attempt'] !== '1',
      );
      expect(twice.map(label)).toEqual([]);
    });

    it('lets a change flow to the services in every phase, and runs no Job for it', async () => {
      const it = await cloud();
      await bench.fault(it.namespace, 'bootstrap', { hang: true });
      await it.until('Keystone is being brought up', async () => {
        const control = await it.get('OpenStackControlPlane', 'cloud');
        return at(control, 'status.phase') === 'Identity';
      });
      const limits = { resources: { limits: { memory: '1Gi' } } };
      await it.patch('OpenStackControlPlane', 'cloud', { spec: { memcached: limits } });
      await it.until(
        'Memcached has it',
        async () => at(await it.get('Memcached', 'cloud-memcached'), 'spec.resources.limits.memory') === '1Gi',
      );
      await bench.fault(it.namespace, 'bootstrap', undefined);
      await ready(it);
      // Also while an earlier phase is not well: what is there is kept as it should be.
      await bench.fault(it.namespace, 'api', { neverReady: true });
      const jobs = await it.jobs();
      await it.patch('OpenStackControlPlane', 'cloud', {
        spec: { placement: { replicas: 2 }, glance: { extraConfig: [{ ...debug, file: 'glance-api.conf' }] } },
      });
      await it.until('both have it', async () => {
        const [placement, glance] = await Promise.all([
          it.get('Placement', 'cloud-placement'),
          it.get('Glance', 'cloud-glance'),
        ]);
        return at(placement, 'spec.replicas') === 2 && at(glance, 'spec.extraConfig.0.key') === 'debug';
      });
      await bench.fault(it.namespace, 'api', undefined);
      await ready(it);
      expect(await it.jobs()).toEqual(jobs);
    });

    it('names what holds it: the service, its object and the cause without any password in it, and heals by itself', async () => {
      const it = await cloud();
      await it.until(
        'there is a broker',
        async () => (await it.get('Secret', 'cloud-rabbitmq-credentials')) !== undefined,
      );
      const { data } = (await it.need('Secret', 'cloud-rabbitmq-credentials')) as { data?: { password?: string } };
      const password = Buffer.from(data?.password ?? '', 'base64').toString();
      const log = `no such cell, and no way in with ${password}`;
      await bench.fault(it.namespace, 'cell-setup', { fail: { exitCode: 173, log } });
      const cause = ['Nova/cloud-nova', 'Job/cloud-nova-cell-setup', '173', 'no way in with ***'];
      await it.says('OpenStackControlPlane', 'cloud', 'Ready', ...cause);
      await it.says('OpenStackControlPlane', 'cloud', 'CoreServicesReady', 'no such cell');
      expect(JSON.stringify(await it.list('Nova'))).not.toContain(password);
      await bench.fault(it.namespace, 'cell-setup', undefined);
      await ready(it);
    });

    it('waits for a Secret of the user by name, and goes on when it is there', async () => {
      const it = await cloud({ nova: { virtType: 'fake', messageQueue: { secretName: 'site-queue' } } });
      await it.says('Nova', 'cloud-nova', 'Ready', 'SecretNotFound', 'Secret/site-queue', 'transport_url');
      await it.create('Secret', 'site-queue', {
        data: { transport_url: Buffer.from('rabbit://me:p%40ss@queue.example:5672/cloud').toString('base64') },
      });
      await ready(it);
      const conf = at(await it.need('Secret', 'cloud-nova-config'), 'data') as Record<string, string>;
      expect(Buffer.from(conf['nova.conf'] ?? '', 'base64').toString()).toContain(
        'transport_url = rabbit://me:p%40ss@queue.example:5672/cloud\n',
      );
    });

    it('maps a compute that is added before it is Ready again, and has Nova forget one that is taken away', async () => {
      const it = await readyControlPlane();
      const before = await it.jobs();
      const say = (computeReplicas: number) =>
        it.patch('OpenStackControlPlane', 'cloud', { spec: { nova: { computeReplicas } } });
      await bench.fault(it.namespace, 'discover-hosts', { hang: true });
      await say(2);
      await it.says('Nova', 'cloud-nova', 'Ready', 'False', 'discover-hosts');
      await bench.fault(it.namespace, 'discover-hosts', undefined);
      await ready(it);
      const after = await it.jobs();
      expect(Object.keys(after).filter((job) => after[job] !== before[job])).toEqual(['cloud-nova-discover-hosts']);
      const forgets = 'cloud-nova-forget-hosts';
      for (const _ of ['first', 'again']) {
        const { [forgets]: before, ...others } = await it.jobs();
        expect(before).toBeUndefined();
        await say(1);
        await it.says('Nova', 'cloud-nova', 'ComputesReady', 'True', `Job/${forgets}`);
        await it.until(
          `Job/${forgets} is complete`,
          async () => conditionOf(await it.get('Job', forgets), 'Complete')?.status === 'True',
        );
        await ready(it);
        expect(await it.jobs()).toEqual({ ...others, [forgets]: expect.any(String) as string });
        await say(2);
        await it.until('it is mapped anew', async () => {
          const { 'cloud-nova-discover-hosts': uid } = await it.jobs();
          return uid !== undefined && uid !== others['cloud-nova-discover-hosts'];
        });
        await ready(it);
      }
    });

    it('takes OVN of its own away when another is named, and makes it again when not', async () => {
      const it = new Scene(bench, await bench.namespace());
      await it.create('OVNNetwork', 'shared');
      await it.create('OpenStackControlPlane', 'cloud', { spec: minimal });
      await ready(it);
      await it.patch('OpenStackControlPlane', 'cloud', { spec: { ovnNetwork: null, neutron: { ovnRef: 'shared' } } });
      await it.gone('OVNNetwork', 'cloud-ovn');
      await ready(it);
      expect(at(await it.need('OpenStackControlPlane', 'cloud'), 'status.progress')).toBe('8/8');
      expect(at(await it.need('Neutron', 'cloud-neutron'), 'spec.ovnRef')).toBe('shared');
      await it.patch('OpenStackControlPlane', 'cloud', { spec: { ovnNetwork: {}, neutron: { ovnRef: null } } });
      await it.ready('OVNNetwork', 'cloud-ovn');
      await it.until(
        'Neutron uses it',
        async () => at(await it.need('Neutron', 'cloud-neutron'), 'spec.ovnRef') === 'cloud-ovn',
      );
      await ready(it);
    });

    itInSample('goes in the reverse of its order and leaves nothing with Delete', async () => {
      const it = await readyControlPlane({ deletionPolicy: 'Delete' });
      await bench.fault(it.namespace, 'endpoint-remove', { hang: true });
      await it.delete('OpenStackControlPlane', 'cloud');
      await it.says('OpenStackControlPlane', 'cloud', 'Ready', 'Terminating');
      // Services hang in their clean-up; nothing that they build on is touched.
      expect((await it.need('Keystone', 'cloud-keystone')).metadata.deletionTimestamp).toBeUndefined();
      expect((await it.need('MariaDB', 'cloud-mariadb')).metadata.deletionTimestamp).toBeUndefined();
      await bench.fault(it.namespace, 'endpoint-remove', undefined);
      await it.until('it is gone', async () => (await it.get('OpenStackControlPlane', 'cloud')) === undefined, 300);
      for (const kind of [...kinds.map(({ declaration }) => declaration.kind), ...childKinds])
        await it.until(`no ${kind} is left`, async () => (await it.list(kind)).length === 0);
    });

    it('leaves data with Retain, and a new one of its name takes it back', async () => {
      const it = await readyControlPlane();
      const secrets = await it.generated();
      const claims = (await it.list('PersistentVolumeClaim')).map(({ metadata }) => metadata.uid).sort();
      await it.delete('OpenStackControlPlane', 'cloud');
      await it.until('it is gone', async () => (await it.get('OpenStackControlPlane', 'cloud')) === undefined, 300);
      expect((await it.list('Keystone')).length).toBe(0);
      expect(await it.generated()).toEqual(secrets);
      await it.create('OpenStackControlPlane', 'cloud', { spec: minimal });
      await ready(it);
      expect(await it.generated()).toEqual(secrets);
      expect((await it.list('PersistentVolumeClaim')).map(({ metadata }) => metadata.uid).sort()).toEqual(claims);
      expect(await it.jobs()).toEqual({});
    });

    it('has a namesake beside it in the same namespace, and neither touches the other', async () => {
      const it = await cloud();
      await it.create('OpenStackControlPlane', 'other', { spec: minimal });
      await ready(it);
      await ready(it, 'other');
      const owners = (await ours(it)).map(({ metadata }) => metadata.labels?.['app.kubernetes.io/instance'] ?? '');
      const of = (name: string): number => owners.filter((owner) => owner.startsWith(`${name}-`)).length;
      expect(of('cloud')).toBe(of('other'));
      expect(of('cloud') + of('other')).toBe(owners.length);
      // A cloud is Ready by the Pods of its Jobs; the Job controller writes a second later.
      await it.until('every Job is complete', async () =>
        (await it.list('Job')).every((job) => conditionOf(job, 'Complete')?.status === 'True'),
      );
      const before = (await ours(it)).filter(({ metadata }) => metadata.name.startsWith('cloud-')).map(version);
      await it.delete('OpenStackControlPlane', 'other');
      await it.until(
        'the other is gone',
        async () => (await it.get('OpenStackControlPlane', 'other')) === undefined,
        300,
      );
      expect((await ours(it)).filter(({ metadata }) => metadata.name.startsWith('cloud-')).map(version)).toEqual(
        before,
      );
    });
  });
}
