import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import { conditionOf, readyScene, Scene, type Bench } from './bench.ts';
import { applyDefinitions, deleteDefinitions, forceDefinitions, orNone, uninstall } from './deletion-hands.ts';
import type { Selection } from './selection.ts';

const policies = ['Retain', 'Delete'] as const;
type Policy = (typeof policies)[number];

const resources = ['Keystone', 'Memcached', 'MariaDB'] as const;
const childTypes = ['Secret', 'PersistentVolumeClaim', 'Service', 'Deployment', 'StatefulSet', 'Job'] as const;

/** What there is of a cloud: each object of ours with its uid, and what is in the Secrets that were generated. */
interface Standing {
  readonly pods: Readonly<Record<string, string>>;
  readonly objects: Readonly<Record<string, string>>;
  readonly data: Readonly<Record<string, unknown>>;
}

/** What a deletion leaves of a cloud, besides the resources themselves. */
type Fate = 'all' | 'data' | 'nothing';

/** A row of the table in docs/concepts/deletion.md: how something is deleted, what is left by each policy, and what is cleaned up. */
interface Row {
  readonly how: string;
  readonly act: (it: Scene) => Promise<void>;
  /** What a person has to do before the resources can be applied again. */
  readonly mend?: (it: Scene) => Promise<void>;
  readonly leaves: Readonly<Record<Policy, Fate>>;
  /** The Job that drops the database runs. */
  readonly drops: Readonly<Record<Policy, boolean>>;
  /** The resources themselves stay. */
  readonly isOnlyOperator?: boolean;
}

const deleteEach = (propagation: 'Background' | 'Foreground' | 'Orphan') => async (it: Scene) => {
  for (const kind of resources) await it.delete(kind, kind.toLowerCase(), propagation);
};

/** Of one namespace: each policy has a scene of its own. */
const local: readonly Row[] = [
  {
    how: 'in the background',
    act: deleteEach('Background'),
    leaves: { Retain: 'data', Delete: 'nothing' },
    drops: { Retain: false, Delete: true },
  },
  {
    how: 'in the foreground',
    act: deleteEach('Foreground'),
    leaves: { Retain: 'data', Delete: 'nothing' },
    drops: { Retain: false, Delete: false },
  },
  {
    how: 'as orphans',
    act: deleteEach('Orphan'),
    leaves: { Retain: 'all', Delete: 'all' },
    drops: { Retain: false, Delete: false },
  },
  {
    how: 'with their namespace',
    act: async (it) => {
      await it.bench.client.delete(Builtin.Namespace, { name: it.namespace });
      await it.gone('Namespace', it.namespace);
    },
    mend: async (it) => void (await it.bench.namespace(it.namespace)),
    leaves: { Retain: 'nothing', Delete: 'nothing' },
    drops: { Retain: false, Delete: false },
  },
  {
    how: 'by kubectl openstack teardown',
    act: (it) => uninstall(it, '-n', it.namespace),
    leaves: { Retain: 'data', Delete: 'nothing' },
    drops: { Retain: false, Delete: true },
  },
];

/** Of the whole cluster: a cloud of each policy stands there as it happens. */
const global: readonly Row[] = [
  {
    how: 'not, and the operator is removed',
    act: (it) => it.bench.removeOperator(),
    mend: (it) => it.bench.installOperator(),
    leaves: { Retain: 'all', Delete: 'all' },
    drops: { Retain: false, Delete: false },
    isOnlyOperator: true,
  },
  {
    how: 'with their CRDs',
    act: deleteDefinitions,
    mend: applyDefinitions,
    leaves: { Retain: 'all', Delete: 'all' },
    drops: { Retain: false, Delete: false },
  },
  {
    how: 'in the order of docs/concepts/deletion.md, the operator and its CRDs after them',
    act: async (it) => {
      await uninstall(it, '--all-namespaces');
      await it.bench.removeOperator();
      await deleteDefinitions(it);
    },
    mend: async (it) => {
      await applyDefinitions(it);
      await it.bench.installOperator();
    },
    leaves: { Retain: 'data', Delete: 'nothing' },
    drops: { Retain: false, Delete: true },
  },
];

/** What is left by each kind of deletion, and taken back. Written once; run on the sandbox and on a real kube-apiserver. */
export function deletionScenarios(
  name: string,
  open: () => Promise<Bench & { end(): void | Promise<void> }>,
  { isConcurrent = false, selection = 'all' }: { readonly isConcurrent?: boolean; readonly selection?: Selection } = {},
): void {
  describe(name, () => {
    let bench: Awaited<ReturnType<typeof open>>;
    beforeAll(async () => void (bench = await open()));
    afterAll(async () => {
      // What a row that failed has left ending must not hold up other suites.
      await forceDefinitions(bench);
      await bench.end();
    });

    const side = async (policy: Policy): Promise<Side> => {
      const scene = new Scene(bench, await bench.namespace());
      for (const kind of resources) await scene.create(kind, kind.toLowerCase(), specOf(policy));
      return sideIn(scene, policy);
    };
    const test = isConcurrent ? it.concurrent : it;

    describe('resources that are deleted', () => {
      // Delete is the policy under which the operator and the garbage collector compete for the same objects.
      const selected = selection === 'all' ? policies : (['Delete'] as const);
      const cells = local.flatMap((row) => selected.map((policy) => ({ ...row, row, policy })));
      test.each(cells)('$how with $policy leave what the table says, and take it back', async ({ row, policy }) => {
        const manifests = resources.map((kind) => [kind, kind.toLowerCase(), { deletionPolicy: policy }] as const);
        const one = await sideIn(await readyScene(bench, manifests), policy);
        await row.act(one.scene);
        await isLeft(row, one);
        await row.mend?.(one.scene);
        await isTakenBack(row, one);
      });
    });

    describe.each(selection === 'all' ? global : [])('resources that are deleted $how', (row) => {
      let sides: readonly Side[];
      const of = (policy: Policy): Side => sides.find((one) => one.policy === policy)!;
      it('leave both clouds in peace until it is done', async () => {
        sides = isConcurrent ? await Promise.all(policies.map(side)) : [await side('Retain'), await side('Delete')];
        await row.act(sides[0]!.scene);
      });
      it.each(policies)('leave with %s what the table says', (policy) => isLeft(row, of(policy)));
      it('can be applied again', async () => row.mend?.(sides[0]!.scene));
      it.each(policies)('with %s are taken back', (policy) => isTakenBack(row, of(policy)));
    });
  });
}

interface Side {
  readonly scene: Scene;
  readonly policy: Policy;
  readonly before: Standing;
}

async function sideIn(scene: Scene, policy: Policy): Promise<Side> {
  await ready(scene);
  return { scene, policy, before: await standing(scene) };
}

function specOf(policy: Policy): object {
  return { spec: { deletionPolicy: policy } };
}

async function ready(it: Scene): Promise<void> {
  for (const kind of resources) await it.ready(kind, kind.toLowerCase());
  // Ready is said by the Pods of Jobs; the Job controller writes a second later.
  await it.until('every Job is complete', async () =>
    (await it.list('Job')).every((job) => conditionOf(job, 'Complete')?.status === 'True'),
  );
}

async function standing(it: Scene): Promise<Standing> {
  const ours = 'app.kubernetes.io/managed-by=openstack-operator';
  const lists = await Promise.all(childTypes.map((kind) => it.list(kind, ours)));
  const pods = (await it.list('Pod', ours)).filter(({ metadata }) => metadata.labels?.['job-name'] === undefined);
  const uids = (objects: typeof pods): Record<string, string> =>
    Object.fromEntries(objects.map(({ kind, metadata }) => [`${kind}/${metadata.name}`, metadata.uid ?? '']));
  return { pods: uids(pods), objects: uids(lists.flat()), data: await generated(it) };
}

async function generated(it: Scene): Promise<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(await it.generated()).filter(([name]) => /^(keystone|mariadb)-/.test(name)));
}

/** Secrets that were generated, and claims. */
function dataOf({ objects, data }: Standing): Record<string, string> {
  const names = Object.keys(data).map((name) => `Secret/${name}`);
  return Object.fromEntries(
    Object.entries(objects).filter(([ref]) => names.includes(ref) || ref.startsWith('PersistentVolumeClaim/')),
  );
}

async function isLeft(row: Row, { scene, policy, before }: Side): Promise<void> {
  const fate = row.leaves[policy];
  if (row.isOnlyOperator !== true) {
    for (const kind of resources)
      await scene.until(
        `${kind} is gone`,
        async () => (await orNone(() => scene.get(kind, kind.toLowerCase()))) === undefined,
      );
  }
  if (fate === 'all') {
    // Whatever would take it away, the garbage collector above all, has the time to.
    await scene.settle();
    expect(await standing(scene)).toEqual(before);
  } else {
    const kept = fate === 'data' ? before : { pods: {}, objects: {}, data: {} };
    await scene.until(`${fate} is left`, async () => {
      const now = await standing(scene);
      return Object.keys(now.objects).length <= Object.keys(dataOf(kept)).length && Object.keys(now.pods).length === 0;
    });
    const { objects, data } = await standing(scene);
    expect([objects, data]).toEqual([dataOf(kept), kept.data]);
  }
  const writes = await scene.bench.writes(scene.namespace);
  expect(writes.some((write) => /^(create|patch) Job\/keystone-db-drop/.test(write))).toBe(row.drops[policy]);
}

async function isTakenBack(row: Row, { scene, policy, before }: Side): Promise<void> {
  const fate = row.leaves[policy];
  if (row.isOnlyOperator !== true)
    for (const kind of resources) await scene.create(kind, kind.toLowerCase(), specOf(policy));
  await ready(scene);
  const after = await standing(scene);
  if (fate === 'all') return expect(after).toEqual(before);
  if (fate === 'data') {
    expect([dataOf(after), after.data]).toEqual([dataOf(before), before.data]);
    expect(await scene.jobs()).toEqual({});
    return;
  }
  // Nothing of the former is known: everything is made, and every Job runs, anew.
  expect(Object.keys(after.data)).toEqual(Object.keys(before.data));
  for (const [name, data] of Object.entries(after.data)) expect(data).not.toEqual(before.data[name]);
  const jobs = (of: Standing): string[] => Object.keys(of.objects).filter((ref) => ref.startsWith('Job/'));
  expect(jobs(after)).toEqual(jobs(before));
}
