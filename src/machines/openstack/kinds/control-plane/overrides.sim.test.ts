import type { V1PodSpec } from '@kubernetes/client-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { cephKeySecrets } from '../../../../../test/support/ceph.ts';
import { buildBackupSecrets, readReferenceCloud } from '../../../../../test/support/reference-cloud.ts';
import {
  conditionOf,
  createReadyCluster,
  createTestCluster,
  isReady,
  keystoneStack,
  minimalControlPlane,
  namespace,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { readClusterCopy } from '../../../../tools/plan/cluster-copy.ts';
import { createPlan } from '../../../../tools/plan/plan.ts';
import { isJsonEqual, recordAt } from '../../../../tools/sandbox/json.ts';
import { Label } from '../../../engine/annotations.ts';
import { fileCopyComponent } from '../../../engine/pod-override.ts';
import { kinds, openStackControlPlane } from '../../../index.ts';
import { listPodComponents } from '../../../resources/pods/override-check.ts';
import { listMountedFileCopies, overrideFilesDirectory } from '../../../resources/pods/overrides.ts';
import { defaultOperatorConfig } from '../../operator.ts';
import { isOpenStackService } from '../../service/service-descriptor.ts';
import { listComponentSections } from './components.ts';

const settings = { ...defaultOperatorConfig, allowedEnv: ['TZ'] };
const controlPlane = 'OpenStackControlPlane';
const podOf = (workload: KubeObject | undefined) =>
  recordAt(workload, 'spec', 'template', 'spec') as unknown as V1PodSpec;
const isApiPod = ({ metadata }: KubeObject) => metadata.name.startsWith('keystone-api-');
const containersOf = ({ containers, initContainers = [] }: V1PodSpec) => [...containers, ...initContainers];

/** Starts an operator, and returns helpers for the custom resource `kind`/`name`. */
async function run(cluster: TestCluster, kind: string, name: string, allowPrivileged = false) {
  const { admin, world, waitFor } = cluster;
  await cluster.start({ settings: { ...settings, allowPrivileged } });
  onTestFinished(cluster.stop);
  const condition = (type: string) => conditionOf(cluster.cr(kind, name), type);
  const isObserved = () => {
    const { status, metadata } = cluster.cr(kind, name)!;
    return status?.observedGeneration === metadata.generation;
  };
  return {
    ...cluster,
    condition,
    waitFor,
    /** Sets the overrides, and waits until `Ready` has the reason. */
    override: async (overrides: readonly object[] | null, reason = 'Ready') => {
      await admin.mergePatch(cluster.typeOf(kind), { namespace, name }, { spec: { overrides } });
      const hasReason = () =>
        reason === 'Ready' ? isReady(cluster.cr(kind, name)) : condition('Ready')?.reason === reason;
      await waitFor(() => isObserved() && hasReason());
    },
    setFile: (type: 'Secret' | 'ConfigMap', text: string) =>
      admin.apply<KubeObject>(Builtin[type], {
        apiVersion: 'v1',
        kind: type,
        metadata: { namespace, name: 'extra' },
        data: { file: type === 'Secret' ? btoa(text) : text },
      }),
    /** Returns the files of the first override volume of a Deployment, in base64. */
    readFiles: (deployment: string) => {
      const [copy = ''] = listMountedFileCopies(cluster.get(Builtin.Deployment, deployment)?.spec?.template.spec);
      return { copy, data: cluster.get(Builtin.Secret, copy)?.data };
    },
    listPods: () => world.api.store.list(Builtin.Pod, namespace).map(({ metadata }) => metadata.uid),
  };
}

const startKeystone = async () => run(await createReadyCluster(keystoneStack), 'Keystone', 'keystone');
const startCloud = async () => run(await createReadyCluster([minimalControlPlane]), controlPlane, 'cloud');

it('reaches every container of the reference cloud with a compute node, by the name of its component', async () => {
  const labels = {
    'openstack.k8s.io/network': `${namespace}.c-ovn`,
    'openstack.k8s.io/compute': `${namespace}.c-nova`,
  };
  const nodes = [{ name: 'control' }, { name: 'compute', labels }];
  const cloud = await run(await createTestCluster({ nodes }), controlPlane, 'c', true);
  const privileged = { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } };
  await cloud.admin.mergePatch(Builtin.Namespace, { name: namespace }, privileged);
  for (const secret of [...cephKeySecrets, ...buildBackupSecrets(namespace)])
    await cloud.admin.create(Builtin.Secret, { ...secret, metadata: { ...secret.metadata, namespace } });
  await cloud.setFile('Secret', 'a');
  const templates = new Map<string, KubeObject>();
  cloud.world.api.store.subscribe(undefined, ({ object }) => {
    if (object.kind !== 'ReplicaSet' && podOf(object).containers) templates.set(object.metadata.name, object);
  });

  const { controlPlane: sample, schedule } = readReferenceCloud();
  const { endpoints: _, networkPolicy: __, ...spec } = sample.spec;
  const targets = [
    ...listComponentSections(kinds.filter(isOpenStackService)),
    { section: 'monitor', kind: openStackControlPlane },
  ]
    .filter((each) => each.section in spec || !('isOptional' in each && each.isOptional))
    .flatMap(({ section, kind }) => listPodComponents(kind.plan).map(({ id }) => `${section}/${id}`))
    .concat('backup', 'inventory');
  const limits = { 'ephemeral-storage': '3Gi' };
  const entry = { env: { TZ: 'UTC' }, files: [{ secretName: 'extra' }], resources: { limits } };
  const overrides = [...Map.groupBy(targets, (_target, index) => index >> 4).values()].map((each) => ({
    targets: each,
    ...entry,
  }));
  await cloud.apply(controlPlane, 'c', { ...spec, nova: { virtType: 'kvm' }, overrides });
  await cloud.waitFor(() => isReady(cloud.cr(controlPlane, 'c')) && templates.has('c-monitor'));
  const { publicKeySecretName, storage } = schedule.spec;
  await cloud.apply('OpenStackBackup', 'b', { publicKeySecretName, storage, controlPlaneRef: 'c' });
  await cloud.apply('OpenStackInventory', 'i', { controlPlaneRef: 'c' });
  await cloud.waitFor(() => isReady(cloud.cr('OpenStackBackup', 'b')) && templates.has('i-identity'));

  expect([...templates.keys()]).toEqual(
    expect.arrayContaining(['c-mariadb', 'c-ovn-ovs', 'c-nova-libvirt', 'c-nova-drain-guard-compute', 'b-upload']),
  );
  const componentIds = targets.map((target) => target.split('/')[1]);
  for (const [name, object] of templates) {
    const { metadata } = recordAt(object, 'spec', 'template') as Pick<KubeObject, 'metadata'>;
    if (name.startsWith('c-') && !name.includes('drain-guard'))
      expect(componentIds).toContain(metadata.labels?.[Label.component]?.replace(/-rbd-ceph$/, ''));
    for (const { env, resources, volumeMounts = [] } of containersOf(podOf(object))) {
      expect(env, name).toContainEqual({ name: 'TZ', value: 'UTC' });
      expect(resources?.limits, name).toEqual(limits);
      const paths = volumeMounts.map(({ mountPath }) => `${mountPath}/`);
      // A mount of a parent directory could be a directory of the host.
      expect(
        paths.filter((path) => path.startsWith(overrideFilesDirectory) || overrideFilesDirectory.startsWith(path)),
        name,
      ).toEqual(['/etc/overrides/secrets/extra/']);
    }
  }

  // The settings for a whole section neither move nor limit its node agents.
  const agents = ['c-ovn-ovs', 'c-ovn-controller'];
  const nodeSelector = { 'kubernetes.io/hostname': 'control' };
  const section = {
    targets: ['ovnNetwork'],
    resources: { limits: { cpu: '1' } },
    nodeSelector,
    priorityClassName: 'system-cluster-critical',
  };
  const before = agents.map((name) => podOf(templates.get(name)));
  await cloud.override([...overrides, section]);
  expect(agents.map((name) => podOf(templates.get(name)))).toEqual(before);
  expect(podOf(templates.get('c-ovn-northd'))).toMatchObject({
    nodeSelector,
    priorityClassName: section.priorityClassName,
    containers: [{ resources: section.resources }],
  });

  // A Pod that the rollout has not reached must be able to mount its files again after a reboot.
  const [copy = ''] = listMountedFileCopies(cloud.get(Builtin.DaemonSet, 'c-ovn-ovs')?.spec?.template.spec);
  const edit = { overrides: null, ovnNetwork: { openVSwitchUpdateStrategy: 'OnDelete' } };
  await cloud.admin.mergePatch(cloud.typeOf(controlPlane), { namespace, name: 'c' }, { spec: edit });
  await cloud.waitFor(() => !JSON.stringify(cloud.get(Builtin.DaemonSet, 'c-ovn-ovs')?.spec).includes(copy));
  await cloud.clock.advance(300_000);
  expect(cloud.get(Builtin.Secret, copy)).toBeDefined();
});

describe('the overrides of a control plane', () => {
  it('are held before any component changes if they cannot take effect', async () => {
    const cloud = await startCloud();
    const pods = cloud.listPods();
    const valid = { targets: ['mariadb'], env: { TZ: 'UTC' } };
    for (const [entry, reason, subject] of [
      [{ targets: ['heat'] }, 'OverrideInvalid', 'ovnNetwork'],
      [{ targets: ['nova/api-1'] }, 'OverrideInvalid', 'conductor'],
      [{ targets: ['monitor/api'] }, 'OverrideInvalid', 'monitor-account'],
      [{ targets: ['backup/upload'] }, 'OverrideInvalid', 'backup/upload'],
      [{ targets: ['nova/db-sync/a'] }, 'OverrideInvalid', 'nova/db-sync/a'],
      [{ targets: ['nova/api/api'], priorityClassName: 'a' }, 'OverrideInvalid', 'priorityClassName'],
      [{ targets: ['nova/api'], serviceLabels: { a: 'b' } }, 'OverrideInvalid', 'serviceLabels'],
      ...['nova/drain-guard', 'nova/libvirt', 'ovnNetwork/controller-rack'].map(
        (target) => [{ targets: [target], nodeSelector: {} }, 'OverrideInvalid', 'nodeSelector'] as const,
      ),
      [{ env: { LD_PRELOAD: 'a' } }, 'EnvNotAllowed', 'LD_PRELOAD'],
      [{ targets: ['backup'], files: [{ secretName: 'a' }] }, 'SecretNotFound', 'Secret/a'],
      [{ files: [{ configMapName: 'a' }] }, 'ConfigMapNotFound', 'ConfigMap/a'],
    ] as const) {
      await cloud.override([valid, entry], reason);
      expect(cloud.condition('Ready')?.message).toContain(subject);
    }
    await cloud.clock.advance(120_000);
    expect([cloud.listPods(), cloud.condition('Available')?.status]).toEqual([pods, 'True']);
    expect(cloud.cr('MariaDB', 'cloud-mariadb')?.spec).not.toHaveProperty('overrides');
  });

  it('warn about a workload or a container that does not run', async () => {
    const cloud = await startCloud();
    for (const target of ['mariadb/proxy', 'placement/api/plcement', 'monitor/monitor/a']) {
      await cloud.override([{ targets: [target], env: { TZ: 'UTC' } }]);
      const name = target.replace(/^\w+\//, '');
      await cloud.waitFor(() => cloud.condition('OverridesMatched')?.message.includes(`'${name}'`) === true);
    }
    await cloud.override([{ targets: ['placement/api/placement'], env: { TZ: 'UTC' } }]);
    expect(cloud.condition('OverridesMatched')).toBeUndefined();
  });

  it('size MariaDB and the APIs', async () => {
    const cloud = await startCloud();
    const apis = { 'neutron-server': 'neutron/server/neutron', 'nova-metadata': 'nova/metadata/metadata' };
    await cloud.override([
      { targets: ['mariadb/server/mariadb'], resources: { limits: { memory: '2Gi' } } },
      { targets: Object.values(apis), resources: { limits: { cpu: 8, memory: '768Mi' }, requests: { cpu: '50m' } } },
    ]);
    expect(cloud.readSecret('cloud-mariadb-config', 'my.cnf')).toMatch(/innodb_buffer_pool_size ?= ?768M/);
    const workers = [...Object.keys(apis), 'nova-api'].map((name) => {
      const command = podOf(cloud.get(Builtin.Deployment, `cloud-${name}`)).containers[0]?.command ?? [];
      return Number(command[command.indexOf('--processes') + 1]);
    });
    expect(workers).toEqual([3, 4, 1]);
    expect(cloud.readSecret('cloud-neutron-config', 'neutron.conf')).toContain('api_workers = 4\n');
  });
});

describe.each([
  ['Secret', { secretName: 'extra' }, ''],
  ['ConfigMap', { configMapName: 'extra' }, ''],
  ['ConfigMap', { configMapName: 'extra' }, 'a'.repeat(200_000)],
] as const)('the file of a %s (%#)', (type, source, padding) => {
  it('restarts its Pods when it changes, and outlasts its source', async () => {
    const cloud = await startKeystone();
    const generation = () => cloud.get(Builtin.Deployment, 'keystone-api')?.metadata.generation ?? 0;
    const listJobs = () => cloud.world.api.store.list(Builtin.Job, namespace).map(({ metadata }) => metadata.uid);
    const [start, jobs] = [generation(), listJobs()];
    const waitForRollout = (count: number) =>
      cloud.waitFor(() => generation() === start + count && isReady(cloud.cr('Keystone', 'keystone')));
    await cloud.override([{ files: [source] }], `${type}NotFound`);
    await cloud.setFile(type, `${padding}first`);
    await waitForRollout(1);
    await cloud.setFile(type, `${padding}second`);
    await waitForRollout(2);

    await cloud.admin.delete(Builtin[type], { namespace, name: 'extra' });
    await cloud.waitFor(() => cloud.condition('Ready')?.reason === `${type}NotFound`);
    const { copy, data } = cloud.readFiles('keystone-api');
    expect(data).toEqual({ file: btoa(`${padding}second`) });
    const lost = cloud.world.api.store.list(Builtin.Pod, namespace).find(isApiPod)!;
    await cloud.admin.delete(Builtin.Pod, lost.metadata);
    await cloud.waitFor(() =>
      cloud.world.api.store
        .list(Builtin.Pod, namespace)
        .some(
          (pod) =>
            isApiPod(pod) && pod.metadata.uid !== lost.metadata.uid && recordAt(pod, 'status')['phase'] === 'Running',
        ),
    );
    await cloud.setFile(type, `${padding}second`);
    await waitForRollout(2);
    await cloud.override(null);
    await cloud.waitFor(() => cloud.get(Builtin.Secret, copy) === undefined);
    expect([generation(), listJobs()]).toEqual([start + 3, jobs]);
    expect(JSON.stringify(podOf(cloud.get(Builtin.Deployment, 'keystone-api')))).not.toContain('override-');
  });
});

it('copies binary files, follows removed keys, and reverts edits of the copy', async () => {
  const cloud = await startKeystone();
  const ref = { namespace, name: 'extra' };
  await cloud.setFile('ConfigMap', 'ü');
  await cloud.admin.mergePatch(Builtin.ConfigMap, ref, { binaryData: { keytab: '/wAB' } });
  await cloud.override([{ files: [{ configMapName: 'extra' }] }]);
  const { copy, data } = cloud.readFiles('keystone-api');
  expect(data).toEqual({ file: 'w7w=', keytab: '/wAB' });
  const hasOnlyKeytab = () => isJsonEqual(cloud.readFiles('keystone-api').data, { keytab: '/wAB' });
  await cloud.admin.mergePatch(Builtin.ConfigMap, ref, { data: null });
  await cloud.waitFor(hasOnlyKeytab);
  await cloud.admin.mergePatch(Builtin.Secret, { namespace, name: copy }, { data: { keytab: 'YQ==', added: 'YQ==' } });
  await cloud.waitFor(() => hasOnlyKeytab() && isReady(cloud.cr('Keystone', 'keystone')));
});

it('follows a change of the last of 200 files', async () => {
  const cloud = await startKeystone();
  const setFiles = (data: object) => cloud.admin.mergePatch(Builtin.ConfigMap, { namespace, name: 'extra' }, { data });
  await cloud.setFile('ConfigMap', 'a');
  await setFiles(Object.fromEntries(Array.from({ length: 199 }, (_, index) => [`x${index + 100}`, 'a'])));
  await cloud.override([{ files: [{ configMapName: 'extra' }] }]);
  const pods = cloud.listPods();
  await setFiles({ x298: 'b' });
  await cloud.waitFor(() => cloud.listPods().some((uid) => !pods.includes(uid)));
  expect(cloud.readFiles('keystone-api').data).toHaveProperty('x298', btoa('b'));
});

it('repairs a workload and applies an edit after its Secret is deleted', async () => {
  const cloud = await startKeystone();
  await cloud.setFile('Secret', 'a');
  const entry = { files: [{ secretName: 'extra' }] };
  await cloud.override([entry]);
  await cloud.admin.delete(Builtin.Secret, { namespace, name: 'extra' });
  await cloud.waitFor(() => cloud.condition('Ready')?.reason === 'SecretNotFound');
  const name = 'keystone-api';
  await cloud.admin.delete(Builtin.Deployment, { namespace, name });
  await cloud.admin.delete(Builtin.Service, { namespace, name });
  await cloud.waitFor(
    () => cloud.get(Builtin.Deployment, name)?.status?.readyReplicas === 1 && !!cloud.get(Builtin.Service, name),
  );
  await cloud.override([entry, { env: { TZ: 'UTC' } }], 'SecretNotFound');
  await cloud.waitFor(() => JSON.stringify(cloud.get(Builtin.Deployment, name)).includes('UTC'));
});

it('runs the cleanup Jobs of a foreground deletion without the files', async () => {
  const cloud = await run(await createReadyCluster(keystoneStack), 'Placement', 'placement');
  await cloud.setFile('Secret', 'a');
  await cloud.apply('Placement', 'placement', { deletionPolicy: 'Delete' });
  await cloud.override([{ files: [{ secretName: 'extra' }] }]);
  await cloud.admin.delete(
    cloud.typeOf('Placement'),
    { namespace, name: 'placement' },
    { propagationPolicy: 'Foreground' },
  );
  await cloud.waitFor(() => cloud.cr('Placement', 'placement') === undefined);
});

it.each([
  ['Secret', 'remains', { secretName: 'extra' }],
  ['ConfigMap', 'is lost', { configMapName: 'extra' }],
] as const)(
  'repairs the services while a %s of their database is missing, and its copy %s',
  async (type, copy, source) => {
    const cloud = await startCloud();
    await cloud.setFile(type, 'a');
    await cloud.override([{ targets: ['mariadb/server', 'nova/api'], files: [source] }]);
    await cloud.admin.delete(Builtin[type], { namespace, name: 'extra' });
    const copies = cloud.world.api.store
      .list(Builtin.Secret, namespace)
      .filter(({ metadata }) => copy === 'is lost' && metadata.labels?.[Label.component] === fileCopyComponent);
    for (const { metadata } of copies) await cloud.admin.delete(Builtin.Secret, metadata);
    await cloud.waitFor(() => !isReady(cloud.cr('MariaDB', 'cloud-mariadb')));
    const names = ['cloud-keystone-api', 'cloud-nova-conductor'];
    for (const name of names) await cloud.admin.delete(Builtin.Deployment, { namespace, name });
    await cloud.waitFor(() => names.every((name) => cloud.get(Builtin.Deployment, name)?.status?.readyReplicas === 1));
    expect(cloud.condition('Ready')?.status).toBe('False');
  },
);

it('rolls out a changed file of the accepted spec while an edit is held', async () => {
  const cloud = await startKeystone();
  await cloud.setFile('ConfigMap', 'first');
  await cloud.override([{ files: [{ configMapName: 'extra' }] }]);
  await cloud.override([{ targets: ['typo'] }], 'OverrideInvalid');
  const generation = () => cloud.get(Builtin.Deployment, 'keystone-api')?.metadata.generation;
  const before = generation();
  await cloud.setFile('ConfigMap', 'second');
  await cloud.waitFor(() => generation() !== before);
  const { copy, data } = cloud.readFiles('keystone-api');
  expect(data).toEqual({ file: btoa('second') });
  await cloud.admin.delete(Builtin.Secret, { namespace, name: copy });
  await cloud.waitFor(() => cloud.get(Builtin.Secret, copy) !== undefined);
});

it('holds an override that no node can satisfy', async () => {
  const cloud = await startKeystone();
  const pods = cloud.listPods();
  await cloud.override([{ targets: ['api'], resources: { requests: { memory: '4000Gi' } } }], 'ChangeHeld');
  expect([cloud.condition('Ready')?.message, cloud.listPods()]).toEqual([
    expect.stringContaining('spec.overrides'),
    pods,
  ]);
});

it('plans the restart for a changed file, and no restart without a change', async () => {
  const cloud = await startKeystone();
  const object = await cloud.setFile('ConfigMap', 'first');
  await cloud.override([{ targets: ['api'], files: [{ configMapName: 'extra' }] }]);
  const options = { namespace, operatorNamespace: 'operator', settings, time: cloud.clock.now() };
  const copy = await readClusterCopy(cloud.admin, kinds, options);
  const plan = (file: string) => {
    const patch = { ...object, metadata: { namespace, name: 'extra' }, data: { file } };
    return createPlan(kinds, { copy, changes: [{ verb: 'patch', object: patch }] });
  };
  expect((await plan('first')).workloads).toEqual([]);
  expect(JSON.stringify((await plan('second')).workloads)).toContain('keystone-api');
});

it('shows no content of a Secret in a plan', async () => {
  const cloud = await startKeystone();
  const object = await cloud.setFile('Secret', 'first line\nold-secret-line\n');
  await cloud.override([{ targets: ['api'], files: [{ secretName: 'extra' }] }]);
  const options = { namespace, operatorNamespace: 'operator', settings, time: cloud.clock.now() };
  const copy = await readClusterCopy(cloud.admin, kinds, options);
  const file = btoa('first line\nnew-secret-line\n');
  const patch = { ...object, metadata: { namespace, name: 'extra' }, data: { file } };
  const plan = JSON.stringify(await createPlan(kinds, { copy, changes: [{ verb: 'patch', object: patch }] }));
  expect(plan).toContain('keystone-api');
  for (const text of ['secret-line', file]) expect(plan).not.toContain(text);
});

it('replaces a Job that cannot start when its override is corrected', async () => {
  const cloud = await run(await createReadyCluster(keystoneStack), 'Placement', 'placement');
  await cloud.apply('Placement', 'placement');
  await cloud.override([{ targets: ['db-sync'], nodeSelector: { role: 'typo' } }], 'Unschedulable');
  await cloud.override([{ targets: ['db-sync'], env: { TZ: 'UTC' } }]);
  expect(podOf(cloud.get(Builtin.Job, 'placement-db-sync')).containers[0]?.env).toContainEqual({
    name: 'TZ',
    value: 'UTC',
  });
});

it('starts no Pod with a variable that is not allowed, also without an accepted spec', async () => {
  const cloud = await run(await createTestCluster(), 'Memcached', 'cache');
  await cloud.apply('Memcached', 'cache', { overrides: [{ env: { LD_PRELOAD: 'a' } }] });
  await cloud.clock.advance(60_000);
  expect([cloud.condition('Ready')?.reason, cloud.listPods()]).toEqual(['EnvNotAllowed', []]);
});
