import { describe, expect, it, onTestFinished } from 'vitest';
import { createTestCli } from '../../../../../test/support/cli.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  namespace,
} from '../../../../../test/support/test-cluster.ts';
import { runCli } from '../../../../tools/cli/run.ts';
import { Builtin } from '../../../../kube/object.ts';
import { type PodBehavior, failWith } from '../../../../tools/sandbox/nodes/behavior.ts';
import { Label } from '../../../engine/annotations.ts';

const objectStore = { publicURL: 'https://rgw.example.org', internalURL: 'http://rgw.ceph.svc:8080' };
const secretRef = { namespace, name: 'ceph-rgw' };

async function startFixture() {
  const cluster = await createReadyCluster(keystoneStack);
  await cluster.start();
  onTestFinished(cluster.stop);
  const keystone = () => cluster.cr('Keystone', 'keystone');
  const condition = () => conditionOf(keystone(), 'ObjectStoreAvailable');
  const { waitFor } = cluster;
  const waitForReason = (reason: string) => waitFor(() => condition()?.reason === reason);
  const apply = (spec: object) => cluster.apply('Keystone', 'keystone', spec);
  const createSecret = (password = 'rgw#secret') =>
    cluster.admin.create(Builtin.Secret, {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: secretRef,
      stringData: { password },
    });
  return {
    cluster,
    keystone,
    condition,
    waitFor,
    waitForReason,
    apply,
    createSecret,
    deploy: async () => {
      await createSecret();
      await apply({ objectStore });
      await waitForReason('Available');
    },
    job: () => cluster.get(Builtin.Job, 'keystone-object-store'),
    overridePods: (id: string, behavior: PodBehavior) =>
      cluster.world.overridePodBehavior(({ metadata }) => metadata.labels?.[Label.component] === id, behavior),
    printSettings: async (...args: string[]) => {
      let [output, code]: [string, number?] = [''];
      const print = (text: string) => void (output += text);
      const cli = createTestCli({ client: cluster.admin, clock: cluster.clock }, print, { printError: print });
      void runCli(['rgw-config', ...args], cli).then((exitCode) => (code = exitCode));
      await waitFor(() => code !== undefined);
      return { code, output };
    },
  };
}

describe('the object store', () => {
  it('is registered with one rollout of Keystone for its policy, and is checked without the admin password', async () => {
    const { cluster, deploy, keystone } = await startFixture();
    const generation = () => cluster.get(Builtin.Deployment, 'keystone-api')?.metadata.generation;
    const before = generation();
    await deploy();
    expect(JSON.parse(cluster.readSecret('keystone-config', 'catalog.json'))).toMatchObject({
      type: 'object-store',
      url: 'http://rgw.ceph.svc:8080/swift/v1/AUTH_%(project_id)s',
      public: 'https://rgw.example.org/swift/v1/AUTH_%(project_id)s',
    });
    expect(generation()).toBe(Number(before) + 1);
    const check = cluster.get(Builtin.Deployment, 'keystone-object-store-check');
    expect(JSON.stringify([check?.spec, keystone()?.status?.conditions])).not.toMatch(
      /"keystone-admin-password"|rgw#secret/,
    );
  });

  it('reports a missing Secret, a failed registration and a rejected token while Keystone stays Ready', async () => {
    const { apply, createSecret, overridePods, waitFor, waitForReason, condition, keystone } = await startFixture();
    const expectProblem = async (reason: string, mention: string) => {
      await waitForReason(reason);
      expect(condition()).toMatchObject({ status: 'False', message: expect.stringContaining(mention) });
      expect(isReady(keystone())).toBe(true);
    };
    const repairJob = overridePods('object-store', { exitCode: 1 });
    const repairCheck = overridePods('object-store-check', { crash: true, neverReady: true, ...failWith('rejected') });
    await apply({ objectStore });
    await waitFor(() => condition() !== undefined && isReady(keystone()));
    await expectProblem('SecretNotFound', 'spec.objectStore.secretName');
    await createSecret();
    await expectProblem('ObjectStoreRegistrationFailed', 'keystone-object-store');
    repairJob();
    await expectProblem('ObjectStoreTokenRejected', 'rgw-config');
    repairCheck();
    await waitForReason('Available');
  });

  it('sets the password again only when a user changes the Secret', async () => {
    const { cluster, deploy, job, waitFor, waitForReason } = await startFixture();
    await deploy();
    const first = job()?.metadata.uid;
    const isRerun = () => ![undefined, first].includes(job()?.metadata.uid);
    expect(await cluster.clock.advanceUntil(isRerun, 600_000)).toBe(false);
    await cluster.admin.mergePatch(Builtin.Secret, secretRef, { stringData: { password: 'new' } });
    await waitFor(isRerun);
    await waitForReason('Available');
  });

  it('is removed from the catalog with its field, and the Secret is kept', async () => {
    const { cluster, deploy, apply, job, waitFor, condition } = await startFixture();
    await deploy();
    await apply({});
    await waitFor(() => job()?.spec?.template.spec?.containers[0]?.command?.at(-1) === 'remove');
    await waitFor(() => job() === undefined && condition() === undefined);
    expect(cluster.get(Builtin.Deployment, 'keystone-object-store-check')).toBeUndefined();
    expect(cluster.get(Builtin.Secret, 'ceph-rgw')).toBeDefined();
  });
});

describe('kubectl openstack rgw-config', () => {
  it('prints the password only on request, and only if Ceph can read it', async () => {
    const { cluster, deploy, printSettings } = await startFixture();
    expect(await printSettings()).toMatchObject({
      code: 1,
      output: expect.stringContaining('spec.keystone.objectStore'),
    });
    await deploy();
    const { output } = await printSettings();
    expect(output).toContain('rgw_keystone_url = http://keystone-api.default.svc:5000\n');
    expect(output).not.toContain('#secret');
    expect((await printSettings('--show-password')).output).toContain('rgw_keystone_admin_password = "rgw\\#secret"\n');
    await cluster.admin.mergePatch(Builtin.Secret, secretRef, { stringData: { password: 'a$host' } });
    expect(await printSettings('--show-password')).toEqual({ code: 1, output: expect.not.stringContaining('a$host') });
  });
});
