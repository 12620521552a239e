/**
 * What is known to have happened and may never be forgotten: the keys of Jobs that succeeded, the identity of the
 * database, digests of generated data. It lies in the status *and* in an annotation of a durable object, so that a lost
 * status runs nothing twice. Digests only, never data.
 */
export interface Ledger {
  /** UID of the custom resource that wrote it last: another one means its data was taken over. */
  readonly owner?: string;
  /** Child → the key its Job succeeded with. */
  readonly jobs: Readonly<Record<string, Key>>;
  /** Child → the image with which its workload was once complete. */
  readonly completed: Readonly<Record<string, string>>;
  /** `<secret>/<key>` → digest of what was generated. */
  readonly digests: Readonly<Record<string, string>>;
  /** Identity of the data: the UID of MariaDB's volume claim. */
  readonly dataID?: string;
  readonly release?: string;
  /** Child → the UID of its volume claim. */
  readonly volumes: Readonly<Record<string, string>>;
  /** Child → what its Job said as it ended well, or which version of a server has written on which volume. */
  readonly jobOutputs: Readonly<Record<string, string>>;
  /** Annotation → the nonce that was acted on. */
  readonly handledRequests: Readonly<Record<string, string>>;
}

/** What a Job's run stands for: its terms by name. A term that changes means that it has to run again. */
export type Key = Readonly<Record<string, string>>;

export const emptyLedger: Ledger = {
  jobs: {},
  completed: {},
  digests: {},
  volumes: {},
  jobOutputs: {},
  handledRequests: {},
};

/** Later knowledge wins, entry by entry; an entry `undefined` is taken out. */
export function learn(ledger: Ledger, ...lessons: readonly Lesson[]): Ledger {
  const next = { ...ledger };
  for (const lesson of lessons) {
    if (lesson.owner !== undefined) next.owner = lesson.owner;
    if (lesson.dataID !== undefined) next.dataID = lesson.dataID;
    if (lesson.release !== undefined) next.release = lesson.release;
    next.jobs = merge(next.jobs, lesson.jobs);
    next.completed = merge(next.completed, lesson.completed);
    next.digests = merge(next.digests, lesson.digests);
    next.volumes = merge(next.volumes, lesson.volumes);
    next.jobOutputs = merge(next.jobOutputs, lesson.jobOutputs);
    next.handledRequests = merge(next.handledRequests, lesson.handledRequests);
  }
  return next;
}

/** News for the ledger. */
export interface Lesson {
  readonly owner?: string | undefined;
  readonly dataID?: string | undefined;
  readonly release?: string | undefined;
  readonly jobs?: Readonly<Record<string, Key | undefined>>;
  readonly completed?: Readonly<Record<string, string | undefined>>;
  readonly digests?: Readonly<Record<string, string | undefined>>;
  readonly volumes?: Readonly<Record<string, string | undefined>>;
  readonly jobOutputs?: Readonly<Record<string, string | undefined>>;
  readonly handledRequests?: Readonly<Record<string, string | undefined>>;
}

function merge<V>(
  known: Readonly<Record<string, V>>,
  news: Readonly<Record<string, V | undefined>> | undefined,
): Readonly<Record<string, V>> {
  if (news === undefined || Object.keys(news).every((name) => news[name] === known[name])) return known;
  const entries = Object.entries({ ...known, ...news }).filter((entry): entry is [string, V] => entry[1] !== undefined);
  return Object.fromEntries(entries);
}

/**
 * What a record may say that nothing proves, and that a person vouches for with the Secret it lies on: which Jobs ran, of
 * which release, on which volumes, so that nothing runs twice. Not which images ran: those go on though nobody allows them.
 */
export function unprovenRecord(durable: string | undefined): string | undefined {
  return durable === undefined ? undefined : ledgerText({ ...parseLedger(parseJson(durable)), completed: {} });
}

/**
 * The ledger of a resource from its two places. The durable one is written first, so it wins; what is not worth a
 * request of its own travels there with the next write only, so the status may know more of that. Text that cannot be
 * read counts as nothing known.
 */
export function readLedger(durable: string | undefined, stored: unknown): Ledger {
  const fromStatus = parseLedger(stored);
  const fromObject = parseLedger(parseJson(durable));
  return learn(emptyLedger, fromStatus, {
    ...fromObject,
    owner: fromStatus.owner ?? fromObject.owner,
    completed: { ...fromObject.completed, ...fromStatus.completed },
    digests: { ...fromObject.digests, ...fromStatus.digests },
  });
}

/** Stable text: equal ledgers give equal text. With `prove` it bears a proof of what it says. */
export function ledgerText(ledger: Ledger, prove?: (text: string) => string): string {
  const text = JSON.stringify(sorted(ledger));
  return prove === undefined ? text : JSON.stringify(sorted({ ...ledger, proof: prove(text) }));
}

/** Whether it bears the right proof of all that it says. */
export function isProven(durable: string | undefined, prove: (text: string) => string): boolean {
  const value = parseJson(durable);
  if (!isObject(value) || typeof value['proof'] !== 'string') return false;
  const { proof, ...rest } = value;
  return proof === prove(JSON.stringify(sorted(rest)));
}

/** A term of a key on record: another run was begun after the one that succeeded, so that it is not known what is true now. */
const overtaken = 'overtaken';

/** The key on record is true no more, whatever is wanted: only another run makes one true again. */
export function overtake(key: Key): Key {
  return isOvertaken(key) ? key : { ...key, [overtaken]: 'yes' };
}

/**
 * The same, because what the Job worked on is there no more. `job`: the UID of the one that is still there, whose success
 * says nothing.
 */
export function outlive(key: Key, job = 'data'): Key {
  return { ...key, [overtaken]: job };
}

export function isOutlived(key: Key, job?: string): boolean {
  const by = key[overtaken];
  return by !== undefined && by !== 'yes' && (job === undefined || by === job);
}

export function isOvertaken(key: Key): boolean {
  return key[overtaken] !== undefined;
}

/** The key without that. */
export function bareKey({ [overtaken]: _, ...key }: Key): Key {
  return key;
}

/** Whether the ledger says all of that already. */
export function hasLearned(ledger: Ledger, lesson: Lesson): boolean {
  return ledgerText(learn(ledger, lesson)) === ledgerText(ledger);
}

/** Whether the durable copy has to be written: what costs nothing when it is lost is not worth a request. */
export function isWorthKeeping(ledger: Ledger, durable: string | undefined): boolean {
  const kept = parseLedger(parseJson(durable));
  return ledgerText(essential(ledger)) !== ledgerText(essential(kept));
}

function essential({ owner: _, ...ledger }: Ledger): Ledger {
  return { ...ledger, completed: {}, digests: {} };
}

/**
 * Returns the names of the terms that differ between two keys. Digests made with different digest keys cannot be compared
 * and count as equal. For those terms, `known` is compared instead: the checkpoint's copy of `before`, which may have newer digests.
 */
export function changedTerms(before: Key, after: Key, known: Key = before): readonly string[] {
  const names = [...new Set([...Object.keys(before), ...Object.keys(after)])].sort();
  return names.filter(
    (name) =>
      before[name] !== after[name] &&
      !(isSameTerm(before[name], after[name]) && isSameTerm(known[name] ?? before[name], after[name])),
  );
}

const digestPattern = /^[0-9a-f]{8}:[0-9a-f]{32}$/;

export function isSameTerm(a: string | undefined, b: string | undefined): boolean {
  if (a === b) return true;
  if (a === undefined || b === undefined) return false;
  return digestPattern.test(a) && digestPattern.test(b) && a.slice(0, 8) !== b.slice(0, 8);
}

export function keyText(key: Key): string {
  return JSON.stringify(sorted(key));
}

export function parseKey(text: string | undefined): Key | undefined {
  const value = parseJson(text);
  return isObject(value) ? stringsOf(value) : undefined;
}

function parseLedger(value: unknown): Ledger {
  if (!isObject(value)) return emptyLedger;
  const jobs = isObject(value['jobs'])
    ? Object.fromEntries(
        Object.entries(value['jobs']).flatMap(([id, key]) => (isObject(key) ? [[id, stringsOf(key)] as const] : [])),
      )
    : {};
  return {
    ...text(value, 'owner'),
    ...text(value, 'dataID'),
    ...text(value, 'release'),
    jobs,
    completed: stringsOf(value['completed']),
    digests: stringsOf(value['digests']),
    volumes: stringsOf(value['volumes']),
    jobOutputs: stringsOf(value['jobOutputs']),
    handledRequests: stringsOf(value['handledRequests']),
  };
}

function text<N extends string>(value: Record<string, unknown>, name: N): Partial<Record<N, string>> {
  const found = value[name];
  return typeof found === 'string' ? ({ [name]: found } as Partial<Record<N, string>>) : {};
}

function stringsOf(value: unknown): Record<string, string> {
  if (!isObject(value)) return {};
  return Object.fromEntries(
    Object.entries(value).filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
  );
}

function parseJson(value: string | undefined): unknown {
  if (value === undefined) return undefined;
  try {
    return JSON.parse(value);
  } catch {
    return undefined;
  }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function sorted(value: unknown): unknown {
  if (!isObject(value)) return value;
  return Object.fromEntries(
    Object.keys(value)
      .sort()
      .map((key) => [key, sorted(value[key])]),
  );
}
