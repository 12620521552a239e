import { describe, expect, it, onTestFinished } from 'vitest';
import { startComputeCluster } from '../../../../test/support/compute-cluster.ts';
import { endpointsWithConsoles } from '../../../../test/support/console-endpoints.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  namespace,
} from '../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { Annotation } from '../operator.ts';
import { failWith, type PodBehavior } from '../../../tools/sandbox/nodes/behavior.ts';

const problem = "rule 'identity:list_users' does not parse";
const isCheckPod = ({ metadata }: KubeObject) => metadata.labels?.[Label.component] === 'policy-check';

async function startKeystone() {
  const cluster = await createReadyCluster(keystoneStack);
  let operator = await cluster.start();
  onTestFinished(cluster.stop);
  const keystone = () => cluster.cr('Keystone', 'keystone');
  const ready = () => conditionOf(keystone(), 'Ready');
  const { waitFor } = cluster;
  const isCurrent = () => ready()?.observedGeneration === keystone()?.metadata.generation;
  const change = async (spec: object, reason = 'Ready') => {
    await cluster.apply('Keystone', 'keystone', spec);
    await waitFor(() => isCurrent() && (reason === 'Ready' ? isReady(keystone()) : ready()?.reason === reason));
  };
  const secret = () => cluster.get(Builtin.Secret, 'keystone-policy');
  return {
    cluster,
    keystone,
    waitFor,
    change,
    secret,
    restartOperator: async () => {
      operator.kill();
      operator = await cluster.start();
    },
    job: (id = 'policy-check') => cluster.get(Builtin.Job, `keystone-${id}`),
    template: () => cluster.get(Builtin.Deployment, 'keystone-api')?.spec?.template,
    policyFile: () => cluster.readSecret('keystone-policy', 'policy.yaml'),
    failChecks: (behavior: PodBehavior = failWith('badRule', { outcome: 'rejected', message: problem })) =>
      cluster.world.overridePodBehavior(isCheckPod, behavior),
  };
}

const override = (rule: string) => ({ policyOverrides: { 'identity:list_users': rule } });

describe('policy overrides', () => {
  it('are mounted, restart the API when they change, and leave nothing behind when they are removed', async () => {
    const { cluster, change, template, policyFile, job, secret, waitFor } = await startKeystone();
    const original = template();
    expect([job(), secret()]).toEqual([undefined, undefined]);

    await change(override('role:a'));
    const first = template();
    expect(first?.spec?.containers[0]?.volumeMounts).toContainEqual(
      expect.objectContaining({ name: 'keystone-policy', mountPath: '/etc/keystone/policy.yaml' }),
    );
    await change(override('role:b'));
    expect(policyFile()).toContain('"identity:list_users": "role:b"\n');
    expect(template()?.metadata).not.toEqual(first?.metadata);

    await cluster.apply('Keystone', 'keystone', {});
    await waitFor(() => template()?.spec?.volumes?.length === original?.spec?.volumes?.length);
    expect(secret(), 'the old Pod needs the Secret to restart').toBeDefined();
    await waitFor(() => job() === undefined && secret() === undefined);
    expect(template()).toEqual(original);
  });

  it('never reach the Pods if the check rejects them, and the condition names the rule', async () => {
    const { cluster, keystone, change, template, policyFile, job, failChecks, waitFor } = await startKeystone();
    await change(override('role:a'));
    const before = [template(), policyFile()];
    const repair = failChecks();
    await change(override('role:a or'), 'PolicyInvalid');
    const failedJob = job()?.metadata.uid;
    await cluster.clock.advance(3_600_000);
    expect([template(), policyFile()]).toEqual(before);
    expect(job()?.metadata.uid).toBe(failedJob);
    expect(conditionOf(keystone(), 'Ready')?.message).toContain(problem);
    expect(['Available', 'Stalled'].map((type) => conditionOf(keystone(), type)?.status)).toEqual(['True', 'True']);

    const metadata = { annotations: { [Annotation.retry]: '1' } };
    await cluster.admin.mergePatch(cluster.typeOf('Keystone'), { namespace, name: 'keystone' }, { metadata });
    await waitFor(() => ![undefined, failedJob].includes(job()?.metadata.uid));

    repair();
    await change(override('role:a'));
    expect([template(), policyFile()]).toEqual(before);
  });

  it('are checked again after a failure that is not a rejection', async () => {
    const { change, failChecks, waitFor, keystone } = await startKeystone();
    const repair = failChecks({ exitCode: 1, log: problem });
    await change(override('role:a'), 'JobFailed');
    repair();
    await waitFor(() => isReady(keystone()));
  });

  it('are checked again if the operator must withhold the output of the rejection', async () => {
    const { cluster, keystone, change, failChecks, waitFor, job, restartOperator } = await startKeystone();
    failChecks();
    await change(override('role:a or'), 'PolicyInvalid');
    const failedJob = job()?.metadata.uid;
    const keys = () => cluster.get(Builtin.Secret, 'keystone-fernet-keys')?.metadata.resourceVersion;
    const oldKeys = keys();
    await cluster.clock.advance(3_600_000);
    await cluster.apply('Keystone', 'keystone', override('role:a or'), {
      annotations: { 'openstack.k8s.io/rotate': 'fernet-keys=1' },
    });
    await waitFor(() => keys() !== oldKeys);
    await restartOperator();
    await waitFor(() => ![undefined, failedJob].includes(job()?.metadata.uid));
    await waitFor(() => conditionOf(keystone(), 'Ready')?.message.includes(problem) === true);
  });

  it('stop an upgrade before the database migration if the new release rejects them', async () => {
    const { cluster, change, template, job, failChecks } = await startKeystone();
    await change({ ...override('role:a'), release: '2026.1' });
    const before = [template(), job('db-sync')?.metadata.uid];
    failChecks();
    await change({ ...override('role:a'), release: '2026.2' }, 'PolicyInvalid');
    await cluster.clock.advance(600_000);
    expect([template(), job('db-sync')?.metadata.uid]).toEqual(before);
    await change({ release: '2026.2' });
  });
});

it('restarts only the components that read a changed option or rule', async () => {
  const cloud = await startComputeCluster({ endpoints: endpointsWithConsoles });
  onTestFinished(cloud.stop);
  const workloads = () =>
    [Builtin.Deployment, Builtin.DaemonSet].flatMap((type) => cloud.world.api.store.list(type, namespace));
  const listRestarts = async (spec: object) => {
    const before = new Map(workloads().map(({ metadata }) => [metadata.name, metadata.generation]));
    const { generation } = (await cloud.change(spec)).metadata;
    await cloud.waitFor(
      () => isReady(cloud.controlPlane()) && cloud.controlPlane()?.status?.observedGeneration === generation,
    );
    const changed = workloads().filter(({ metadata }) => before.get(metadata.name) !== metadata.generation);
    return changed.map(({ metadata }) => metadata.name).sort();
  };
  const mountedConfig = (name: string) => {
    const [container] = cloud.get(Builtin.Deployment, name)?.spec?.template.spec?.containers ?? [];
    const key = container?.volumeMounts?.find(({ mountPath }) => mountPath.endsWith('.conf'))?.subPath ?? '';
    return cloud.readSecret(`c-${name.split('-')[1]}-config`, key);
  };
  const extraConfig: object[] = [];
  const addNovaOption = (section: string, key: string, rest = {}) => {
    extraConfig.push({ file: 'nova.conf', section, key, value: '7', ...rest });
    return listRestarts({ nova: { extraConfig } });
  };

  expect(await addNovaOption('filter_scheduler', 'host_subset_size')).toEqual(['c-nova-scheduler']);
  expect(await addNovaOption('Libvirt', 'num_pcie_ports')).toEqual(['c-nova-compute']);
  expect(await addNovaOption('DEFAULT', 'rate_limit_burst', { components: ['api'] })).toEqual(['c-nova-api']);
  expect(await addNovaOption('DEFAULT', 'report_interval')).toHaveLength(6);
  expect(mountedConfig('c-nova-scheduler').match(/\w+(?= = 7$)/gm)).toEqual(['report_interval', 'host_subset_size']);
  expect(mountedConfig('c-nova-conductor').match(/\w+(?= = 7$)/gm)).toEqual(['report_interval']);

  const debug = {
    file: 'neutron.conf',
    section: 'DEFAULT',
    key: 'debug',
    value: '1',
    components: ['periodic-workers'],
  };
  expect(await listRestarts({ neutron: { extraConfig: [debug] } })).toEqual(['c-neutron-periodic-workers']);
  expect(mountedConfig('c-neutron-periodic-workers')).toContain('debug = 1');
  expect(mountedConfig('c-neutron-server')).not.toContain('debug = 1');

  // While a rejected rule postpones the update of the worker, its Pod must be able to restart.
  const repair = cloud.world.overridePodBehavior(
    isCheckPod,
    failWith('badRule', { outcome: 'rejected', message: problem }),
  );
  await cloud.change({ neutron: { extraConfig: [], policyOverrides: { get_port: 'or' } } });
  await cloud.waitFor(() => conditionOf(cloud.controlPlane(), 'Ready')?.message.includes(problem) === true);
  expect(mountedConfig('c-neutron-periodic-workers')).toContain('[database]');
  repair();
  expect(await listRestarts({ neutron: { policyOverrides: null } })).toEqual(['c-neutron-periodic-workers']);
  expect(cloud.get(Builtin.Secret, 'c-neutron-config')?.data).not.toHaveProperty(['periodic-workers.neutron.conf']);

  const addNovaRule = (name: string) => listRestarts({ nova: { policyOverrides: { [name]: '@' } } });
  expect(await addNovaRule('os_compute_api:servers:index')).toEqual(['c-nova-api']);
  expect(await addNovaRule('network:attach_external_network')).toEqual(['c-nova-api', 'c-nova-compute']);
});
