import type { KubeClient } from '../kube/client.ts';
import { isApiError } from '../kube/errors.ts';
import type { KubeObject } from '../kube/object.ts';
import type { Kind } from '../machines/engine/kind.ts';
import { Misuse } from '../misuse.ts';
import { sorted, summaryOf, type Summary } from '../web/instances.ts';
import { isMadeBy } from '../web/made.ts';
import type { Cli } from './cli.ts';
import { pageByPage } from './held.ts';

/** A resource as it was read, with its line. */
export interface Entry {
  readonly kind: Kind;
  readonly cr: KubeObject;
  readonly summary: Summary;
}

/** What a verb that is about one cloud is given. */
export interface CloudVerb {
  readonly cli: Cli;
  readonly client: KubeClient;
  /** All resources of the namespace. */
  readonly all: readonly Entry[];
  readonly words: readonly string[];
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

/** The one that `keystone/main`, `Keystone main`, `keystones/main` or `ks/main` names, or `main` alone. */
export function pick(kinds: readonly Kind[], entries: readonly Entry[], words: readonly string[]): Entry {
  const [wanted = '', name = ''] = words.length === 1 ? (words[0] ?? '').split('/') : words;
  if (wanted === '' || words.length > 2) throw new Misuse('say which resource: KIND/NAME, such as keystone/keystone');
  if (name === '' && !isKind(kinds, wanted)) {
    const called = entries.filter(({ summary }) => summary.name === wanted);
    if (called.length === 1 && called[0] !== undefined) return called[0];
    const labels = (some: readonly Entry[]): string =>
      some.map(({ summary }) => `${summary.kind.toLowerCase()}/${summary.name}`).join(', ');
    if (called.length > 1) throw new Misuse(`say which '${wanted}': ${labels(called)}`);
    throw new Misuse(`there is no '${wanted}' here; there is ${labels(entries)} (another namespace? -n NAMESPACE)`);
  }
  const kind = kindNamed(kinds, wanted);
  const ofKind = entries.filter((candidate) => candidate.kind === kind);
  const entry =
    ofKind.find(({ summary }) => summary.name === name) ?? (name === '' && ofKind.length === 1 ? ofKind[0] : undefined);
  if (entry !== undefined) return entry;
  if (name === '')
    throw new Misuse(
      `say which ${kind.declaration.kind}: ${ofKind.length === 0 ? 'there is none here' : ofKind.map(({ summary }) => summary.name).join(', ')} (another namespace? -n NAMESPACE)`,
    );
  const others = ofKind.map(({ summary }) => summary.name);
  throw new Misuse(
    `there is no ${kind.declaration.kind} '${name}' here${others.length === 0 ? '' : `; there is ${others.join(', ')}`} (another namespace? -n NAMESPACE)`,
  );
}

/**
 * The one of a kind behind what is named: itself, or what a control plane of that name has made; the only one where nothing
 * is named. `lack` ends the message about what has none.
 */
export function pickBehind(
  { cli: { kinds }, all, words }: Pick<CloudVerb, 'cli' | 'all' | 'words'>,
  kind: string,
  lack: string,
): Entry {
  const some = all.filter(({ summary }) => summary.kind === kind);
  const named = some.find(({ summary }) => words.length === 1 && summary.name === words[0]);
  const entry = named ?? pick(kinds, all, words.length === 0 ? [kind] : words);
  const found = some.find((one) => one === entry || isMadeBy(one.cr, entry.cr));
  if (found !== undefined) return found;
  throw new Misuse(`${entry.summary.kind}/${entry.summary.name} ${lack}`);
}

/** The one that `Keystone`, `keystone` or `keystones` names. */
export function kindNamed(kinds: readonly Kind[], wanted: string): Kind {
  const found = kinds.find((kind) => isKind([kind], wanted));
  if (found !== undefined) return found;
  const known = kinds.map(({ declaration }) => declaration.kind.toLowerCase()).join(', ');
  throw new Misuse(`there is no kind '${wanted}'; there are ${known}`);
}

function isKind(kinds: readonly Kind[], wanted: string): boolean {
  return kinds.some(({ declaration: { kind, plural, shortNames = [] } }) =>
    [kind.toLowerCase(), plural, ...shortNames].includes(wanted.toLowerCase()),
  );
}
