import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import { refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { plain } from '../../kube/plain.ts';
import { Annotation } from '../../machines/engine/annotations.ts';
import { storedStatus } from '../../machines/engine/status/stored.ts';
import type { Cli } from '../cli.ts';
import type { Entry } from '../cloud.ts';
import { CommandError, confirm, ExitCode, yesOption, type CommandContext, type CommandDefinition } from '../command.ts';
import { loadResource, resourceArgument } from '../resources.ts';
import { childTypes, listOurs, ownerOf } from '../held.ts';
import { span, table } from '../text.ts';

export const adoptCommand: CommandDefinition<{ yes: boolean }> = {
  name: 'adopt',
  summary: 'Let a custom resource adopt existing Secrets, volumes and other objects',
  description:
    'Resolve a NameConflict. This conflict occurs when a Kubernetes object, such as a Secret, already exists under a name that the operator needs, and the operator cannot verify that it created the object. The command lists the conflicting objects and lets the custom resource adopt them with their data. Objects that are created later are not adopted.\n\n' +
    'Requires permission to list and patch the custom resources and the objects to adopt.',
  arguments: [resourceArgument],
  options: [yesOption],
  examples: { 'Adopt a restored Secret and volume': 'adopt -n openstack mariadb/cloud-mariadb' },
  run: async (context, { yes }) => adopt((await loadResource(context, 'text')).entry, context, yes),
};

async function adopt(entry: Entry, { cli, client }: CommandContext, isConfirmed: boolean): Promise<number> {
  const { kind, name } = entry.summary;
  const found = await inTheWay(entry, cli, client);
  if (found.length === 0) {
    cli.print(plain(`${kind}/${name} has no name conflicts. There is nothing to adopt.\n`));
    return ExitCode.success;
  }
  cli.print(foundText(found, cli.clock.now()));
  const free = found.filter((object) => controllerOf(object) === undefined);
  if (free.length === 0) {
    const message = `The listed objects cannot be adopted, because another controller owns them. Delete the objects, or recreate ${kind}/${name} with a different name.`;
    throw new CommandError(message, ExitCode.incomplete);
  }
  await confirm(cli, isConfirmed, plain(`Let ${kind}/${name} adopt ${free.map(label).join(', ')} with their data?`));
  for (const object of free) {
    const type = typesOf(cli).find((candidate) => candidate.kind === object.kind);
    const metadata = { uid: object.metadata.uid, annotations: { [Annotation.allowAdoptionBy]: `${kind}/${name}` } };
    if (type !== undefined) await client.mergePatch(type, refOf(object), { metadata });
  }
  const value = free.map((object) => `${label(object)}=${object.metadata.uid ?? ''}`).join(',');
  await client.mergePatch(entry.kind.type, refOf(entry.cr), {
    metadata: { annotations: { [Annotation.adopt]: value } },
  });
  cli.print(plain(`Requested that ${kind}/${name} adopt ${free.map(label).join(', ')}.\n`));
  return ExitCode.success;
}

/** Those that its status names, and those that say they are its own and bear no proof, or one of the same lost key. */
async function inTheWay(entry: Entry, cli: Cli, client: KubeClient): Promise<KubeObject[]> {
  const { namespace, kind, name } = entry.summary;
  const { conditions = [], cause } = storedStatus(entry.cr) ?? {};
  // Only a resource that is in trouble: what lacks a proof on others gets it by itself.
  if (!conditions.some(({ reason }) => reason === 'NameConflict')) return [];
  const told = new Set(cause?.reason === 'NameConflict' ? [`${cause.kind}/${cause.name}`] : []);
  const live = await Promise.all([...told].map((ref) => read(client, typesOf(cli), namespace, ref)));
  const stuck = live.flatMap((object) => object ?? []);
  const lostKeys = new Set(stuck.flatMap((object) => keyOf(object) ?? []));
  const marked = (await Promise.all(childTypes.map((type) => listOurs(client, type, namespace)))).flat();
  const like = marked.filter(
    (object) =>
      ownerOf(object) === `${kind}/${name}` &&
      controllerOf(object) === undefined &&
      !told.has(label(object)) &&
      (keyOf(object) === undefined || lostKeys.has(keyOf(object) ?? '')),
  );
  return [...stuck, ...like];
}

function typesOf({ kinds }: Cli): readonly ResourceType[] {
  return kinds.flatMap((kind) => [kind, ...kind.children]).map(({ type }) => type);
}

async function read(
  client: KubeClient,
  types: readonly ResourceType[],
  namespace: string,
  ref: string,
): Promise<KubeObject | undefined> {
  const [kind = '', name = ''] = ref.split('/');
  const type = types.find((candidate) => candidate.kind === kind);
  if (type === undefined) return undefined;
  try {
    const { metadata } = await client.get(type, { namespace, name });
    return { apiVersion: '', kind, metadata };
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}

/** Which operator's key made the proof that it bears. */
function keyOf({ metadata }: KubeObject): string | undefined {
  return metadata.annotations?.[Annotation.proof]?.split(':')[0];
}

function controllerOf({ metadata }: KubeObject): string | undefined {
  const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
  return owner === undefined ? undefined : `${owner.kind}/${owner.name}`;
}

function foundText(found: readonly KubeObject[], now: number): string {
  const rows = found.map((object) => {
    const { uid = '', creationTimestamp } = object.metadata;
    const owner = controllerOf(object);
    const mark = ownerOf(object);
    const unverified = mark === undefined ? 'none' : `${mark} (no valid signature)`;
    return [
      `  ${label(object)}`,
      uid,
      creationTimestamp === undefined ? '' : span(now - Date.parse(creationTimestamp)),
      owner === undefined ? unverified : `${owner} (controller)`,
    ];
  });
  return table([['  CONFLICTING OBJECT', 'UID', 'AGE', 'OWNER'], ...rows]);
}

function label({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.name}`;
}
