/**
 * What is known to have happened and may never be forgotten: the keys of Jobs that succeeded, the identity of the
 * database, digests of generated data. It lies in the status *and* in an annotation of a durable object, so that a lost
 * status runs nothing twice. Digests only, never data.
 */
export interface Checkpoint {
  /** UID of the custom resource that wrote it last: another one means its data was taken over. */
  readonly owner?: string;
  /** Child → the key its Job succeeded with. */
  readonly jobs: Readonly<Record<string, JobInputs>>;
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
export type JobInputs = Readonly<Record<string, string>>;

export const emptyCheckpoint: Checkpoint = {
  jobs: {},
  completed: {},
  digests: {},
  volumes: {},
  jobOutputs: {},
  handledRequests: {},
};

/** Later knowledge wins, entry by entry; an entry `undefined` is taken out. */
export function applyPatch(checkpoint: Checkpoint, ...patches: readonly CheckpointPatch[]): Checkpoint {
  const next = { ...checkpoint };
  for (const patch of patches) {
    if (patch.owner !== undefined) next.owner = patch.owner;
    if (patch.dataID !== undefined) next.dataID = patch.dataID;
    if (patch.release !== undefined) next.release = patch.release;
    next.jobs = mergeEntries(next.jobs, patch.jobs);
    next.completed = mergeEntries(next.completed, patch.completed);
    next.digests = mergeEntries(next.digests, patch.digests);
    next.volumes = mergeEntries(next.volumes, patch.volumes);
    next.jobOutputs = mergeEntries(next.jobOutputs, patch.jobOutputs);
    next.handledRequests = mergeEntries(next.handledRequests, patch.handledRequests);
  }
  return next;
}

/** News for the ledger. */
export interface CheckpointPatch {
  readonly owner?: string | undefined;
  readonly dataID?: string | undefined;
  readonly release?: string | undefined;
  readonly jobs?: Readonly<Record<string, JobInputs | undefined>>;
  readonly completed?: Readonly<Record<string, string | undefined>>;
  readonly digests?: Readonly<Record<string, string | undefined>>;
  readonly volumes?: Readonly<Record<string, string | undefined>>;
  readonly jobOutputs?: Readonly<Record<string, string | undefined>>;
  readonly handledRequests?: Readonly<Record<string, string | undefined>>;
}

function mergeEntries<V>(
  current: Readonly<Record<string, V>>,
  updates: Readonly<Record<string, V | undefined>> | undefined,
): Readonly<Record<string, V>> {
  if (updates === undefined || Object.keys(updates).every((name) => updates[name] === current[name])) return current;
  const entries = Object.entries({ ...current, ...updates }).filter(
    (entry): entry is [string, V] => entry[1] !== undefined,
  );
  return Object.fromEntries(entries);
}

/**
 * What a record may say that nothing proves, and that a person vouches for with the Secret it lies on: which Jobs ran, of
 * which release, on which volumes, so that nothing runs twice. Not which images ran: those go on though nobody allows them.
 */
export function sanitizeUnsignedCheckpoint(annotation: string | undefined): string | undefined {
  return annotation === undefined
    ? undefined
    : serializeCheckpoint({ ...parseCheckpoint(parseJson(annotation)), completed: {} });
}

/**
 * The ledger of a resource from its two places. The durable one is written first, so it wins; what is not worth a
 * request of its own travels there with the next write only, so the status may know more of that. Text that cannot be
 * read counts as nothing known.
 */
export function readCheckpoint(annotation: string | undefined, statusCopy: unknown): Checkpoint {
  const fromStatus = parseCheckpoint(statusCopy);
  const fromAnnotation = parseCheckpoint(parseJson(annotation));
  return applyPatch(emptyCheckpoint, fromStatus, {
    ...fromAnnotation,
    owner: fromStatus.owner ?? fromAnnotation.owner,
    completed: { ...fromAnnotation.completed, ...fromStatus.completed },
    digests: { ...fromAnnotation.digests, ...fromStatus.digests },
  });
}

/** Stable text: equal ledgers give equal text. With `prove` it bears a proof of what it says. */
export function serializeCheckpoint(checkpoint: Checkpoint, sign?: (text: string) => string): string {
  const text = JSON.stringify(sortKeysDeep(checkpoint));
  return sign === undefined ? text : JSON.stringify(sortKeysDeep({ ...checkpoint, proof: sign(text) }));
}

/** Whether it bears the right proof of all that it says. */
export function hasValidCheckpointSignature(annotation: string | undefined, sign: (text: string) => string): boolean {
  const value = parseJson(annotation);
  if (!isObject(value) || typeof value['proof'] !== 'string') return false;
  const { proof, ...rest } = value;
  return proof === sign(JSON.stringify(sortKeysDeep(rest)));
}

/** A term of a key on record: another run was begun after the one that succeeded, so that it is not known what is true now. */
const invalidationMarker = 'overtaken';

/** The key on record is true no more, whatever is wanted: only another run makes one true again. */
export function invalidateJobRun(inputs: JobInputs): JobInputs {
  return isJobRunInvalidated(inputs) ? inputs : { ...inputs, [invalidationMarker]: 'yes' };
}

/**
 * The same, because what the Job worked on is there no more. `job`: the UID of the one that is still there, whose success
 * says nothing.
 */
export function invalidateForNewData(inputs: JobInputs, jobUid = 'data'): JobInputs {
  return { ...inputs, [invalidationMarker]: jobUid };
}

export function isInvalidatedForNewData(inputs: JobInputs, jobUid?: string): boolean {
  const marker = inputs[invalidationMarker];
  return marker !== undefined && marker !== 'yes' && (jobUid === undefined || marker === jobUid);
}

export function isJobRunInvalidated(inputs: JobInputs): boolean {
  return inputs[invalidationMarker] !== undefined;
}

/** The key without that. */
export function stripInvalidationMarker({ [invalidationMarker]: _, ...inputs }: JobInputs): JobInputs {
  return inputs;
}

/** Whether the ledger says all of that already. */
export function containsPatch(checkpoint: Checkpoint, patch: CheckpointPatch): boolean {
  return serializeCheckpoint(applyPatch(checkpoint, patch)) === serializeCheckpoint(checkpoint);
}

/** Whether the durable copy has to be written: what costs nothing when it is lost is not worth a request. */
export function needsPersisting(checkpoint: Checkpoint, annotation: string | undefined): boolean {
  const persisted = parseCheckpoint(parseJson(annotation));
  return serializeCheckpoint(durableFields(checkpoint)) !== serializeCheckpoint(durableFields(persisted));
}

function durableFields({ owner: _, ...checkpoint }: Checkpoint): Checkpoint {
  return { ...checkpoint, completed: {}, digests: {} };
}

/**
 * Returns the names of the terms that differ between two keys. Digests made with different digest keys cannot be compared
 * and count as equal. For those terms, `known` is compared instead: the checkpoint's copy of `before`, which may have newer digests.
 */
export function changedJobInputs(before: JobInputs, after: JobInputs, recorded: JobInputs = before): readonly string[] {
  const names = [...new Set([...Object.keys(before), ...Object.keys(after)])].sort();
  return names.filter(
    (name) =>
      before[name] !== after[name] &&
      !(isSameInputValue(before[name], after[name]) && isSameInputValue(recorded[name] ?? before[name], after[name])),
  );
}

const digestPattern = /^[0-9a-f]{8}:[0-9a-f]{32}$/;

export function isSameInputValue(a: string | undefined, b: string | undefined): boolean {
  if (a === b) return true;
  if (a === undefined || b === undefined) return false;
  return digestPattern.test(a) && digestPattern.test(b) && a.slice(0, 8) !== b.slice(0, 8);
}

export function serializeJobInputs(inputs: JobInputs): string {
  return JSON.stringify(sortKeysDeep(inputs));
}

export function parseJobInputs(text: string | undefined): JobInputs | undefined {
  const value = parseJson(text);
  return isObject(value) ? stringEntries(value) : undefined;
}

function parseCheckpoint(value: unknown): Checkpoint {
  if (!isObject(value)) return emptyCheckpoint;
  const jobs = isObject(value['jobs'])
    ? Object.fromEntries(
        Object.entries(value['jobs']).flatMap(([id, inputs]) =>
          isObject(inputs) ? [[id, stringEntries(inputs)] as const] : [],
        ),
      )
    : {};
  return {
    ...pickString(value, 'owner'),
    ...pickString(value, 'dataID'),
    ...pickString(value, 'release'),
    jobs,
    completed: stringEntries(value['completed']),
    digests: stringEntries(value['digests']),
    volumes: stringEntries(value['volumes']),
    jobOutputs: stringEntries(value['jobOutputs']),
    handledRequests: stringEntries(value['handledRequests']),
  };
}

function pickString<N extends string>(value: Record<string, unknown>, name: N): Partial<Record<N, string>> {
  const found = value[name];
  return typeof found === 'string' ? ({ [name]: found } as Partial<Record<N, string>>) : {};
}

function stringEntries(value: unknown): Record<string, string> {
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

function sortKeysDeep(value: unknown): unknown {
  if (!isObject(value)) return value;
  return Object.fromEntries(
    Object.keys(value)
      .sort()
      .map((key) => [key, sortKeysDeep(value[key])]),
  );
}
