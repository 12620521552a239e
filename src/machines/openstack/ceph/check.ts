/**
 * Declares the Deployment that repeatedly checks a service's access to Ceph, and turns its exit codes into status
 * messages.
 */

import { asset } from '../../engine/asset.ts';
import type { ManagedResource, Observation } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { minimalResourceRequests, restrictedPodSpec, type PodScheduling } from '../../resources/pods/pod-spec.ts';
import {
  escalatePodFailure,
  findPodFailure,
  findRecentlyCrashedPod,
  listWorkloadPods,
} from '../../resources/pods/pods.ts';
import { deploymentResource } from '../../resources/workloads/workload.ts';
import { kollaVenvBinary } from '../service/service-container.ts';

/** One pool, and the Ceph user that must be able to write to it. */
interface CheckTarget {
  readonly user: string;
  readonly secretName: string;
  readonly pool: string;
}

/**
 * The input of the Ceph check. `targets` and `monitors` can have at most ten entries each, because the last digit of
 * the check's exit code is the index of the entry that failed.
 */
export interface CheckSettings {
  readonly fsid: string;
  readonly monitors: readonly string[];
  readonly targets: readonly CheckTarget[];
}

interface CheckOptions<Spec> {
  readonly image: (scope: RenderContext<Spec>) => string;
  readonly uid: number;
  readonly settings: (spec: Spec) => CheckSettings;
  /** Returns a digest of `settings` and the Ceph keys. A change of the digest restarts the check Pod. */
  readonly digest: (scope: RenderContext<Spec>) => string;
  /** Maps each mount path to a key of the `-config` Secret. */
  readonly mountedFiles: (spec: Spec) => Readonly<Record<string, string>>;
}

export const cephCheckId = 'ceph-check';

const checkScript = asset(import.meta.url, 'scripts/check_ceph.py');

/** Declares the Deployment `-ceph-check`. Its Pod is ready while the check passes. */
export function cephCheckDeployment<Spec extends PodScheduling>(options: CheckOptions<Spec>): ManagedResource<Spec> {
  const deployment = deploymentResource<Spec>({
    id: cephCheckId,
    replicas: () => 1,
    image: options.image,
    isAuxiliary: true,
    config: options.digest,
    pod: (scope) => {
      const { fsid, monitors, targets } = options.settings(scope.cr.spec);
      const secret = managedResourceName(scope, 'config');
      const files = Object.entries(options.mountedFiles(scope.cr.spec)).map(([path, file]) => ({ path, secret, file }));
      return restrictedPodSpec(scope, {
        name: cephCheckId,
        image: options.image(scope),
        user: options.uid,
        command: [kollaVenvBinary('python3'), '-c', checkScript],
        servers: [],
        env: {
          CEPH_CHECK: JSON.stringify({ fsid, monitors, targets: targets.map(({ user, pool }) => ({ user, pool })) }),
        },
        mounts: [...files, { path: '/tmp', empty: true }],
        readiness: { exec: { command: ['test', '-e', '/tmp/passed'] }, periodSeconds: 5, timeoutSeconds: 5 },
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
      if (observation.health !== 'progressing') return observation;
      return { ...observation, ...diagnoseCheck(scope, options.settings(scope.cr.spec)) };
    },
  };
}

type Problem = Pick<Observation, 'reason' | 'message'>;

/**
 * Maps each failure cause of `check_ceph.py` to a status reason and message. The key is the tens digit of the exit
 * code. Only cause 2, a monitor name that does not resolve, uses `monitor`.
 */
const causes: Readonly<Record<number, (subject: CheckSettings & CheckTarget & { monitor: string }) => Problem>> = {
  1: ({ monitors }) => ({
    reason: 'CephUnreachable',
    message: `No Ceph monitor responds at ${monitors.join(', ')}. Check spec.ceph.monitors, the quorum of the monitors and the network path from the Pods`,
  }),
  2: ({ monitor }) => ({
    reason: 'CephUnreachable',
    message: `The name of the Ceph monitor ${monitor} does not resolve. Correct or remove it in spec.ceph.monitors`,
  }),
  3: ({ user, secretName }) => ({
    reason: 'CephKeyRejected',
    message: `Ceph rejects the key in Secret/${secretName} for the user client.${user}. Check that the user exists and has monitor capabilities, and store the output of 'ceph auth get-key client.${user}' in the Secret`,
  }),
  4: ({ fsid }) => ({
    reason: 'CephClusterMismatch',
    message: `The Ceph monitors belong to a cluster whose FSID is not ${fsid}. Correct spec.ceph.fsid or spec.ceph.monitors`,
  }),
  5: ({ pool }) => ({
    reason: 'CephPoolNotFound',
    message: `The Ceph pool ${pool} does not exist. Create the pool, or correct its name in the spec`,
  }),
  6: ({ user, pool }) => ({
    reason: 'CephPermissionDenied',
    message: `The Ceph user client.${user} cannot create an RBD image in the pool ${pool}. Add 'profile rbd pool=${pool}' to its OSD capabilities`,
  }),
  7: ({ pool }) => ({
    reason: 'CephPoolFull',
    message: `The Ceph pool ${pool} is full. Raise its quota, or add capacity to the Ceph cluster`,
  }),
  8: ({ pool }) => ({
    reason: 'CephPoolUnavailable',
    message: `The Ceph monitors respond, but a write to the pool ${pool} fails. Check 'ceph status' and the network path from the Pods to the OSDs`,
  }),
};

/** The status reasons of failures that can clear without user action, for example after a Ceph daemon restarts. */
const transientReasons = ['CephUnreachable', 'CephPoolUnavailable'];

/**
 * Translates the exit code of a failing check Pod into a status reason and message. Returns undefined if no Pod is
 * failing, or if the exit code is not listed in `causes`.
 */
function diagnoseCheck<Spec>(scope: RenderContext<Spec>, settings: CheckSettings): Partial<Observation> | undefined {
  const pods = listWorkloadPods(scope, cephCheckId);
  const failure = findPodFailure(pods) ?? findRecentlyCrashedPod(pods, scope.now);
  const pod = pods.find(({ metadata }) => metadata.name === failure?.involvedObject.name);
  const { state, lastState } = pod?.status?.containerStatuses?.find(({ name }) => name === cephCheckId) ?? {};
  const { exitCode = 0 } = state?.terminated ?? lastState?.terminated ?? {};
  const [describe, index] = [causes[Math.floor(exitCode / 10)], exitCode % 10];
  const [target = settings.targets[0], monitor = ''] = [settings.targets[index], settings.monitors[index]];
  if (failure === undefined || describe === undefined || target === undefined) return undefined;
  const problem = describe({ ...settings, ...target, monitor });
  const { involvedObject, since } = failure;
  const severity = transientReasons.includes(problem.reason)
    ? escalatePodFailure({ ...problem, involvedObject, since }, scope.now)
    : { warning: true, stalled: true };
  return { ...problem, involvedObject, ...severity };
}
