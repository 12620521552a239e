/**
 * A key that encrypts data in a service's database, and its rotation (ADR 19). The entries of the Secret are the only
 * state of a rotation, and one patch performs each transition:
 *
 * 1. A request adds the new key. The Pods restart, and can then decrypt with it.
 * 2. The new key becomes the current key, which becomes the old key. The Pods restart, and encrypt with the new key.
 * 3. A Job re-encrypts and verifies the data. The old key then becomes a retired key.
 */

import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import type { ReconcileStep } from '../../engine/kind.ts';
import type { Action, ManagedResource, SecretGenerator, SecretGenerators } from '../../engine/managed-resource.ts';
import {
  getBySuffix,
  managedResourceName,
  type CachedSecret,
  type RenderContext,
} from '../../engine/render-context.ts';
import {
  databaseJobMutex,
  describeExistingDatabase,
  verifyDatabaseDataID,
  type DatabaseSpec as Spec,
} from '../database/database.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import { findUnsettled } from '../../resources/unsettled.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { hasPodFinished, listComponentPods } from '../../resources/pods/pods.ts';
import { generatedSecret, rotateAction } from '../../resources/data/secret.ts';
import { withTransitions } from '../../resources/data/secret-transitions.ts';
import { Annotation } from '../operator.ts';
import { defineEntryPerResource } from '../../engine/checkpoint-entry.ts';
import { waitingFor, withGates, observeResource } from '../../engine/gate.ts';
import { withReport } from '../../resources/refinement.ts';

type Scope = RenderContext<Spec>;
type Steps<S> = Readonly<Record<'SecretsReady' | 'Deployed', ReconcileStep<S>>>;
/** Returns a container with the image and the configuration of the service. */
type BaseContainer<S> = (scope: RenderContext<S>, name: string, command: readonly [string]) => ContainerOptions;

interface DataKeyOptions {
  /** The ID of the Secret, which is also the name of the credential in a rotation request. */
  readonly id: string;
  /** The name of the key in messages, such as `key encryption key`. */
  readonly label: string;
  /** The entries of a new Secret. */
  readonly keys: SecretGenerators;
  /** The names of the Secret's entries in each role. */
  readonly entries: {
    readonly current: (live: CachedSecret | undefined) => string;
    readonly new: string;
    readonly old: string;
    /** The retired keys, oldest first. */
    readonly retired: (live: CachedSecret) => readonly string[];
  };
  /** Returns the copies that retire the old key, as a map from the target entry to the source entry. */
  readonly retire: (live: CachedSecret) => Readonly<Record<string, string>>;
  /**
   * The Job that re-encrypts the data. It mounts the Secret at `keyDirectory`, and runs the Python source `script` with
   * `argument` and the service's `--config-file` arguments.
   */
  readonly job: Readonly<Record<'id' | 'script' | 'argument' | 'keyDirectory', string>>;
}

/**
 * Declares a rotatable key. Add `secret` to the service's Secrets, and pass its steps through `withRotation`. A file
 * that the API mounts must reference the entries from `listActiveEntries`, so that each transition restarts the Pods.
 */
export function defineDataKey(options: DataKeyOptions) {
  const secret = generatedSecret<Spec>({
    id: options.id,
    keys: options.keys,
    findDependentData: describeExistingDatabase,
    encryptsData: true,
    rotate: {
      target: options.id,
      stagedKeys: { [options.entries.new]: { generate: 'key', bytes: 32 } },
      // A new request would overwrite a key that may be in use.
      isPostponed: (scope) => isRotating(scope, options),
      noEffectReason: (_, live) => findRefusal(options, live),
    },
  });
  return {
    secret,
    listActiveEntries: (scope: Scope) => listActiveEntries(scope, options),
    withRotation: <S extends Spec>(steps: Steps<S>, container: BaseContainer<S>) =>
      withRotation(options, secret, steps, container),
  };
}

/** The key file of a backup has room for this many of Keystone and of Barbican (`MAX_OUTPUT_BYTES` in `archive.py`). */
export const maxRetiredKeys = 12;

/** Only the user knows which dumps still need a retired key, so the operator never deletes one. */
function findRefusal({ entries }: DataKeyOptions, live: CachedSecret): string | undefined {
  const retired = entries.retired(live);
  return retired.length < maxRetiredKeys
    ? undefined
    : `Secret/${live.metadata.name} has ${retired.length} retired keys, and a backup has no room for more. Save and remove the oldest one, '${retired[0]}', and request the rotation again`;
}

/** The last result of `listActiveEntries`, and the time of the Secret's last rotation at that moment. */
const activeKeysEntry = defineEntryPerResource(
  'active-keys',
  'data',
  z.object({ names: z.array(z.string()).readonly(), rotatedAt: z.string() }),
);

const getRotationTime = ({ metadata }: CachedSecret): string => metadata.annotations?.[Annotation.rotatedAt] ?? '';

function getLiveSecret(scope: Scope, { id }: DataKeyOptions): CachedSecret | undefined {
  return getBySuffix(scope, Builtin.Secret, id);
}

/**
 * Returns the entries of the Secret that the service must load, such as `['kek', 'old-kek']`. The service encrypts with
 * the first one. If someone other than the operator removes an entry, it stays in the list. The operator then reports
 * it as missing, and the existing configuration keeps its copy of that key.
 */
function listActiveEntries(scope: Scope, options: DataKeyOptions): readonly string[] {
  const { id, entries } = options;
  const live = getLiveSecret(scope, options);
  if (live === undefined) return [entries.current(live)];
  const { names = [], rotatedAt = '' } = activeKeysEntry(id).read(scope.checkpoint) ?? {};
  // An earlier time means that the Secret was restored from a backup.
  const isRemovalExpected =
    getRotationTime(live) > rotatedAt ||
    live.metadata.annotations?.[Annotation.allowAdoptionBy] === `${scope.kind}/${scope.name}`;
  const recorded = isRemovalExpected ? [] : names;
  return [
    entries.current(live),
    ...[entries.new, entries.old].filter((entry) => entry in live.digests || recorded.includes(entry)),
  ];
}

const isRotating = (scope: Scope, options: DataKeyOptions): boolean => listActiveEntries(scope, options).length > 1;
const hasOldKey = (scope: Scope, options: DataKeyOptions): boolean =>
  listActiveEntries(scope, options).includes(options.entries.old);

/** Adds the rotation to a service's reconcile steps. The service is not Ready while a rotation is in progress. */
function withRotation<S extends Spec>(
  options: DataKeyOptions,
  keySecret: ManagedResource<Spec>,
  { SecretsReady, Deployed }: Steps<S>,
  container: BaseContainer<S>,
): Steps<S> {
  const consumers = [...SecretsReady.resources, ...Deployed.resources].filter(
    ({ id }) => id === 'config' || id === 'api',
  );
  const hasOldPods = (scope: RenderContext<S>) =>
    findUnsettled(scope, consumers) !== undefined || findPodWithOldConfig(scope) !== undefined;
  const job = withGates(
    rewrapJob(options, container),
    waitingFor('key-rollout', ({ scope }) => {
      if (hasOldKey(scope, options) && !hasOldPods(scope)) return undefined;
      const pod = findPodWithOldConfig(scope);
      const goal = `every API Pod to ${hasOldKey(scope, options) ? 'encrypt with' : 'load'} the new ${options.label}`;
      return pod === undefined ? goal : `${goal}. Pod/${pod} has the previous configuration`;
    }),
  );
  const isTransitionDue = (scope: RenderContext<S>) =>
    isRotating(scope, options) &&
    !hasOldPods(scope) &&
    (!hasOldKey(scope, options) || observeResource(scope, job).completed);
  const advancing = withTransitions<S>(keySecret, (scope, live) =>
    isTransitionDue(scope) ? nextTransition(scope, options, live) : undefined,
  );
  const secret = withReport(advancing, (scope, { health }) => {
    const live = getLiveSecret(scope, options);
    if (live === undefined || health !== 'ready') return undefined;
    const active = { names: listActiveEntries(scope, options), rotatedAt: getRotationTime(live) };
    return { checkpointPatch: { entries: activeKeysEntry(options.id).write(active) } };
  });
  const optionalJob = optionalResource(job, (scope) =>
    isRotating(scope, options) ? undefined : `The ${options.label} is not being rotated`,
  );
  return {
    SecretsReady: {
      ...SecretsReady,
      resources: SecretsReady.resources.map((resource) => (resource === keySecret ? secret : resource)),
    },
    Deployed: { ...Deployed, resources: [...Deployed.resources, optionalJob] },
  };
}

/**
 * Returns the name of an API Pod that has an older configuration than its Deployment specifies. Terminating Pods and
 * Pods on unreachable nodes count, because they can still encrypt new data with the old key.
 */
function findPodWithOldConfig(scope: Scope): string | undefined {
  const name = managedResourceName(scope, 'api');
  const { template } = scope.lookup.get(Builtin.Deployment, { namespace: scope.namespace, name })?.spec ?? {};
  const digest = template?.metadata?.annotations?.[Annotation.config];
  return listComponentPods(scope, 'api').find(
    (pod) => !hasPodFinished(pod) && pod.metadata.annotations?.[Annotation.config] !== digest,
  )?.metadata.name;
}

/**
 * Returns the Secret patch that advances the rotation: it activates the new key or retires the old one. The patch fails
 * if the Secret has changed since it was read.
 */
function nextTransition(scope: Scope, options: DataKeyOptions, live: CachedSecret): Action {
  const { label, entries } = options;
  const current = entries.current(live);
  const { name, resourceVersion } = live.metadata;
  const copyOf = (key: string): SecretGenerator => ({ generate: 'copy', privateKey: { name, resourceVersion }, key });
  const none: SecretGenerator = { generate: 'none' };
  if (hasOldKey(scope, options)) {
    const why = `retiring the old ${label}, because the new key decrypts all data`;
    const copies = Object.entries(options.retire(live)).map(([target, source]) => [target, copyOf(source)] as const);
    return rotateAction(scope, live, { ...Object.fromEntries(copies), [entries.old]: none }, why);
  }
  const why = `activating the new ${label}, because every API Pod has loaded it`;
  const keys = { [current]: copyOf(entries.new), [entries.old]: copyOf(current), [entries.new]: none };
  return rotateAction(scope, live, keys, why);
}

function rewrapJob<S extends Spec>(options: DataKeyOptions, container: BaseContainer<S>): ManagedResource<S> {
  const { id, script, argument, keyDirectory } = options.job;
  return jobResource<S>({
    id,
    mutex: databaseJobMutex,
    inputs: (scope) => {
      const database = verifyDatabaseDataID(scope);
      if (typeof database !== 'string') return database;
      // Include the Secret's resourceVersion in the Job inputs. The Job then runs again if a user puts the same
      // old key back into the Secret, for example after a database restore.
      const live = getLiveSecret(scope, options);
      const digest = live?.digests[options.entries.current(live)] ?? '';
      return { database, [options.id]: digest, secretVersion: live?.metadata.resourceVersion ?? '' };
    },
    container: (scope) => {
      const base = container(scope, id, ['python3']);
      return {
        ...base,
        command: [kollaVenvBinary('python3'), script, argument, ...base.command.slice(1)],
        mounts: [...base.mounts, { path: keyDirectory, secret: managedResourceName(scope, options.id) }],
      };
    },
  });
}
