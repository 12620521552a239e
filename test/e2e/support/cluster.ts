import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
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
import { getTransitionHistory } from '../../../src/machines/engine/status/run.ts';
import { Annotation, ENABLED_LABEL } from '../../../src/machines/openstack/operator.ts';

export const operatorNamespace = 'openstack-operator';
const managedTypes = 'deployments,statefulsets,services,secrets,persistentvolumeclaims,jobs';
const managedSelector = ['-l', 'app.kubernetes.io/managed-by=openstack-operator'];

/**
 * Installs the operator from the manifests of `checkout`, as documented, and waits for a leader. This is idempotent.
 */
export async function installOperator(checkout = '.'): Promise<void> {
  await kubectl(['apply', '-f', `${checkout}/config/namespace.yaml`]);
  await kubectl(['apply', '--server-side', '-k', `${checkout}/crds/`]);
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

/** Installs the operator unless its Deployment exists. */
export async function ensureOperator(): Promise<void> {
  if ((await getObject(operatorNamespace, 'deployment', 'openstack-operator')) === undefined) await installOperator();
}

/** Removes all custom resources, the operator, the CRDs, and the operator's namespace with its signing key. */
export async function uninstallOperator(): Promise<void> {
  if ((await getObject(operatorNamespace, 'deployment', 'openstack-operator')) !== undefined)
    await runKubectlPlugin(readClusterInfo().kubeconfig, 'teardown', '-A', '--yes');
  for (const manifests of ['-k=config/', '-k=crds/', '-f=config/namespace.yaml'])
    await kubectl(['delete', manifests, '--ignore-not-found', kubectlTimeoutFlag(90)]);
}

/**
 * Allows privileged Pods in the namespace. Adds the `--allow-privileged` flag to the operator and labels the namespace.
 */
export async function allowPrivilegedPods(namespace: string): Promise<void> {
  const deployment = ['-n', operatorNamespace, 'deployment/openstack-operator'];
  const flag = [{ op: 'add', path: '/spec/template/spec/containers/0/args/-', value: '--allow-privileged' }];
  await kubectl(['patch', ...deployment, '--type=json', '-p', JSON.stringify(flag)]);
  await kubectl(['rollout', 'status', ...deployment, kubectlTimeoutFlag(90)]);
  await kubectl(['label', 'namespace', namespace, 'pod-security.kubernetes.io/enforce=privileged', '--overwrite']);
}

/** Lifts the deletion protection of a control plane, or of one of its PVCs or Secrets. */
export async function allowDeletion(namespace: string, resource: string): Promise<void> {
  const uid = await kubectl(['get', '-n', namespace, resource, '-o', 'jsonpath={.metadata.uid}']);
  await kubectl(['annotate', '--overwrite', '-n', namespace, resource, `${Annotation.allowDeletion}=${uid.trim()}`]);
}

/** Waits until the DaemonSet is scheduled on exactly one node and its Pod is ready. */
export async function waitForDaemonSetReady(namespace: string, name: string, seconds = 180): Promise<void> {
  await waitFor(`DaemonSet/${name} to run on its node`, seconds, async () => {
    const set = await getObject(namespace, 'daemonset', name);
    const status = (set?.['status'] ?? {}) as { desiredNumberScheduled?: number; numberReady?: number };
    return status.desiredNumberScheduled === 1 && status.numberReady === 1;
  });
}

/** Creates a namespace that enforces the `restricted` Pod Security Standard, as the documentation recommends. */
export async function createRestrictedNamespace(name: string): Promise<void> {
  const labels = { [ENABLED_LABEL]: 'true', 'pod-security.kubernetes.io/enforce': 'restricted' };
  await applyObject({ apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } });
}

/** Waits for a condition with `kubectl wait`, which uses a watch and returns without a polling delay. */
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

/**
 * Maps `Kind/name` to resourceVersion for objects in the namespace. Covers each Keystone, MariaDB and Memcached, and
 * every object that the operator manages.
 */
export async function getResourceVersions(namespace: string): Promise<Record<string, string | undefined>> {
  const all = [
    ...(await listManagedResources(namespace)),
    ...(await listObjects(namespace, 'keystones,mariadbs,memcacheds')),
  ];
  return Object.fromEntries(all.map(({ kind, metadata }) => [`${kind}/${metadata.name}`, metadata.resourceVersion]));
}

/** Returns the name, the UID and the number of Pods of each managed Job. */
export async function listJobRuns(namespace: string): Promise<{ name: string; uid: string; pods: number }[]> {
  const pods = await listObjects(namespace, 'pods');
  const jobs = await listObjects(namespace, 'jobs', ...managedSelector);
  return jobs.map(({ metadata: { name, uid = '' } }) => ({
    name,
    uid,
    pods: pods.filter((pod) => pod.metadata.ownerReferences?.some((owner) => owner.uid === uid)).length,
  }));
}

/**
 * Returns the sorted names of all Jobs that started in the namespace, based on Pod creation Events. A Job that ran
 * twice appears twice.
 */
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

/** Waits until a Pod holds the leader Lease, and returns the Pod's name. Pods in `excluded` do not count. */
export function waitForLeaderPod(...excluded: readonly string[]): Promise<string> {
  return waitFor(`a leader${excluded.length === 0 ? '' : ` other than ${excluded.join(' and ')}`}`, 60, async () => {
    const lease = await getObject(operatorNamespace, 'lease', 'openstack-operator');
    const holder = (lease?.['spec'] as { holderIdentity?: string } | undefined)?.holderIdentity?.split('_')[0];
    return holder !== undefined && holder !== '' && !excluded.includes(holder) && holder;
  });
}

/**
 * Kills the operator process and then force-deletes its Pod. A forced deletion alone would still send SIGTERM, and the
 * operator would release the Lease gracefully.
 */
export async function crashOperatorPod(pod: string): Promise<void> {
  const id = await getRunningContainerId(operatorNamespace, pod);
  killContainer(id ?? '');
  await forceDeleteOperatorPods(pod);
}

/** Returns the containerd ID of the named container, or of the first one. Returns undefined if it is not running. */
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

/** Sends SIGKILL to all processes of a container. This works for any node, because all nodes run on this host. */
export function killContainer(id: string): void {
  if (!/^[\da-f]{64}$/.test(id)) throw new Error(`"${id}" is not a container ID`);
  for (const pid of readdirSync('/proc').filter((entry) => /^\d+$/.test(entry))) {
    try {
      if (readFileSync(`/proc/${pid}/cgroup`, 'utf8').includes(id)) process.kill(Number(pid), 'SIGKILL');
    } catch (error) {
      if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }
}

/** Adds another name to an image on the node. */
export function tagImage(image: string, name: string): void {
  runContainerdCli('images', 'tag', image, name);
}

export function untagImage(name: string): void {
  runContainerdCli('images', 'remove', name);
}

/** Runs SQL statements as root in a MariaDB Pod. Returns tab-separated rows without a header. */
export function runSqlAsRoot(namespace: string, pod: string, statements: string): Promise<string> {
  const mariadb = ['mariadb', '--defaults-file=/etc/mariadb/local.cnf', '--batch', '--skip-column-names'];
  return kubectl(['exec', '-i', '-n', namespace, pod, '--', ...mariadb], statements);
}

/** Runs `ctr` against the node's containerd and returns its stdout. */
export function runContainerdCli(...args: string[]): string {
  const all = ['-a', readClusterInfo().containerd, '-n', 'k8s.io', ...args];
  return execFileSync('/usr/bin/ctr', all, { stdio: 'pipe', encoding: 'utf8' });
}

export function forceDeleteOperatorPods(...pods: string[]): Promise<string> {
  return kubectl(['delete', 'pod', '-n', operatorNamespace, ...pods, '--grace-period=0', '--force']);
}

/** Returns the number of successful reconciles of a kind, from the metrics of an operator Pod. */
export async function countSuccessfulReconciles(pod: string, kind: string): Promise<number> {
  const path = `/api/v1/namespaces/${operatorNamespace}/pods/${pod}:8080/proxy/metrics`;
  const text = await kubectl(['get', '--raw', path]);
  return Number(
    new RegExp(`^controller_runtime_reconcile_total\\{controller="${kind}",result="success"\\} (\\d+)`, 'm').exec(
      text,
    )?.[1] ?? 0,
  );
}

/**
 * Returns how many seconds after `start` the resource reached each state. The times come from its transition history.
 */
export async function getSecondsToEachState(
  namespace: string,
  resource: string,
  name: string,
  start: number,
): Promise<Record<string, number>> {
  const found = await getObject(namespace, resource, name);
  return Object.fromEntries(
    (found ? getTransitionHistory(found) : []).map(({ at, to }) => [to, (Date.parse(at) - start) / 1000]),
  );
}
