import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { isApiError } from '../../src/kube/errors.ts';
import type { KubeObject } from '../../src/kube/object.ts';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import { at, conditionOf, Scene, typeOf, type Bench } from './bench.ts';
import { testsFor, type Selection } from './selection.ts';

type Fields = Record<string, unknown>;

interface Row {
  readonly kind: string;
  readonly name: string;
  readonly what: string;
  /** What somebody else does to the spec, or to the whole object. */
  readonly spec?: (spec: Fields) => void;
  readonly object?: (object: KubeObject) => void;
  /** The sandbox refuses what it does not simulate. */
  readonly isSimulated?: false;
}

const podOf = (spec: Fields) =>
  (spec['template'] as { spec: Fields & { containers: Fields[]; volumes: Fields[] } }).spec;
const program = (spec: Fields): Fields => podOf(spec).containers[0] ?? {};
const set =
  (fields: Fields) =>
  (target: Fields): void =>
    void Object.assign(target, fields);
const inPod = (fields: Fields) => (spec: Fields) => set(fields)(podOf(spec));
const inProgram = (fields: Fields) => (spec: Fields) => set(fields)(program(spec));
const more = (list: unknown, item: Fields): unknown[] => [...((list ?? []) as unknown[]), item];

const service = { kind: 'Service', name: 'keystone-api' } as const;
const deployment = { kind: 'Deployment', name: 'keystone-api' } as const;
const stateful = { kind: 'StatefulSet', name: 'mariadb' } as const;
const another = { name: 'another', image: 'registry.example/another:1' };

/** Each is something that we leave out, and that makes the object another one. */
const rows: readonly Row[] = [
  { ...service, what: 'another address', spec: set({ externalIPs: ['192.0.2.1'] }) },
  { ...service, what: 'one client, one Pod', spec: set({ sessionAffinity: 'ClientIP' }) },
  { ...service, what: 'Pods of its own node only', spec: set({ internalTrafficPolicy: 'Local' }) },
  { ...service, what: 'Pods that are not ready', spec: set({ publishNotReadyAddresses: true }) },
  { ...service, what: 'fewer Pods', spec: (spec) => set({ tier: 'none' })(spec['selector'] as Fields) },
  {
    ...service,
    what: 'another port',
    spec: (spec) => set({ ports: more(spec['ports'], { name: 'b', port: 81, targetPort: 81 }) })(spec),
  },
  {
    ...service,
    what: 'no kube-proxy',
    object: ({ metadata }) =>
      (metadata.labels = { ...metadata.labels, 'service.kubernetes.io/service-proxy-name': 'x' }),
  },
  {
    ...service,
    what: 'another name',
    spec: set({ type: 'ExternalName', externalName: 'elsewhere.example' }),
    isSimulated: false,
  },
  {
    kind: 'Service',
    name: 'mariadb', // without an address of its own
    what: 'another name',
    spec: set({ type: 'ExternalName', externalName: 'elsewhere.example', clusterIP: undefined, clusterIPs: undefined }),
    isSimulated: false,
  },
  { ...service, what: 'a port on each node', spec: set({ type: 'NodePort' }), isSimulated: false },
  { ...service, what: 'a load balancer', spec: set({ type: 'LoadBalancer' }), isSimulated: false },
  { ...deployment, what: 'no more rollouts', spec: set({ paused: true }), isSimulated: false },
  {
    ...deployment,
    what: 'names of its own',
    spec: inPod({ hostAliases: [{ ip: '192.0.2.1', hostnames: ['mariadb'] }] }),
  },
  { ...deployment, what: 'another account', spec: inPod({ serviceAccountName: 'default' }) },
  { ...deployment, what: 'something that runs before', spec: inPod({ initContainers: [another] }) },
  {
    ...deployment,
    what: 'something that runs beside it',
    spec: (spec) => set({ containers: more(podOf(spec).containers, another) })(podOf(spec)),
  },
  { ...deployment, what: 'arguments', spec: inProgram({ args: ['--help'] }) },
  {
    ...deployment,
    what: 'a variable',
    spec: (spec) => set({ env: more(program(spec)['env'], { name: 'DEBUG', value: '1' }) })(program(spec)),
  },
  {
    ...deployment,
    what: 'another source of a volume',
    spec: (spec) => {
      const index = podOf(spec).volumes.findIndex((volume) => 'emptyDir' in volume);
      podOf(spec).volumes[index] = {
        name: podOf(spec).volumes[index]?.['name'],
        configMap: { name: 'x', optional: true },
      };
    },
  },
  { ...stateful, what: 'a name on the network', spec: inPod({ hostname: 'x' }) },
  {
    ...stateful,
    what: 'volumes that go with it',
    spec: set({ persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete', whenScaled: 'Delete' } }),
    isSimulated: false,
  },
  {
    ...stateful,
    what: 'no updates',
    spec: set({ updateStrategy: { type: 'OnDelete' } }),
    isSimulated: false,
  },
  {
    kind: 'Secret',
    name: 'keystone-config',
    what: 'another file',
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
    what: 'an owner to go with',
    object: ({ metadata }: KubeObject) =>
      (metadata.ownerReferences = [{ apiVersion: 'v1', kind: 'Service', name: 'stranger', uid: '' }]),
  })),
];

/** What others add, on any cluster. */
export function additionScenarios(
  name: string,
  open: () => Promise<Bench & { end(): void | Promise<void> }>,
  { isReal, selection = 'all' }: { readonly isReal: boolean; readonly selection?: Selection },
): void {
  const { it, itInSample } = testsFor(selection);
  // The sample contains the changes that the sandbox cannot simulate.
  const selected = rows.filter(({ isSimulated = true }) => (isSimulated ? selection === 'all' : isReal));
  describe(name, () => {
    let bench: Awaited<ReturnType<typeof open>>;
    let scene: Scene;
    let stranger: KubeObject;
    beforeAll(async () => {
      bench = await open();
      scene = new Scene(bench, await bench.namespace());
      await scene.cloud();
      stranger = await scene.create('Service', 'stranger', { spec: { ports: [{ port: 1 }] } });
    });
    afterAll(() => bench.end());

    /** As an editor does it: read, changed, written. */
    const edit = async ({ kind, name, spec, object }: Row): Promise<void> => {
      for (;;) {
        const live = structuredClone(await scene.need(kind, name));
        // Each row is the first time.
        delete live.metadata.annotations?.[Annotation.restored];
        spec?.(live['spec'] as Fields);
        object?.(live);
        for (const owner of live.metadata.ownerReferences ?? []) owner.uid ||= stranger.metadata.uid ?? '';
        try {
          await bench.client.replace(typeOf(kind), live);
          return;
        } catch (error) {
          if (!isApiError(error, 'Conflict')) throw error;
        }
      }
    };

    itInSample.each(selected)(
      'takes it away when somebody gives $kind/$name $what, and all is Ready with the Jobs and data of before',
      async (row) => {
        const before = await scene.need(row.kind, row.name);
        const jobs = await scene.jobs();
        const data = await scene.generated();
        await edit(row);
        await scene.until('it is as before', async () => {
          return isDeepStrictEqual(essence(await scene.need(row.kind, row.name)), essence(before));
        });
        for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await scene.ready(kind, kind.toLowerCase());
        expect(await scene.jobs()).toEqual(jobs);
        expect(await scene.generated()).toEqual(data);
        // Events are told when there is time for it.
        await scene.until('an Event tells of it', async () =>
          (await scene.list('Event')).some(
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
      await scene.settle();
      const writes = async (): Promise<number> =>
        (await bench.writes(scene.namespace)).filter((write) => write.includes('Deployment/')).length;
      const before = await writes();
      await scene.patch('Deployment', 'memcached', { spec: { template } });
      await scene.ready('Memcached', 'memcached');
      await scene.settle();
      expect(at(await scene.need('Deployment', 'memcached'), 'spec.template')).toMatchObject(template);
      expect(await writes()).toBe(before);
    });

    it('does it ever more seldom where a tool puts it back each time, and says what, who tells, and when', async () => {
      const row: Row = { ...service, what: 'another address', spec: set({ externalIPs: ['192.0.2.1'] }) };
      const isThere = async (): Promise<boolean> =>
        at(await scene.need('Service', 'keystone-api'), 'spec.externalIPs') !== undefined;
      await edit(row);
      await scene.until('it is taken away', async () => !(await isThere()));
      const writes = async (): Promise<number> =>
        (await bench.writes(scene.namespace)).filter((write) => write === 'patch Service/keystone-api').length;
      const putBack = async (): Promise<void> => {
        if (!(await isThere())) await scene.patch('Service', 'keystone-api', { spec: { externalIPs: ['192.0.2.1'] } });
      };
      await scene.until('it waits before it does it again', async () => {
        await putBack();
        return conditionOf(await scene.need('Keystone', 'keystone'), 'Ready')?.reason === 'Overridden';
      });
      await scene.says('Keystone', 'keystone', 'Ready', 'False', '192.0.2.1', '--show-managed-fields');
      // The back-off schedule can be checked only on virtual time.
      if (!isReal) {
        const before = await writes();
        for (let minute = 0; minute < 60; minute += 1) {
          await bench.rest(60);
          await putBack();
        }
        expect((await writes()) - before).toBe(4);
        await scene.says('Keystone', 'keystone', 'Stalled', 'True', 'Overridden');
      }
      await scene.patch('Service', 'keystone-api', { spec: { externalIPs: null } });
      await scene.ready('Keystone', 'keystone');
    });
  });
}

/** All but what the server counts, and where a name leads by chance. */
function essence({ metadata, spec, data }: KubeObject): unknown {
  const { clusterIP: _, clusterIPs: __, ...rest } = (spec ?? {}) as Fields;
  return [metadata.labels, metadata.ownerReferences, rest, data];
}
