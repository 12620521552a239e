/** Deploys `samples/controlplane-production.yaml` on the real node. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import type { RealCeph } from '../../support/real-ceph.ts';
import { buildBackupSecrets, readReferenceCloud } from '../../support/reference-cloud.ts';
import { toolPath } from '../../support/tools.ts';
import { startCeph } from './ceph.ts';
import { createRestrictedNamespace, operatorNamespace, readSecretData, waitForCondition } from './cluster.ts';
import { waitForStableReady } from './disruption.ts';
import { PublicClient, type OpenStackResource } from './gateway.ts';
import { applyObject, getObject, kubectlTimeoutFlag, readClusterInfo } from './kubectl.ts';
import {
  controlPlaneName,
  controlPlaneNamespace as namespace,
  controlPlaneRef,
  expectedVerifyResultsWithCinder,
} from './minimal-control-plane.ts';
import { runClusterScript } from './node.ts';

export const referenceDomain = 'cloud.example.org';
const identityUrl = `https://keystone.${referenceDomain}/v3`;

export const referenceVerifyResults = expectedVerifyResultsWithCinder.toSpliced(
  -1,
  0,
  'stack ok',
  'secret ok',
  'sign-in ok',
);

export interface ReferenceCloud {
  readonly ceph: RealCeph;
  /** Use this client only for the work of an administrator, such as creating a flavor. */
  readonly admin: PublicClient;
  /** A user who has only the role `member`, in a project of its own. */
  readonly member: PublicClient;
  readonly memberLogin: { readonly name: string; readonly password: string };
}

/** Returns a cron expression for the minute of `time`, which is in milliseconds since the epoch. */
export function dailyScheduleAt(time: number): string {
  return `${new Date(time).getUTCMinutes()} ${new Date(time).getUTCHours()} * * *`;
}

/** No scheduled Job may start by chance during a test. */
const distantSchedule = (): string => dailyScheduleAt(Date.now() + 12 * 3_600_000);

/** Starts the S3 server, and applies the backup schedule of the reference cloud with its Secrets. */
export async function applyBackupSchedule(target: string, checkout = '.'): Promise<void> {
  // Existing keys stay, because stored backups need them.
  for (const secret of buildBackupSecrets(target))
    if ((await getObject(target, 'secret', secret.metadata.name)) === undefined) await applyObject(secret);
  const { schedule } = readReferenceCloud(checkout);
  Object.assign(schedule.spec, { schedule: distantSchedule() });
  Object.assign((schedule.spec['storage'] as { s3: object }).s3, { endpoint: runClusterScript('s3.sh').trim() });
  await applyObject({ ...schedule, metadata: { ...schedule.metadata, namespace: target } });
}

interface ReferenceCloudOptions {
  /** The operator version to install. Its image must be loaded. */
  readonly checkout?: string;
  /** Helm values, each in the form `KEY=VALUE`. */
  readonly chartValues?: readonly string[];
  /** Runs when the namespace exists, and returns fields that replace those of the control plane's spec. */
  readonly prepare?: () => Promise<object>;
}

/**
 * Installs the operator with Helm, applies the sample and waits until it is Ready. Network policies are enforced from
 * the start. By default, only the addresses of Ceph and S3 and the schedules differ from `readReferenceCloud`.
 */
export async function deployReferenceCloud(options: ReferenceCloudOptions = {}): Promise<ReferenceCloud> {
  const { checkout = '.', chartValues = [], prepare } = options;
  runClusterScript('policies.sh');
  runClusterScript('gateway.sh', referenceDomain);
  installChart(checkout, chartValues);
  await createRestrictedNamespace(namespace);
  const ceph = await startCeph(namespace);
  const { controlPlane } = readReferenceCloud(checkout);
  Object.assign(controlPlane.spec['housekeeping'] as object, { schedule: distantSchedule() });
  Object.assign(controlPlane.spec, { ceph: ceph.spec }, await prepare?.());
  await applyObject({ ...controlPlane, metadata: { ...controlPlane.metadata, namespace } });
  await applyBackupSchedule(namespace, checkout);
  await waitForCondition(namespace, controlPlaneRef, 'Ready', 400);
  await waitForStableReady(180);
  return connectToReferenceCloud(ceph);
}

/** Logs in to the running reference cloud as the administrator and as a new member. */
export async function connectToReferenceCloud(ceph: RealCeph): Promise<ReferenceCloud> {
  const admin = await logInAsAdmin();
  return { ceph, admin, ...(await createMember(admin)) };
}

const logIn = (name: string, password: string) => PublicClient.authenticate(identityUrl, name, password);

export async function logInAsAdmin(): Promise<PublicClient> {
  const { password = '' } = await readSecretData(namespace, `${controlPlaneName}-keystone-admin-password`);
  return logIn('admin', password);
}

export function installChart(checkout: string, values: readonly string[] = []): void {
  const release = ['openstack-operator', `${checkout}/charts/openstack-operator`, '--namespace', operatorNamespace];
  const flags = ['--create-namespace', '--wait', kubectlTimeoutFlag(90), '--kubeconfig', readClusterInfo().kubeconfig];
  const settings = values.map((value) => `--set=${value}`);
  execFileSync(toolPath('helm'), ['upgrade', '--install', ...release, ...flags, ...settings], { stdio: 'pipe' });
}

async function createMember(admin: PublicClient): Promise<Pick<ReferenceCloud, 'member' | 'memberLogin'>> {
  const [name, password] = [`member-${randomUUID().slice(0, 8)}`, randomUUID()];
  const project = await admin.json('POST', 'identity/projects', { project: { name } });
  const user = await admin.json('POST', 'identity/users', { user: { name, password } });
  const [role] = await admin.json<OpenStackResource[]>('GET', 'identity/roles?name=member');
  await admin.request('PUT', `identity/projects/${project.id}/users/${user.id}/roles/${role?.id}`);
  return { member: await logIn(name, password), memberLogin: { name, password } };
}
