import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Child, Finding, Generator, Generators } from '../../engine/child.ts';
import { conflictWith, isBelieved, objectFor } from '../../engine/ownership.ts';
import { childName, hasDigest, isSeveral, type givenKeys, type Scope, type SecretView } from '../../engine/scope.ts';
import type { SecretRef } from '../../engine/text.ts';
import { differenceIn } from '../applied.ts';
import { additionsIn, undone } from '../restored.ts';

/** A random password of `length` characters (62 choices each: 22 are 130 bits). */
export function password(length: number): Generator {
  return { make: 'password', length };
}

/** With `why`, the data is replaced now: `keys`, or all keys by default. With `wakeAt`, it is checked again at that time. */
export interface Renewal {
  readonly why?: string;
  readonly keys?: Generators;
  readonly wakeAt?: number;
}

/** Hides a pending rotation request from a child that cannot act on it yet. The request stays pending. */
export function withoutRotationRequest<Spec>(scope: Scope<Spec>): Scope<Spec> {
  return { ...scope, asked: (annotation) => (annotation === 'rotate' ? undefined : scope.asked(annotation)) };
}

interface Generated<Spec> {
  readonly id: string;
  readonly keys: Generators | ((spec: Spec, scope: Scope<Spec>) => Generators);
  /** Not wanted with this spec: the user gave a Secret instead. */
  readonly unless?: (spec: Spec) => boolean;
  /**
   * Where losing it means losing what it opens: it is made only while nothing has been built on it. The answer names
   * the evidence that something has been.
   */
  readonly irreplaceable?: (scope: Scope<Spec>) => string | undefined;
  /** Data is encrypted with it: another value that somebody writes is not taken over before a person has said that it is right. */
  readonly seals?: true;
  /** Decides whether to replace data that is outdated or damaged. */
  readonly renewal?: (scope: Scope<Spec>) => Renewal;
  /** What to write in `openstack.k8s.io/rotate`, and, where it also goes by the clock, every how many hours. */
  readonly rotate?: {
    readonly as: string;
    readonly everyHours?: (spec: Spec) => number;
    /** Why it would change nothing, where a person has given what is used instead. */
    readonly unless?: (spec: Spec) => string | undefined;
    /** See `Child.rotationRestarts`. */
    readonly restarts?: Child<Spec>['rotationRestarts'];
    /** Those of the keys that are made anew; all of them by default. */
    readonly keys?: readonly string[];
    /** Other keys that can be rotated on request. Each of them is a rotation target with the name of the key. */
    readonly separateKeys?: readonly string[];
  };
}

/**
 * A Secret with random data, kept until it is rotated. Lost, it is made anew, unless it cannot be replaced; changed
 * by somebody, that is reported. It outlives its resource.
 */
export function generated<Spec>(part: Generated<Spec>): Child<Spec> {
  const child: Child<Spec> = {
    id: part.id,
    type: Builtin.Secret,
    verb: 'generate',
    holds: 'data',
    ...(part.rotate === undefined ? {} : { rotates: [part.rotate.as, ...(part.rotate.separateKeys ?? [])] }),
    rotationRestarts: part.rotate?.restarts,
    nameIn: (scope) => childName(scope, part.id),
    look: (scope) => lookGenerated(scope, part, child),
  };
  return child;
}

function lookGenerated<Spec>(scope: Scope<Spec>, part: Generated<Spec>, child: Child<Spec>): Finding {
  const name = child.nameIn(scope);
  const by = { kind: 'Secret', name };
  if (part.unless?.(scope.cr.spec) === true) {
    const message = `Secret/${name} is not needed`;
    return { is: 'ready', settled: true, reason: 'NotNeeded', message, by, ...declinedRotation(scope, part, name) };
  }
  const keys = typeof part.keys === 'function' ? part.keys(scope.cr.spec, scope) : part.keys;
  const object = objectFor(scope, child, child.id);
  const live = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name }) as SecretView | undefined;
  if (live === undefined) {
    const known = Object.keys(keys).some((key) => `${part.id}/${key}` in scope.record.digests);
    const evidence = part.irreplaceable?.(scope);
    if (evidence !== undefined) {
      return {
        is: 'lost',
        settled: false,
        stalled: true,
        reason: 'SecretLost',
        message:
          `Secret/${name} is missing and cannot be regenerated, because ${evidence}. ` +
          `Restore the Secret from a backup. Required keys: ${Object.keys(keys).join(', ')}`,
        by,
        due: { verb: 'reclaim', type: Builtin.Secret, object },
        // What a person puts back may lack the labels by which it would be seen.
        wakeAt: scope.now + 10_000,
      };
    }
    return {
      is: known ? 'lost' : 'absent',
      settled: false,
      reason: known ? 'SecretLost' : 'Absent',
      message: `Secret/${name} ${known ? 'was deleted and will be regenerated' : 'does not exist yet'}`,
      by,
      due: { verb: 'generate', type: Builtin.Secret, object, keys, again: known },
    };
  }
  if (live.metadata.deletionTimestamp !== undefined) {
    return { is: 'absent', settled: false, reason: 'Terminating', message: `Secret/${name} is being deleted`, by };
  }
  const conflict = conflictWith(scope, child, live, object);
  if (conflict !== undefined) return conflict;
  const { why, keys: renewed = keys, wakeAt = Infinity } = part.renewal?.(scope) ?? {};
  const missing = Object.keys(keys).find((key) => !hasKey(live, key, keys[key]));
  if (missing !== undefined && why === undefined) {
    return {
      is: 'failed',
      settled: false,
      stalled: true,
      reason: 'KeyMissing',
      message: `Secret/${name} has no key '${missing}'. Restore the key, or delete the Secret so that the operator regenerates it`,
      by,
    };
  }
  const unfit = live.unfit?.find((key) => isMade(keys, key));
  if (unfit !== undefined && why === undefined) {
    const message = `Secret/${name} was modified, and its key '${unfit}' ${keys['0']?.make === 'fernet' ? noFernetKey : noLine}`;
    return { is: 'failed', settled: true, stalled: true, reason: 'SecretInvalid', message, by };
  }
  const seen = noticed(scope, part.id, keys, name, live);
  const self = `${scope.kind}/${scope.name}`;
  // One that was made anew, while nothing was encrypted yet, is another, too; nobody else has written into that.
  const isReplaced = part.seals === true && seen.notes !== undefined && live.rewritten !== undefined;
  if (isReplaced && live.metadata.annotations?.[Annotation.allowAdoptionBy] !== self) {
    const message =
      `The encryption key in Secret/${name} was modified. Existing data can be decrypted only with the previous key. Restore the Secret ` +
      `from a backup. If the new key is correct, annotate Secret/${name} with ${Annotation.allowAdoptionBy}=${self}`;
    return { is: 'failed', settled: true, stalled: true, reason: 'KeyReplaced', message, by };
  }
  const rotation: Partial<Finding> | undefined =
    why === undefined ? rotationDue(scope, part, keys, live) : { due: rotationOf(scope, live, renewed, why) };
  const difference = differenceIn(live, object);
  const additions = additionsIn(live, object);
  const uid = live.metadata.uid ?? '';
  const apply =
    difference === undefined
      ? undefined
      : ({ verb: 'apply', type: Builtin.Secret, object, uid, ...difference } as const);
  const repair = undone(scope, child.type, live, additions, apply);
  const due = rotation?.due ?? repair.due;
  return {
    is: 'ready',
    settled: true,
    reason: 'Exists',
    message: `Secret/${name} exists`,
    by,
    ...(wakeAt === Infinity ? {} : { wakeAt }),
    ...seen,
    ...rotation,
    ...repair,
    learned: { ...seen.learned, ...rotation?.learned },
    ...(due === undefined ? {} : { due }),
  };
}

/** Reports a request to rotate a Secret that the current spec does not use. */
function declinedRotation<Spec>(scope: Scope<Spec>, { rotate }: Generated<Spec>, name: string): Partial<Finding> {
  const asked = scope.asked('rotate');
  if (asked === undefined || asked.split('=')[0] !== rotate?.as) return {};
  const message = `The rotation request '${asked}' has no effect, because the current spec does not use Secret/${name}`;
  return {
    learned: { handledRequests: { rotate: asked } },
    notes: [{ type: 'Warning', reason: 'UnknownRotation', message }],
  };
}

function hasKey(live: SecretView, key: string, generator: Generator | undefined): boolean {
  if (generator?.make !== 'fernet') return live.digests[key] !== undefined;
  return Object.keys(live.digests).some((name) => /^[0-9]+$/.test(name));
}

/** Whether it is one of those that the operator makes, not something that somebody has put beside them. */
function isMade(keys: Generators, key: string): boolean {
  return key in keys || (keys['0']?.make === 'fernet' && /^[0-9]{1,9}$/.test(key));
}

const noLine = 'is empty or contains a line break. Store the value without a trailing newline, for example with printf';
const noFernetKey =
  'is not a valid Fernet key. Generate one with `openssl rand -base64 32 | tr -- +/ -_`, and store it without a trailing newline';

/** Not a key a Secret can have: beside the digests it tells which rotation they belong to. */
const rotation = '@rotated';

/** Digests of what is there now, and a warning for each that is not what was written. */
function noticed<Spec>(
  scope: Scope<Spec>,
  id: string,
  keys: Generators,
  name: string,
  live: SecretView,
): Partial<Finding> {
  // What somebody has put beside them is not remembered: the record has to fit on the Secret.
  const made = Object.entries(live.digests).filter(([key]) => isMade(keys, key));
  const digests = Object.fromEntries(made.map(([key, digest]) => [`${id}/${key}`, digest]));
  const known = Object.entries(scope.record.digests).filter(
    ([path]) => path.startsWith(`${id}/`) && !path.endsWith(rotation),
  );
  const changed = known
    .map(([path, digest]) => [path.slice(id.length + 1), digest] as const)
    .filter(([key, digest]) => !isMade(keys, key) || !hasDigest(live, key, digest))
    // A new value that no other client wrote was regenerated by the operator.
    .filter(([key]) => live.rewritten !== undefined || live.digests[key] === undefined)
    .map(([key]) => key);
  const rotated = live.metadata.annotations?.[Annotation.rotatedAt];
  const mark = `${id}/${rotation}`;
  const byUs = rotated !== scope.record.digests[mark];
  const gone = Object.fromEntries(known.map(([path]) => [path, undefined]));
  return {
    learned: { digests: { ...gone, ...digests, [mark]: rotated } },
    ...(changed.length === 0 || byUs
      ? {}
      : {
          notes: [
            {
              type: 'Warning',
              reason: 'SecretChanged',
              message: `Secret/${name} was modified by another client. Changed keys: ${changed.map((key) => `'${key}'`).join(', ')}`,
            },
          ],
        }),
  };
}

function rotationDue<Spec>(
  scope: Scope<Spec>,
  part: Generated<Spec>,
  keys: Generators,
  live: SecretView,
): Partial<Finding> | undefined {
  const { rotate } = part;
  if (rotate === undefined) return undefined;
  const asked = scope.asked('rotate');
  const last = Date.parse(live.metadata.annotations?.[Annotation.rotatedAt] ?? live.metadata.creationTimestamp ?? '');
  const interval = (rotate.everyHours?.(scope.cr.spec) ?? Infinity) * 3_600_000;
  // A timestamp that is invalid or far in the future would stop scheduled rotations. A rotation overwrites it.
  const next = last <= scope.now + interval || interval === Infinity ? last + interval : scope.now;
  const target = asked?.split('=')[0];
  const separateKey = rotate.separateKeys?.find((key) => key === target);
  const mine = (target === rotate.as || separateKey !== undefined) && !isSeveral(asked ?? '');
  if (mine && live.metadata.annotations?.[Annotation.rotatedFor] === asked)
    return { learned: { handledRequests: { rotate: asked } } };
  const byHand = mine && asked !== undefined;
  const idle = byHand ? rotate.unless?.(scope.cr.spec) : undefined;
  if (idle !== undefined) {
    const note = {
      type: 'Warning',
      reason: 'UnknownRotation',
      message: `The rotation request '${asked}' has no effect: ${idle}`,
    } as const;
    return { learned: { handledRequests: { rotate: asked } }, notes: [note] };
  }
  if (!byHand && !(scope.now >= next)) return Number.isFinite(next) ? { wakeAt: next } : undefined;
  const selected = byHand && separateKey !== undefined ? [separateKey] : rotate.keys;
  const some = Object.entries(keys).filter(([key]) => selected?.includes(key) !== false);
  const why = byHand
    ? `rotation requested with the annotation ${Annotation.rotate}`
    : `scheduled rotation (every ${interval / 3_600_000} h)`;
  return {
    due: { ...rotationOf(scope, live, Object.fromEntries(some), why), ...(byHand ? { nonce: asked } : {}) },
  };
}

function rotationOf<Spec>({ namespace, now }: Scope<Spec>, { metadata }: SecretView, keys: Generators, why: string) {
  const { name, uid = '' } = metadata;
  const previous = metadata.annotations?.[Annotation.rotatedAt];
  // The timestamp identifies the rotation, so it must differ from the previous one.
  const at = new Date(Date.parse(previous ?? '') === now ? now + 1 : now).toISOString();
  return { verb: 'rotate', type: Builtin.Secret, ref: { namespace, name }, uid, keys, at, previous, why } as const;
}

/** A Secret that the user made; it has none of our labels and is watched by name. Undefined: none was named. */
export function given<Spec>(part: {
  readonly id: string;
  readonly name: (spec: Spec) => string | undefined;
  readonly key: (typeof givenKeys)[number];
  readonly field: string;
}): Child<Spec> {
  return {
    id: part.id,
    type: Builtin.Secret,
    verb: 'require',
    holds: 'data',
    nameIn: (scope) => part.name(scope.cr.spec) ?? '',
    foreign: (scope) => {
      const name = part.name(scope.cr.spec);
      return name === undefined ? [] : [{ type: Builtin.Secret, ref: { namespace: scope.namespace, name } }];
    },
    look: (scope) => {
      const name = part.name(scope.cr.spec);
      if (name === undefined) {
        return {
          is: 'ready',
          settled: true,
          reason: 'NotNeeded',
          message: `spec.${part.field} is not set`,
          by: { kind: scope.kind, name: scope.name },
        };
      }
      const by = { kind: 'Secret', name };
      const live = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name }) as SecretView | undefined;
      if (live === undefined && scope.lookup.isUnread(Builtin.Secret, { namespace: scope.namespace, name })) {
        const message = `Secret/${name} (spec.${part.field}) has not been read yet, or the operator lacks permission to read it. If this persists, check the operator's log`;
        return { is: 'blocked', settled: false, reason: 'SecretUnreadable', message, by };
      }
      if (live === undefined) {
        const message = `Secret/${name} (spec.${part.field}) does not exist. Create it with the key '${part.key}'`;
        return { is: 'blocked', settled: false, reason: 'SecretNotFound', message, by };
      }
      if (live.digests[part.key] === undefined) {
        const message = `Secret/${name} (spec.${part.field}) has no key '${part.key}'. Add the key to the Secret`;
        return { is: 'blocked', settled: false, reason: 'SecretKeyNotFound', message, by };
      }
      if (live.unfit?.includes(part.key) === true) {
        const message =
          `Secret/${name} (spec.${part.field}): the key '${part.key}' is empty or contains a line break. ` +
          'Store the value without a trailing newline, for example with printf or echo -n';
        return { is: 'blocked', settled: false, stalled: true, reason: 'SecretInvalid', message, by };
      }
      return { is: 'ready', settled: true, reason: 'Exists', message: `Secret/${name} has the key '${part.key}'`, by };
    },
  };
}

/** The keyed digest of one key of a Secret; undefined while it is not there, or nothing proves it ours. */
export function secretDigest<Spec>(scope: Scope<Spec>, ref: Omit<SecretRef, 'as'>): string | undefined {
  const found = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: ref.secret });
  if (found === undefined || (ref.whose !== 'user' && !isBelieved(scope, found, ref.of))) return undefined;
  return (found as SecretView).digests[ref.key];
}

interface DatabaseSpec {
  readonly database: { readonly secretName?: string | undefined };
}

/** The password of the database user: the one that the user gave, or a Secret `-db-password`, which keeps the record. */
export function databaseSecrets<Spec extends DatabaseSpec>(): Child<Spec>[] {
  return [
    given<Spec>({
      id: 'database-secret',
      name: (cr) => cr.database.secretName,
      key: 'password',
      field: 'database.secretName',
    }),
    generated<Spec>({
      id: 'db-password',
      keys: { password: password(32) },
      rotate: {
        as: 'db-password',
        restarts: 'self',
        unless: ({ database: { secretName } }) =>
          secretName &&
          `the password comes from Secret/${secretName} (spec.database.secretName). Change the password in that Secret`,
      },
    }),
  ];
}
