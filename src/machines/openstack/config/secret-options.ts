/**
 * The `extraConfig` entries whose value is in a Secret (ADR 9). The operator keeps a copy of each value that has passed
 * the check, and uses it while the user's Secret is missing or has another value.
 */

import { Builtin } from '../../../kube/object.ts';
import { isSameInputValue } from '../../engine/checkpoint.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import type { FileTemplates, ManagedResource } from '../../engine/managed-resource.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { SecretValueRef } from '../../engine/secret-template.ts';
import { copiedUserSecret } from '../../resources/data/copied-secret.ts';
import { secretDigest, userSecret } from '../../resources/data/secret.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { isCheckSkipped } from '../../resources/workloads/change-checks.ts';
import { configSecret } from './config-secret.ts';
import { observeResource, type Blocker } from '../../engine/gate.ts';
import { causeOf } from '../../engine/report.ts';
import { withReport, withPrecondition } from '../../resources/refinement.ts';

type Scope = RenderContext<unknown>;

/** An option whose value is in the key `key` of a user's Secret. */
interface SecretOption {
  readonly section: string;
  readonly secretName: string;
  readonly key: string;
}

interface SecretOptionsSpec {
  readonly extraConfig?: readonly { readonly section: string; readonly key: string; readonly secretName?: string }[];
  readonly nodeGroups?: readonly SecretOptionsSpec[];
}

/** The ID of the Job that checks `extraConfig`. Its input `secretValues` is the result of `candidatesDigest`. */
export const configCheckId = 'config-check';
const copiesId = 'secret-options';

/** The cache limits the total length of the keys in a Secret. */
export const maxSecretOptions = 24;

const listSecretOptions = cachedPerContext(({ cr }: Scope) => {
  const spec = cr.spec as SecretOptionsSpec;
  const groups = (spec.nodeGroups ?? []).map((group, index) => [`nodeGroups[${index}].`, group] as const);
  return [['', spec] as const, ...groups].flatMap(([prefix, { extraConfig = [] }]) =>
    extraConfig.flatMap(({ section, key, secretName }, index) =>
      secretName === undefined ? [] : { section, key, secretName, field: `${prefix}extraConfig[${index}].secretName` },
    ),
  );
});

/**
 * Returns the key under which the operator's Secrets hold a value. The option is not hashed, so that a collision cannot
 * move a value to another option. A plan masks the values of keys with this suffix.
 */
export function copyKey({ section, key, secretName }: SecretOption): string {
  return `${section.replaceAll(':', '-')}.${key}.${unkeyedHash(secretName)}.secret`;
}

const userRef = ({ secretName: secret, key }: SecretOption) => ({ secret, key, providedBy: 'user' }) as const;

function findCopy(scope: Scope, option: SecretOption) {
  const ref = { secret: managedResourceName(scope, copiesId), key: copyKey(option) };
  return secretDigest(scope, ref) === undefined ? undefined : ref;
}

/** Returns the value to check: the user's value if it is one line of text, and otherwise the copy. */
function getCandidate(scope: Scope, option: SecretOption): Omit<SecretValueRef, 'encoding'> {
  const secret = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: option.secretName });
  const isUsable = secret?.digests[option.key] !== undefined && secret.invalidKeys?.includes(option.key) !== true;
  return isUsable ? userRef(option) : (findCopy(scope, option) ?? userRef(option));
}

/** Returns a digest of the values to check, or undefined if no entry names a Secret. */
export const candidatesDigest = cachedPerContext((scope: Scope): string | undefined => {
  const values = listSecretOptions(scope).map((each) => [
    each.section,
    each.key,
    secretDigest(scope, getCandidate(scope, each)),
  ]);
  return values.length === 0 ? undefined : scope.digest(JSON.stringify(values));
});

/** Returns the value that the configuration files may contain. */
export function getSecretOptionValue(scope: Scope, option: SecretOption): SecretValueRef {
  const checked = scope.checkpoint.jobs[configCheckId]?.['secretValues'];
  const isChecked = isCheckSkipped(scope, 'config') || isSameInputValue(checked, candidatesDigest(scope));
  return { ...((isChecked ? undefined : findCopy(scope, option)) ?? getCandidate(scope, option)), encoding: 'extra' };
}

function renderValues(scope: Scope, getValue: typeof getCandidate): FileTemplates {
  return Object.fromEntries(
    listSecretOptions(scope).map((each) => [copyKey(each), [{ ...getValue(scope, each), encoding: 'verbatim' }]]),
  );
}

/** Returns the values to check, as files with the names from `copyKey`. */
export const candidateFiles = (scope: Scope): FileTemplates => renderValues(scope, getCandidate);

/** Returns true if the spec has such entries, and the operator has a copy of each value. */
export function hasAllCopies(scope: Scope): boolean {
  const options = listSecretOptions(scope);
  return options.length > 0 && options.every((option) => findCopy(scope, option) !== undefined);
}

const listUserSecrets = cachedPerContext((scope: Scope) =>
  listSecretOptions(scope).map(({ field, ...option }, index) =>
    copiedUserSecret(
      userSecret({ id: `option-${index}`, name: () => option.secretName, key: option.key, field, isOneLine: true }),
      (current) => findCopy(current, option) !== undefined,
    ),
  ),
);

/** Makes `input`, which has the `candidateFiles`, watch the user's Secrets and report one that it cannot use. */
export function withSecretOptions<Spec>(input: ManagedResource<Spec>): ManagedResource<Spec> {
  const checked = withPrecondition(input, copiesId, (scope) => {
    const secrets = listUserSecrets(scope).map((secret) => observeResource(scope, secret));
    const unusable = secrets.find(({ completed }) => !completed);
    return checkCount(scope) ?? (unusable && causeOf(unusable));
  });
  return withReport(checked, (scope) => ({
    watches: listUserSecrets(scope).flatMap(({ watches }) => watches?.(scope) ?? []),
  }));
}

function checkCount(scope: Scope): Blocker | undefined {
  if (new Set(listSecretOptions(scope).map(copyKey)).size <= maxSecretOptions) return undefined;
  const message = `extraConfig must read at most ${maxSecretOptions} values from Secrets, including those of node groups. Remove some entries`;
  const involvedObject = { kind: scope.kind, name: scope.name };
  return { stalled: true, reason: 'ExtraConfigInvalid', message, involvedObject };
}

/** The user's Secrets, and the Secret `-secret-options` with the values in use. */
export const secretOptionResources: readonly ManagedResource<unknown>[] = [
  {
    ...userSecret({ id: 'option', name: () => undefined, key: 'value', field: 'extraConfig' }),
    instances: listUserSecrets,
  },
  optionalResource(
    configSecret({ id: copiesId, files: (scope) => renderValues(scope, getSecretOptionValue), omitsTrustedCAs: true }),
    (scope) => (listSecretOptions(scope).length > 0 ? undefined : 'extraConfig names no Secret'),
  ),
];
