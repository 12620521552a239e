/** The operations of a control plane, and the workflows that can overlap with them. */

import { Builtin, refOf } from '../../../../src/kube/object.ts';
import { selectStepResources, getOutcome } from '../../../../src/machines/engine/operation.ts';
import type { RenderContext } from '../../../../src/machines/engine/render-context.ts';
import type { StoredResource } from '../../../../src/machines/engine/status/stored-status.ts';
import { hasPodFinished, listComponentPods } from '../../../../src/machines/resources/pods/pods.ts';
import { backupSpec, confirmRestore, keys, restoreSpec } from '../../../support/backup-cloud.ts';
import { getKindByName } from '../../suite.ts';
import type { ScenarioCluster, WorkflowScenario } from '../scenario.ts';
import { haRolloutScenarios } from './ha-rollout.ts';
import { rotate } from './rotation.ts';
import { tlsScenarios } from './tls.ts';

/** A change of a running control plane. `verify` returns the problems with its result. */
export interface CloudChange extends WorkflowScenario {
  readonly verify?: (cluster: ScenarioCluster) => string[];
  /** Set if the change can make the control plane incompatible with a backup. */
  readonly changesRelease?: true;
}

const controlPlane = 'OpenStackControlPlane';

function inCloud(scenario: Omit<CloudChange, 'specs'>, spec: object = {}): CloudChange {
  return {
    timeoutMs: 30 * 60_000,
    ...scenario,
    hasBackups: true,
    specs: { [controlPlane]: { release: '2025.2', barbican: {}, ...spec } },
  };
}

/**
 * Returns the state of a run-once operation, even if it lasts for only a part of one reconcile. The time in which
 * the Pod of a dump or an import exists counts as another state.
 */
const operationState = (name: string) => (scope: RenderContext<unknown>) => {
  const kind = getKindByName(name);
  const index = kind.stepNames.findIndex((step) =>
    selectStepResources(kind, scope, step, true).some((resource) => !resource.observe(scope).completed),
  );
  const state = getOutcome(scope)?.state ?? kind.stepNames[index - 1] ?? 'Pending';
  const isCopying = ['upload', 'import'].some((id) => listComponentPods(scope, id).some((pod) => !hasPodFinished(pod)));
  return isCopying ? `${state} with a Pod` : state;
};

const readSecret = (cluster: ScenarioCluster, suffix: string): string[] =>
  cluster
    .list(Builtin.Secret)
    .filter(({ metadata }) => metadata.name.endsWith(suffix))
    .flatMap(({ data }) => Object.values(data as Record<string, string>).map(atob));

const expectState = (cr: StoredResource, state: string): string[] =>
  cr.status?.state === state ? [] : [`${cr.kind} ends in ${cr.status?.state} (${cr.status?.waitingFor})`];

export const backup = inCloud({
  kind: 'OpenStackBackup',
  workflow: 'Provisioning',
  title: 'backup',
  stateOf: operationState('OpenStackBackup'),
  start: (cluster) => cluster.create('OpenStackBackup', 'b', { ...backupSpec, keep: 2 }),
  verify: (cluster) => expectState(cluster.cr('OpenStackBackup'), 'Succeeded'),
});

/** The check of a restore waits for an upload that can delete backups. Only the lock makes it wait for this one. */
export const backupWithoutRetention: CloudChange = {
  ...backup,
  title: 'backup without retention',
  start: (cluster) => cluster.create('OpenStackBackup', 'b', backupSpec),
};

export const schedule = inCloud({
  kind: 'OpenStackBackupSchedule',
  workflow: 'Schedule',
  title: 'scheduled backup',
  stateOf: ({ lookup }) => {
    const [latest]: readonly StoredResource[] = lookup.listLabeled(getKindByName('OpenStackBackup').type);
    return latest === undefined ? 'Scheduled' : latest.status?.state === 'Succeeded' ? 'BackedUp' : 'BackingUp';
  },
  start: (cluster) => {
    const time = new Date(cluster.now() + 120_000);
    const daily = `${time.getUTCMinutes()} ${time.getUTCHours()} * * *`;
    cluster.later(() => undefined, 180_000);
    return cluster.create('OpenStackBackupSchedule', 's', { ...backupSpec, schedule: daily });
  },
  verify: (cluster) => expectState(cluster.cr('OpenStackBackup'), 'Succeeded'),
});

const startRestore = (spec: object) => async (cluster: ScenarioCluster) => {
  await cluster.create('OpenStackRestore', 'r', spec);
  await confirmRestore(cluster.admin, getKindByName('OpenStackRestore').type, refOf(cluster.cr('OpenStackRestore')));
};

export const restore = inCloud({
  kind: 'OpenStackRestore',
  workflow: 'Provisioning',
  title: 'restore',
  stateOf: operationState('OpenStackRestore'),
  start: startRestore(restoreSpec),
  verify: (cluster) => [
    ...expectState(cluster.cr('OpenStackRestore'), 'Succeeded'),
    ...Object.entries(keys).flatMap(([secret, entries]) =>
      Object.values(entries).every((key) => readSecret(cluster, secret).includes(key))
        ? []
        : [`Secret/${secret} has lost a key of the backup`],
    ),
  ],
});

/** Without the undo backup, the restore reaches its import while an earlier dump is still running. */
export const restoreWithoutUndo = { ...restore, start: startRestore({ ...restoreSpec, backupCurrentState: false }) };

export const keyRotation = inCloud({
  kind: 'Barbican',
  workflow: 'KeyRotation',
  title: 'key rotation',
  stateOf: ({ lookup, namespace, name }) => {
    const { digests = {} } = lookup.get(Builtin.Secret, { namespace, name: `${name}-kek` }) ?? {};
    return 'new-kek' in digests ? 'Staging' : 'old-kek' in digests ? 'Rewrapping' : 'Idle';
  },
  start: rotate('Barbican', 'kek'),
});

export const upgrade = inCloud({
  kind: controlPlane,
  workflow: 'Upgrade',
  title: 'upgrade',
  changesRelease: true,
  start: (cluster) => cluster.patch(controlPlane, { spec: { release: '2026.1' } }),
});

const failedUpgrade = inCloud({
  ...upgrade,
  workflow: 'FailedUpgrade',
  title: 'failed upgrade and rollback',
  // A backup that starts after the failed migration ends at its start deadline.
  timeoutMs: 60 * 60_000,
  stateOf: ({ cr }) => {
    const { status } = cr as StoredResource;
    const isRollingBack = status?.workflows?.some(({ state }) => state.startsWith('RollingBack')) === true;
    return isRollingBack ? 'RollingBack' : status?.state === 'Degraded' ? 'Degraded' : 'Idle';
  },
  start: (cluster) => {
    cluster.failPods(/-placement-db-sync/, 'job-fail');
    cluster.later((later) => later.patch(controlPlane, { spec: { release: '2025.2' } }), 9 * 60_000);
    return upgrade.start(cluster);
  },
});

const fromWorkflow = ({ kind, workflow, title, start }: WorkflowScenario, spec?: object): CloudChange =>
  inCloud({ kind, workflow, title, start }, spec);

export const conversion = fromWorkflow(haRolloutScenarios[0]!);

export const operations: readonly CloudChange[] = [backup, restore, keyRotation];

export const cloudWorkflows: readonly CloudChange[] = [
  upgrade,
  failedUpgrade,
  conversion,
  fromWorkflow(
    tlsScenarios.find(({ workflow }) => workflow === 'TLSMigration')!,
    { tls: { enabled: false } },
  ),
  fromWorkflow(tlsScenarios.find(({ workflow }) => workflow === 'CARollover')!),
  inCloud({
    kind: 'Keystone',
    workflow: 'PasswordRotation',
    title: 'password rotation',
    start: rotate('Keystone', 'db-password'),
  }),
  inCloud({
    kind: 'Glance',
    workflow: 'CredentialRotation',
    title: 'credential rotation',
    start: rotate('Glance', 'app-credential'),
  }),
];
