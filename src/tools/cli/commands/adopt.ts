import type { KubeClient } from '../../../kube/client.ts';
import { ignoreApiError } from '../../../kube/errors.ts';
import { refOf, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../kube/sanitize.ts';
import { readStoredStatus } from '../../../machines/engine/status/stored-status.ts';
import type { CliEnvironment } from '../environment.ts';
import type { ResourceEntry } from '../resource-entries.ts';
import {
  CommandError,
  requireConfirmation,
  ExitCode,
  yesOption,
  type CommandContext,
  type CommandDefinition,
} from '../command.ts';
import { loadResource, resourceArgument } from '../resources.ts';
import { managedObjectTypes, listManagedObjects, getAnnotatedOwner, kindAndName } from '../retained.ts';
import { formatDuration, formatTable } from '../format.ts';
import { Annotation } from '../../../machines/openstack/operator.ts';
import { getControllerRef } from '../../../machines/engine/ownership.ts';

export const adoptCommand: CommandDefinition<{ yes: boolean }> = {
  name: 'adopt',
  summary: 'Let a custom resource adopt existing Secrets, volumes and other objects',
  description:
    'Let a custom resource adopt existing Kubernetes objects, such as restored Secrets, with their data. Use this command if the custom resource reports NameConflict. That reason means that an object has a name that the operator needs, but the operator cannot verify that it created the object. The command lists the conflicting objects and adopts only the listed ones.\n\n' +
    'Requires permission to list and patch the custom resources and the objects to adopt.',
  arguments: [resourceArgument],
  options: [yesOption],
  examples: {
    'Let a MariaDB resource use a Secret and a volume that you restored from a backup':
      'adopt -n openstack mariadb/cloud-mariadb',
  },
  run: async (context, { yes }) => adopt((await loadResource(context, 'text')).entry, context, yes),
};

async function adopt(entry: ResourceEntry, { cli, client }: CommandContext, isConfirmed: boolean): Promise<number> {
  const { kind, name } = entry.summary;
  const conflicts = await findConflictingObjects(entry, cli, client);
  if (conflicts.length === 0) {
    cli.print(
      sanitizeForTerminal(
        `There is nothing to adopt. ${kind}/${name} has no name conflict with an existing Kubernetes object.\n`,
      ),
    );
    return ExitCode.success;
  }
  cli.print(formatConflictTable(conflicts, cli.clock.now()));
  const adoptable = conflicts.filter((object) => getControllerName(object) === undefined);
  if (adoptable.length === 0) {
    const message = `${kind}/${name} cannot adopt the listed objects, because another controller owns them. To resolve the name conflict, delete those objects, or recreate ${kind}/${name} with a different name.`;
    throw new CommandError(message, ExitCode.incomplete);
  }
  await requireConfirmation(
    cli,
    isConfirmed,
    sanitizeForTerminal(`Let ${kind}/${name} adopt ${adoptable.map(kindAndName).join(', ')} with their data?`),
  );
  for (const object of adoptable) {
    const type = listKnownTypes(cli).find((candidate) => candidate.kind === object.kind);
    const metadata = { uid: object.metadata.uid, annotations: { [Annotation.allowAdoptionBy]: `${kind}/${name}` } };
    if (type !== undefined) await client.mergePatch(type, refOf(object), { metadata });
  }
  const value = adoptable.map((object) => `${kindAndName(object)}=${object.metadata.uid ?? ''}`).join(',');
  await client.mergePatch(entry.kind.type, refOf(entry.cr), {
    metadata: { annotations: { [Annotation.adopt]: value } },
  });
  cli.print(sanitizeForTerminal(`Requested that ${kind}/${name} adopt ${adoptable.map(kindAndName).join(', ')}.\n`));
  return ExitCode.success;
}

/**
 * Returns the objects that a custom resource needs to adopt. The resource's status reports one of them as a name
 * conflict. Any further object must name the resource in its owner annotation. It must also be unsigned, or signed with
 * the same key as the reported object.
 */
async function findConflictingObjects(
  entry: ResourceEntry,
  cli: CliEnvironment,
  client: KubeClient,
): Promise<KubeObject[]> {
  const { namespace, kind, name } = entry.summary;
  const { conditions = [], cause } = readStoredStatus(entry.cr) ?? {};
  // Only a resource that reports a NameConflict needs manual adoption. In all other cases, the operator adds missing
  // ownership signatures itself.
  if (!conditions.some(({ reason }) => reason === 'NameConflict')) return [];
  const reported: KubeObject[] = [];
  const type = listKnownTypes(cli).find((candidate) => candidate.kind === cause?.kind);
  if (cause?.reason === 'NameConflict' && type !== undefined) {
    const live = await ignoreApiError(client.get(type, { namespace, name: cause.name }), 'NotFound');
    if (live !== undefined) reported.push({ apiVersion: '', kind: type.kind, metadata: live.metadata });
  }
  const unknownKeyIds = new Set(reported.flatMap((object) => getSigningKeyId(object) ?? []));
  const managedObjects = (
    await Promise.all(managedObjectTypes.map((type) => listManagedObjects(client, type, namespace)))
  ).flat();
  const related = managedObjects.filter(
    (object) =>
      getAnnotatedOwner(object) === `${kind}/${name}` &&
      getControllerName(object) === undefined &&
      !reported.map(kindAndName).includes(kindAndName(object)) &&
      (getSigningKeyId(object) === undefined || unknownKeyIds.has(getSigningKeyId(object) ?? '')),
  );
  return [...reported, ...related];
}

function listKnownTypes({ kinds }: CliEnvironment): readonly ResourceType[] {
  return kinds.flatMap((kind) => [kind, ...kind.managedResources]).map(({ type }) => type);
}

/** Returns the ID of the key that created the object's ownership signature. */
function getSigningKeyId({ metadata }: KubeObject): string | undefined {
  return metadata.annotations?.[Annotation.signature]?.split(':')[0];
}

function getControllerName(object: KubeObject): string | undefined {
  const owner = getControllerRef(object);
  return owner && `${owner.kind}/${owner.name}`;
}

function formatConflictTable(conflicts: readonly KubeObject[], now: number): string {
  const rows = conflicts.map((object) => {
    const { uid = '', creationTimestamp } = object.metadata;
    const owner = getControllerName(object);
    const annotatedOwner = getAnnotatedOwner(object);
    const unverified = annotatedOwner === undefined ? 'none' : `${annotatedOwner} (no valid signature)`;
    return [
      `  ${kindAndName(object)}`,
      uid,
      creationTimestamp === undefined ? '' : formatDuration(now - Date.parse(creationTimestamp)),
      owner === undefined ? unverified : `${owner} (controller)`,
    ];
  });
  return formatTable([['  CONFLICTING OBJECT', 'UID', 'AGE', 'OWNER'], ...rows]);
}
