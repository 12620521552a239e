/** Declares the Deployment that repeatedly checks a service's access to external storage, such as Ceph or S3. */

import { isSameInputValue } from '../../engine/checkpoint.ts';
import { waitingFor, withHold } from '../../engine/holds.ts';
import type { ManagedResource, Observation } from '../../engine/managed-resource.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { asset, withPythonModules } from '../../engine/asset.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { wrapWithInstances } from '../../resources/for-each.ts';
import { optionalWorkload } from '../../resources/optional-resource.ts';
import {
  minimalResourceRequests,
  passedCheckReadiness,
  restrictedPodSpec,
  type ContainerOptions,
  type PodScheduling,
} from '../../resources/pods/pod-spec.ts';
import { diagnoseExitCode, type CheckFailure } from '../../resources/workloads/check-failure.ts';
import { deploymentResource } from '../../resources/workloads/workload.ts';
import { kollaVenvBinary } from './service-container.ts';
import { getInstallationID, storeOwnerEnv, storeOwnerModule, withStoreOwner } from './store-owner.ts';

interface StorageCheckOptions<Spec> {
  /** The name suffix of the Deployment. */
  readonly id: string;
  /** The name of the storage system in status messages, such as `Ceph`. */
  readonly system: string;
  readonly isEnabled: (spec: Spec) => boolean;
  readonly image: (scope: RenderContext<Spec>) => string;
  readonly uid: number;
  /** A Python program from `withCheckLoop`. Before it writes, it must claim the object that `$OWNER_MARKER` names. */
  readonly script: string;
  readonly env: (scope: RenderContext<Spec>) => NonNullable<ContainerOptions['env']>;
  /** Maps each mount path to a key of the `-config` Secret. */
  readonly mountedFiles: (scope: RenderContext<Spec>) => Readonly<Record<string, string>>;
  /** Returns a digest of the settings and keys. A change of the digest restarts the check Pod. */
  readonly digest: (scope: RenderContext<Spec>) => string;
  /** Returns the problem that an exit code of the script stands for, or undefined if the code is unknown. */
  readonly describeExitCode: (spec: Spec, exitCode: number) => CheckFailure | undefined;
}

/** The objects with which a service verifies its access to external storage. */
export interface StorageClient<Spec> {
  /** Returns the IDs of the storage locations that the service uses now. */
  readonly listLocations?: (scope: RenderContext<Spec>) => readonly string[];
  /** The user-provided Secrets that hold the keys. */
  readonly secrets: readonly ManagedResource<Spec>[];
  /** The Deployment whose Pod is ready while the check passes. */
  readonly check: ManagedResource<Spec>;
  /**
   * Wraps `resource` so that it is not created or updated until the check has passed once with the current settings
   * and keys. A later outage of the storage does not delay updates.
   */
  readonly holdUntilChecked: <S extends Spec>(resource: ManagedResource<S>) => ManagedResource<S>;
  /**
   * Returns an error that blocks configuration updates if the spec drops a storage location, such as a pool, that can
   * still hold data. Returns undefined if it drops none, or if a user has confirmed the change.
   */
  readonly configBlocker?: (scope: RenderContext<Spec>) => UndeterminedState | undefined;
}

interface StorageCheck<Spec> extends Pick<StorageClient<Spec>, 'check' | 'holdUntilChecked'> {
  /** Returns true if the check is disabled, or has passed once with the current settings and keys. */
  readonly hasPassed: (scope: RenderContext<Spec>) => boolean;
}

const checkLoopModule = asset(import.meta.url, 'scripts/check_loop.py');

/** Makes the modules `check_loop` and `store_owner` available to a Python script. */
export const withCheckLoop = (script: string): string =>
  withPythonModules({ check_loop: checkLoopModule, ...storeOwnerModule }, script);

export function defineStorageCheck<Spec extends PodScheduling>(options: StorageCheckOptions<Spec>): StorageCheck<Spec> {
  const { id, isEnabled, digest } = options;
  const deployment = optionalWorkload(checkDeployment(options), isEnabled);
  const observeDeployment = cachedPerContext(deployment.observe);
  // This is not part of the digest, because digests count as equal in a copy that has another digest key.
  const ownerKey = `${id}/@installation`;
  const isRecorded = (scope: RenderContext<Spec>): boolean =>
    scope.checkpoint.digests[ownerKey] === getInstallationID(scope) &&
    isSameInputValue(scope.checkpoint.digests[id], digest(scope));
  const hasPassed = (scope: RenderContext<Spec>): boolean => {
    if (!isEnabled(scope.cr.spec) || isRecorded(scope)) return true;
    const { health, action } = observeDeployment(scope);
    return health === 'ready' && action === undefined;
  };
  const observe = (scope: RenderContext<Spec>): Observation => {
    const observation = observeDeployment(scope);
    if (!hasPassed(scope)) return observation;
    const { checkpointPatch: patch } = observation;
    const [passed, owner] = isEnabled(scope.cr.spec) ? [digest(scope), getInstallationID(scope)] : [];
    const digests = { ...patch?.digests, [id]: passed, [ownerKey]: owner };
    return { ...observation, checkpointPatch: { ...patch, digests } };
  };
  return {
    check: { ...deployment, observe },
    hasPassed,
    holdUntilChecked: (resource) =>
      wrapWithInstances(resource, (each) =>
        withHold(
          each,
          waitingFor(({ scope }) =>
            hasPassed(scope)
              ? undefined
              : `Deployment/${deployment.name(scope)} to verify the ${options.system} settings`,
          ),
        ),
      ),
  };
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
      const files = Object.entries(options.mountedFiles(scope)).map(([path, file]) => ({ path, secret, file }));
      return restrictedPodSpec(scope, {
        name: options.id,
        image: options.image(scope),
        user: options.uid,
        command: [kollaVenvBinary('python3'), '-c', options.script],
        servers: [],
        env: { ...options.env(scope), ...storeOwnerEnv(scope), OWNER_MARKER: `openstack-operator-owner-${scope.name}` },
        mounts: [...files, { path: '/tmp', empty: true }],
        ...passedCheckReadiness,
        requests: minimalResourceRequests,
        // Ignore `spec.resources`, which is sized for the service's own Pods and not for this small check.
        scheduling: { ...scope.cr.spec, resources: undefined },
      });
    },
  });
  return {
    ...deployment,
    observe: (scope) => {
      const observation = deployment.observe(scope);
      const describe = (exitCode: number) => options.describeExitCode(scope.cr.spec, exitCode);
      const failure = observation.health === 'progressing' ? diagnoseExitCode(scope, options.id, describe) : undefined;
      return withStoreOwner(scope, options.id, { ...observation, ...failure });
    },
  };
}
