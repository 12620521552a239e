/**
 * Barbican's key encryption key (KEK) and its rotation (ADR 45). The entries of the Secret `-kek` are the only state
 * of a rotation, and one patch performs each transition:
 *
 * 1. A request adds `new-kek`. The Pods restart, and can then decrypt with it.
 * 2. `new-kek` becomes `kek`, and `kek` becomes `old-kek`. The Pods restart, and then encrypt with the new key.
 * 3. A Job re-encrypts and verifies every project key. `old-kek` then becomes `retired-kek`, which no Pod loads.
 */

import { Builtin } from '../../../kube/object.ts';
import { waitingFor, withHold } from '../../engine/holds.ts';
import { asset } from '../../engine/asset.ts';
import type { ReconcileStep } from '../../engine/kind.ts';
import { unneeded, type Action, type ManagedResource, type SecretGenerator } from '../../engine/managed-resource.ts';
import { managedResourceName, type CachedSecret, type RenderContext } from '../../engine/render-context.ts';
import { databaseJobMutex, describeExistingDatabase, verifyDatabaseDataID } from '../../openstack/database/database.ts';
import type { BaseServiceSpec as Spec } from '../../openstack/service/define-service-kind.ts';
import { kollaVenvBinary } from '../../openstack/service/service-container.ts';
import { findUnsettled } from '../../resources/unsettled.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { hasPodFinished, listComponentPods } from '../../resources/pods/pods.ts';
import {
  generatedSecret,
  hasUnrecordedRotation,
  rotateAction,
  withoutRotationRequest,
} from '../../resources/data/secret.ts';
import type { IniSections } from '../../openstack/config/secret-encodings.ts';
import { Annotation } from '../../openstack/operator.ts';

type Scope = RenderContext<Spec>;
type Steps = Readonly<Record<'SecretsReady' | 'Deployed', ReconcileStep<Spec>>>;
/** Returns a container with the image and the configuration of Barbican. */
type BaseContainer = (scope: Scope, name: string) => ContainerOptions;

const secretId = 'kek';
/** The key in `checkpoint.digests` that stores the last result of `listActiveEntries`, separated by commas. */
const activeEntriesKey = 'kek-entries';
const keyDirectory = '/etc/barbican/keys';

/**
 * The script for Barbican's per-project keys, which the KEK encrypts. The API's readiness check uses it to verify that
 * they can be decrypted. The `kek-rewrap` Job uses it to re-encrypt them with a new KEK.
 */
export const projectKeysScript = asset(import.meta.url, 'scripts/project_keys.py');

function getLiveSecret(scope: Scope): CachedSecret | undefined {
  return scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: managedResourceName(scope, secretId) });
}

/**
 * Returns the entries of the KEK Secret that Barbican must load, such as `['kek', 'old-kek']`. Barbican encrypts with
 * the first one. If someone other than the operator removes an entry, it stays in the list. The operator then reports
 * it as missing, and the existing Barbican configuration keeps its copy of that key.
 */
function listActiveEntries(scope: Scope): readonly string[] {
  const live = getLiveSecret(scope);
  if (live === undefined) return ['kek'];
  const isRemovalExpected =
    hasUnrecordedRotation(scope, secretId, live) ||
    live.metadata.annotations?.[Annotation.allowAdoptionBy] === `${scope.kind}/${scope.name}`;
  const recorded = isRemovalExpected ? [] : (scope.checkpoint.digests[activeEntriesKey]?.split(',') ?? []);
  return ['kek', ...['new-kek', 'old-kek'].filter((entry) => entry in live.digests || recorded.includes(entry))];
}

const isRotating = (scope: Scope): boolean => listActiveEntries(scope).length > 1;
const hasOldKey = (scope: Scope): boolean => listActiveEntries(scope).includes('old-kek');

export const kekSecret = generatedSecret<Spec>({
  id: secretId,
  keys: { kek: { generate: 'key', bytes: 32 } },
  findDependentData: describeExistingDatabase,
  encryptsData: true,
  rotate: { target: 'kek', stagesAs: 'new-kek' },
});

/** Returns the value of the repeatable option `[simple_crypto_plugin] kek`. */
export function kekOption(scope: Scope): IniSections[string][string] {
  const secret = managedResourceName(scope, secretId);
  return { each: listActiveEntries(scope).map((key) => [{ secret, key, encoding: 'ini' }] as const) };
}

/** Adds KEK rotation to Barbican's reconcile steps. Barbican is not Ready while a rotation is in progress. */
export function withKekRotation({ SecretsReady, Deployed }: Steps, container: BaseContainer): Steps {
  const consumers = [...SecretsReady.resources, ...Deployed.resources].filter(
    ({ id }) => id === 'config' || id === 'api',
  );
  const hasOldPods = (scope: Scope) => findUnsettled(scope, consumers) !== undefined || hasPodWithOldConfig(scope);
  const job = withHold(
    rewrapJob(container),
    waitingFor(({ scope }) =>
      !hasOldKey(scope) || hasOldPods(scope)
        ? `every API Pod to ${hasOldKey(scope) ? 'encrypt with' : 'load'} the new key encryption key`
        : undefined,
    ),
  );
  const isTransitionDue = (scope: Scope) =>
    isRotating(scope) && !hasOldPods(scope) && (!hasOldKey(scope) || job.observe(scope).completed);
  const secret: ManagedResource<Spec> = {
    ...kekSecret,
    observe: (scope) => {
      // Postpone a new rotation request until the current rotation has finished. It would overwrite a key that may be
      // in use.
      const observation = kekSecret.observe(isRotating(scope) ? withoutRotationRequest(scope) : scope);
      const { health, checkpointPatch } = observation;
      const live = getLiveSecret(scope);
      if (live === undefined || health !== 'ready') return observation;
      const action = observation.action ?? (isTransitionDue(scope) ? nextTransition(scope, live) : undefined);
      const digests = { ...checkpointPatch?.digests, [activeEntriesKey]: listActiveEntries(scope).join(',') };
      return {
        ...observation,
        ...(action && { action: withIncreasingTime(action) }),
        checkpointPatch: { ...checkpointPatch, digests },
      };
    },
  };
  const optionalJob = optionalResource(job, (scope) =>
    isRotating(scope) ? undefined : { ...unneeded, message: 'The key encryption key is not being rotated' },
  );
  return {
    SecretsReady: {
      ...SecretsReady,
      resources: SecretsReady.resources.map((resource) => (resource === kekSecret ? secret : resource)),
    },
    Deployed: { ...Deployed, resources: [...Deployed.resources, optionalJob] },
  };
}

/**
 * Returns true if an API Pod runs with an older configuration than its Deployment specifies. Terminating Pods and Pods
 * on unreachable nodes count, because they can still encrypt a new project key with the old KEK.
 */
function hasPodWithOldConfig(scope: Scope): boolean {
  const name = managedResourceName(scope, 'api');
  const { template } = scope.lookup.get(Builtin.Deployment, { namespace: scope.namespace, name })?.spec ?? {};
  const digest = template?.metadata?.annotations?.[Annotation.config];
  return listComponentPods(scope, 'api').some(
    (pod) => !hasPodFinished(pod) && pod.metadata.annotations?.[Annotation.config] !== digest,
  );
}

/**
 * Returns the Secret patch that advances the rotation: it activates `new-kek`, or it retires `old-kek`. The patch fails
 * if the Secret has changed since it was read.
 */
function nextTransition(scope: Scope, live: CachedSecret): Action {
  const { name, resourceVersion } = live.metadata;
  const copyOf = (key: string): SecretGenerator => ({ generate: 'copy', privateKey: { name, resourceVersion }, key });
  const none: SecretGenerator = { generate: 'none' };
  if (hasOldKey(scope)) {
    const why = 'retiring the old key encryption key, because the new key decrypts every project key';
    return rotateAction(scope, live, { 'retired-kek': copyOf('old-kek'), 'old-kek': none }, why);
  }
  const why = 'activating the new key encryption key, because every API Pod has loaded it';
  return rotateAction(scope, live, { kek: copyOf('new-kek'), 'old-kek': copyOf('kek'), 'new-kek': none }, why);
}

/**
 * Ensures that the timestamp of a rotation is later than that of the previous rotation, even if the clock has gone
 * back. The operator would mistake an earlier timestamp for a Secret that was restored from a backup.
 */
function withIncreasingTime(action: Action): Action {
  if (action.verb !== 'rotate') return action;
  const earliest = Date.parse(action.previous ?? '') + 1;
  return earliest > Date.parse(action.at) ? { ...action, at: new Date(earliest).toISOString() } : action;
}

function rewrapJob(container: BaseContainer): ManagedResource<Spec> {
  return jobResource<Spec>({
    id: 'kek-rewrap',
    mutex: databaseJobMutex,
    inputs: (scope) => {
      const database = verifyDatabaseDataID(scope);
      if (typeof database !== 'string') return database;
      // Include the Secret's resourceVersion in the Job inputs. The Job then runs again if a user puts the same
      // `old-kek` back into the Secret, for example after a database restore.
      const { metadata, digests } = getLiveSecret(scope) ?? {};
      return { database, kek: digests?.['kek'] ?? '', secretVersion: metadata?.resourceVersion ?? '' };
    },
    container: (scope) => {
      const base = container(scope, 'kek-rewrap');
      return {
        ...base,
        command: [kollaVenvBinary('python3'), '-c', projectKeysScript, keyDirectory, ...base.command.slice(1)],
        mounts: [...base.mounts, { path: keyDirectory, secret: managedResourceName(scope, secretId) }],
      };
    },
  });
}
