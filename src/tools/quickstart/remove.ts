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
  fieldManager,
  formatObjects,
  isCrd,
  isOwned,
  nameOf,
  readInstallation,
  readMetadata,
  requireNoOperator,
  waitUntil,
  type CommonFlags,
  type InstallationObject,
} from './installation.ts';

/** Deletes the objects that the quickstart created, without an operator. It can be interrupted and run again. */
export async function removeInstallation(client: KubeClient, flags: CommonFlags): Promise<number> {
  const { namespace, objects } = await readInstallation(client);
  const owned = objects.filter(isOwned);
  if (owned.length === 0) {
    console.log('The cluster has no objects that the quickstart created.');
    return 0;
  }
  const guide = projectFile('docs/installation/uninstall.md');
  await requireNoOperator(client, guide);
  const evidence = await findPermanentUse(client, namespace, objects);
  if (evidence !== undefined)
    throw new Error(`${evidence}. The cloud may be in use, so this command made no changes. Follow ${guide} instead.`);
  console.log(`This command deletes:\n${formatObjects(owned)}`);
  console.log("Warning: The namespaces are deleted with the cloud's data and all objects that you added to them.");
  await requireConfirmation({ prompt }, flags.yes, `Delete these objects in the context ${flags.context}?`);
  // An operator may have started while the prompt was open.
  await requireNoOperator(client, guide);

  const cloud = owned.find(({ type, live }) => type === Builtin.Namespace && live?.name === namespace);
  if (cloud !== undefined) {
    await deleteObjects(client, [cloud], flags, () => removeFinalizers(client, namespace));
    await reportRetainedVolumes(client, namespace);
  }
  // Deleting a CRD would delete its custom resources in all namespaces.
  const foreign = await listCustomResources(client, kinds, undefined);
  const remaining = owned.filter((object) => object !== cloud);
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
  namespace: string,
  objects: readonly InstallationObject[],
): Promise<string | undefined> {
  const installer = objects
    .filter(isCrd)
    .flatMap(({ live }) => live?.managedFields ?? [])
    .find(
      ({ manager, fieldsV1 = {} }) =>
        manager !== fieldManager && /"f:spec"|last-applied-configuration/.test(JSON.stringify(fieldsV1)),
    );
  if (installer !== undefined) return `The CRDs were also installed with ${installer.manager}`;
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
      await ignoreApiError(client.delete(type, refOf(desired), { preconditions: { uid: live.uid } }), 'NotFound');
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
