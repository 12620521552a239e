/** The lasting faults of a cloud with compute nodes, the operations to run during them, and the expected outcomes. */

import { Builtin } from '../../../../src/kube/object.ts';
import { Label } from '../../../../src/machines/engine/annotations.ts';
import { Annotation } from '../../../../src/machines/openstack/operator.ts';
import { rejectionExitCode } from '../../../../src/machines/openstack/service/check-job.ts';
import { backupSpec, confirmRestore, restoreSpec } from '../../../support/backup-cloud.ts';
import { computeNodeTaint, networkNodeLabel, nodeOf } from '../../../support/compute-cluster.ts';
import { startDrain } from '../../../support/drain.ts';
import { isReady, namespace } from '../../../support/test-cluster.ts';
import { getKindByName } from '../../suite.ts';
import type { LastingCondition, Outcome, RequestedOperation } from '../conditions.ts';
import type { WorkflowScenario } from '../scenario.ts';
import type { WorkflowRun } from '../workflow-run.ts';

const controlPlane = 'OpenStackControlPlane';
const [oldRelease, newRelease] = ['2025.2', '2026.1'];
const labels = { [networkNodeLabel]: `${namespace}.c-ovn`, 'openstack.k8s.io/compute': `${namespace}.c-nova` };
const tolerations = [{ key: computeNodeTaint.key, operator: 'Exists' }];
const onControlNodes = { nodeSelector: { role: 'control' }, tolerations };

/** Returns a cloud with three control nodes and three compute nodes. */
export function cloudWith(availability: 'Single' | 'HA'): WorkflowScenario {
  const sections = {
    ovnNetwork: onControlNodes,
    neutron: onControlNodes,
    nova: { ...onControlNodes, virtType: 'kvm' },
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
    start: () => undefined,
  };
}

const edit = (run: WorkflowRun, spec: object) => run.patch(controlPlane, { spec });
const listPods = (run: WorkflowRun, prefix: string) =>
  run.list(Builtin.Pod).filter(({ metadata }) => metadata.name.startsWith(prefix) && !metadata.deletionTimestamp);

function badEdit(change: object, revert: object, blocker: RegExp, setUp?: (run: WorkflowRun) => unknown) {
  const start = async (run: WorkflowRun) => {
    setUp?.(run);
    await edit(run, change);
    return () => edit(run, revert);
  };
  return { start, blocker };
}

function injectFault(specOf: (run: WorkflowRun) => string, blocker: RegExp): LastingCondition {
  const start = (run: WorkflowRun) => {
    const spec = specOf(run);
    run.world.faults.inject(spec);
    return () => run.world.faults.clear(spec);
  };
  return { start, blocker };
}

const typo = { nodeSelector: { role: 'contrl' } };
const unrelatedGroup = (name: string) => ({
  name,
  selector: { matchLabels: { [`${name}-a`]: 'x', [`${name}-b`]: 'x' } },
});
const rejection = { exitCode: rejectionExitCode, terminationMessage: "option '[DEFAULT] debug' is not a boolean" };

export const conditions = {
  'a held Keystone selector': badEdit({ keystone: typo }, { keystone: { nodeSelector: null } }, /role=contrl/),
  'a held Nova selector': badEdit({ nova: typo }, { nova: onControlNodes }, /role=contrl/),
  'a rejected Keystone option': badEdit(
    { keystone: { extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'maybe' }] } },
    { keystone: { extraConfig: null } },
    /extraConfig/,
    ({ world }) => world.overridePodBehavior(({ metadata }) => metadata.name.includes('config-check'), rejection),
  ),
  'a held MariaDB image': badEdit(
    { mariadb: { image: 'quay.io/openstack.kolla/mariadb-server:missing' } },
    { mariadb: { image: null } },
    /spec\.image/,
    ({ world }) =>
      world.overridePodBehavior((pod) => JSON.stringify(pod['spec']).includes(':missing'), { imageMissing: true }),
  ),
  // The API server accepts these selectors, but the operator does not.
  'an invalid spec': badEdit(
    { nodeGroups: Array.from({ length: 8 }, (_, index) => unrelatedGroup(`g${index}`)) },
    { nodeGroups: null },
    /label keys/,
  ),
  'a missing Secret': {
    start: async ({ admin }) => {
      const ref = { namespace, name: 'c-barbican-kek' };
      const { metadata, ...secret } = await admin.get(Builtin.Secret, ref);
      const { labels: secretLabels = {}, annotations = {} } = metadata;
      await admin.delete(Builtin.Secret, ref);
      return () => admin.create(Builtin.Secret, { ...secret, metadata: { ...ref, labels: secretLabels, annotations } });
    },
    blocker: /c-barbican-kek/,
  },
  'rejected Pod creation': injectFault(() => 'webhook-dead', /dead\.sandbox\.example/),
  'a lost compute node': injectFault(() => 'node-lost:n3', /n3/),
  // The node runs an API, but no server whose loss would stop a cloud without high availability.
  'a lost control node': injectFault((run) => {
    const busy = ['c-mariadb-0', 'c-rabbitmq-0'].flatMap((prefix) => listPods(run, prefix).map(nodeOf));
    const nodes = ['c-keystone-api', 'c-nova-', 'c-placement-api'].flatMap((name) => listPods(run, name).map(nodeOf));
    return `node-lost:${nodes.find((node) => node.length === 1 && !busy.includes(node))}`;
  }, /Pod\/c-/),
  'a broken node agent': {
    start: ({ world }) =>
      world.overridePodBehavior(
        (pod) => pod.metadata.labels?.[Label.component] === 'compute-node' && nodeOf(pod) === 'n3',
        { neverReady: true },
      ),
    blocker: /Nova\/c-nova/,
  },
  'a crashing Barbican': {
    start: ({ world }) =>
      world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-barbican-api'), { crash: true }),
    blocker: /Barbican\/c-barbican/,
  },
  'a rolled-back migration': {
    start: async (run) => {
      const isMigration = ({ metadata }: { metadata: { name: string } }) => metadata.name.includes('glance-db-sync');
      const repair = run.world.overridePodBehavior(isMigration, { exitCode: 1 });
      await edit(run, { release: newRelease });
      await run.waitFor(() => run.cr('Glance').status?.machine?.attempts !== undefined, 1_800_000);
      await run.act(() => edit(run, { release: oldRelease }));
      await run.finish();
      repair();
      await run.act(() => undefined);
      return () => undefined;
    },
    blocker: /Glance/,
  },
} satisfies Record<string, LastingCondition>;

const hasSucceeded = (run: WorkflowRun, kind: string) => () => run.cr(kind).status?.state === 'Succeeded';

export const operations = {
  edit: {
    kind: controlPlane,
    start: async (run) => {
      await edit(run, { placement: { podLabels: { team: 'a' } } });
      return () => listPods(run, 'c-placement-api').every((pod) => pod.metadata.labels?.['team'] && isReady(pod));
    },
  },
  rotation: {
    kind: 'Placement',
    start: async (run) => {
      const read = () => run.world.api.get(Builtin.Secret, { namespace, name: 'c-placement-db-password' })['data'];
      const listUids = () => listPods(run, 'c-placement-api').map(({ metadata }) => metadata.uid);
      const [before, oldPods] = [JSON.stringify(read()), listUids()];
      await run.patch('Placement', { metadata: { annotations: { [Annotation.rotate]: 'db-password=1' } } });
      return () =>
        JSON.stringify(read()) !== before &&
        listUids().every((uid) => !oldPods.includes(uid)) &&
        isReady(run.cr('Placement'));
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
  upgrade: {
    kind: controlPlane,
    start: async (run) => {
      await edit(run, { release: newRelease });
      return () => run.cr(controlPlane).status?.['release'] === newRelease;
    },
  },
} satisfies Record<string, RequestedOperation>;

type OperationName = keyof typeof operations;

/** The operations that need the broken part, and therefore stall. All others must complete. */
const stalls: Readonly<Record<keyof typeof conditions, readonly OperationName[]>> = {
  'a held Keystone selector': ['upgrade'],
  'a held Nova selector': ['upgrade'],
  'a rejected Keystone option': ['upgrade'],
  'a held MariaDB image': ['upgrade'],
  'an invalid spec': ['edit', 'upgrade'],
  'a missing Secret': ['backup', 'restore', 'upgrade'],
  'rejected Pod creation': ['edit', 'rotation', 'drain', 'backup', 'restore', 'upgrade'],
  'a lost compute node': [],
  'a lost control node': ['restore', 'upgrade'],
  'a broken node agent': ['restore', 'upgrade'],
  'a crashing Barbican': ['restore', 'upgrade'],
  'a rolled-back migration': [],
};

export function expectedOutcome(condition: keyof typeof conditions, operation: OperationName): Outcome {
  return stalls[condition].includes(operation) ? 'stalls' : 'completes';
}
