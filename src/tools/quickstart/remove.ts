import { requireConfirmation } from '../cli/command.ts';
import { formatNames } from '../cli/commands/preflight/result.ts';
import { prompt } from '../cli/desktop.ts';
import { listCustomResources } from '../cli/resource-entries.ts';
import { formatResourceKey } from '../diagnosis/keys.ts';
import type { KubeClient } from '../../kube/client.ts';
import { ignoreApiError } from '../../kube/errors.ts';
import { Builtin, refOf, PersistentVolume } from '../../kube/object.ts';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import { kinds } from '../../machines/index.ts';
import { openStackOperator } from '../../machines/openstack/operator.ts';
import { projectFile } from '../../entry/distribution.ts';
import {
  findOtherInstaller,
  formatObjects,
  isOwned,
  nameOf,
  readInstallation,
  readMetadata,
  requireNoOperator,
  shortenGracePeriods,
  waitUntil,
  type CommonFlags,
  type Installation,
  type InstallationObject,
} from './installation.ts';
import { hostChanges, listRoleLabels, restoreHost } from './server/restore-host.ts';
import { describeUserData } from './server/user-data.ts';
import { AdmissionBinding } from '../cli/commands/preflight/installation.ts';
import { defaultOperatorNamespace } from '../cli/openstack-installation.ts';

export interface RemoveFlags extends CommonFlags {
  readonly deleteInstancesAndVolumes?: true;
}

/** Deletes the objects that the quickstart created, without an operator. It can be interrupted and run again. */
export async function removeInstallation(client: KubeClient, flags: RemoveFlags): Promise<number> {
  const installation = await readInstallation(client);
  const { namespace, objects, nodeName } = installation;
  const owned = objects.filter(isOwned);
  if (owned.length === 0) {
    console.log('The cluster has no objects that the quickstart created.');
    return 0;
  }
  const guide = projectFile('docs/installation/uninstall.md');
  const ownOperator = nodeName === undefined ? undefined : defaultOperatorNamespace;
  await requireNoOperator(client, guide, ownOperator);
  const evidence = await findPermanentUse(client, installation);
  if (evidence !== undefined)
    throw new Error(`${evidence}. The cloud may be in use, so this command made no changes. Follow ${guide} instead.`);
  const cloud = owned.find(({ type, live }) => type === Builtin.Namespace && live?.name === namespace);
  const requireNoUserData = async (): Promise<void> => {
    if (nodeName === undefined || cloud === undefined || cloud.live?.deletionTimestamp !== undefined) return;
    const userData = await describeUserData(client, namespace);
    if (userData === undefined) return;
    if (!flags.deleteInstancesAndVolumes)
      throw new Error(`${userData}\nThis command made no changes. To delete them, add --delete-instances-and-volumes.`);
    console.log(userData);
  };
  await requireNoUserData();
  console.log(`This command deletes:\n${formatObjects(owned)}`);
  if (nodeName !== undefined) console.log(`On ${nodeName}, it stops the instances and deletes:\n${hostChanges}`);
  console.log("Warning: The namespaces are deleted with the cloud's data and all objects that you added to them.");
  await requireConfirmation({ prompt }, flags.yes, `Delete these objects in the context ${flags.context}?`);
  // An operator or an instance may have started while the prompt was open.
  await requireNoOperator(client, guide, ownOperator);
  if (!flags.deleteInstancesAndVolumes) await requireNoUserData();

  // The operator would create the node agents again, and the policies protect the cloud from deletion.
  const guards = [Builtin.Deployment, AdmissionBinding].map((guard) => owned.filter(({ type }) => type === guard));
  for (const group of guards) if (group.length > 0) await deleteObjects(client, group, flags);
  if (nodeName !== undefined) await restoreHost(client, namespace, nodeName, flags);
  if (cloud !== undefined) {
    await deleteObjects(client, [cloud], flags, async () => {
      await removeFinalizers(client, namespace);
      await shortenGracePeriods(client, namespace);
    });
    await reportRetainedVolumes(client, namespace);
  }
  // Deleting a CRD would delete its custom resources in all namespaces.
  const foreign = await listCustomResources(client, kinds, undefined);
  const remaining = owned.filter((object) => object !== cloud && !guards.flat().includes(object));
  if (foreign.length > 0)
    throw new Error(
      `Other custom resources use the CRDs: ${formatNames(foreign.map(({ summary }) => formatResourceKey(summary)))}. The command therefore kept:\n${formatObjects(remaining)}To delete these objects, delete those custom resources and run the command again.`,
    );
  await deleteObjects(client, remaining.toReversed(), flags);
  console.log('The quickstart is removed.');
  return 0;
}

/** The labels remain if the trial becomes a permanent cloud, whose operator may be uninstalled only temporarily. */
async function findPermanentUse(
  client: KubeClient,
  { namespace, nodeName, objects }: Installation,
): Promise<string | undefined> {
  const installer = findOtherInstaller(objects);
  if (installer !== undefined) return `The CRDs were also installed with ${installer}`;
  if (nodeName !== undefined) {
    const entries = await listCustomResources(client, kinds, undefined);
    const other = entries.find(({ summary }) => summary.namespace !== namespace);
    if (other !== undefined) return `The operator also manages ${formatResourceKey(other.summary)}`;
    const { items } = await client.list(Builtin.Node);
    const node = items.find((item) => item.metadata.name !== nodeName && listRoleLabels(item, namespace).length > 0);
    return node && `The cloud also uses the node ${node.metadata.name}`;
  }
  for (const { cr } of await listCustomResources(client, kinds, namespace)) {
    const { spec }: StoredResource<{ virtType: string }> = cr;
    if (cr.kind === 'Nova' && spec?.virtType !== 'fake') return `Nova/${cr.metadata.name} uses real compute nodes`;
  }
  return undefined;
}

/** Deletes the objects and waits until they no longer exist. Calls `unblock` while it waits. */
async function deleteObjects(
  client: KubeClient,
  objects: readonly InstallationObject[],
  flags: CommonFlags,
  unblock?: () => Promise<void>,
): Promise<void> {
  process.stdout.write(`\nDeleting:\n${formatObjects(objects)}`);
  for (const { type, desired, live } of objects)
    if (live?.uid !== undefined && live.deletionTimestamp === undefined)
      await ignoreApiError(
        client.delete(type, refOf(desired), {
          preconditions: { uid: live.uid },
          propagationPolicy: type === Builtin.Deployment ? 'Foreground' : 'Background',
        }),
        'NotFound',
      );
  for (const object of objects)
    await waitUntil(
      `${nameOf(object)} is deleted. For the cause, run 'kubectl describe ${nameOf(object)}'`,
      flags,
      async () => {
        if ((await readMetadata(client, object.type, object.desired))?.uid !== object.live?.uid) return true;
        await unblock?.();
        return false;
      },
    );
}

/** The operator's cleanup is unnecessary, because the databases and volumes are deleted with the namespace. */
async function removeFinalizers(client: KubeClient, namespace: string): Promise<void> {
  const { finalizer } = openStackOperator;
  for (const { kind, cr } of await listCustomResources(client, kinds, namespace)) {
    const { finalizers = [], resourceVersion } = cr.metadata;
    if (!finalizers.includes(finalizer)) continue;
    const metadata = { resourceVersion, finalizers: finalizers.filter((name) => name !== finalizer) };
    await ignoreApiError(client.mergePatch(kind.type, refOf(cr), { metadata }), 'NotFound', 'Conflict');
  }
}

async function reportRetainedVolumes(client: KubeClient, namespace: string): Promise<void> {
  for (const { metadata, spec } of (await client.list(PersistentVolume)).items)
    if (spec?.claimRef?.namespace === namespace && spec.persistentVolumeReclaimPolicy === 'Retain')
      console.log(`PersistentVolume/${metadata.name} keeps its data, because its reclaim policy is Retain.`);
}
