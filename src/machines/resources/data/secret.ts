import { Builtin, type KubeObject } from '../../../kube/object.ts';
import {
  notNeeded,
  completedAs,
  type ManagedResource,
  type ResourceObservation,
  type SecretGenerator,
  type SecretGenerators,
} from '../../engine/managed-resource.ts';
import { findOwnershipConflict, isTrustedSecret, buildManagedObject } from '../../engine/ownership.ts';
import {
  cachedPerContext,
  managedResourceName,
  matchesSecretDigest,
  hasMultipleRotationTargets,
  userSecretKeys,
  type RenderContext,
  type CachedSecret,
} from '../../engine/render-context.ts';
import type { SecretValueRef } from '../../engine/secret-template.ts';
import { findObjectDifference, checkTerminating } from '../applied-resource.ts';
import { detectForeignFields, correctDrift } from '../drift.ts';
import type { OperatorDefinition } from '../../engine/operator-definition.ts';
import { FORCE_ROTATION_SUFFIX } from '../../engine/password-rotation.ts';
import { applyGates, targetOf } from '../../engine/gate.ts';

/** Returns a generator for a random alphanumeric password. With 62 symbols, 22 characters give 130 bits of entropy. */
export function passwordGenerator(length: number): SecretGenerator {
  return { generate: 'password', length };
}

/**
 * Specifies whether to regenerate a Secret. If `reason` is set, `keys` (by default all keys) are regenerated now.
 * `requeueAt` is the time of the next check.
 */
export interface SecretRenewal {
  readonly reason?: string;
  readonly keys?: SecretGenerators;
  readonly requeueAt?: number;
}

interface GeneratedSecretOptions<Spec> {
  readonly id: string;
  readonly keys: SecretGenerators | ((spec: Spec, scope: RenderContext<Spec>) => SecretGenerators);
  /** False if the Secret is deleted with its custom resource. Defaults to true. */
  readonly retain?: boolean;
  /** Returns true if this spec does not need the Secret, for example because the user provides one. */
  readonly isUnused?: (spec: Spec, scope: RenderContext<Spec>) => boolean;
  /**
   * Set this for an irreplaceable key. The function describes any existing data that depends on the key. The operator
   * regenerates a missing Secret only if the function returns undefined.
   */
  readonly findDependentData?: (scope: RenderContext<Spec>) => string | undefined;
  /**
   * True if the Secret holds an encryption key. If another client changes the key, the operator uses it only after the
   * user confirms it with an annotation.
   */
  readonly encryptsData?: true;
  /** Returns whether to regenerate the Secret's values now, for example because they are outdated or damaged. */
  readonly renewal?: (scope: RenderContext<Spec>) => SecretRenewal;
  /**
   * Enables rotation. `target` is the name to use in the `rotate` annotation, and `everyHours` adds a
   * schedule.
   */
  readonly rotate?: {
    readonly target: string;
    readonly everyHours?: (spec: Spec) => number;
    /**
     * Returns the reason why a rotation would have no effect, for example because a user-provided Secret is used
     * instead.
     */
    readonly noEffectReason?: (spec: Spec, live: CachedSecret) => string | undefined;
    /**
     * Set if a rotation invalidates the old value immediately. The rotation then waits until the affected Pods can
     * restart. `self` means this resource's Pods, and `dependents` adds the Pods of dependent resources.
     */
    readonly restarts?: ManagedResource<Spec>['rotationRestarts'];
    /**
     * If set, a rotation that is not forced copies the old `password` to this key. The caller must keep both valid, and
     * pass the Secret through `withPreviousPasswordRemoval`.
     */
    readonly previousKey?: string;
    /** While it returns true, the gate `rotation-order` is closed, and a request stays pending. */
    readonly isPostponed?: (scope: RenderContext<Spec>) => boolean;
    /** The keys to regenerate. Defaults to all keys. */
    readonly keys?: readonly string[];
    /**
     * If set, a rotation generates these additional Secret keys, such as `new-kek`, and leaves the current value
     * unchanged. The caller must then switch to the new value.
     */
    readonly stagedKeys?: SecretGenerators;
    /**
     * Keys that are rotated individually. To rotate one, a user puts the key's name in the `rotate`
     * annotation.
     */
    readonly separateKeys?: readonly string[];
  };
}

/**
 * Declares a Secret with generated data, which stays unchanged until it is rotated. A deleted Secret is regenerated
 * unless existing data depends on it. Changes by other clients are reported. The Secret is retained when its custom
 * resource is deleted.
 */
export function generatedSecret<Spec>(options: GeneratedSecretOptions<Spec>): ManagedResource<Spec> {
  const resource: ManagedResource<Spec> = {
    id: options.id,
    type: Builtin.Secret,
    verb: 'generate',
    retain: options.retain ?? true,
    ...(options.rotate && { rotationTargets: [options.rotate.target, ...(options.rotate.separateKeys ?? [])] }),
    rotationRestarts: options.rotate?.restarts,
    previousPasswordKey: options.rotate?.previousKey,
    encryptsData: options.encryptsData,
    isIrreplaceable: options.findDependentData !== undefined,
    name: (scope) => managedResourceName(scope, options.id),
    observe: cachedPerContext((scope) => observeGeneratedSecret(scope, options, resource)),
  };
  return resource;
}

function observeGeneratedSecret<Spec>(
  scope: RenderContext<Spec>,
  options: GeneratedSecretOptions<Spec>,
  resource: ManagedResource<Spec>,
): ResourceObservation {
  const name = resource.name(scope);
  const involvedObject = { kind: 'Secret', name };
  if (options.isUnused?.(scope.cr.spec, scope) === true)
    return { ...notNeeded(`Secret/${name} is not needed`), involvedObject, ...declinedRotation(scope, options, name) };
  const keys = typeof options.keys === 'function' ? options.keys(scope.cr.spec, scope) : options.keys;
  const object = buildManagedObject(scope, resource, resource.id);
  const live = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name });
  if (live === undefined) return observeMissingSecret(scope, options, keys, object);
  const conflict = checkTerminating(live) ?? findOwnershipConflict(scope, resource, live, object);
  if (conflict !== undefined) return conflict;
  const { reason, keys: renewed = keys, requeueAt = Infinity } = options.renewal?.(scope) ?? {};
  const digestChanges = observeDigestChanges(scope, options, keys, name, live);
  // Report missing or invalid values, unless a pending regeneration of the Secret will repair them.
  const damage =
    (reason === undefined ? findDamagedValue(keys, live) : undefined) ??
    (options.encryptsData && digestChanges.events ? findReplacedKey(scope, live) : undefined);
  if (damage !== undefined) return { health: 'failed', stalled: true, involvedObject, ...damage };
  const { postponed, ...rotation }: RotationPlan =
    reason === undefined
      ? postpone(scope, options, planRotation(scope, options, keys, live))
      : { action: rotateAction(scope, live, renewed, reason) };
  const repair = repairSecretMetadata(scope, live, object);
  const observation: ResourceObservation = {
    ...completedAs('Exists', `Secret/${name} exists`),
    involvedObject,
    ...(requeueAt === Infinity ? {} : { requeueAt }),
    ...digestChanges,
    ...rotation,
    ...repair,
    checkpointPatch: { ...digestChanges.checkpointPatch, ...rotation.checkpointPatch },
    // If both a rotation and a metadata repair are due, execute the rotation.
    ...(rotation.action && { action: rotation.action }),
  };
  if (postponed === undefined) return observation;
  const gate = { name: 'rotation-order', until: () => (repair.action ? { instead: repair.action } : {}) };
  return applyGates([gate], targetOf(scope, resource), { ...observation, action: postponed });
}

type RotationPlan = Partial<ResourceObservation> & { readonly postponed?: ResourceObservation['action'] };

/** A postponed request is not recorded as handled either, because its outcome can still change. */
function postpone<Spec>(
  scope: RenderContext<Spec>,
  { rotate }: GeneratedSecretOptions<Spec>,
  plan: RotationPlan,
): RotationPlan {
  return rotate?.isPostponed?.(scope) === true ? { postponed: plan.action } : plan;
}

/** Plans the generation of a missing Secret. If existing data depends on the lost value, reports the loss instead. */
function observeMissingSecret<Spec>(
  scope: RenderContext<Spec>,
  options: GeneratedSecretOptions<Spec>,
  keys: SecretGenerators,
  object: KubeObject,
): ResourceObservation {
  const { name } = object.metadata;
  const involvedObject = { kind: 'Secret', name };
  const existedBefore = Object.keys(keys).some((key) => `${options.id}/${key}` in scope.checkpoint.digests);
  const cause = options.findDependentData?.(scope);
  if (cause !== undefined) {
    return {
      health: 'lost',
      completed: false,
      stalled: true,
      reason: 'SecretLost',
      message:
        `Secret/${name} is missing and cannot be regenerated, because ${cause}. ` +
        `Restore the Secret from a backup. It must contain these data keys: ${Object.keys(keys).join(', ')}`,
      involvedObject,
      action: { verb: 'relabel', type: Builtin.Secret, object },
      // Poll, because a restored Secret may lack the labels that the watch selects.
      requeueAt: scope.now + 10_000,
    };
  }
  return {
    health: existedBefore ? 'lost' : 'absent',
    completed: false,
    reason: existedBefore ? 'SecretLost' : 'Absent',
    message: `Secret/${name} ${existedBefore ? 'was deleted and will be regenerated' : 'does not exist yet'}`,
    involvedObject,
    action: { verb: 'generate', type: Builtin.Secret, object, keys, isRecreation: existedBefore },
  };
}

type SecretDamage = Pick<ResourceObservation, 'completed' | 'reason' | 'message' | 'dataRisk'>;

function findDamagedValue(keys: SecretGenerators, live: CachedSecret): SecretDamage | undefined {
  const { name } = live.metadata;
  const missing = Object.keys(keys).find((key) => !hasKey(live, key, keys[key]));
  if (missing !== undefined) {
    const message = `Secret/${name} has no key '${missing}'. Restore the key. If no data depends on the Secret, you can instead delete the Secret so that the operator regenerates it`;
    return { completed: false, reason: 'KeyMissing', message, dataRisk: 'missingKey' };
  }
  // A Fernet key repository also loads the keys with negative numbers.
  const invalidKey = live.invalidKeys?.find((key) => isGeneratedKey(keys, key.replace(/^-/, '')));
  if (invalidKey === undefined) return undefined;
  const message =
    keys['0']?.generate === 'fernet'
      ? `Secret/${name} was modified, and its key '${invalidKey}' is not a valid Fernet key. Generate one with \`openssl rand -base64 32 | tr -- +/ -_\`, and store it without a trailing newline`
      : `Secret/${name} was modified, and its key '${invalidKey}' is empty or contains a line break. Store the value without a trailing newline, for example with printf`;
  return { completed: true, reason: 'SecretInvalid', message, dataRisk: 'invalidValue' };
}

/** Reports a changed encryption key until the user confirms it. */
function findReplacedKey<Spec>(scope: RenderContext<Spec>, live: CachedSecret): SecretDamage | undefined {
  const { name, annotations } = live.metadata;
  const resourceLabel = `${scope.kind}/${scope.name}`;
  // Require no confirmation if the operator itself regenerated the key, or if the user has already confirmed the change
  // with the annotation.
  if (
    live.externallyModifiedAt === undefined ||
    annotations?.[scope.operator.annotations.allowAdoptionBy] === resourceLabel
  )
    return undefined;
  const message =
    `The encryption key in Secret/${name} was modified. A different key cannot decrypt the existing data. Restore the Secret ` +
    `from a backup. If the current key is the one that encrypted the data, annotate Secret/${name} with ${scope.operator.annotations.allowAdoptionBy}=${resourceLabel}`;
  return { completed: true, reason: 'KeyReplaced', message, dataRisk: 'replacedKey' };
}

function repairSecretMetadata<Spec>(
  scope: RenderContext<Spec>,
  live: CachedSecret,
  object: KubeObject,
): Partial<ResourceObservation> {
  const difference = findObjectDifference(scope.operator, live, object);
  const uid = live.metadata.uid ?? '';
  const apply = difference && ({ verb: 'apply', type: Builtin.Secret, object, uid, ...difference } as const);
  return correctDrift(scope, Builtin.Secret, live, detectForeignFields(live, object), apply);
}

/** Reports a request to rotate a Secret that the current spec does not use. */
function declinedRotation<Spec>(
  scope: RenderContext<Spec>,
  { rotate }: GeneratedSecretOptions<Spec>,
  name: string,
): Partial<ResourceObservation> {
  const request = scope.pendingRequest('rotate');
  if (request === undefined || request.split('=')[0] !== rotate?.target) return {};
  const message = `The annotation ${scope.operator.annotations.rotate}=${request} has no effect, because ${scope.kind}/${scope.name} does not currently use Secret/${name}`;
  return {
    checkpointPatch: { handledRequests: { rotate: request } },
    events: [{ type: 'Warning', reason: 'UnknownRotation', message }],
  };
}

function hasKey(live: CachedSecret, key: string, generator: SecretGenerator | undefined): boolean {
  if (generator?.generate !== 'fernet') return live.digests[key] !== undefined;
  return Object.keys(live.digests).some((name) => /^[0-9]+$/.test(name));
}

/** Returns true if the operator generates this key, and false if another client added it. */
function isGeneratedKey(keys: SecretGenerators, key: string): boolean {
  return key in keys || (keys['0']?.generate === 'fernet' && /^[0-9]{1,9}$/.test(key));
}

/**
 * The operator saves the time of a Secret's last rotation under this key, next to the Secret's digests. Secret keys
 * cannot contain `@`, so the name cannot collide.
 */
const rotationMarkerKey = '@rotated';

/**
 * Returns true if the Secret's rotation time is later than the one in the checkpoint. An earlier time returns false: it
 * means that the Secret was restored from a backup, not rotated.
 */
function hasUnrecordedRotation<Spec>(scope: RenderContext<Spec>, id: string, live: CachedSecret): boolean {
  const recorded = scope.checkpoint.digests[`${id}/${rotationMarkerKey}`] ?? '';
  return (live.metadata.annotations?.[scope.operator.annotations.rotatedAt] ?? '') > recorded;
}

const listDigestPaths = cachedPerContext(({ checkpoint }: RenderContext<unknown>) => Object.keys(checkpoint.digests));

const listRecordedDigests = cachedPerContext((scope: RenderContext<unknown>, id: string) =>
  listDigestPaths(scope)
    .filter((path) => path.startsWith(`${id}/`) && !path.endsWith(rotationMarkerKey))
    .map((path) => [path, scope.checkpoint.digests[path] ?? ''] as const),
);

/** Records the current digests of the Secret, and emits a warning Event if another client changed a value. */
function observeDigestChanges<Spec>(
  scope: RenderContext<Spec>,
  { id, encryptsData }: GeneratedSecretOptions<Spec>,
  keys: SecretGenerators,
  name: string,
  live: CachedSecret,
): Partial<ResourceObservation> {
  // Save digests only for the keys that the operator generates. The saved state must fit in an annotation, and other
  // clients can add any number of keys.
  const generatedEntries = Object.entries(live.digests).filter(([key]) => isGeneratedKey(keys, key));
  const digests = Object.fromEntries(generatedEntries.map(([key, digest]) => [`${id}/${key}`, digest]));
  const recordedDigests = listRecordedDigests(scope, id);
  const changed = recordedDigests
    .map(([path, digest]) => [path.slice(id.length + 1), digest] as const)
    .filter(([key, digest]) => !isGeneratedKey(keys, key) || !matchesSecretDigest(live, key, digest))
    // Report a key only if it was removed or another client wrote to the Secret. Any other change is a value that the
    // operator regenerated.
    .filter(([key]) => live.externallyModifiedAt !== undefined || live.digests[key] === undefined)
    .map(([key]) => key);
  const rotatedAt = live.metadata.annotations?.[scope.operator.annotations.rotatedAt];
  const markerPath = `${id}/${rotationMarkerKey}`;
  const isRotatedByOperator = encryptsData
    ? hasUnrecordedRotation(scope, id, live)
    : rotatedAt !== scope.checkpoint.digests[markerPath];
  const clearedDigests = Object.fromEntries(recordedDigests.map(([path]) => [path, undefined]));
  const checkpointPatch = { digests: { ...clearedDigests, ...digests, [markerPath]: rotatedAt } };
  if (changed.length === 0 || isRotatedByOperator) return { checkpointPatch };
  const message = `Secret/${name} was modified outside the operator. Changed keys: ${changed.map((key) => `'${key}'`).join(', ')}`;
  return { checkpointPatch, events: [{ type: 'Warning', reason: 'SecretChanged', message }] };
}

function planRotation<Spec>(
  scope: RenderContext<Spec>,
  options: GeneratedSecretOptions<Spec>,
  keys: SecretGenerators,
  live: CachedSecret,
): Partial<ResourceObservation> {
  const { rotate } = options;
  if (rotate === undefined) return {};
  const rotateKeys = (selected: readonly string[] | undefined, reason: string) => {
    const selectedKeys = Object.entries(keys).filter(([key]) => selected?.includes(key) !== false);
    return rotateAction(scope, live, rotate.stagedKeys ?? Object.fromEntries(selectedKeys), reason);
  };
  const request = scope.pendingRequest('rotate') ?? '';
  const target = request.split('=')[0];
  const separateKey = rotate.separateKeys?.find((key) => key === target);
  if ((target !== rotate.target && separateKey === undefined) || hasMultipleRotationTargets(request)) {
    const hours = rotate.everyHours?.(scope.cr.spec) ?? Infinity;
    if (hours === Infinity) return {};
    const dueAt = nextRotationTime(scope.operator, live, hours * 3_600_000, scope.now);
    if (scope.now >= dueAt) return { action: rotateKeys(rotate.keys, `scheduled rotation (every ${hours} h)`) };
    return Number.isFinite(dueAt) ? { requeueAt: dueAt } : {};
  }
  const handled = { checkpointPatch: { handledRequests: { rotate: request } } };
  if (live.metadata.annotations?.[scope.operator.annotations.rotatedFor] === request) return handled;
  const cause = rotate.noEffectReason?.(scope.cr.spec, live);
  if (cause !== undefined) {
    const message = `The annotation ${scope.operator.annotations.rotate}=${request} has no effect: ${cause}`;
    return { ...handled, events: [{ type: 'Warning', reason: 'UnknownRotation', message }] };
  }
  const reason = `generating new Secret values, as requested with the annotation ${scope.operator.annotations.rotate}`;
  const action = rotateKeys(separateKey === undefined ? rotate.keys : [separateKey], reason);
  const previous = keepPreviousPassword(rotate.previousKey, live, request);
  return { action: { ...action, keys: { ...action.keys, ...previous }, nonce: request } };
}

function keepPreviousPassword(key: string | undefined, live: CachedSecret, request: string): SecretGenerators {
  if (key === undefined) return {};
  if (request.endsWith(FORCE_ROTATION_SUFFIX)) return { [key]: { generate: 'none' } };
  const { name, resourceVersion } = live.metadata;
  return { [key]: { generate: 'copy', privateKey: { name, resourceVersion }, key: 'password' } };
}

/** Returns the time of the next scheduled rotation, in milliseconds since the epoch. It is not finite if there is none. */
function nextRotationTime(
  operator: OperatorDefinition,
  { metadata }: CachedSecret,
  intervalMs: number,
  now: number,
): number {
  const lastRotationTime = Date.parse(
    metadata.annotations?.[operator.annotations.rotatedAt] ?? metadata.creationTimestamp ?? '',
  );
  // Rotate now if the last rotation time is invalid or far in the future, because such a value would stop scheduled
  // rotations. The rotation overwrites it.
  return lastRotationTime <= now + intervalMs ? lastRotationTime + intervalMs : now;
}

/** Returns the action that replaces the entries `keys` of a Secret in one patch. */
export function rotateAction<Spec>(
  { operator, namespace, now }: RenderContext<Spec>,
  { metadata }: CachedSecret,
  keys: SecretGenerators,
  why: string,
) {
  const { name, uid = '' } = metadata;
  const previous = metadata.annotations?.[operator.annotations.rotatedAt];
  // Add 1 ms if the time equals that of the previous rotation, because each rotation is identified by its timestamp.
  const at = new Date(Date.parse(previous ?? '') === now ? now + 1 : now).toISOString();
  return { verb: 'rotate', type: Builtin.Secret, ref: { namespace, name }, uid, keys, at, previous, why } as const;
}

/** Declares a watch on a Secret that the operator only reads. The resource that uses it must report invalid contents. */
export function watchedSecret<Spec>(
  id: string,
  getName: (scope: RenderContext<Spec>) => string | undefined,
): ManagedResource<Spec> {
  return {
    id,
    type: Builtin.Secret,
    verb: 'require',
    retain: true,
    name: (scope) => getName(scope) ?? '',
    watches: (scope) => {
      const name = getName(scope);
      return name === undefined ? [] : [{ type: Builtin.Secret, ref: { namespace: scope.namespace, name } }];
    },
    observe: ({ kind, name }) => ({
      ...notNeeded(`The operator reads certificates from Secret/${name}. No action is needed`),
      involvedObject: { kind, name },
    }),
  };
}

/**
 * Declares a user-provided Secret that must contain `key`. It lacks the operator's labels, so it is watched by name.
 * `name` returns undefined if the spec references no Secret.
 */
export function userSecret<Spec>(options: {
  readonly id: string;
  readonly name: (spec: Spec, scope: RenderContext<Spec>) => string | undefined;
  /**
   * The value of a key in `userSecretKeys`, such as `password`, must be one line of text, or PEM if the key names such a
   * file. Any other key can have any value, but is found only among the first 64 keys of the Secret.
   */
  readonly key: string;
  /** Set if the value of a key that is not in `userSecretKeys` must also be one line of text. */
  readonly isOneLine?: true;
  /** Set if the Secret may also have CA certificates in the key `ca.crt`. */
  readonly hasOptionalCA?: boolean;
  /** The path of the spec field that names the Secret, for messages. */
  readonly field: string;
}): ManagedResource<Spec> {
  const hasKnownFormat = options.isOneLine ?? userSecretKeys.some((key) => key === options.key);
  return {
    ...watchedSecret<Spec>(options.id, (scope) => options.name(scope.cr.spec, scope)),
    requiredKey: options.key,
    observe: (scope) => {
      const name = options.name(scope.cr.spec, scope);
      if (name === undefined)
        return {
          ...notNeeded(`spec.${options.field} is not set`),
          involvedObject: { kind: scope.kind, name: scope.name },
        };
      const involvedObject = { kind: 'Secret', name };
      const live = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name });
      const blocked = (reason: string, problem: string): ResourceObservation => {
        const message = `Secret/${name} (spec.${options.field})${problem}`;
        return { health: 'blocked', completed: false, reason, message, involvedObject };
      };
      const unreadable =
        " has not been read yet, or the operator lacks permission to read it. If this persists, check the operator's log";
      if (live === undefined)
        return scope.lookup.isExistenceUnknown(Builtin.Secret, { namespace: scope.namespace, name })
          ? blocked('SecretUnreadable', unreadable)
          : blocked('SecretNotFound', ` does not exist. Create it with the key '${options.key}'`);
      if (live.digests[options.key] === undefined)
        return blocked('SecretKeyNotFound', ` has no key '${options.key}'. Add the key to the Secret`);
      const keys = [...(hasKnownFormat ? [options.key] : []), ...(options.hasOptionalCA ? ['ca.crt'] : [])];
      const invalidKey = keys.find((key) => live.invalidKeys?.includes(key));
      if (invalidKey !== undefined) {
        const problem =
          live.pemFindings?.[invalidKey]?.defect ??
          'is empty, contains a line break or is not UTF-8 text. Store the value without a trailing newline or a byte order mark, for example with printf or echo -n';
        return { ...blocked('SecretInvalid', `: the key '${invalidKey}' ${problem}`), stalled: true };
      }
      const omission = keys.includes('ca.crt') ? live.pemFindings?.['ca.crt']?.omission : undefined;
      const message = `The operator ignores a part of Secret/${name} (spec.${options.field}): the key 'ca.crt' ${omission}`;
      return {
        ...completedAs('Exists', `Secret/${name} has the key '${options.key}'`),
        involvedObject,
        ...(omission !== undefined && { events: [{ type: 'Warning', reason: 'PEMBlockIgnored', message }] }),
      };
    },
  };
}

/**
 * Returns the keyed digest of one value in a Secret, or undefined if the value is missing. An operator-managed Secret
 * must also have a valid ownership signature.
 */
export function secretDigest<Spec>(
  scope: RenderContext<Spec>,
  ref: Omit<SecretValueRef, 'encoding'>,
): string | undefined {
  const { secret, providedBy, owner } = ref;
  return getSecretDigests(scope, JSON.stringify({ secret, providedBy, owner }))?.[ref.key];
}

/** Readers do not depend on the annotations of the Secret, which change whenever the checkpoint is saved. */
const getSecretDigests = cachedPerContext((scope: RenderContext<unknown>, serializedRef: string) => {
  const ref: Omit<SecretValueRef, 'encoding' | 'key'> = JSON.parse(serializedRef);
  const secret = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: ref.secret });
  return secret && (ref.providedBy === 'user' || isTrustedSecret(scope, secret, ref.owner))
    ? secret.digests
    : undefined;
});
