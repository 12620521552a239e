/** The objects of the quickstart. Their label is the only record of what the quickstart created. */
import { parseValue } from '../manifests/documents.ts';
import { readManifests, readText } from '../manifests/files.ts';
import { expandKustomizations } from '../manifests/kustomization.ts';
import { KubernetesLabel, Label } from '../../machines/engine/annotations.ts';
import { AdmissionBinding, AdmissionPolicy } from '../cli/commands/preflight/installation.ts';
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

export interface Installation {
  /** The namespace of the cloud. */
  readonly namespace: string;
  /** The server, if the cloud runs instances and the operator runs in the cluster. */
  readonly nodeName: string | undefined;
  /** In creation order. */
  readonly objects: readonly InstallationObject[];
}

/** The annotation of the operator's namespace that records `Installation.nodeName`. */
const nodeAnnotation = `${quickstartLabel}-node`;

const rbacApi = { group: 'rbac.authorization.k8s.io', version: 'v1', namespaced: false };
const objectTypes: readonly ResourceType[] = [
  ...Object.values(Builtin),
  AdmissionPolicy,
  AdmissionBinding,
  { ...rbacApi, kind: 'ClusterRole', plural: 'clusterroles' },
  { ...rbacApi, kind: 'ClusterRoleBinding', plural: 'clusterrolebindings' },
];

export const fieldManager = 'quickstart';

export const isOwned = ({ live }: InstallationObject): boolean => live?.labels?.[quickstartLabel] !== undefined;
export const isCrd = ({ type }: InstallationObject): boolean => type === Builtin.CustomResourceDefinition;
export const nameOf = ({ desired }: InstallationObject): string => `${desired.kind}/${desired.metadata.name}`;

/** Returns one indented line for each object, and one for all CRDs. A long list names only the namespaces. */
export function formatObjects(objects: readonly InstallationObject[]): string {
  const named = objects.filter((object) => !isCrd(object));
  const unnamed = named.length > 8 ? named.filter(({ type }) => type !== Builtin.Namespace) : [];
  const lines = named.filter((object) => !unnamed.includes(object)).map(nameOf);
  if (objects.some(isCrd)) lines.push(`The operator's CRDs (${objects.filter(isCrd).length})`);
  if (unnamed.length > 0) lines.push(`Other objects of the operator, such as admission policies (${unnamed.length})`);
  return lines.map((line) => `  ${line}\n`).join('');
}

export async function readMetadata(client: KubeClient, type: ResourceType, object: KubeObject) {
  return (await ignoreApiError(client.get(type, refOf(object), { metadataOnly: true }), 'NotFound'))?.metadata;
}

/**
 * Returns the installation that the cluster has, or else the requested one. The operator's namespace is the first
 * object, because it records the namespace of the cloud and the server.
 */
export async function readInstallation(
  client: KubeClient,
  requestedNamespace = 'openstack',
  server?: { readonly nodeName: string; readonly operator: readonly KubeObject[] },
): Promise<Installation> {
  const operatorNamespace = readManifests([projectFile('config/namespace.yaml')])[0]!;
  const record = await readMetadata(client, Builtin.Namespace, operatorNamespace);
  const recordedNamespace = record?.labels?.[quickstartLabel];
  const namespace = recordedNamespace ?? requestedNamespace;
  if (namespace === defaultOperatorNamespace)
    throw new Error(`The namespace ${namespace} is reserved for the operator. Select another one with --namespace.`);
  const nodeName = recordedNamespace === undefined ? server?.nodeName : record?.annotations?.[nodeAnnotation];
  const labels: Record<string, string> = { [ENABLED_LABEL]: 'true' };
  if (nodeName !== undefined) {
    operatorNamespace.metadata.annotations = { [nodeAnnotation]: nodeName };
    labels[KubernetesLabel.podSecurity] = 'privileged';
  }
  const manifests = [
    operatorNamespace,
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, labels } },
    ...kinds.map(buildCrd),
    // `kubectl openstack ui` signs in with the role view, which the viewer role extends.
    ...(nodeName === undefined
      ? [readManifests([projectFile('config/rbac/viewer.yaml')])[0]!]
      : (server?.operator ?? readOperatorManifests())),
  ];
  const objects = await Promise.all(
    manifests.map(async (object): Promise<InstallationObject> => {
      const type = objectTypes.find(({ kind }) => kind === object.kind)!;
      const metadata = { ...object.metadata, labels: { ...object.metadata.labels, [quickstartLabel]: namespace } };
      return { type, desired: { ...object, metadata }, live: await readMetadata(client, type, object) };
    }),
  );
  return { namespace, nodeName, objects };
}

/** Returns the objects of `kubectl apply -k config/`, which are also those of the chart. */
export function readOperatorManifests(): KubeObject[] {
  const file = projectFile('config/kustomization.yaml');
  const { resources } = parseValue(readText(file), file) as { resources: string[] };
  return readManifests(expandKustomizations(resources.map((path) => projectFile(`config/${path}`))));
}

/** Returns the other tool that manages the operator, such as `helm`. The labels of the quickstart remain after that. */
export function findOtherInstaller(objects: readonly InstallationObject[]): string | undefined {
  if (objects.some(({ live }) => live?.labels?.[Label.managedBy] === 'Helm')) return 'helm';
  return objects
    .filter(isCrd)
    .flatMap(({ live }) => live?.managedFields ?? [])
    .find(
      ({ manager, fieldsV1 = {} }) =>
        manager !== fieldManager && /"f:spec"|last-applied-configuration/.test(JSON.stringify(fieldsV1)),
    )?.manager;
}

/** Throws if an operator that the quickstart did not install is in any namespace, or runs outside the cluster. */
export async function requireNoOperator(client: KubeClient, guide: string, ownNamespace?: string): Promise<void> {
  const isForeign = ({ metadata }: KubeObject): boolean => metadata.namespace !== ownNamespace;
  const { items } = await client.list(Builtin.Deployment, { labelSelector: operatorPodSelector });
  const deployment = items.find(isForeign);
  if (deployment !== undefined)
    throw new Error(
      `The operator is installed in the namespace ${deployment.metadata.namespace}, so this command made no changes. Follow ${guide} instead.`,
    );
  const { items: leases } = await client.list(Builtin.Lease, { fieldSelector: `metadata.name=${operatorName}` });
  for (const { metadata, spec: { holderIdentity } = {} } of leases.filter(isForeign))
    if (
      holderIdentity &&
      (await checkOperatorHealth(openStackOperator, client, clock, metadata.namespace ?? '')).state === 'running'
    )
      throw new Error(
        `An operator is running for this cluster (${sanitizeForTerminal(holderIdentity)}), so this command made no changes. If the quickstart started it, press Ctrl+C in that terminal. If it was killed, wait 15 seconds.`,
      );
}

/** During a removal, no work is worth finishing, and some services would wait minutes for a broker that has stopped. */
export async function shortenGracePeriods(client: KubeClient, namespace: string): Promise<void> {
  const gracePeriodSeconds = 30;
  for (const pod of (await client.list(Builtin.Pod, { namespace })).items)
    if ((pod.metadata.deletionGracePeriodSeconds ?? 0) > gracePeriodSeconds)
      await ignoreApiError(client.delete(Builtin.Pod, refOf(pod), { gracePeriodSeconds }), 'NotFound');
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
