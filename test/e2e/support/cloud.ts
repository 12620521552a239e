import { execFileSync } from 'node:child_process';
import type { KubeObject } from '../../../src/kube/object.ts';
import { runKubectlPlugin } from '../../support/plugin.ts';
import {
  applyObject,
  readClusterInfo,
  getObject,
  kubectl,
  listObjects,
  waitFor,
  kubectlTimeoutFlag,
} from './kubectl.ts';

export const operatorNamespace = 'openstack-operator';
const managedTypes = 'deployments,statefulsets,services,secrets,persistentvolumeclaims,jobs';
const managedSelector = ['-l', 'app.kubernetes.io/managed-by=openstack-operator'];

/** As users are told to, from the manifests of this tree; there it stays as it is. */
export async function installOperator(checkout = '.'): Promise<void> {
  await kubectl(['apply', '-f', `${checkout}/config/namespace.yaml`]);
  await kubectl(['apply', '-k', `${checkout}/crds/`]);
  await kubectl(['apply', '-k', `${checkout}/config/`]);
  await kubectl([
    'rollout',
    'status',
    '-n',
    operatorNamespace,
    'deployment/openstack-operator',
    kubectlTimeoutFlag(90),
  ]);
  await waitForLeaderPod();
}

/** Unless there is one. */
export async function ensureOperator(): Promise<void> {
  if ((await getObject(operatorNamespace, 'deployment', 'openstack-operator')) === undefined) await installOperator();
}

/** Whatever is there of ours: resources, operator, kinds, and the key. */
export async function uninstallOperator(): Promise<void> {
  if ((await getObject(operatorNamespace, 'deployment', 'openstack-operator')) !== undefined)
    await runKubectlPlugin(readClusterInfo().kubeconfig, 'teardown', '-A', '--yes');
  for (const manifests of ['-k=config/', '-k=crds/', '-f=config/namespace.yaml'])
    await kubectl(['delete', manifests, '--ignore-not-found', kubectlTimeoutFlag(90)]);
}

/** Allows what needs root on nodes, in this namespace: the operator gets its flag, the namespace its label. */
export async function allowPrivilegedPods(namespace: string): Promise<void> {
  const deployment = ['-n', operatorNamespace, 'deployment/openstack-operator'];
  const flag = [{ op: 'add', path: '/spec/template/spec/containers/0/args/-', value: '--allow-privileged' }];
  await kubectl(['patch', ...deployment, '--type=json', '-p', JSON.stringify(flag)]);
  await kubectl(['rollout', 'status', ...deployment, kubectlTimeoutFlag(90)]);
  await kubectl(['label', 'namespace', namespace, 'pod-security.kubernetes.io/enforce=privileged', '--overwrite']);
}

/** Waits for a DaemonSet that runs on each node where it is wanted. */
export async function waitForDaemonSetReady(namespace: string, name: string, seconds = 180): Promise<void> {
  await waitFor(`DaemonSet/${name} to run on its node`, seconds, async () => {
    const set = await getObject(namespace, 'daemonset', name);
    const status = (set?.['status'] ?? {}) as { desiredNumberScheduled?: number; numberReady?: number };
    return status.desiredNumberScheduled === 1 && status.numberReady === 1;
  });
}

/** A namespace as users are told to make it: nothing but `restricted` Pods gets in. */
export async function createRestrictedNamespace(name: string): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await applyObject({ apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } });
}

/** Blocks on a watch, so it returns in the moment it happens. */
export async function waitForCondition(
  namespace: string,
  resource: string,
  type: string,
  seconds = 180,
): Promise<void> {
  await kubectl(['wait', '-n', namespace, resource, `--for=condition=${type}`, kubectlTimeoutFlag(seconds)]);
}

export function listManagedResources(namespace: string): Promise<KubeObject[]> {
  return listObjects(namespace, managedTypes, ...managedSelector);
}

/** `Kind/name` → resourceVersion of the resources themselves and everything made for them. */
export async function getResourceVersions(namespace: string): Promise<Record<string, string | undefined>> {
  const all = [
    ...(await listManagedResources(namespace)),
    ...(await listObjects(namespace, 'keystones,mariadbs,memcacheds')),
  ];
  return Object.fromEntries(all.map(({ kind, metadata }) => [`${kind}/${metadata.name}`, metadata.resourceVersion]));
}

/** The Jobs with their UIDs, and how many Pods each has had. */
export async function listJobRuns(namespace: string): Promise<{ name: string; uid: string; pods: number }[]> {
  const pods = await listObjects(namespace, 'pods');
  const jobs = await listObjects(namespace, 'jobs', ...managedSelector);
  return jobs.map(({ metadata: { name, uid = '' } }) => ({
    name,
    uid,
    pods: pods.filter((pod) => pod.metadata.ownerReferences?.some((owner) => owner.uid === uid)).length,
  }));
}

/** Names of Jobs that were ever begun here, one for each run, by the Events of their Pods' creation. */
export async function listStartedJobNames(namespace: string): Promise<string[]> {
  const events = (await listObjects(namespace, 'events')) as (KubeObject & {
    reason: string;
    involvedObject: { kind: string; name: string };
  })[];
  return events
    .filter(({ reason, involvedObject }) => reason === 'SuccessfulCreate' && involvedObject.kind === 'Job')
    .map(({ involvedObject }) => involvedObject.name)
    .toSorted();
}

export async function readSecretData(namespace: string, name: string): Promise<Record<string, string>> {
  const found = await getObject(namespace, 'secret', name);
  const data = (found?.['data'] ?? {}) as Record<string, string>;
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]));
}

/** The Pod that holds the Lease; another than `before`, where that is given. */
export function waitForLeaderPod(...excluded: readonly string[]): Promise<string> {
  return waitFor(`a leader${excluded.length === 0 ? '' : ` other than ${excluded.join(' and ')}`}`, 60, async () => {
    const lease = await getObject(operatorNamespace, 'lease', 'openstack-operator');
    const holder = (lease?.['spec'] as { holderIdentity?: string } | undefined)?.holderIdentity?.split('_')[0];
    return holder !== undefined && holder !== '' && !excluded.includes(holder) && holder;
  });
}

/**
 * Ends the operator in a Pod at once: a deletion by force alone still sends SIGTERM first, and the Lease would be given
 * back in order. Then takes the Pod away by force.
 */
export async function crashOperatorPod(pod: string): Promise<void> {
  const id = await getRunningContainerId(operatorNamespace, pod);
  killContainer(id ?? '');
  await forceDeleteOperatorPods(pod);
}

/** The container that runs in a Pod: the one of this name, or the first. */
export async function getRunningContainerId(
  namespace: string,
  pod: string,
  name?: string,
): Promise<string | undefined> {
  const live = await getObject(namespace, 'pod', pod);
  const { containerStatuses = [] } = (live?.['status'] ?? {}) as {
    containerStatuses?: { name: string; state: { running?: object }; containerID?: string }[];
  };
  const status = containerStatuses.find((container) => name === undefined || container.name === name);
  return status?.state.running === undefined ? undefined : status.containerID?.replace('containerd://', '');
}

/** By SIGKILL, as if its program had crashed. */
export function killContainer(id: string): void {
  runContainerdCli('task', 'kill', '--signal', 'SIGKILL', id);
}

/** From now on the node has this image also by that name. */
export function tagImage(image: string, name: string): void {
  runContainerdCli('images', 'tag', image, name);
}

export function untagImage(name: string): void {
  runContainerdCli('images', 'remove', name);
}

/** What a MariaDB answers to its root. */
export function runSqlAsRoot(namespace: string, pod: string, statements: string): Promise<string> {
  const mariadb = ['mariadb', '--defaults-file=/etc/mariadb/local.cnf', '--batch', '--skip-column-names'];
  return kubectl(['exec', '-i', '-n', namespace, pod, '--', ...mariadb], statements);
}

/** What the node's containerd says. */
export function runContainerdCli(...args: string[]): string {
  const all = ['-a', readClusterInfo().containerd, '-n', 'k8s.io', ...args];
  return execFileSync('/usr/bin/ctr', all, { stdio: 'pipe', encoding: 'utf8' });
}

export function forceDeleteOperatorPods(...pods: string[]): Promise<string> {
  return kubectl(['delete', 'pod', '-n', operatorNamespace, ...pods, '--grace-period=0', '--force']);
}

/** How many reconciles of a kind this operator's Pod has ended well, from its metrics. */
export async function countSuccessfulReconciles(pod: string, kind: string): Promise<number> {
  const path = `/api/v1/namespaces/${operatorNamespace}/pods/${pod}:8080/proxy/metrics`;
  const text = await kubectl(['get', '--raw', path]);
  return Number(
    new RegExp(`^controller_runtime_reconcile_total\\{controller="${kind}",result="success"\\} (\\d+)`, 'm').exec(
      text,
    )?.[1] ?? 0,
  );
}

/** Seconds from `start` to each state that the resource reached, by its own history. */
export async function getSecondsToEachState(
  namespace: string,
  resource: string,
  name: string,
  start: number,
): Promise<Record<string, number>> {
  const found = await getObject(namespace, resource, name);
  const { machine } = (found?.['status'] ?? {}) as { machine?: { history: { at: string; to: string }[] } };
  return Object.fromEntries((machine?.history ?? []).map(({ at, to }) => [to, (Date.parse(at) - start) / 1000]));
}
