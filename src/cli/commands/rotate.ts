import type { KubeClient } from '../../kube/client.ts';
import { refOf } from '../../kube/object.ts';
import { Annotation } from '../../machines/engine/annotations.ts';
import { rotatesOf } from '../../machines/engine/asked.ts';
import { Misuse } from '../../misuse.ts';
import type { Cli } from '../cli.ts';
import { pick, type Entry } from '../cloud.ts';

/** `rotate keystone/keystone db-password`: another password, once. */
export async function rotate(
  all: readonly Entry[],
  words: readonly string[],
  cli: Cli,
  client: KubeClient,
  isForced: boolean,
): Promise<number> {
  const what = words.at(-1) ?? '';
  const isNamed = words.length > 1 && all.some(({ kind }) => rotatesOf(kind).includes(what));
  const { kind, cr, summary } = pick(cli.kinds, all, isNamed ? words.slice(0, -1) : words.slice(0, 1));
  const known = rotatesOf(kind);
  if (!known.includes(what)) throw new Misuse(`say what of ${summary.kind}/${summary.name}: ${choice(known, all)}`);
  const pending = storedStatus(cr)?.conditions.find(({ type }) => type === ROTATION_PENDING);
  // The annotation holds one request, so a second request would discard the first.
  if (pending !== undefined && cr.metadata.annotations?.[Annotation.rotate]?.startsWith(`${what}=`) === false)
    throw new Misuse(
      `${summary.kind}/${summary.name} has a pending rotation. Wait for it, or remove the annotation ${Annotation.rotate} to cancel it. Currently, ${pending.message}`,
    );
  const asked = `${what}=${new Date(cli.clock.now()).toISOString()}${isForced ? FORCE_SUFFIX : ''}`;
  await client.mergePatch(kind.type, refOf(cr), { metadata: { annotations: { [Annotation.rotate]: asked } } });
  cli.print(
    `${summary.kind}/${summary.name} gets another ${what}: kubectl openstack status -w tells when it is done\n`,
  );
  return 0;
}

function choice(known: readonly string[], all: readonly Entry[]): string {
  if (known.length > 0) return known.join(', ');
  const others = all.filter(({ kind }) => rotatesOf(kind).length > 0);
  return `it has none itself; ${others.map(({ kind, summary }) => `${summary.kind.toLowerCase()}/${summary.name} has ${rotatesOf(kind).join(', ')}`).join('; ')}`;
}
