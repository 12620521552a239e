/** The faults, edits and operations that the workbench offers with one click. */
import type { KubeObject } from '../../kube/object.ts';
import { getStoredRevision } from '../../machines/engine/revision.ts';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import { Annotation } from '../../machines/openstack/operator.ts';
import { allowedUpgradeTargets, defaultRelease } from '../../machines/openstack/upgrade/releases.ts';
import { getResourceIdentity } from '../diagnosis/keys.ts';
import { isBackupApproval } from '../plan/schema.ts';
import type { SimulatedCluster } from '../sandbox/cluster.ts';
import { requireStateMachine, type WebContext } from '../web/context.ts';
import { findNewestBackup, startBackup, startRestore } from './backups.ts';
import { manager } from './manifest.ts';

/** The fields of an OpenStackControlPlane that the scenarios read. */
export type ControlPlane = StoredResource<{
  tls: { enabled?: boolean };
  keystone: { replicas?: number };
  availability: string;
  heat: object;
}>;

interface Scenario {
  readonly title: string;
  readonly description: string;
}

/** Returns common faults for a control plane. `fault` has the syntax of the `--fault` flag, such as `slow:5`. */
export function listFaultScenarios({ metadata: { name } }: ControlPlane): (Scenario & { fault: string })[] {
  return [
    {
      title: 'Crash Keystone',
      description: 'All other APIs depend on it.',
      fault: `pod-crash:${name}-keystone-api`,
    },
    {
      title: 'Exhaust database memory',
      description: 'MariaDB is OOM-killed.',
      fault: `pod-oom:${name}-mariadb-server`,
    },
    {
      title: 'Fail a schema migration',
      description: 'The next upgrade stops at Glance.',
      fault: `job-fail:${name}-glance-db-sync`,
    },
    { title: 'Slow down the nodes', description: 'Each step takes 5 times as long.', fault: 'slow:5' },
  ];
}

/** Returns example edits of a control plane. `spec` is a JSON merge patch. */
export function listExampleEdits({ spec = {} }: ControlPlane): { title: string; spec: object }[] {
  const [next] = allowedUpgradeTargets(spec.release ?? defaultRelease);
  const hasTls = spec.tls?.enabled !== false;
  const replicas = (spec.keystone?.replicas ?? (spec.availability === 'HA' ? 3 : 1)) + 1;
  return [
    ...(next === undefined ? [] : [{ title: `Upgrade to ${next}`, spec: { release: next } }]),
    { title: 'Scale Keystone', spec: { keystone: { replicas } } },
    ...(spec.heat === undefined ? [{ title: 'Add Heat', spec: { heat: {} } }] : []),
    { title: hasTls ? 'Disable TLS' : 'Enable TLS', spec: { tls: { enabled: !hasTls } } },
  ];
}

interface Operation extends Scenario {
  readonly id: string;
  /** The reason why the operation cannot start, such as `Enable TLS first`. Undefined if it can start. */
  readonly unavailable?: string | undefined;
  readonly start: () => Promise<KubeObject | undefined>;
}

/** Returns the value of `approve-change` if an upgrade of the control plane waits for a backup. */
export function findUpgradeApproval(controlPlane: ControlPlane): string | undefined {
  const { approval } = getStoredRevision(controlPlane) ?? {};
  return approval && isBackupApproval(approval) ? approval.value : undefined;
}

/** Returns the operations on a control plane that are not an edit of its spec. */
export function listOperations(world: SimulatedCluster, context: WebContext, controlPlane: ControlPlane): Operation[] {
  const { namespace, name } = getResourceIdentity(controlPlane);
  const kindOf = (kind: string) => requireStateMachine(context, kind).kind;
  const client = world.client({ manager });
  const now = context.view.now();
  const targetOf = (kind: string) => ({ client, type: kindOf(kind).type, controlPlane, now });
  const rotate = (kind: string, target: string, credential: string) => () => {
    const annotations = { [Annotation.rotate]: `${credential}=${new Date(now).toISOString()}` };
    return client.mergePatch(kindOf(kind).type, { namespace, name: target }, { metadata: { annotations } });
  };
  const backup = findNewestBackup(world.api.store.list(kindOf('OpenStackBackup').type, namespace));
  return [
    {
      id: 'rotate-ca',
      title: 'Rotate the CA',
      description: 'Distribute a new CA to all clients, reissue the certificates, and then retire the old CA.',
      unavailable: controlPlane.spec?.tls?.enabled === false ? 'Enable TLS first' : undefined,
      start: rotate(controlPlane.kind, name, 'authority'),
    },
    {
      id: 'rotate-password',
      title: 'Rotate a password',
      description: 'Generate a new database password for Glance, and restart the Pods that use it.',
      start: rotate('Glance', `${name}-glance`, 'db-password'),
    },
    {
      id: 'backup',
      title: 'Back up',
      description: 'Dump the databases, encrypt them together with the keys of the services, and verify the files.',
      start: () => startBackup(targetOf('OpenStackBackup')),
    },
    {
      id: 'restore',
      title: 'Restore',
      description: 'Back up the current data, stop the services, import the last backup, and audit the result.',
      unavailable: backup === undefined ? 'Create a backup first' : undefined,
      start: async () => backup && startRestore(targetOf('OpenStackRestore'), backup),
    },
  ];
}
