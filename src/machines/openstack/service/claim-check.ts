/** A claim that holds the files of users, the container that checks it, and the status for its results (ADR 14). */

import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import type { PythonProgram } from '../../engine/programs.ts';
import type { ManagedResource, Report } from '../../engine/managed-resource.ts';
import { getBySuffix, hasPassed, managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import {
  infrequentReadiness,
  minimalResourceRequests,
  passedCheckReadiness,
  type AdditionalContainer,
} from '../../resources/pods/pod-spec.ts';
import { isPodTerminating, listComponentPods } from '../../resources/pods/pods.ts';
import { defineResult, selectByCode, type Failure } from '../../resources/pods/result.ts';
import { deploymentVolume, type StorageSpec } from '../../resources/data/volume.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { withPrecondition, withReport, withVariant } from '../../resources/refinement.ts';
import { diagnoseCheck, type CheckFailure } from '../../resources/workloads/check-failure.ts';
import { storeOwnerEnv, withStoreOwner } from '../clients/store-owner.ts';
import { Annotation, installationIDsPattern } from '../operator.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';

type Scope = RenderContext<unknown>;

export interface CheckedClaim {
  readonly id: string;
  readonly contents: 'volumes' | 'backups' | 'instance disks';
  /** A program that uses `pods.claim_check`. */
  readonly script: PythonProgram;
  readonly uid: number;
  /** The path of the configuration file with the database URL. */
  readonly config: string;
  /** An SQL query for the IDs of the objects whose files are on the claim. Its last clause is WHERE. */
  readonly objects: string;
}

const name = 'storage-check';
const mountTimeoutMs = 180_000;
const emptyResult = defineResult({ newest: z.guid().optional().catch(undefined) });

/** Declares the PVC while `findStorage` returns its settings. An existing PVC is kept afterwards. */
export function optionalClaim<Spec>(
  id: string,
  findStorage: (spec: Spec) => StorageSpec | undefined,
): ManagedResource<Spec> {
  const storage = (spec: Spec) => findStorage(spec) ?? { size: 0 };
  const claim = withPrecondition(deploymentVolume<Spec>({ id, component: id, storage }), 'claim-settings', (scope) => {
    const live = getBySuffix(scope, Builtin.PersistentVolumeClaim, id)?.spec;
    const { accessMode = 'ReadWriteOnce', storageClassName = live?.storageClassName } = storage(scope.cr.spec);
    if (!live || (live.accessModes?.includes(accessMode) && live.storageClassName === storageClassName))
      return undefined;
    const message = `PersistentVolumeClaim/${managedResourceName(scope, id)} has another StorageClass or access mode than the spec, and Kubernetes cannot change them. Revert the spec, or save its files and delete the claim`;
    return { reason: 'StorageSettingsChanged', message, stalled: true };
  });
  return optionalResource(claim, ({ cr }) => (findStorage(cr.spec) ? undefined : 'The spec does not use this claim'));
}

export function claimCheckContainer(
  scope: Scope,
  { objects, script, config }: CheckedClaim,
  { image, env, mounts }: Pick<AdditionalContainer, 'image' | 'env' | 'mounts'>,
): AdditionalContainer {
  const accepted = scope.cr.metadata.annotations?.[Annotation.acceptEmptyStorage] ?? '';
  return {
    name,
    image,
    mounts,
    command: [kollaVenvBinary('python3'), script],
    servers: [],
    env: {
      ...env,
      ...storeOwnerEnv(scope),
      AUDIT: JSON.stringify({ config }),
      STORED_OBJECTS: objects,
      ...(installationIDsPattern.test(accepted) && { ACCEPTED_LOSSES: accepted }),
    },
    requests: minimalResourceRequests,
    startup: { ...passedCheckReadiness.readiness, periodSeconds: 3, failureThreshold: 2 ** 30 },
    readiness: { ...passedCheckReadiness.readiness, ...infrequentReadiness },
  };
}

/** Maps each code of `pods/claim_check.py` to a status. */
function describeProblems(
  scope: Scope,
  { id, contents, uid }: CheckedClaim,
  workload: string,
): Record<string, CheckFailure> {
  const claim = `PersistentVolumeClaim/${managedResourceName(scope, id)}`;
  const results = listComponentPods(scope, workload).map((pod) => emptyResult.ofContainer(pod, name));
  const newest = results.map((result) => result?.params.newest).find(Boolean) ?? 'ID';
  return {
    unreachable: {
      reason: 'StorageUnreachable',
      isTransient: true,
      message: `The file system of ${claim} does not respond. Check its disk, or its NFS server and the network path from the nodes`,
    },
    stale: {
      reason: 'StorageStale',
      message: `The NFS server no longer knows the mounted export of ${claim}. Restore the export with its files, and then delete the Pods that mount the claim`,
    },
    full: {
      reason: 'StorageFull',
      message: `The file system of ${claim} has too little free space for the ${contents} and the reserve. Free space on it, or enlarge it`,
    },
    noPermission: {
      reason: 'StorageNotWritable',
      message: `${scope.kind} cannot write to ${claim}. Make its root directory writable for the UID ${uid}, and mount it read-write`,
    },
    empty: {
      reason: 'StorageEmpty',
      message:
        `${scope.kind} has ${contents} on ${claim}, but the claim lacks their files. Mount the correct disk or export, or restore the files. If the ${contents} are lost, run: ` +
        `kubectl annotate --overwrite -n ${scope.namespace} ${scope.kind.toLowerCase()}/${scope.name} ${Annotation.acceptEmptyStorage}=${newest}`,
    },
  };
}

/** The kubelet creates the sandbox of a Pod after it has mounted the volumes, and reports a failed mount only as an Event. */
function diagnoseMount(scope: Scope, workload: string, { id }: CheckedClaim): Report | undefined {
  const pod = listComponentPods(scope, workload).find((each) => !isPodTerminating(each));
  const sandbox = pod?.status?.conditions?.find(({ type }) => type === 'PodReadyToStartContainers');
  if (pod === undefined || sandbox?.status !== 'False' || pod.status?.phase !== 'Pending') return undefined;
  const dueAt = Date.parse(sandbox.lastTransitionTime ?? '') + mountTimeoutMs;
  if (!hasPassed(scope, dueAt)) return { requeueAt: dueAt };
  const involvedObject = { kind: 'Pod', name: pod.metadata.name };
  const message = `Pod/${involvedObject.name} does not start, probably because its node cannot mount PersistentVolumeClaim/${managedResourceName(scope, id)}. Check the Events of the Pod, the NFS server and the NFS client of the node`;
  return { reason: 'StorageUnreachable', message, involvedObject, impact: { severity: 'Failing' } };
}

/** Reports the results of the check in the Pod of `workload`, if `findClaim` returns a claim. */
export function withClaimDiagnosis<Spec>(
  workload: ManagedResource<Spec>,
  findClaim: (spec: Spec) => CheckedClaim | undefined,
): ManagedResource<Spec> {
  const diagnosed = withReport(workload, (scope, { health }) => {
    const claim = findClaim(scope.cr.spec);
    if (claim === undefined || health !== 'progressing') return undefined;
    const problems = describeProblems(scope, claim, workload.id);
    // A check that has recovered keeps its last result while another container of the Pod fails.
    const describe = ({ code, container }: Failure) => (container.isReady ? undefined : selectByCode(problems, code));
    const diagnosis = diagnoseCheck(scope, workload.id, describe, name);
    return diagnosis ?? diagnoseMount(scope, workload.id, claim);
  });
  const owned = withStoreOwner(diagnosed, name);
  return withVariant(workload, ({ cr }) => findClaim(cr.spec) && owned);
}
