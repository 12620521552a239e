import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { isApiError } from '../../src/kube/errors.ts';
import type { KubeObject } from '../../src/kube/object.ts';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import { valueAtPath, conditionOf, ScenarioContext, resourceTypeOf, type ScenarioHarness } from './bench.ts';
import { testRegistrarsFor, type ScenarioSelection } from './selection.ts';

type Fields = Record<string, unknown>;

interface ForeignEdit {
  readonly kind: string;
  readonly name: string;
  readonly description: string;
  /** What somebody else does to the spec, or to the whole object. */
  readonly spec?: (spec: Fields) => void;
  readonly object?: (object: KubeObject) => void;
  /** The sandbox refuses what it does not simulate. */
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

/** Each is something that we leave out, and that makes the object another one. */
const edits: readonly ForeignEdit[] = [
  { ...service, description: 'another address', spec: set({ externalIPs: ['192.0.2.1'] }) },
  { ...service, description: 'one client, one Pod', spec: set({ sessionAffinity: 'ClientIP' }) },
  { ...service, description: 'Pods of its own node only', spec: set({ internalTrafficPolicy: 'Local' }) },
  { ...service, description: 'Pods that are not ready', spec: set({ publishNotReadyAddresses: true }) },
  { ...service, description: 'fewer Pods', spec: (spec) => set({ tier: 'none' })(spec['selector'] as Fields) },
  {
    ...service,
    description: 'another port',
    spec: (spec) => set({ ports: append(spec['ports'], { name: 'b', port: 81, targetPort: 81 }) })(spec),
  },
  {
    ...service,
    description: 'no kube-proxy',
    object: ({ metadata }) =>
      (metadata.labels = { ...metadata.labels, 'service.kubernetes.io/service-proxy-name': 'x' }),
  },
  {
    ...service,
    description: 'another name',
    spec: set({ type: 'ExternalName', externalName: 'elsewhere.example' }),
    isSimulated: false,
  },
  {
    kind: 'Service',
    name: 'mariadb', // without an address of its own
    description: 'another name',
    spec: set({ type: 'ExternalName', externalName: 'elsewhere.example', clusterIP: undefined, clusterIPs: undefined }),
    isSimulated: false,
  },
  { ...service, description: 'a port on each node', spec: set({ type: 'NodePort' }), isSimulated: false },
  { ...service, description: 'a load balancer', spec: set({ type: 'LoadBalancer' }), isSimulated: false },
  { ...deployment, description: 'no more rollouts', spec: set({ paused: true }), isSimulated: false },
  {
    ...deployment,
    description: 'names of its own',
    spec: setInPod({ hostAliases: [{ ip: '192.0.2.1', hostnames: ['mariadb'] }] }),
  },
  { ...deployment, description: 'another account', spec: setInPod({ serviceAccountName: 'default' }) },
  { ...deployment, description: 'something that runs before', spec: setInPod({ initContainers: [extraContainer] }) },
  {
    ...deployment,
    description: 'something that runs beside it',
    spec: (spec) => set({ containers: append(podSpecOf(spec).containers, extraContainer) })(podSpecOf(spec)),
  },
  { ...deployment, description: 'arguments', spec: setInContainer({ args: ['--help'] }) },
  {
    ...deployment,
    description: 'a variable',
    spec: (spec) =>
      set({ env: append(mainContainerOf(spec)['env'], { name: 'DEBUG', value: '1' }) })(mainContainerOf(spec)),
  },
  {
    ...deployment,
    description: 'another source of a volume',
    spec: (spec) => {
      const index = podSpecOf(spec).volumes.findIndex((volume) => 'emptyDir' in volume);
      podSpecOf(spec).volumes[index] = {
        name: podSpecOf(spec).volumes[index]?.['name'],
        configMap: { name: 'x', optional: true },
      };
    },
  },
  { ...statefulSet, description: 'a name on the network', spec: setInPod({ hostname: 'x' }) },
  {
    ...statefulSet,
    description: 'volumes that go with it',
    spec: set({ persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete', whenScaled: 'Delete' } }),
    isSimulated: false,
  },
  {
    ...statefulSet,
    description: 'no updates',
    spec: set({ updateStrategy: { type: 'OnDelete' } }),
    isSimulated: false,
  },
  {
    kind: 'Secret',
    name: 'keystone-config',
    description: 'another file',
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
    description: 'an owner to go with',
    object: ({ metadata }: KubeObject) =>
      (metadata.ownerReferences = [{ apiVersion: 'v1', kind: 'Service', name: 'stranger', uid: '' }]),
  })),
];

/** What others add, on any cluster. */
export function registerForeignFieldScenarios(
  name: string,
  open: () => Promise<ScenarioHarness & { end(): void | Promise<void> }>,
  { isReal, selection = 'all' }: { readonly isReal: boolean; readonly selection?: ScenarioSelection },
): void {
  const { it, itInSample } = testRegistrarsFor(selection);
  // The sample contains the changes that the sandbox cannot simulate.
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

    /** As an editor does it: read, changed, written. */
    const applyEdit = async ({ kind, name, spec, object }: ForeignEdit): Promise<void> => {
      for (;;) {
        const live = structuredClone(await ctx.getOrThrow(kind, name));
        // Each row is the first time.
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
      'takes it away when somebody gives $kind/$name $what, and all is Ready with the Jobs and data of before',
      async (row) => {
        const before = await ctx.getOrThrow(row.kind, row.name);
        const jobs = await ctx.jobUids();
        const data = await ctx.generatedSecretData();
        await applyEdit(row);
        await ctx.waitFor('it is as before', async () => {
          return isDeepStrictEqual(
            comparableFields(await ctx.getOrThrow(row.kind, row.name)),
            comparableFields(before),
          );
        });
        for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await ctx.waitForReady(kind, kind.toLowerCase());
        expect(await ctx.jobUids()).toEqual(jobs);
        expect(await ctx.generatedSecretData()).toEqual(data);
        // Events are told when there is time for it.
        await ctx.waitFor('an Event tells of it', async () =>
          (await ctx.list('Event')).some(
            ({ reason, note }) => reason === 'Repaired' && String(note).includes(`${row.kind}/${row.name}`),
          ),
        );
      },
    );

    it('leaves what others may say: where Pods run, how much they get, what is written on them, a restart', async () => {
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

    it('does it ever more seldom where a tool puts it back each time, and says what, who tells, and when', async () => {
      const row: ForeignEdit = {
        ...service,
        description: 'another address',
        spec: set({ externalIPs: ['192.0.2.1'] }),
      };
      const hasExternalIp = async (): Promise<boolean> =>
        valueAtPath(await ctx.getOrThrow('Service', 'keystone-api'), 'spec.externalIPs') !== undefined;
      await applyEdit(row);
      await ctx.waitFor('it is taken away', async () => !(await hasExternalIp()));
      const countWrites = async (): Promise<number> =>
        (await harness.writes(ctx.namespace)).filter((write) => write === 'patch Service/keystone-api').length;
      const reapplyEdit = async (): Promise<void> => {
        if (!(await hasExternalIp()))
          await ctx.patch('Service', 'keystone-api', { spec: { externalIPs: ['192.0.2.1'] } });
      };
      await ctx.waitFor('it waits before it does it again', async () => {
        await reapplyEdit();
        return conditionOf(await ctx.getOrThrow('Keystone', 'keystone'), 'Ready')?.reason === 'Overridden';
      });
      await ctx.waitForCondition('Keystone', 'keystone', 'Ready', 'False', '192.0.2.1', '--show-managed-fields');
      // The back-off schedule can be checked only on virtual time.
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

/** All but what the server counts, and where a name leads by chance. */
function comparableFields({ metadata, spec, data }: KubeObject): unknown {
  const { clusterIP: _, clusterIPs: __, ...rest } = (spec ?? {}) as Fields;
  return [metadata.labels, metadata.ownerReferences, rest, data];
}
