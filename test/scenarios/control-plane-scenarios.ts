import { afterAll, beforeAll, describe, expect } from 'vitest';
import { kinds } from '../../src/machines/index.ts';
import { valueAtPath, createReadyScenario, ScenarioContext, type ScenarioHarness } from './harness.ts';
import { conditionOf } from '../support/test-cluster.ts';
import {
  minimalControlPlaneSpec,
  resourcesByPhase,
  managedObjectKinds,
  waitForControlPlaneReady,
  listManagedObjects,
  debugConfigOption,
  formatKindAndName,
  formatVersionedName,
} from './control-plane-helpers.ts';
import { findPodSpecProblems } from './pod-checks.ts';
import { containsSecretValue, generatedSecretValues } from './secret-leaks.ts';
import { testRegistrarsFor, type ScenarioSelection } from './selection.ts';

/** Registers the control plane scenarios. They run on the sandbox and on a real API server. */
export function registerControlPlaneScenarios(
  name: string,
  open: () => Promise<ScenarioHarness & { end(): void | Promise<void> }>,
  selection: ScenarioSelection = 'all',
): void {
  const { it, itInSample } = testRegistrarsFor(selection);
  describe(name, () => {
    let harness: Awaited<ReturnType<typeof open>>;
    beforeAll(async () => void (harness = await open()));
    afterAll(() => harness.end());

    const createControlPlane = async (spec: object = {}, name = 'cloud'): Promise<ScenarioContext> => {
      const ctx = new ScenarioContext(harness, await harness.createNamespace());
      await ctx.create('OpenStackControlPlane', name, { spec: { ...minimalControlPlaneSpec, ...spec } });
      return ctx;
    };
    const readyControlPlane = async (spec: object = {}): Promise<ScenarioContext> => {
      const ctx = await createReadyScenario(harness, [
        ['OpenStackControlPlane', 'cloud', { ...minimalControlPlaneSpec, ...spec }],
      ]);
      await waitForControlPlaneReady(ctx);
      return ctx;
    };

    itInSample('removes the last entry of a map or list from its components', async () => {
      const extraConfig = [{ file: 'placement.conf', ...debugConfigOption }];
      const ctx = await readyControlPlane({ podLabels: { team: 'cloud' }, placement: { extraConfig } });
      const spec = { podLabels: { team: null }, placement: { extraConfig: [] } };
      await ctx.patch('OpenStackControlPlane', 'cloud', { spec });
      await waitForControlPlaneReady(ctx);
      const placement = await ctx.getOrThrow('Placement', 'cloud-placement');
      expect(valueAtPath(placement, 'spec.podLabels')).toEqual({});
      expect(valueAtPath(placement, 'spec.extraConfig') ?? []).toEqual([]);
    });

    it('creates only restricted Pods whose Secrets, keys, PVCs and ServiceAccounts exist', async () => {
      const ctx = await readyControlPlane();
      const pods = await ctx.list('Pod');
      expect(pods.length).toBeGreaterThanOrEqual(30);
      const problems = await Promise.all(
        pods.map((pod) => findPodSpecProblems(pod, (kind, objectName) => ctx.get(kind, objectName))),
      );
      expect(problems.flat()).toEqual([]);
    });

    it('leaks no password into objects other than Secrets, Events, logs or metrics', async () => {
      const ctx = await readyControlPlane();
      const secrets = generatedSecretValues(await ctx.list('Secret'));
      expect(secrets.length).toBeGreaterThanOrEqual(20);
      const objects = await Promise.all(
        [...kinds.map(({ declaration }) => declaration.kind), ...managedObjectKinds, 'ConfigMap', 'Pod', 'Event']
          .filter((kind) => kind !== 'Secret')
          .map((kind) => ctx.list(kind)),
      );
      expect(
        objects
          .flat()
          .filter((object) => containsSecretValue(JSON.stringify(object), secrets))
          .map(formatKindAndName),
      ).toEqual([]);
      const texts = (await harness.logsAndMetrics?.()) ?? [];
      expect(texts.filter((text) => containsSecretValue(text, secrets))).toEqual([]);
      // Checks that the Secrets contain passwords only in `data`, and never in fields such as the name or annotations.
      const metadata = (await ctx.list('Secret')).map((secret) => ({ ...secret, data: {} }));
      expect(
        metadata.filter((object) => containsSecretValue(JSON.stringify(object), secrets)).map(formatKindAndName),
      ).toEqual([]);
    });

    itInSample('makes no writes in steady state or after a crash', async () => {
      const ctx = await createControlPlane();
      await waitForControlPlaneReady(ctx);
      await ctx.settle();
      const before = (await harness.writes(ctx.namespace)).length;
      await ctx.settle();
      await harness.crashOperator();
      await ctx.settle();
      expect((await harness.writes(ctx.namespace)).slice(before)).toEqual([]);
    });

    it('repairs every edited or deleted managed resource without running a Job or regenerating a password', async () => {
      const ctx = await readyControlPlane();
      const [jobs, secrets] = [await ctx.jobUids(), await ctx.generatedSecretData()];
      const targets = await listManagedObjects(ctx, 'Service', 'Deployment', 'StatefulSet');
      expect(targets.length).toBeGreaterThanOrEqual(25);
      for (const { kind, metadata } of targets)
        await ctx.patch(kind, metadata.name, { metadata: { labels: { 'app.kubernetes.io/instance': 'tampered' } } });
      await ctx.waitFor('every label is restored', async () => {
        const current = await listManagedObjects(ctx, 'Service', 'Deployment', 'StatefulSet');
        return (
          current.length === targets.length &&
          current.every(({ metadata }) => metadata.labels?.['app.kubernetes.io/instance'] !== 'tampered')
        );
      });
      for (const { kind, metadata } of targets) await ctx.delete(kind, metadata.name);
      await ctx.waitFor('every object is recreated', async () => {
        const current = await listManagedObjects(ctx, 'Service', 'Deployment', 'StatefulSet');
        const old = new Set(targets.map(({ metadata }) => metadata.uid));
        return current.length === targets.length && current.every(({ metadata }) => !old.has(metadata.uid));
      });
      await ctx.waitFor(
        'every service is healthy again',
        async () => {
          const controlPlane = await ctx.getOrThrow('OpenStackControlPlane', 'cloud');
          return valueAtPath(controlPlane, 'status.progress') === '9/9';
        },
        300,
      );
      await waitForControlPlaneReady(ctx);
      expect(await ctx.jobUids()).toEqual(jobs);
      expect(await ctx.generatedSecretData()).toEqual(secrets);
    });

    it('removes foreign fields from a nested custom resource and reverts their effects', async () => {
      const ctx = await readyControlPlane();
      const { spec } = await ctx.getOrThrow('Memcached', 'cloud-memcached');
      const { spec: workload } = await ctx.getOrThrow('Deployment', 'cloud-memcached');
      const added = { image: 'quay.io/openstack.kolla/another:2026.1', nodeSelector: { unmatched: 'true' } };
      await ctx.patch('Memcached', 'cloud-memcached', { spec: added });
      await ctx.waitFor('the added fields are removed', async () => {
        const current = await ctx.getOrThrow('Memcached', 'cloud-memcached');
        return !Object.keys(added).some((field) => field in (current['spec'] as object));
      });
      // Waits until the Deployment has its original image and no nodeSelector. The Memcached controller may have
      // briefly copied the test's edits to the Deployment.
      await ctx.waitFor('the Deployment is reverted', async () => {
        const current = await ctx.getOrThrow('Deployment', 'cloud-memcached');
        return (
          valueAtPath(current, 'spec.template.spec.containers.0.image') ===
            valueAtPath({ spec: workload }, 'spec.template.spec.containers.0.image') &&
          valueAtPath(current, 'spec.template.spec.nodeSelector.unmatched') === undefined
        );
      });
      await waitForControlPlaneReady(ctx);
      expect((await ctx.getOrThrow('Memcached', 'cloud-memcached'))['spec']).toEqual(spec);
      expect((await ctx.getOrThrow('Deployment', 'cloud-memcached'))['spec']).toEqual(workload);
    });

    it('allows external scaling of a service whose replicas it does not set, and keeps nodes drainable', async () => {
      const ctx = await readyControlPlane({ placement: { replicas: 1 } });
      const [jobs, budgets] = [await ctx.jobUids(), await ctx.list('PodDisruptionBudget')];
      expect(budgets).toEqual([]);
      for (const kind of ['Keystone', 'Placement'])
        await ctx.patch(kind, `cloud-${kind.toLowerCase()}`, { spec: { replicas: 3 } });
      const readyReplicasOf = async (name: string): Promise<unknown> =>
        valueAtPath(await ctx.get('Deployment', name), 'status.readyReplicas');
      await ctx.waitFor(
        'Keystone has three ready replicas',
        async () => (await readyReplicasOf('cloud-keystone-api')) === 3,
      );
      await ctx.waitFor('Placement is scaled back to one replica', async () => {
        const placement = await ctx.get('Placement', 'cloud-placement');
        return valueAtPath(placement, 'spec.replicas') === 1 && valueAtPath(placement, 'status.replicas') === 1;
      });
      await waitForControlPlaneReady(ctx);
      expect(valueAtPath(await ctx.getOrThrow('Keystone', 'cloud-keystone'), 'status')).toMatchObject({
        replicas: 3,
        selector: expect.stringContaining('app.kubernetes.io/component=api') as string,
      });
      expect(
        valueAtPath(await ctx.getOrThrow('PodDisruptionBudget', 'cloud-keystone-api'), 'spec.maxUnavailable'),
      ).toBe(1);
      await ctx.patch('Keystone', 'cloud-keystone', { spec: { replicas: 1 } });
      await ctx.waitFor(
        'the PodDisruptionBudget is deleted',
        async () => (await ctx.list('PodDisruptionBudget')).length === 0,
      );
      await waitForControlPlaneReady(ctx);
      expect(await ctx.jobUids()).toEqual(jobs);
    });

    it('recreates a deleted custom resource with its data and runs no Job', async () => {
      const ctx = await readyControlPlane();
      const secrets = await ctx.generatedSecretData();
      const jobs = await ctx.jobUids();
      const before = (await ctx.getOrThrow('Nova', 'cloud-nova')).metadata.uid;
      await ctx.delete('Nova', 'cloud-nova');
      await ctx.waitFor('the Nova is recreated', async () => {
        const uid = (await ctx.get('Nova', 'cloud-nova'))?.metadata.uid;
        return uid !== undefined && uid !== before;
      });
      await waitForControlPlaneReady(ctx);
      expect(await ctx.generatedSecretData()).toEqual(secrets);
      expect(await ctx.jobUids()).toEqual(jobs);
    });

    it('reruns no Job of a component after all statuses and Jobs are deleted and the operator is killed', async () => {
      const ctx = await readyControlPlane();
      const secrets = await ctx.generatedSecretData();
      const uuid = valueAtPath(await ctx.getOrThrow('Nova', 'cloud-nova'), 'status.cellUUID');
      for (const { metadata } of await ctx.list('Job')) await ctx.delete('Job', metadata.name);
      await ctx.waitFor('the Jobs are deleted', async () => (await ctx.list('Job')).length === 0);
      for (const ref of [...resourcesByPhase.flat(), 'OpenStackControlPlane/cloud'])
        await ctx.wipeStatus(...(ref.split('/') as [string, string]));
      await harness.crashOperator();
      await waitForControlPlaneReady(ctx);
      await ctx.settle();
      // The control plane records its idempotent Job only in its status.
      expect(Object.keys(await ctx.jobUids())).toEqual(['cloud-monitor-account']);
      expect(await ctx.generatedSecretData()).toEqual(secrets);
      expect(valueAtPath(await ctx.getOrThrow('Nova', 'cloud-nova'), 'status.cellUUID')).toBe(uuid);
    });

    it('becomes Ready even if the operator is killed repeatedly during bring-up', async () => {
      const ctx = await createControlPlane();
      for (let crash = 0; crash < 6; crash++) {
        await harness.sleep(0.7);
        await harness.crashOperator();
      }
      await waitForControlPlaneReady(ctx);
      const retriedJobs = (await ctx.list('Job')).filter(
        ({ metadata }) => metadata.annotations?.['openstack.k8s.io/attempt'] !== '1',
      );
      expect(retriedJobs.map(formatKindAndName)).toEqual([]);
    });

    it('propagates a spec change to the services in every phase without rerunning a Job', async () => {
      const ctx = await createControlPlane();
      await harness.fault(ctx.namespace, 'bootstrap', { hang: true });
      await ctx.waitFor('Keystone is being brought up', async () => {
        const controlPlane = await ctx.get('OpenStackControlPlane', 'cloud');
        return valueAtPath(controlPlane, 'status.phase') === 'Identity';
      });
      const limits = { resources: { limits: { memory: '1Gi' } } };
      await ctx.patch('OpenStackControlPlane', 'cloud', { spec: { memcached: limits } });
      await ctx.waitFor(
        'Memcached has the new limit',
        async () =>
          valueAtPath(await ctx.get('Memcached', 'cloud-memcached'), 'spec.resources.limits.memory') === '1Gi',
      );
      await harness.fault(ctx.namespace, 'bootstrap', undefined);
      await waitForControlPlaneReady(ctx);
      // Makes all API Pods unready, including Keystone's. Placement and Glance are deployed after Keystone, but the
      // control plane must update their specs anyway.
      await harness.fault(ctx.namespace, 'api', { neverReady: true });
      await ctx.waitFor('the control plane has observed the outage', async () => {
        const services = valueAtPath(await ctx.get('OpenStackControlPlane', 'cloud'), 'status.services');
        const placement = (services as { kind: string; state: string }[]).find(({ kind }) => kind === 'Placement');
        const available = conditionOf(await ctx.get('Placement', 'cloud-placement'), 'Available');
        return placement?.state === 'Degraded' && available?.status === 'False';
      });
      const jobs = await ctx.jobUids();
      await ctx.patch('OpenStackControlPlane', 'cloud', {
        spec: {
          placement: { replicas: 2 },
          glance: { extraConfig: [{ ...debugConfigOption, file: 'glance-api.conf' }] },
        },
      });
      await ctx.waitFor('Placement and Glance have the new spec', async () => {
        const [placement, glance] = await Promise.all([
          ctx.get('Placement', 'cloud-placement'),
          ctx.get('Glance', 'cloud-glance'),
        ]);
        return (
          valueAtPath(placement, 'spec.replicas') === 2 && valueAtPath(glance, 'spec.extraConfig.0.key') === 'debug'
        );
      });
      await harness.fault(ctx.namespace, 'api', undefined);
      await waitForControlPlaneReady(ctx);
      expect(await ctx.jobUids()).toEqual({ ...jobs, 'cloud-glance-config-check': expect.any(String) as string });
    });

    it('reports the blocking service, object and redacted cause, and recovers automatically', async () => {
      const ctx = await createControlPlane();
      await ctx.waitFor(
        'the RabbitMQ credentials exist',
        async () => (await ctx.get('Secret', 'cloud-rabbitmq-credentials')) !== undefined,
      );
      const { data } = (await ctx.getOrThrow('Secret', 'cloud-rabbitmq-credentials')) as {
        data?: { password?: string };
      };
      const password = Buffer.from(data?.password ?? '', 'base64').toString();
      const log = `no such cell, and login failed with ${password}`;
      await harness.fault(ctx.namespace, 'cell-setup', { fail: { exitCode: 173, log } });
      const cause = ['Nova/cloud-nova', 'Job/cloud-nova-cell-setup', '173', 'login failed with ***'];
      await ctx.waitForCondition('OpenStackControlPlane', 'cloud', 'Ready', ...cause);
      await ctx.waitForCondition('OpenStackControlPlane', 'cloud', 'CoreServicesReady', 'no such cell');
      expect(JSON.stringify(await ctx.list('Nova'))).not.toContain(password);
      await harness.fault(ctx.namespace, 'cell-setup', undefined);
      await waitForControlPlaneReady(ctx);
    });

    it('reports a missing user-provided Secret by name, and continues when it is created', async () => {
      const ctx = await createControlPlane({ nova: { virtType: 'fake', messageQueue: { secretName: 'site-queue' } } });
      await ctx.waitForCondition('Nova', 'cloud-nova', 'Ready', 'SecretNotFound', 'Secret/site-queue', 'transport_url');
      await ctx.create('Secret', 'site-queue', {
        data: { transport_url: Buffer.from('rabbit://me:p%40ss@queue.example:5672/cloud').toString('base64') },
      });
      await waitForControlPlaneReady(ctx);
      const conf = valueAtPath(await ctx.getOrThrow('Secret', 'cloud-nova-config'), 'data') as Record<string, string>;
      expect(Buffer.from(conf['nova.conf'] ?? '', 'base64').toString()).toContain(
        'transport_url = rabbit://me:p%40ss@queue.example:5672/cloud\n',
      );
    });

    it('maps an added compute node before it becomes Ready again, and deregisters a removed one', async () => {
      const ctx = await readyControlPlane();
      const before = await ctx.jobUids();
      const scaleComputes = (computeReplicas: number) =>
        ctx.patch('OpenStackControlPlane', 'cloud', { spec: { nova: { computeReplicas } } });
      await harness.fault(ctx.namespace, 'discover-hosts', { hang: true });
      await scaleComputes(2);
      await ctx.waitForCondition('Nova', 'cloud-nova', 'Ready', 'False', 'discover-hosts');
      await harness.fault(ctx.namespace, 'discover-hosts', undefined);
      await waitForControlPlaneReady(ctx);
      const after = await ctx.jobUids();
      expect(Object.keys(after).filter((job) => after[job] !== before[job])).toEqual(['cloud-nova-discover-hosts']);
      const deregisterJob = 'cloud-nova-deregister-hosts';
      for (const _ of ['first', 'again']) {
        const { [deregisterJob]: before, ...others } = await ctx.jobUids();
        expect(before).toBeUndefined();
        await scaleComputes(1);
        await ctx.waitForCondition('Nova', 'cloud-nova', 'ComputesReady', 'True', `Job/${deregisterJob}`);
        await ctx.waitFor(
          `Job/${deregisterJob} is complete`,
          async () => conditionOf(await ctx.get('Job', deregisterJob), 'Complete')?.status === 'True',
        );
        await waitForControlPlaneReady(ctx);
        expect(await ctx.jobUids()).toEqual({ ...others, [deregisterJob]: expect.any(String) as string });
        await scaleComputes(2);
        await ctx.waitFor('the compute node is mapped again', async () => {
          const { 'cloud-nova-discover-hosts': uid } = await ctx.jobUids();
          return uid !== undefined && uid !== others['cloud-nova-discover-hosts'];
        });
        await waitForControlPlaneReady(ctx);
      }
    });

    itInSample('deletes its resources in reverse order and leaves nothing behind with the Delete policy', async () => {
      const ctx = await readyControlPlane({ deletionPolicy: 'Delete' });
      await harness.fault(ctx.namespace, 'endpoint-remove', { hang: true });
      await ctx.delete('OpenStackControlPlane', 'cloud');
      await ctx.waitForCondition('OpenStackControlPlane', 'cloud', 'Ready', 'Terminating');
      // Keystone and MariaDB must not be deleted yet. The clean-up Jobs of the other services are unfinished and need
      // both.
      expect((await ctx.getOrThrow('Keystone', 'cloud-keystone')).metadata.deletionTimestamp).toBeUndefined();
      expect((await ctx.getOrThrow('MariaDB', 'cloud-mariadb')).metadata.deletionTimestamp).toBeUndefined();
      await harness.fault(ctx.namespace, 'endpoint-remove', undefined);
      await ctx.waitFor(
        'the control plane is deleted',
        async () => (await ctx.get('OpenStackControlPlane', 'cloud')) === undefined,
        300,
      );
      for (const kind of [...kinds.map(({ declaration }) => declaration.kind), ...managedObjectKinds])
        await ctx.waitFor(`no ${kind} is left`, async () => (await ctx.list(kind)).length === 0);
    });

    it('keeps data with the Retain policy, and a new control plane with the same name re-adopts it', async () => {
      const ctx = await readyControlPlane();
      const secrets = await ctx.generatedSecretData();
      const claims = (await ctx.list('PersistentVolumeClaim')).map(({ metadata }) => metadata.uid).sort();
      await ctx.delete('OpenStackControlPlane', 'cloud');
      await ctx.waitFor(
        'the control plane is deleted',
        async () => (await ctx.get('OpenStackControlPlane', 'cloud')) === undefined,
        300,
      );
      expect((await ctx.list('Keystone')).length).toBe(0);
      expect(await ctx.generatedSecretData()).toEqual(secrets);
      await ctx.create('OpenStackControlPlane', 'cloud', { spec: minimalControlPlaneSpec });
      await waitForControlPlaneReady(ctx);
      expect(await ctx.generatedSecretData()).toEqual(secrets);
      expect((await ctx.list('PersistentVolumeClaim')).map(({ metadata }) => metadata.uid).sort()).toEqual(claims);
      expect(Object.keys(await ctx.jobUids())).toEqual(['cloud-monitor-account']);
    });

    it('runs independently of a second control plane in the same namespace', async () => {
      const ctx = await createControlPlane();
      await ctx.create('OpenStackControlPlane', 'other', { spec: minimalControlPlaneSpec });
      await waitForControlPlaneReady(ctx);
      await waitForControlPlaneReady(ctx, 'other');
      const owners = (await listManagedObjects(ctx)).map(
        ({ metadata }) => metadata.labels?.['app.kubernetes.io/instance'] ?? '',
      );
      const countFor = (name: string): number => owners.filter((owner) => owner.split('-')[0] === name).length;
      expect(countFor('cloud')).toBe(countFor('other'));
      expect(countFor('cloud') + countFor('other')).toBe(owners.length);
      // Waits for the Job statuses, which can lag behind Ready. The operator detects success from a Job's Pod, about a
      // second before the Job controller updates the Job.
      await ctx.waitFor('every Job is complete', async () =>
        (await ctx.list('Job')).every((job) => conditionOf(job, 'Complete')?.status === 'True'),
      );
      const before = (await listManagedObjects(ctx))
        .filter(({ metadata }) => metadata.name.startsWith('cloud-'))
        .map(formatVersionedName);
      await ctx.delete('OpenStackControlPlane', 'other');
      await ctx.waitFor(
        'the second control plane is deleted',
        async () => (await ctx.get('OpenStackControlPlane', 'other')) === undefined,
        300,
      );
      expect(
        (await listManagedObjects(ctx))
          .filter(({ metadata }) => metadata.name.startsWith('cloud-'))
          .map(formatVersionedName),
      ).toEqual(before);
    });
  });
}
