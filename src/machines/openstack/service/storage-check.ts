/** Declares the Deployment that repeatedly checks a service's access to external storage, such as Ceph or S3. */

import { Builtin } from '../../../kube/object.ts';
import { isProvisioned, isSameInputValue } from '../../engine/checkpoint.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import type { FileTemplates, ManagedResource, ActionGate } from '../../engine/managed-resource.ts';
import { ownedObjectExists } from '../../engine/ownership.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { SecretValueRef } from '../../engine/secret-template.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { secretDigest } from '../../resources/data/secret.ts';
import { wrapWithInstances } from '../../resources/for-each.ts';
import { optionalWorkload } from '../../resources/optional-resource.ts';
import {
  minimalResourceRequests,
  passedCheckReadiness,
  restrictedPodSpec,
  type ContainerOptions,
  type PodScheduling,
} from '../../resources/pods/pod-spec.ts';
import { diagnoseCheck, type CheckFailure } from '../../resources/workloads/check-failure.ts';
import { deploymentResource } from '../../resources/workloads/workload.ts';
import { liveEntryRef } from '../config/config-secret.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import { defineStoreClaim } from './store-claim.ts';
import { getInstallationID, storeOwnerEnv, withStoreOwner } from '../clients/store-owner.ts';
import { waitingFor, withGates, observeResource } from '../../engine/gate.ts';
import type { PythonProgram } from '../../engine/programs.ts';
import { selectByCode, type Failure } from '../../resources/pods/result.ts';
import { withReport } from '../../resources/refinement.ts';

interface StorageCheckOptions<Spec> {
  /** The name suffix of the Deployment. */
  readonly id: string;
  /** The name of the storage system in status messages, such as `Ceph`. */
  readonly system: string;
  readonly isEnabled: (spec: Spec) => boolean;
  /** Returns the settings that select the storage, as JSON data. A running service claims it again if they change. */
  readonly address: (spec: Spec) => unknown;
  /** The user-provided Secrets that hold the keys. */
  readonly secrets: readonly ManagedResource<Spec>[];
  /** Returns the files that `mountedFiles` refers to, with the current values of the user's Secrets. */
  readonly files: (scope: RenderContext<Spec>) => FileTemplates;
  /** See `StorageClient`. The storage is not claimed before the confirmation. */
  readonly configBlocker: (scope: RenderContext<Spec>) => UndeterminedState | undefined;
  readonly image: (scope: RenderContext<Spec>) => string;
  readonly uid: number;
  /** A program that uses `pods.check_loop`. Before it writes, it must claim the object that `$OWNER_MARKER` names. */
  readonly script: PythonProgram;
  readonly env: (scope: RenderContext<Spec>) => NonNullable<ContainerOptions['env']>;
  /** Maps each mount path to a key of `files`. */
  readonly mountedFiles: (scope: RenderContext<Spec>) => Readonly<Record<string, string>>;
  /** Returns a digest of the settings and keys. A change of the digest restarts the check Pod. */
  readonly digest: (scope: RenderContext<Spec>) => string;
  /** Describes each problem that the script reports, by its code. `index` is that of the result. */
  readonly problems: Readonly<Record<string, (spec: Spec, index: number) => CheckFailure | undefined>>;
}

/** The objects with which a service verifies its access to external storage. */
export interface StorageClient<Spec> {
  /** Returns the IDs of the storage locations that the service uses now. */
  readonly listLocations?: (scope: RenderContext<Spec>) => readonly string[];
  /** The user-provided Secrets that hold the keys. */
  readonly secrets: readonly ManagedResource<Spec>[];
  /** The Deployment whose Pod is ready while the check passes. */
  readonly check: ManagedResource<Spec>;
  /** Returns the entries of the `-config` Secret that only the check mounts. They can have keys that it has not accepted. */
  readonly checkFiles: (scope: RenderContext<Spec>) => FileTemplates;
  /** Runs the check once with the newest spec, before the configuration of a running service names other storage. */
  readonly claim: {
    readonly input: ManagedResource<Spec>;
    readonly job: ManagedResource<Spec>;
    readonly blocker: (scope: RenderContext<Spec>) => UndeterminedState | undefined;
  };
  /**
   * Wraps `resource` so that it is not created or updated until the check has passed once with the current settings
   * and keys. A later outage of the storage does not delay updates. A deleted object is recreated if only the keys
   * are unchecked. For a Secret, only the updates of a deployed service wait. The object is not deleted while `configBlocker` applies.
   */
  readonly holdUntilChecked: <S extends Spec>(resource: ManagedResource<S>) => ManagedResource<S>;
  /**
   * Returns an error that blocks configuration updates if the spec drops a storage location, such as a pool, that can
   * still hold data. Returns undefined if it drops none, or if a user has confirmed the change.
   */
  readonly configBlocker?: (scope: RenderContext<Spec>) => UndeterminedState | undefined;
}

interface StorageCheck<Spec> extends Pick<
  StorageClient<Spec>,
  'secrets' | 'check' | 'checkFiles' | 'claim' | 'holdUntilChecked'
> {
  /** Returns true if the check is disabled, or has passed once with the current settings and keys. */
  readonly hasPassed: (scope: RenderContext<Spec>) => boolean;
  /** Returns true if the check has last passed with the current settings, even if the keys have changed since. */
  readonly isClaimed: (scope: RenderContext<Spec>) => boolean;
  /**
   * Returns true if the `-config` Secret must keep its keys, because the check has not passed with the new ones. If the
   * settings have changed too, the claim checks the keys before that Secret changes.
   */
  readonly hasUncheckedKeys: (scope: RenderContext<Spec>) => boolean;
  /** Returns a reference to an entry of the `-config` Secret if it exists and `hasUncheckedKeys` is true. */
  readonly findKeptEntry: (scope: RenderContext<Spec>, key: string) => SecretValueRef | undefined;
}

const checkFileKey = (id: string, file: string): string => `${id}.${file}`;

export function defineStorageCheck<Spec extends PodScheduling>(options: StorageCheckOptions<Spec>): StorageCheck<Spec> {
  const { id, isEnabled, digest } = options;
  const deployment = optionalWorkload(checkDeployment(options), isEnabled);
  const observeDeployment = cachedPerContext((scope: RenderContext<Spec>) => observeResource(scope, deployment));
  // This is not part of the digest, because digests count as equal in a copy that has another digest key.
  const ownerKey = `${id}/@installation`;
  const isRecorded = (scope: RenderContext<Spec>): boolean =>
    scope.checkpoint.digests[ownerKey] === getInstallationID(scope) &&
    isSameInputValue(scope.checkpoint.digests[id], digest(scope));
  const isPassing = (scope: RenderContext<Spec>): boolean => {
    const { health, action } = observeDeployment(scope);
    return health === 'ready' && action === undefined;
  };
  const hasPassed = (scope: RenderContext<Spec>): boolean =>
    !isEnabled(scope.cr.spec) || isRecorded(scope) || isPassing(scope);
  const addressKey = `${id}/@address`;
  const needsClaim = cachedPerContext(
    (scope: RenderContext<Spec>): boolean =>
      isEnabled(scope.cr.spec) &&
      scope.checkpoint.digests[addressKey] !== hashAddress(scope, options) &&
      hasClients(scope) &&
      !isPassing(scope),
  );
  const check = withReport(deployment, (scope) => {
    if (!hasPassed(scope)) return undefined;
    const [passed, owner] = isEnabled(scope.cr.spec) ? [digest(scope), getInstallationID(scope)] : [];
    const address = isPassing(scope) && { [addressKey]: passed && hashAddress(scope, options) };
    return { checkpointPatch: { digests: { [id]: passed, [ownerKey]: owner, ...address } } };
  });
  const isClaimed = (scope: RenderContext<Spec>): boolean =>
    scope.checkpoint.digests[ownerKey] === getInstallationID(scope) &&
    scope.checkpoint.digests[addressKey] === hashAddress(scope, options);
  const hasUncheckedKeys = cachedPerContext((scope: RenderContext<Spec>) => isClaimed(scope) && !hasPassed(scope));
  const untilChecked = waitingFor<Spec>('storage-check', ({ scope, managed, action }) => {
    // The check starts only after all Secrets exist.
    if (managed.type === Builtin.Secret && (action.verb === 'create' || !isProvisioned(scope.checkpoint, scope.cr)))
      return undefined;
    // A rejected key must not prevent the repair of a workload, which may use another key.
    const isRepair = action.verb === 'create' && action.isRecreation === true && isClaimed(scope);
    if (isRepair || hasPassed(scope)) return undefined;
    return `Deployment/${deployment.name(scope)} to verify the ${options.system} settings`;
  });
  // The workload of a removed or renamed backend still serves the data in the old location.
  const untilConfirmed: ActionGate<Spec>['until'] = ({ scope, managed, action }) => {
    if (action.verb !== 'delete' || action.type !== managed.type || !options.configBlocker(scope)) return undefined;
    const message = `${managed.type.kind}/${managed.name(scope)} keeps running until the storage change is confirmed`;
    return { health: 'progressing', reason: 'Waiting', message };
  };
  return {
    secrets: options.secrets,
    check,
    checkFiles: (scope) =>
      Object.fromEntries(Object.entries(options.files(scope)).map(([file, text]) => [checkFileKey(id, file), text])),
    claim: defineStorageClaim(options, needsClaim),
    hasPassed,
    isClaimed,
    hasUncheckedKeys,
    findKeptEntry: (scope, key) => {
      const ref = liveEntryRef(scope, 'config', key);
      return hasUncheckedKeys(scope) && secretDigest(scope, ref) !== undefined ? ref : undefined;
    },
    holdUntilChecked: (resource) =>
      wrapWithInstances(resource, (each) =>
        withGates(each, untilChecked, { name: 'storage-confirmation', until: untilConfirmed }),
      ),
  };
}

const hashAddress = <Spec>({ cr }: RenderContext<Spec>, { address }: StorageCheckOptions<Spec>): string =>
  unkeyedHash(JSON.stringify(address(cr.spec)));

/** A first deployment needs no claim, because it starts its Pods only after the check has passed. */
function hasClients(scope: RenderContext<unknown>): boolean {
  const api = { id: 'api', type: Builtin.Deployment, retain: false, name: managedResourceName(scope, 'api') };
  return isProvisioned(scope.checkpoint, scope.cr) || ownedObjectExists(scope, api);
}

function checkContainer<Spec extends PodScheduling>(scope: RenderContext<Spec>, options: StorageCheckOptions<Spec>) {
  return {
    image: options.image(scope),
    user: options.uid,
    command: [kollaVenvBinary('python3'), options.script],
    servers: [],
    env: { ...options.env(scope), ...storeOwnerEnv(scope), OWNER_MARKER: `openstack-operator-owner-${scope.name}` },
    requests: minimalResourceRequests,
    // Ignore `spec.resources`, which is sized for the service's own Pods and not for this small check.
    scheduling: { ...scope.cr.spec, resources: undefined },
  };
}

/** The Deployment cannot check the newest spec, because it reads the `-config` Secret and takes part in upgrades. */
function defineStorageClaim<Spec extends PodScheduling>(
  options: StorageCheckOptions<Spec>,
  isNeeded: (scope: RenderContext<Spec>) => boolean,
): StorageClient<Spec>['claim'] {
  const id = `${options.system.toLowerCase()}-claim`;
  const { input, job, blocker } = defineStoreClaim<Spec>({
    ...options,
    id,
    isNeeded,
    inputs: (scope) => {
      const blocked = options.configBlocker(scope)?.unknown;
      if (blocked !== undefined) return { blocked };
      return { address: hashAddress(scope, options), settings: options.digest(scope), ...storeOwnerEnv(scope) };
    },
    container: (scope) => {
      const container = checkContainer(scope, options);
      return { ...container, env: { ...container.env, CHECK_ONCE: 'true' } };
    },
    failures: Object.fromEntries(
      Object.entries(options.problems).map(([code, describe]) => [
        code,
        ({ params }: Failure, { cr }: RenderContext<Spec>) => {
          const problem = describe(cr.spec, params.index);
          return (
            problem && {
              reason: problem.reason,
              message: problem.message,
              ...(!problem.isTransient && { stalled: true }),
            }
          );
        },
      ]),
    ),
  });
  const isWaiting = (scope: RenderContext<Spec>) =>
    scope.isSpecChecked !== true && !observeResource(scope, job).completed;
  return { input, job, blocker: (scope) => (isWaiting(scope) ? blocker(scope) : undefined) };
}

function checkDeployment<Spec extends PodScheduling>(options: StorageCheckOptions<Spec>): ManagedResource<Spec> {
  const deployment = deploymentResource<Spec>({
    id: options.id,
    replicas: () => 1,
    image: options.image,
    isAuxiliary: true,
    config: options.digest,
    pod: (scope) => {
      const secret = managedResourceName(scope, 'config');
      const files = Object.entries(options.mountedFiles(scope)).map(([path, file]) => ({
        path,
        secret,
        file: checkFileKey(options.id, file),
      }));
      return restrictedPodSpec(scope, {
        ...checkContainer(scope, options),
        name: options.id,
        mounts: [...files, { path: '/tmp', empty: true }],
        ...passedCheckReadiness,
      });
    },
  });
  const diagnosed = withReport(deployment, (scope, { health }) => {
    const describe = ({ code, params }: Failure) => selectByCode(options.problems, code)?.(scope.cr.spec, params.index);
    return health === 'progressing' ? diagnoseCheck(scope, options.id, describe) : undefined;
  });
  return withStoreOwner(diagnosed);
}
