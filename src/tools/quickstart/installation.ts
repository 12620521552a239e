/** The cluster-scoped objects of the quickstart. Their label is the only record of what the quickstart created. */
import { readManifests } from '../manifests/files.ts';
import {
  defaultOperatorNamespace,
  operatorName,
  operatorPodSelector,
  quickstartLabel,
} from '../cli/openstack-installation.ts';
import { checkOperatorHealth } from '../cli/operator-health.ts';
import { openStackOperator } from '../../machines/openstack/operator.ts';
import { buildCrd } from '../codegen/crd.ts';
import type { KubeClient } from '../../kube/client.ts';
import { sleep } from '../../kube/clock.ts';
import { ignoreApiError } from '../../kube/errors.ts';
import { Builtin, refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { sanitizeForTerminal } from '../../kube/sanitize.ts';
import { kinds } from '../../machines/index.ts';
import { ENABLED_LABEL } from '../../machines/openstack/operator.ts';
import { projectFile } from '../../entry/distribution.ts';
import { systemClock as clock } from '../../runtime/system.ts';

export interface CommonFlags {
  readonly context: string;
  readonly yes: boolean;
  /** In milliseconds. */
  readonly timeout: number;
}

export interface InstallationObject {
  readonly type: ResourceType;
  readonly desired: KubeObject;
  /** The metadata of the object with that name in the cluster, which may belong to another installation. */
  readonly live: KubeObject['metadata'] | undefined;
}

const ClusterRole: ResourceType = {
  group: 'rbac.authorization.k8s.io',
  version: 'v1',
  kind: 'ClusterRole',
  plural: 'clusterroles',
  namespaced: false,
};

export const fieldManager = 'quickstart';

export const isOwned = ({ live }: InstallationObject): boolean => live?.labels?.[quickstartLabel] !== undefined;
export const isCrd = ({ type }: InstallationObject): boolean => type === Builtin.CustomResourceDefinition;
export const nameOf = ({ desired }: InstallationObject): string => `${desired.kind}/${desired.metadata.name}`;

/** Returns one indented line for each object, and one for all CRDs. */
export function formatObjects(objects: readonly InstallationObject[]): string {
  const lines = objects.filter((object) => !isCrd(object)).map(nameOf);
  if (objects.some(isCrd)) lines.push(`The operator's CRDs (${objects.filter(isCrd).length})`);
  return lines.map((line) => `  ${line}\n`).join('');
}

export async function readMetadata(client: KubeClient, type: ResourceType, object: KubeObject) {
  return (await ignoreApiError(client.get(type, refOf(object), { metadataOnly: true }), 'NotFound'))?.metadata;
}

/**
 * Returns the namespace of the cloud, and the objects in creation order. The operator's namespace is first, because its
 * label records the namespace of the cloud. That record takes precedence over `requestedNamespace`.
 */
export async function readInstallation(client: KubeClient, requestedNamespace = 'openstack') {
  const operatorNamespace = readManifests([projectFile('config/namespace.yaml')])[0]!;
  const record = await readMetadata(client, Builtin.Namespace, operatorNamespace);
  const namespace = record?.labels?.[quickstartLabel] ?? requestedNamespace;
  if (namespace === defaultOperatorNamespace)
    throw new Error(`The namespace ${namespace} is reserved for the operator. Select another one with --namespace.`);
  const read = async (type: ResourceType, object: KubeObject): Promise<InstallationObject> => {
    const labels = { ...object.metadata.labels, [quickstartLabel]: namespace };
    const desired = { ...object, metadata: { ...object.metadata, labels } };
    return { type, desired, live: await readMetadata(client, type, object) };
  };
  const metadata = { name: namespace, labels: { [ENABLED_LABEL]: 'true' } };
  const objects = await Promise.all([
    read(Builtin.Namespace, operatorNamespace),
    read(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata }),
    // `kubectl openstack ui` signs in with the role view, which this role extends.
    read(ClusterRole, readManifests([projectFile('config/rbac/viewer.yaml')])[0]!),
    ...kinds.map((kind) => read(Builtin.CustomResourceDefinition, buildCrd(kind))),
  ]);
  return { namespace, objects };
}

/** Throws if the operator is installed in any namespace, or runs outside the cluster. */
export async function requireNoOperator(client: KubeClient, guide: string): Promise<void> {
  const [deployment] = (await client.list(Builtin.Deployment, { labelSelector: operatorPodSelector })).items;
  if (deployment !== undefined)
    throw new Error(
      `The operator is installed in the namespace ${deployment.metadata.namespace}, so this command made no changes. Follow ${guide} instead.`,
    );
  const { items: leases } = await client.list(Builtin.Lease, { fieldSelector: `metadata.name=${operatorName}` });
  for (const { metadata, spec: { holderIdentity } = {} } of leases)
    if (
      holderIdentity &&
      (await checkOperatorHealth(openStackOperator, client, clock, metadata.namespace ?? '')).state === 'running'
    )
      throw new Error(
        `An operator is running for this cluster (${sanitizeForTerminal(holderIdentity)}), so this command made no changes. If the quickstart started it, press Ctrl+C in that terminal. If it was killed, wait 15 seconds.`,
      );
}

/** Polls until `isDone` resolves to true. Throws after `timeout` milliseconds, or when `signal` aborts. */
export async function waitUntil(
  description: string,
  { timeout, signal }: { readonly timeout: number; readonly signal?: AbortSignal },
  isDone: () => Promise<boolean>,
): Promise<void> {
  const deadline = clock.monotonic() + timeout;
  while (!(await isDone())) {
    if (clock.monotonic() > deadline)
      throw new Error(`Timed out waiting until ${description}. To continue, run the command again.`);
    await sleep(clock, 500, signal);
    signal?.throwIfAborted();
  }
}
