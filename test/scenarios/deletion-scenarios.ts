import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import { createReadyScenario, ScenarioContext, type ScenarioHarness } from './harness.ts';
import { conditionOf } from '../support/test-cluster.ts';
import {
  applyOperatorCrds,
  deleteOperatorCrds,
  forceReinstallCrds,
  undefinedIfNotFound,
  runTeardownCommand,
} from './deletion-helpers.ts';
import type { ScenarioSelection } from './selection.ts';

const policies = ['Retain', 'Delete'] as const;
type Policy = (typeof policies)[number];

const resources = ['Keystone', 'Memcached', 'MariaDB'] as const;
const managedKinds = ['Secret', 'PersistentVolumeClaim', 'Service', 'Deployment', 'StatefulSet', 'Job'] as const;

/** The UIDs of the managed objects and Pods in a namespace, and the data of the generated Secrets. */
interface Inventory {
  readonly pods: Readonly<Record<string, string>>;
  readonly objects: Readonly<Record<string, string>>;
  readonly data: Readonly<Record<string, unknown>>;
}

/** The managed objects that remain after a deletion. */
type Remainder = 'all' | 'data' | 'nothing';

/** A row of the table in docs/concepts/deletion.md: a deletion method and its outcome for each `deletionPolicy`. */
interface DeletionCase {
  readonly method: string;
  readonly perform: (ctx: ScenarioContext) => Promise<void>;
  /** The manual recovery step after this deletion. It must run before the custom resources are applied again. */
  readonly recover?: (ctx: ScenarioContext) => Promise<void>;
  readonly leaves: Readonly<Record<Policy, Remainder>>;
  /** For each `deletionPolicy`, whether the Job that drops the database runs. */
  readonly dropsDatabase: Readonly<Record<Policy, boolean>>;
  /** True if only the operator is removed and the custom resources remain. */
  readonly keepsCustomResources?: boolean;
}

const deleteEach = (propagation: 'Background' | 'Foreground' | 'Orphan') => async (ctx: ScenarioContext) => {
  for (const kind of resources) await ctx.delete(kind, kind.toLowerCase(), propagation);
};

/** Deletion methods that affect one namespace. Each `deletionPolicy` is tested in its own namespace. */
const namespacedCases: readonly DeletionCase[] = [
  {
    method: 'background deletion',
    perform: deleteEach('Background'),
    leaves: { Retain: 'data', Delete: 'nothing' },
    dropsDatabase: { Retain: false, Delete: true },
  },
  {
    method: 'foreground deletion',
    perform: deleteEach('Foreground'),
    leaves: { Retain: 'data', Delete: 'nothing' },
    dropsDatabase: { Retain: false, Delete: false },
  },
  {
    method: 'orphan deletion',
    perform: deleteEach('Orphan'),
    leaves: { Retain: 'all', Delete: 'all' },
    dropsDatabase: { Retain: false, Delete: false },
  },
  {
    method: 'namespace deletion',
    perform: async (ctx) => {
      await ctx.harness.client.delete(Builtin.Namespace, { name: ctx.namespace });
      await ctx.waitForDeletion('Namespace', ctx.namespace);
    },
    recover: async (ctx) => {
      await ctx.harness.createNamespace(ctx.namespace);
    },
    leaves: { Retain: 'nothing', Delete: 'nothing' },
    dropsDatabase: { Retain: false, Delete: false },
  },
  {
    method: 'kubectl openstack teardown',
    perform: (ctx) => runTeardownCommand(ctx, '-n', ctx.namespace),
    leaves: { Retain: 'data', Delete: 'nothing' },
    dropsDatabase: { Retain: false, Delete: true },
  },
];

/**
 * Deletion methods that affect the whole cluster. Each method runs once and tests every `deletionPolicy` at the same
 * time.
 */
const clusterWideCases: readonly DeletionCase[] = [
  {
    method: 'removal of the operator only',
    perform: (ctx) => ctx.harness.removeOperator(),
    recover: (ctx) => ctx.harness.installOperator(),
    leaves: { Retain: 'all', Delete: 'all' },
    dropsDatabase: { Retain: false, Delete: false },
    keepsCustomResources: true,
  },
  {
    method: 'CRD deletion',
    perform: deleteOperatorCrds,
    recover: applyOperatorCrds,
    leaves: { Retain: 'all', Delete: 'all' },
    dropsDatabase: { Retain: false, Delete: false },
  },
  {
    method: 'full uninstall in the documented order',
    perform: async (ctx) => {
      await runTeardownCommand(ctx, '--all-namespaces');
      await ctx.harness.removeOperator();
      await deleteOperatorCrds(ctx);
    },
    recover: async (ctx) => {
      await applyOperatorCrds(ctx);
      await ctx.harness.installOperator();
    },
    leaves: { Retain: 'data', Delete: 'nothing' },
    dropsDatabase: { Retain: false, Delete: true },
  },
];

/**
 * Registers the deletion scenarios, which run on the sandbox and on a real API server. Each checks which objects
 * survive a deletion. Recreated custom resources must adopt those objects.
 */
export function registerDeletionScenarios(
  name: string,
  open: () => Promise<ScenarioHarness & { end(): void | Promise<void> }>,
  {
    isConcurrent = false,
    selection = 'all',
  }: { readonly isConcurrent?: boolean; readonly selection?: ScenarioSelection } = {},
): void {
  describe(name, () => {
    let harness: Awaited<ReturnType<typeof open>>;
    beforeAll(async () => void (harness = await open()));
    afterAll(async () => {
      // Reinstalls the CRDs if a failed test left them terminating, because they would block other suites.
      await forceReinstallCrds(harness);
      await harness.end();
    });

    const createStack = async (policy: Policy): Promise<Stack> => {
      const ctx = new ScenarioContext(harness, await harness.createNamespace());
      for (const kind of resources) await ctx.create(kind, kind.toLowerCase(), specOf(policy));
      return captureStack(ctx, policy);
    };
    const test = isConcurrent ? it.concurrent : it;

    describe('deletion in one namespace', () => {
      // The reduced test run covers only `deletionPolicy: Delete`. Under that policy, the operator and the garbage
      // collector race to delete the same objects.
      const selected = selection === 'all' ? policies : (['Delete'] as const);
      const cells = namespacedCases.flatMap((row) => selected.map((policy) => ({ ...row, row, policy })));
      test.each(cells)(
        '$method with $policy leaves the documented objects, and new resources re-adopt them',
        async ({ row, policy }) => {
          const manifests = resources.map((kind) => [kind, kind.toLowerCase(), { deletionPolicy: policy }] as const);
          const stack = await captureStack(await createReadyScenario(harness, manifests), policy);
          await row.perform(stack.ctx);
          await expectRemainder(row, stack);
          await row.recover?.(stack.ctx);
          await expectReadoption(row, stack);
        },
      );
    });

    describe.each(selection === 'all' ? clusterWideCases : [])('$method', (row) => {
      let stacks: readonly Stack[];
      const stackFor = (policy: Policy): Stack => stacks.find((stack) => stack.policy === policy)!;
      it('completes with one Ready stack for each policy', async () => {
        stacks = isConcurrent
          ? await Promise.all(policies.map(createStack))
          : [await createStack('Retain'), await createStack('Delete')];
        await row.perform(stacks[0]!.ctx);
      });
      it.each(policies)('leaves the documented objects with %s', (policy) => expectRemainder(row, stackFor(policy)));
      it('allows the resources to be applied again', async () => row.recover?.(stacks[0]!.ctx));
      it.each(policies)('re-adopts the remaining objects with %s', (policy) => expectReadoption(row, stackFor(policy)));
    });
  });
}

interface Stack {
  readonly ctx: ScenarioContext;
  readonly policy: Policy;
  readonly before: Inventory;
}

async function captureStack(ctx: ScenarioContext, policy: Policy): Promise<Stack> {
  await waitForStack(ctx);
  return { ctx, policy, before: await takeInventory(ctx) };
}

function specOf(policy: Policy): object {
  return { spec: { deletionPolicy: policy } };
}

async function waitForStack(ctx: ScenarioContext): Promise<void> {
  for (const kind of resources) await ctx.waitForReady(kind, kind.toLowerCase());
  // Waits for the Job statuses, which can lag behind Ready. The operator detects success from a Job's Pod, about a
  // second before the Job controller updates the Job.
  await ctx.waitFor('every Job is complete', async () =>
    (await ctx.list('Job')).every((job) => conditionOf(job, 'Complete')?.status === 'True'),
  );
}

async function takeInventory(ctx: ScenarioContext): Promise<Inventory> {
  const managedSelector = 'app.kubernetes.io/managed-by=openstack-operator';
  const lists = await Promise.all(managedKinds.map((kind) => ctx.list(kind, managedSelector)));
  const pods = (await ctx.list('Pod', managedSelector)).filter(
    ({ metadata }) => metadata.labels?.['job-name'] === undefined,
  );
  const uids = (objects: typeof pods): Record<string, string> =>
    Object.fromEntries(objects.map(({ kind, metadata }) => [`${kind}/${metadata.name}`, metadata.uid ?? '']));
  return { pods: uids(pods), objects: uids(lists.flat()), data: await generatedData(ctx) };
}

async function generatedData(ctx: ScenarioContext): Promise<Record<string, unknown>> {
  return Object.fromEntries(
    Object.entries(await ctx.generatedSecretData()).filter(([name]) => /^(keystone|mariadb|memcached)-/.test(name)),
  );
}

/** Returns the UIDs of the generated Secrets and the PVCs. */
function dataObjectsOf({ objects, data }: Inventory): Record<string, string> {
  const names = Object.keys(data).map((name) => `Secret/${name}`);
  return Object.fromEntries(
    Object.entries(objects).filter(([ref]) => names.includes(ref) || ref.startsWith('PersistentVolumeClaim/')),
  );
}

async function expectRemainder(row: DeletionCase, { ctx, policy, before }: Stack): Promise<void> {
  const remainder = row.leaves[policy];
  if (row.keepsCustomResources !== true) {
    for (const kind of resources)
      await ctx.waitFor(
        `${kind} is deleted`,
        async () => (await undefinedIfNotFound(() => ctx.get(kind, kind.toLowerCase()))) === undefined,
      );
  }
  if (remainder === 'all') {
    // Waits until the operator is idle. The next assertion can then detect a wrong deletion by the operator or the
    // garbage collector.
    await ctx.settle();
    expect(await takeInventory(ctx)).toEqual(before);
  } else {
    const kept = remainder === 'data' ? before : { pods: {}, objects: {}, data: {} };
    await ctx.waitFor(`${remainder} is left`, async () => {
      const current = await takeInventory(ctx);
      return (
        Object.keys(current.objects).length <= Object.keys(dataObjectsOf(kept)).length &&
        Object.keys(current.pods).length === 0
      );
    });
    const { objects, data } = await takeInventory(ctx);
    expect([objects, data]).toEqual([dataObjectsOf(kept), kept.data]);
  }
  const writes = await ctx.harness.writes(ctx.namespace);
  expect(writes.some((write) => /^(create|patch) Job\/keystone-db-drop/.test(write))).toBe(row.dropsDatabase[policy]);
}

async function expectReadoption(row: DeletionCase, { ctx, policy, before }: Stack): Promise<void> {
  const remainder = row.leaves[policy];
  if (row.keepsCustomResources !== true)
    for (const kind of resources) await ctx.create(kind, kind.toLowerCase(), specOf(policy));
  await waitForStack(ctx);
  const after = await takeInventory(ctx);
  if (remainder === 'all') return expect(after).toEqual(before);
  if (remainder === 'data') {
    expect([dataObjectsOf(after), after.data]).toEqual([dataObjectsOf(before), before.data]);
    expect(await ctx.jobUids()).toEqual({});
    return;
  }
  // Nothing was retained, so all Secrets are regenerated and all Jobs run again.
  expect(Object.keys(after.data)).toEqual(Object.keys(before.data));
  for (const [name, data] of Object.entries(after.data)) expect(data).not.toEqual(before.data[name]);
  const jobs = (inventory: Inventory): string[] =>
    Object.keys(inventory.objects).filter((ref) => ref.startsWith('Job/'));
  expect(jobs(after)).toEqual(jobs(before));
}
