import type { KubeClient } from '../kube/client.ts';
import { isApiError } from '../kube/errors.ts';
import type { KubeObject } from '../kube/object.ts';
import type { Kind } from '../machines/engine/kind.ts';
import { Misuse } from '../misuse.ts';
import { sorted, summaryOf, type Summary } from '../web/instances.ts';
import { isMadeBy } from '../web/made.ts';
import type { CommandContext } from './command.ts';
import { pageByPage } from './held.ts';

/** A resource as it was read, with its line. */
export interface Entry {
  readonly kind: Kind;
  readonly cr: KubeObject;
  readonly summary: Summary;
}

/** All resources that may be read; a kind whose CRD is not there has none. With the time, old statuses are doubted. */
export async function readCloud(
  client: KubeClient,
  kinds: readonly Kind[],
  namespace: string | undefined,
  now?: number,
): Promise<Entry[]> {
  const lists = await Promise.all(kinds.map((kind) => readKind(client, kind, namespace, now)));
  const entries = lists.flat();
  const byKey = new Map(entries.map((entry) => [entry.summary, entry]));
  return sorted(
    kinds,
    entries.map(({ summary }) => summary),
  ).flatMap((summary) => byKey.get(summary) ?? []);
}

async function readKind(
  client: KubeClient,
  kind: Kind,
  namespace: string | undefined,
  now: number | undefined,
): Promise<Entry[]> {
  try {
    const selection = { limit: 500, ...(namespace === undefined ? {} : { namespace }) };
    const crs = await Array.fromAsync(pageByPage(client, kind.type, selection));
    return crs.map((cr) => ({ kind, cr, summary: summaryOf(kind, cr, now) }));
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
    return [];
  }
}

/**
 * Returns the resource that `keystone/main`, `Keystone main`, `keystones/main`, `ks/main` or `main` names.
 *
 * @throws Misuse if the words name no resource or more than one.
 */
export function pick(kinds: readonly Kind[], entries: readonly Entry[], words: readonly string[]): Entry {
  const [wanted = '', name = ''] = words.length === 1 ? (words[0] ?? '').split('/') : words;
  if (wanted === '' || words.length > 2)
    throw new Misuse('Specify one custom resource as KIND/NAME, such as keystone/cloud-keystone.');
  const isNameOnly = name === '' && !isKind(kinds, wanted);
  const kind = isNameOnly ? undefined : kindNamed(kinds, wanted);
  const candidates = entries.filter((entry) => kind === undefined || entry.kind === kind);
  const wantedName = isNameOnly ? wanted : name;
  const matches = candidates.filter(({ summary }) => wantedName === '' || summary.name === wantedName);
  if (matches.length === 1 && matches[0] !== undefined) return matches[0];

  const list = (some: readonly Entry[]): string =>
    some.map(({ summary }) => `${summary.kind.toLowerCase()}/${summary.name}`).join(', ');
  if (new Set(matches.map(({ summary }) => summary.namespace)).size > 1)
    throw new Misuse(
      `'${words.join(' ')}' matches custom resources in several namespaces. Select a namespace with -n NAMESPACE.`,
    );
  if (matches.length > 1)
    throw new Misuse(`'${wanted}' matches several custom resources. Specify one of: ${list(matches)}.`);
  const subject = `${kind?.declaration.kind ?? 'resource'}${wantedName === '' ? '' : ` named '${wantedName}'`}`;
  const existing = candidates.length === 0 ? '' : ` Found: ${list(candidates)}.`;
  throw new Misuse(`This namespace has no ${subject}.${existing} To select another namespace, use -n NAMESPACE.`);
}

/**
 * Returns the resource of the given kind that the arguments name, directly or through its control plane. Without arguments,
 * returns the only resource of that kind.
 *
 * @throws Misuse if there is no such resource, or more than one.
 */
export function pickBehind({ cli: { kinds }, args }: CommandContext, all: readonly Entry[], kind: string): Entry {
  const some = all.filter(({ summary }) => summary.kind === kind);
  const named = some.find(({ summary }) => args.length === 1 && summary.name === args[0]);
  const entry = named ?? pick(kinds, all, args.length === 0 ? [kind] : args);
  const found = some.find((one) => one === entry || isMadeBy(one.cr, entry.cr));
  if (found !== undefined) return found;
  throw new Misuse(
    `This command cannot be used with ${entry.summary.kind}/${entry.summary.name}. Specify a ${kind} resource, or an OpenStackControlPlane that has already created its ${kind} resource.`,
  );
}

/** Returns the kind that `Keystone`, `keystone` or `keystones` names. Throws `Misuse` for an unknown kind. */
export function kindNamed(kinds: readonly Kind[], wanted: string): Kind {
  const found = kinds.find((kind) => isKind([kind], wanted));
  if (found !== undefined) return found;
  const known = kinds.map(({ declaration }) => declaration.kind.toLowerCase()).join(', ');
  throw new Misuse(`Unknown kind '${wanted}'. Valid kinds are: ${known}.`);
}

function isKind(kinds: readonly Kind[], wanted: string): boolean {
  return kinds.some(({ declaration: { kind, plural, shortNames = [] } }) =>
    [kind.toLowerCase(), plural, ...shortNames].includes(wanted.toLowerCase()),
  );
}
