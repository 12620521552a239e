import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { isApiError } from '../../src/kube/errors.ts';
import type { KubeObject } from '../../src/kube/object.ts';
import { valueAtPath, ScenarioContext, resourceTypeOf, type ScenarioHarness } from './harness.ts';
import { conditionOf } from '../support/test-cluster.ts';
import { testRegistrarsFor, type ScenarioSelection } from './selection.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';

type Fields = Record<string, unknown>;

interface ForeignEdit {
  readonly kind: string;
  readonly name: string;
  readonly description: string;
  /**
   * Edits the object's spec in place, as a third party would. To edit other parts of the object, use the `object`
   * callback.
   */
  readonly spec?: (spec: Fields) => void;
  readonly object?: (object: KubeObject) => void;
  /** False if the sandbox (the simulated cluster) rejects this edit as unsupported. */
  readonly isSimulated?: false;
}

const podSpecOf = (spec: Fields) =>
  (spec['template'] as { spec: Fields & { containers: Fields[]; volumes: Fields[] } }).spec;
const mainContainerOf = (spec: Fields): Fields => podSpecOf(spec).containers[0] ?? {};
const set =
  (fields: Fields) =>
  (target: Fields): void =>
    void Object.assign(target, fields);
const setInPod = (fields: Fields) => (spec: Fields) => set(fields)(podSpecOf(spec));
const setInContainer = (fields: Fields) => (spec: Fields) => set(fields)(mainContainerOf(spec));
const append = (list: unknown, item: Fields): unknown[] => [...((list ?? []) as unknown[]), item];

const service = { kind: 'Service', name: 'keystone-api' } as const;
const deployment = { kind: 'Deployment', name: 'keystone-api' } as const;
const statefulSet = { kind: 'StatefulSet', name: 'mariadb' } as const;
const extraContainer = { name: 'another', image: 'registry.example/another:1' };

/** Third-party edits that change an object's behavior. Each edit sets a field that the operator leaves unset. */
const edits: readonly ForeignEdit[] = [
  { ...service, description: 'an external IP', spec: set({ externalIPs: ['192.0.2.1'] }) },
  { ...service, description: 'session affinity', spec: set({ sessionAffinity: 'ClientIP' }) },
  { ...service, description: 'a node-local traffic policy', spec: set({ internalTrafficPolicy: 'Local' }) },
  { ...service, description: 'publishNotReadyAddresses', spec: set({ publishNotReadyAddresses: true }) },
  { ...service, description: 'a narrower selector', spec: (spec) => set({ tier: 'none' })(spec['selector'] as Fields) },
  {
    ...service,
    description: 'an extra port',
    spec: (spec) => set({ ports: append(spec['ports'], { name: 'b', port: 81, targetPort: 81 }) })(spec),
  },
  {
    ...service,
    description: 'a label that disables kube-proxy',
    object: ({ metadata }) =>
      (metadata.labels = { ...metadata.labels, 'service.kubernetes.io/service-proxy-name': 'x' }),
  },
  {
    ...service,
    description: 'type ExternalName',
    spec: set({ type: 'ExternalName', externalName: 'elsewhere.example' }),
    isSimulated: false,
  },
  {
    kind: 'Service',
    name: 'mariadb', // A headless Service.
    description: 'type ExternalName',
    spec: set({ type: 'ExternalName', externalName: 'elsewhere.example', clusterIP: undefined, clusterIPs: undefined }),
    isSimulated: false,
  },
  { ...service, description: 'type NodePort', spec: set({ type: 'NodePort' }), isSimulated: false },
  { ...service, description: 'type LoadBalancer', spec: set({ type: 'LoadBalancer' }), isSimulated: false },
  { ...deployment, description: 'the paused flag', spec: set({ paused: true }), isSimulated: false },
  {
    ...deployment,
    description: 'host aliases',
    spec: setInPod({ hostAliases: [{ ip: '192.0.2.1', hostnames: ['mariadb'] }] }),
  },
  { ...deployment, description: 'a different ServiceAccount', spec: setInPod({ serviceAccountName: 'default' }) },
  { ...deployment, description: 'an init container', spec: setInPod({ initContainers: [extraContainer] }) },
  {
    ...deployment,
    description: 'a sidecar container',
    spec: (spec) => set({ containers: append(podSpecOf(spec).containers, extraContainer) })(podSpecOf(spec)),
  },
  { ...deployment, description: 'container arguments', spec: setInContainer({ args: ['--help'] }) },
  {
    ...deployment,
    description: 'an environment variable',
    spec: (spec) =>
      set({ env: append(mainContainerOf(spec)['env'], { name: 'DEBUG', value: '1' }) })(mainContainerOf(spec)),
  },
  {
    ...deployment,
    description: 'a different volume source',
    spec: (spec) => {
      const index = podSpecOf(spec).volumes.findIndex((volume) => 'emptyDir' in volume);
      podSpecOf(spec).volumes[index] = {
        name: podSpecOf(spec).volumes[index]?.['name'],
        configMap: { name: 'x', optional: true },
      };
    },
  },
  { ...statefulSet, description: 'a hostname', spec: setInPod({ hostname: 'x' }) },
  {
    ...statefulSet,
    description: 'a PVC retention policy of Delete',
    spec: set({ persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete', whenScaled: 'Delete' } }),
    isSimulated: false,
  },
  {
    ...statefulSet,
    description: 'the OnDelete update strategy',
    spec: set({ updateStrategy: { type: 'OnDelete' } }),
    isSimulated: false,
  },
  {
    kind: 'Secret',
    name: 'keystone-config',
    description: 'an extra key',
    object: (secret) => set({ 'another.conf': 'eA==' })(secret['data'] as Fields),
  },
  ...(
    [
      ['Secret', 'keystone-fernet-keys'],
      ['PersistentVolumeClaim', 'data-mariadb-0'],
    ] as const
  ).map(([kind, name]) => ({
    kind,
    name,
    description: 'an owner reference',
    object: ({ metadata }: KubeObject) =>
      (metadata.ownerReferences = [{ apiVersion: 'v1', kind: 'Service', name: 'stranger', uid: '' }]),
  })),
];

/**
 * Registers the scenarios in which a third party adds fields to managed objects. They run on the sandbox and on a real
 * API server.
 */
export function registerForeignFieldScenarios(
  name: string,
  open: () => Promise<ScenarioHarness & { end(): void | Promise<void> }>,
  { isReal, selection = 'all' }: { readonly isReal: boolean; readonly selection?: ScenarioSelection },
): void {
  const { it, itInSample } = testRegistrarsFor(selection);
  // Selects the edits to test. If the simulated cluster supports an edit, the edit runs only when `selection` is `all`.
  // Unsupported edits run only on a real API server.
  const selected = edits.filter(({ isSimulated = true }) => (isSimulated ? selection === 'all' : isReal));
  describe(name, () => {
    let harness: Awaited<ReturnType<typeof open>>;
    let ctx: ScenarioContext;
    let unownedService: KubeObject;
    beforeAll(async () => {
      harness = await open();
      ctx = new ScenarioContext(harness, await harness.createNamespace());
      await ctx.createKeystoneStack();
      unownedService = await ctx.create('Service', 'stranger', { spec: { ports: [{ port: 1 }] } });
    });
    afterAll(() => harness.end());

    /** Applies an edit with a read-modify-write cycle, as `kubectl edit` does. */
    const applyEdit = async ({ kind, name, spec, object }: ForeignEdit): Promise<void> => {
      for (;;) {
        const live = structuredClone(await ctx.getOrThrow(kind, name));
        // Removes the annotation that records earlier drift corrections. Without it, the operator reverts this edit
        // with no back-off delay.
        delete live.metadata.annotations?.[Annotation.restored];
        spec?.(live['spec'] as Fields);
        object?.(live);
        for (const owner of live.metadata.ownerReferences ?? []) owner.uid ||= unownedService.metadata.uid ?? '';
        try {
          await harness.client.replace(resourceTypeOf(kind), live);
          return;
        } catch (error) {
          if (!isApiError(error, 'Conflict')) throw error;
        }
      }
    };

    itInSample.each(selected)(
      'reverts $description on $kind/$name, and becomes Ready with the same Jobs and data',
      async (row) => {
        const before = await ctx.getOrThrow(row.kind, row.name);
        const jobs = await ctx.jobUids();
        const data = await ctx.generatedSecretData();
        await applyEdit(row);
        await ctx.waitFor('the edit is reverted', async () => {
          return isDeepStrictEqual(
            comparableFields(await ctx.getOrThrow(row.kind, row.name)),
            comparableFields(before),
          );
        });
        for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await ctx.waitForReady(kind, kind.toLowerCase());
        expect(await ctx.jobUids()).toEqual(jobs);
        expect(await ctx.generatedSecretData()).toEqual(data);
        // Polls for the Event, because the operator writes Events asynchronously.
        await ctx.waitFor('an Event reports the repair', async () =>
          (await ctx.list('Event')).some(
            ({ reason, note }) => reason === 'Repaired' && String(note).includes(`${row.kind}/${row.name}`),
          ),
        );
      },
    );

    it('preserves allowed third-party fields: scheduling, pull secrets, labels and the restart annotation', async () => {
      const template = {
        metadata: {
          annotations: { 'kubectl.kubernetes.io/restartedAt': '2026-01-01T00:00:00Z' },
          labels: { mesh: 'no' },
        },
        spec: {
          priorityClassName: 'system-cluster-critical',
          tolerations: [{ key: 'a', operator: 'Exists' }],
          imagePullSecrets: [{ name: 'mirror' }],
        },
      };
      await ctx.settle();
      const countWrites = async (): Promise<number> =>
        (await harness.writes(ctx.namespace)).filter((write) => write.includes('Deployment/')).length;
      const before = await countWrites();
      await ctx.patch('Deployment', 'memcached', { spec: { template } });
      await ctx.waitForReady('Memcached', 'memcached');
      await ctx.settle();
      expect(valueAtPath(await ctx.getOrThrow('Deployment', 'memcached'), 'spec.template')).toMatchObject(template);
      expect(await countWrites()).toBe(before);
    });

    it('backs off if another tool keeps reapplying a field, and reports the field and how to find its manager', async () => {
      const row: ForeignEdit = { ...service, description: 'an external IP', spec: set({ externalIPs: ['192.0.2.1'] }) };
      const hasExternalIp = async (): Promise<boolean> =>
        valueAtPath(await ctx.getOrThrow('Service', 'keystone-api'), 'spec.externalIPs') !== undefined;
      await applyEdit(row);
      await ctx.waitFor('the external IP is removed', async () => !(await hasExternalIp()));
      const countWrites = async (): Promise<number> =>
        (await harness.writes(ctx.namespace)).filter((write) => write === 'patch Service/keystone-api').length;
      const reapplyEdit = async (): Promise<void> => {
        if (!(await hasExternalIp()))
          await ctx.patch('Service', 'keystone-api', { spec: { externalIPs: ['192.0.2.1'] } });
      };
      await ctx.waitFor('the operator backs off', async () => {
        await reapplyEdit();
        return conditionOf(await ctx.getOrThrow('Keystone', 'keystone'), 'Ready')?.reason === 'Overridden';
      });
      await ctx.waitForCondition('Keystone', 'keystone', 'Ready', 'False', '192.0.2.1', '--show-managed-fields');
      // Checks the back-off between repairs only on the simulated cluster, because the check needs an hour of virtual
      // time.
      if (!isReal) {
        const before = await countWrites();
        for (let minute = 0; minute < 60; minute += 1) {
          await harness.sleep(60);
          await reapplyEdit();
        }
        expect((await countWrites()) - before).toBe(4);
        await ctx.waitForCondition('Keystone', 'keystone', 'Stalled', 'True', 'Overridden');
      }
      await ctx.patch('Service', 'keystone-api', { spec: { externalIPs: null } });
      await ctx.waitForReady('Keystone', 'keystone');
    });
  });
}

/** Returns the fields to compare. Omits server-managed metadata and the randomly assigned cluster IPs. */
function comparableFields({ metadata, spec, data }: KubeObject): unknown {
  const { clusterIP: _, clusterIPs: __, ...rest } = (spec ?? {}) as Fields;
  return [metadata.labels, metadata.ownerReferences, rest, data];
}
