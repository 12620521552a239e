/** The lasting faults that a cloud with compute nodes gets from the catalog, the operations to run during them, and the expected outcomes. */

import { Builtin, type KubeObject } from '../../../../src/kube/object.ts';
import { Label } from '../../../../src/machines/engine/annotations.ts';
import { faultCatalog } from '../../../faults/catalog.ts';
import { getPath } from '../../../simulation/invariant-context.ts';
import { backupSpec, confirmRestore, restoreSpec } from '../../../support/backup-cloud.ts';
import { sampledInterval } from '../../../support/cache-comparison.ts';
import { testCeph } from '../../../support/ceph.ts';
import { computeNodeTaint, withNovaTolerations, networkNodeLabel, nodeOf } from '../../../support/compute-cluster.ts';
import { startDrain } from '../../../support/drain.ts';
import { inventorySpec } from '../../../support/inventory.ts';
import { isReady, namespace } from '../../../support/test-cluster.ts';
import { isGate } from '../../../support/tier.ts';
import { getKindByName } from '../../suite.ts';
import type { LastingCondition, Outcome, RequestedOperation } from '../conditions.ts';
import type { WorkflowScenario } from '../scenario.ts';
import type { WorkflowRun } from '../workflow-run.ts';
import { rotate } from './rotation.ts';
import { switchToUserCA } from './tls.ts';

export type Availability = 'Single' | 'HA';

const [controlPlane, inventory] = ['OpenStackControlPlane', 'OpenStackInventory'];
const [oldRelease, newRelease] = ['2025.2', '2026.1'];
const labels = { [networkNodeLabel]: `${namespace}.c-ovn`, 'openstack.k8s.io/compute': `${namespace}.c-nova` };
const onControlNodes = { nodeSelector: { role: 'control' } };
const onStorageNodes = { nodeSelector: { role: 'storage' } };
const backends = ['hdd', 'ssd'].map((name) => ({ name, pool: name }));
const storageServices = { ceph: testCeph, cinder: { backends, backup: {} }, manila: {} };

/** Returns a cloud with three control nodes and three compute nodes. Outside the gate, it has Cinder and Manila. */
export function cloudWith(availability: Availability): WorkflowScenario {
  const sections = {
    ovnNetwork: onControlNodes,
    neutron: onControlNodes,
    nova: { ...onControlNodes, virtType: 'kvm' },
    ...withNovaTolerations(),
    ...(!isGate && storageServices),
  };
  return {
    kind: controlPlane,
    workflow: 'Upgrade',
    title: `${availability} cloud with compute nodes`,
    specs: { [controlPlane]: { release: oldRelease, availability, barbican: {}, ...sections } },
    nodes: [
      ...['a', 'b', 'c'].map((name) => ({ name, labels: onControlNodes.nodeSelector })),
      ...['n1', 'n2', 'n3'].map((name) => ({ name, labels, taints: [computeNodeTaint] })),
    ],
    settings: { allowPrivileged: true },
    namespaceLabels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
    hasBackups: true,
    // The tests of each workflow already compare all evaluations, which takes most of their time.
    cacheComparisonInterval: sampledInterval,
    start: () => undefined,
  };
}

const edit = (run: WorkflowRun, spec: object) => run.patch(controlPlane, { spec });
const listPods = (run: WorkflowRun, prefix: string) =>
  run.list(Builtin.Pod).filter(({ metadata }) => metadata.name.startsWith(prefix) && !metadata.deletionTimestamp);
const isComputeAgent = ({ metadata }: KubeObject) => metadata.labels?.[Label.component] === 'compute-node';

const cloudOf = (run: WorkflowRun) => ({ world: run.world, admin: run.admin, controlPlane: run.cr(controlPlane) });
const hasName = (prefix: string, { metadata }: KubeObject) => metadata.name.startsWith(prefix);

const heldSelector = (section: string): LastingCondition => ({
  start: (run) => faultCatalog['selector-unmatched'].inject(cloudOf(run), section),
  blocker: /role=contrl/,
});

const heldImage = (target: { section: string; image: string; release?: string }): LastingCondition => ({
  start: (run) => faultCatalog['image-unknown'].inject(cloudOf(run), target),
  blocker: /spec\.image/,
});

export const missingPassword = (section: string): LastingCondition => ({
  start: (run) => faultCatalog['password-missing'].inject(cloudOf(run), section),
  blocker: /Secret\/missing/,
});

/** A fault of the compute node n3, whose nova-compute service then cannot register a new release. */
const brokenComputeNode = (inject: (run: WorkflowRun) => () => void): LastingCondition => ({
  start: (run) => {
    const repairs = [faultCatalog['compute-outdated'].inject(run.world, 'n3'), inject(run)];
    return () => repairs.forEach((repair) => repair());
  },
  blocker: /n3/,
});

const addStorageNode = ({ admin }: WorkflowRun, name: string) =>
  admin.create(Builtin.Node, {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: { ...onStorageNodes.nodeSelector, 'kubernetes.io/hostname': name } },
  });

/** All Pods of Cinder and Manila run on the lost node, and Kubernetes replaces them on a second one. */
const lostStorageNode: LastingCondition = {
  prepare: async (run) => {
    await addStorageNode(run, 's1');
    await run.act(() => edit(run, { cinder: onStorageNodes, manila: onStorageNodes }));
    await run.finish();
  },
  start: async (run) => {
    await addStorageNode(run, 's2');
    return faultCatalog['node-lost'].inject(run.world, 's1');
  },
  blocker: /Pod\/c-(cinder|manila)/,
};

export const conditions = {
  'a held Keystone selector': heldSelector('keystone'),
  'a held Nova selector': heldSelector('nova'),
  'a rejected Keystone option': {
    start: (run) => faultCatalog['option-rejected'].inject(cloudOf(run), 'keystone'),
    blocker: /extraConfig/,
  },
  'a held MariaDB image': heldImage({ section: 'mariadb', image: 'mariadb-server:missing' }),
  'an invalid spec': {
    start: (run) => faultCatalog['node-groups-invalid'].inject(cloudOf(run)),
    blocker: /label keys/,
  },
  'a missing Secret': {
    start: async ({ admin }) => {
      const object = await admin.get(Builtin.Secret, { namespace, name: 'c-barbican-kek' });
      return faultCatalog['object-lost'].inject(admin, { type: Builtin.Secret, object });
    },
    blocker: /c-barbican-kek|Pod\/c-barbican-api-\S+ to be replaced/,
  },
  'rejected Pod creation': {
    start: ({ world }) => faultCatalog['webhook-dead'].inject(world, 'pods'),
    blocker: /dead\.sandbox\.example/,
  },
  'a lost compute node': brokenComputeNode(({ world }) => faultCatalog['node-lost'].inject(world, 'n3')),
  // The node runs an API, but no server whose loss would stop a cloud without high availability.
  'a lost control node': {
    start: (run) => {
      const busy = ['c-mariadb-0', 'c-rabbitmq-0'].flatMap((prefix) => listPods(run, prefix).map(nodeOf));
      const nodes = ['c-keystone-api', 'c-nova-', 'c-placement-api'].flatMap((name) => listPods(run, name).map(nodeOf));
      return faultCatalog['node-lost'].inject(
        run.world,
        nodes.find((node) => node.length === 1 && !busy.includes(node)) ?? '',
      );
    },
    blocker: /Pod\/c-/,
  },
  'a broken node agent': brokenComputeNode(({ world }) =>
    faultCatalog['pod-not-ready'].inject(world, { matches: (pod) => isComputeAgent(pod) && nodeOf(pod) === 'n3' }),
  ),
  'a broken network agent': {
    start: ({ world }) =>
      faultCatalog['pod-crash'].inject(world, {
        matches: (pod) => hasName('c-ovn-controller', pod) && nodeOf(pod) === 'n3',
      }),
    blocker: /OVNNetwork\/c-ovn|Node\/n3/,
  },
  'a crashing Barbican': {
    start: ({ world }) => faultCatalog['pod-crash'].inject(world, { matches: (pod) => hasName('c-barbican-api', pod) }),
    blocker: /Barbican\/c-barbican|Pod\/c-barbican-api/,
  },
  'a rolled-back migration': {
    prepare: async (run) => {
      const isMigration = ({ metadata }: { metadata: { name: string } }) => metadata.name.includes('glance-db-sync');
      const repair = faultCatalog['job-fail'].inject(run.world, { matches: isMigration });
      await edit(run, { release: newRelease });
      await run.waitFor(() => run.cr('Glance').status?.machine?.attempts !== undefined, 1_800_000);
      await run.act(() => edit(run, { release: oldRelease }));
      await run.finish();
      repair();
      await run.act(() => undefined);
    },
    start: () => () => undefined,
    blocker: /Glance/,
  },
  // A restore stops this service, unlike MariaDB.
  'a held Barbican image': heldImage({
    section: 'barbican',
    image: `barbican-api:${oldRelease}-missing`,
    release: oldRelease,
  }),
  'a held Cinder selector': heldSelector('cinder'),
  'a held Manila selector': heldSelector('manila'),
  'a lost storage node': lostStorageNode,
} satisfies Record<string, LastingCondition>;

const hasSucceeded = (run: WorkflowRun, kind: string) => () => run.cr(kind).status?.state === 'Succeeded';
const isIdle = (run: WorkflowRun, kind: string, workflow: string) =>
  (run.cr(kind).status?.workflows ?? []).every(({ name }) => name !== workflow);
const areReady = (pods: readonly KubeObject[], matches: (pod: KubeObject) => boolean) =>
  pods.length > 0 && pods.every((pod) => isReady(pod) && matches(pod));
const readSecret = (run: WorkflowRun, name: string) =>
  run.world.api.find(Builtin.Secret, { namespace, name })?.['data'] ?? {};
const listApis = (run: WorkflowRun) =>
  ['Keystone', 'Glance', 'Placement', 'Neutron', 'Nova', 'Barbican'].map((kind) => run.cr(kind));

const teamLabel = { podLabels: { team: 'a' } };
const hasTeamLabel = ({ metadata }: KubeObject) => metadata.labels?.['team'] !== undefined;

/** A rotation that changes a Secret and then replaces the Pods with the name prefix `pods`. */
function rotation(kind: string, workflow: string, target: string, pods: string): RequestedOperation {
  const start = async (run: WorkflowRun) => {
    const read = () => JSON.stringify(readSecret(run, `${run.cr(kind).metadata.name}-${target}`));
    const [before, oldPods] = [read(), listPods(run, pods).map(({ metadata }) => metadata.uid)];
    await rotate(kind, target)(run);
    return () =>
      isIdle(run, kind, workflow) &&
      read() !== before &&
      areReady(listPods(run, pods), ({ metadata }) => !oldPods.includes(metadata.uid));
  };
  return { kind, start };
}

/** An edit of the control plane's spec. */
function specChange(spec: object, isApplied: (run: WorkflowRun) => boolean): RequestedOperation {
  const start = async (run: WorkflowRun) => {
    await edit(run, spec);
    return () => isApplied(run);
  };
  return { kind: controlPlane, start };
}

const labelPlacement = specChange({ placement: teamLabel }, (run) =>
  areReady(listPods(run, 'c-placement-api'), hasTeamLabel),
);

export const operations = {
  edit: labelPlacement,
  'reverted edit': {
    kind: controlPlane,
    start: async (run) => {
      await run.waitFor(await labelPlacement.start(run), 300_000);
      await edit(run, { placement: { podLabels: null } });
      const getDeployment = () => run.world.api.get(Builtin.Deployment, { namespace, name: 'c-placement-api' });
      return () =>
        getPath(getDeployment(), 'spec', 'template', 'metadata', 'labels', 'team') === undefined &&
        areReady(listPods(run, 'c-placement-api'), (pod) => !hasTeamLabel(pod));
    },
  },
  // The faults of a compute node are on n3.
  'node rollout': specChange({ nova: teamLabel }, (run) =>
    ['n1', 'n2'].every((node) => {
      const pods = listPods(run, 'c-nova-').filter((pod) => isComputeAgent(pod) && nodeOf(pod) === node);
      return areReady(pods, hasTeamLabel);
    }),
  ),
  'password rotation': rotation('Placement', 'PasswordRotation', 'db-password', 'c-placement-api'),
  'credential rotation': rotation('Nova', 'CredentialRotation', 'broker-user', 'c-nova-conductor'),
  'node credential rotation': {
    kind: 'Nova',
    start: async (run) => {
      const findJob = () => run.world.api.find(Builtin.Job, { namespace, name: 'c-nova-node-user-revoke' });
      const before = findJob()?.metadata.uid;
      await rotate('Nova', 'node-user')(run);
      return () => findJob()?.metadata.uid !== before && getPath(findJob(), 'status', 'succeeded') === 1;
    },
  },
  'key rotation': {
    kind: 'Barbican',
    start: async (run) => {
      await rotate('Barbican', 'kek')(run);
      const listKeys = () => Object.keys(readSecret(run, 'c-barbican-kek')).toSorted();
      return () => listKeys().join() === 'kek,retired-kek';
    },
  },
  drain: {
    kind: 'Nova',
    // A blocked drain leaves Nova Ready, because its instances keep running.
    stall: { type: 'NodesDrainable', status: 'False' },
    start: async (run) => {
      await run.admin.mergePatch(Builtin.Node, { name: 'n1' }, { metadata: { annotations: { 'sim/instances': '2' } } });
      const evictPods = startDrain(run.world.api, 'n1');
      const isDrained = () => listPods(run, 'c-nova-drain-guard').every((pod) => nodeOf(pod) !== 'n1');
      for (let attempt = 0; attempt < 40 && !evictPods(); attempt++) await run.waitFor(() => false, 15_000);
      return isDrained;
    },
  },
  backup: {
    kind: 'OpenStackBackup',
    start: async (run) => {
      await run.create('OpenStackBackup', 'b', backupSpec);
      return hasSucceeded(run, 'OpenStackBackup');
    },
  },
  restore: {
    kind: 'OpenStackRestore',
    start: async (run) => {
      await run.create('OpenStackRestore', 'r', restoreSpec);
      await confirmRestore(run.admin, getKindByName('OpenStackRestore').type, { namespace, name: 'r' });
      return hasSucceeded(run, 'OpenStackRestore');
    },
  },
  upgrade: specChange({ release: newRelease }, (run) => run.cr(controlPlane).status?.['release'] === newRelease),
  'infrastructure upgrade': specChange(
    Object.fromEntries(['mariadb', 'rabbitmq', 'ovnNetwork'].map((section) => [section, { release: newRelease }])),
    (run) =>
      ['RabbitMQ', 'OVNNetwork'].every((kind) => isIdle(run, kind, 'Upgrade')) &&
      ['c-mariadb-0', 'c-rabbitmq-0', 'c-ovn-sb-db-0', 'c-ovn-northd'].every((name) =>
        areReady(listPods(run, name), (pod) =>
          String(getPath(pod, 'spec', 'containers', '0', 'image')).includes(newRelease),
        ),
      ),
  ),
  // The predicate checks the last service that switches.
  'HA conversion': specChange(
    { availability: 'HA' },
    (run) =>
      isIdle(run, controlPlane, 'HARollout') &&
      listPods(run, isGate ? 'c-barbican-api' : 'c-manila-api').filter(isReady).length === 2,
  ),
  'cluster scale-down': specChange({ rabbitmq: { replicas: 1 } }, (run) => {
    const members = listPods(run, 'c-rabbitmq-').filter(({ metadata }) => /-\d$/.test(metadata.name));
    return members.length === 1 && members.every(isReady);
  }),
  'TLS migration': specChange(
    { tls: { enabled: false } },
    (run) => isIdle(run, controlPlane, 'TLSMigration') && listApis(run).every((api) => !getPath(api, 'spec', 'tls')),
  ),
  'API CA rollover': {
    kind: controlPlane,
    start: async (run) => {
      const readBundle = (api: KubeObject) => String(getPath(api, 'spec', 'tls', 'caBundle'));
      const oldCA = readBundle(run.cr('Keystone')).trim();
      await switchToUserCA(run);
      return () =>
        isIdle(run, controlPlane, 'CARollover') && listApis(run).every((api) => !readBundle(api).includes(oldCA));
    },
  },
  'database CA rollover': rotation('MariaDB', 'CARollover', 'tls-ca', 'c-placement-api'),
  // The inventory is Ready only after its Jobs have run for both specs.
  'inventory change': {
    kind: inventory,
    start: async (run) => {
      const isApplied = () =>
        isReady(run.cr(inventory)) &&
        run.cr(inventory).status?.observedGeneration === run.cr(inventory).metadata.generation;
      await run.create(inventory, 'site', inventorySpec);
      await run.waitFor(isApplied, 300_000);
      await run.patch(inventory, { spec: { accounts: [], aggregates: [{ name: 'ssd' }] } });
      return () => isApplied() && Object.keys(readSecret(run, 'site-account-ci')).length === 0;
    },
  },
} satisfies Record<string, RequestedOperation>;

export type ConditionName = keyof typeof conditions;
export type OperationName = keyof typeof operations;

/** The operations that only one type of cloud supports. */
export const requiredAvailability: Readonly<Partial<Record<OperationName, Availability>>> = {
  'HA conversion': 'Single',
  'cluster scale-down': 'HA',
};

/** These operations change the spec of every OpenStack service. */
const serviceChanges = ['upgrade', 'HA conversion', 'TLS migration', 'API CA rollover'] as const;

/** The operations that need the broken part, and therefore stall. All others must complete. */
const stalls: Readonly<Record<ConditionName, readonly OperationName[]>> = {
  'a held Keystone selector': serviceChanges,
  'a held Nova selector': [...serviceChanges, 'node rollout'],
  'a rejected Keystone option': serviceChanges,
  'a held MariaDB image': ['upgrade', 'infrastructure upgrade', 'HA conversion'],
  'a held Barbican image': serviceChanges,
  'an invalid spec': [...serviceChanges, 'edit', 'node rollout', 'infrastructure upgrade', 'cluster scale-down'],
  'a missing Secret': [...serviceChanges, 'key rotation', 'backup', 'restore', 'database CA rollover'],
  'rejected Pod creation': (Object.keys(operations) as OperationName[]).filter(
    (name) => name !== 'reverted edit' && name !== 'cluster scale-down',
  ),
  // Nova migrates its data only when every compute service has the new release, or is forced down.
  'a lost compute node': ['upgrade'],
  'a lost control node': [...serviceChanges, 'key rotation', 'restore', 'infrastructure upgrade', 'inventory change'],
  'a broken node agent': ['upgrade'],
  'a crashing Barbican': [...serviceChanges, 'key rotation', 'restore', 'database CA rollover'],
  'a rolled-back migration': [],
  'a broken network agent': [],
  'a held Cinder selector': serviceChanges,
  'a held Manila selector': serviceChanges,
  // A Pod on the lost node could still write.
  'a lost storage node': ['restore'],
};

/** The stalls of a highly available cloud that has lost a control node. */
const stallsWithoutMember: readonly OperationName[] = [
  // A change of MariaDB, RabbitMQ or OVN needs all members (ADR 12).
  'infrastructure upgrade',
  'cluster scale-down',
  'database CA rollover',
  // An API Pod on the lost node could still write, or encrypt with the old key (ADR 19).
  'restore',
  'key rotation',
];

export function expectedOutcome(
  condition: ConditionName,
  operation: OperationName,
  availability: Availability,
): Outcome {
  const hasLostMember = availability === 'HA' && condition === 'a lost control node';
  return (hasLostMember ? stallsWithoutMember : stalls[condition]).includes(operation) ? 'stalls' : 'completes';
}
