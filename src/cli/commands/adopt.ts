import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import { refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { plain } from '../../kube/plain.ts';
import { Annotation } from '../../machines/engine/annotations.ts';
import { storedStatus } from '../../machines/engine/status/stored.ts';
import type { Cli } from '../cli.ts';
import type { Entry } from '../cloud.ts';
import { childTypes, listOurs, ownerOf } from '../held.ts';
import { span, table } from '../text.ts';

/**
 * Shows the objects that a resource cannot have because nothing proves them its own, and has them taken over if a person
 * says so: by their uids, so that nothing that comes later under their names is, and with a word on each of them, for which
 * that person needs the right to change it. Resolves to the exit code.
 */
export async function adopt(entry: Entry, cli: Cli, client: KubeClient, isSure: boolean): Promise<number> {
  const { kind, name } = entry.summary;
  const found = await inTheWay(entry, cli, client);
  if (found.length === 0) {
    cli.print(plain(`nothing is in the way of ${kind}/${name}\n`));
    return 0;
  }
  cli.print(foundText(found, cli.clock.now()));
  const free = found.filter((object) => controllerOf(object) === undefined);
  if (free.length === 0) {
    cli.print('what belongs to another cannot be adopted: delete or rename it, or give this resource another name\n');
    return 1;
  }
  const question = `let ${kind}/${name} take over ${free.map(label).join(', ')}, with what is in it?`;
  if (!isSure && !(await cli.ask(plain(question)))) {
    cli.complain('nothing was adopted; --yes says that it is to be done\n');
    return 1;
  }
  for (const object of free) {
    const type = typesOf(cli).find((candidate) => candidate.kind === object.kind);
    const metadata = { uid: object.metadata.uid, annotations: { [Annotation.handOverTo]: `${kind}/${name}` } };
    if (type !== undefined) await client.mergePatch(type, refOf(object), { metadata });
  }
  const value = free.map((object) => `${label(object)}=${object.metadata.uid ?? ''}`).join(',');
  await client.mergePatch(entry.kind.type, refOf(entry.cr), {
    metadata: { annotations: { [Annotation.adopt]: value } },
  });
  cli.print(plain(`${kind}/${name} takes over ${free.map(label).join(', ')}\n`));
  return 0;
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
    const says = mark === undefined ? 'nobody, it says' : `${mark}, it says`;
    return [
      `  ${label(object)}`,
      uid,
      creationTimestamp === undefined ? '' : span(now - Date.parse(creationTimestamp)),
      owner === undefined ? `${says}; nothing proves it` : `${owner}, which controls it`,
    ];
  });
  return table([['  IN THE WAY', 'UID', 'AGE', 'OF'], ...rows]);
}

function label({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.name}`;
}
