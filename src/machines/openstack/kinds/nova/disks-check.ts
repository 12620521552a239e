/** The claim of the instance disks, and the Deployment that checks it (ADR 14). */

import { pythonProgram } from '../../../engine/asset.ts';
import { observeResource, waitingFor, withGates } from '../../../engine/gate.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { secretDigest } from '../../../resources/data/secret.ts';
import type { StorageSpec } from '../../../resources/data/volume.ts';
import { wrapWithInstances } from '../../../resources/for-each.ts';
import { optionalWorkload } from '../../../resources/optional-resource.ts';
import { restrictedPodSpec, type PodScheduling } from '../../../resources/pods/pod-spec.ts';
import { deploymentResource } from '../../../resources/workloads/workload.ts';
import { checkStorageChange, type StorageLocations } from '../../ceph/storage-change.ts';
import { liveEntryRef } from '../../config/config-secret.ts';
import { imageFor } from '../../pods/images.ts';
import { configFileMounts } from '../../pods/service-container.ts';
import {
  claimCheckContainer,
  optionalClaim,
  withClaimDiagnosis,
  type CheckedClaim,
} from '../../service/claim-check.ts';
import type { ImageSpec } from '../../upgrade/releases.ts';
import { hasSharedDisks, inspectionMount, instancesClaimId } from './shared-disks.ts';

interface DisksSpec extends ImageSpec, PodScheduling {
  readonly storage?: StorageSpec | undefined;
}
type Scope = RenderContext<DisksSpec>;

const id = 'instances-check';
const config = '/etc/nova/nova.conf';
export const disksCheckProgram = {
  script: pythonProgram(import.meta.url, 'scripts/check_disks.py'),
  objects: 'SELECT uuid AS id FROM instances WHERE host IS NOT NULL AND launched_at IS NOT NULL',
};
const image = (scope: Scope): string => imageFor(scope, 'nova-api');

function checkDeployment(claim: CheckedClaim): ManagedResource<DisksSpec> {
  const deployment = deploymentResource<DisksSpec>({
    id,
    replicas: () => 1,
    image,
    isAuxiliary: true,
    config: (scope) => secretDigest(scope, liveEntryRef(scope, 'config', 'nova.conf')) ?? '',
    pod: (scope) => {
      const disks = inspectionMount(scope);
      const mounts = [...configFileMounts(scope, { [config]: 'nova.conf' }), disks];
      return restrictedPodSpec(scope, {
        ...claimCheckContainer(scope, claim, { image: image(scope), env: { DISKS_DIRECTORY: disks.path }, mounts }),
        user: claim.uid,
        // Ignore `spec.resources`, which is sized for the service's own Pods and not for this small check.
        scheduling: { ...scope.cr.spec, resources: undefined },
      });
    },
  });
  return withClaimDiagnosis(deployment, () => claim);
}

export function defineSharedDisks<Spec extends DisksSpec>(uid: number, locations: StorageLocations<Spec>) {
  const claim = optionalClaim<DisksSpec>(
    instancesClaimId,
    ({ storage }) => storage && { ...storage, accessMode: 'ReadWriteMany' },
  );
  const isClaimBlocked = (scope: Scope): boolean => observeResource(scope, claim).health === 'blocked';
  const check = optionalWorkload(
    withGates(
      checkDeployment({ ...disksCheckProgram, id: claim.id, contents: 'instance disks', uid, config }),
      // An unschedulable Pod would hide why its claim cannot be created.
      waitingFor('volumes', ({ scope }) =>
        isClaimBlocked(scope) ? `PersistentVolumeClaim/${claim.name(scope)}` : undefined,
      ),
    ),
    hasSharedDisks,
  );
  /** Returns true if the spec has no shared volume, or if its check passes now. */
  const hasPassed = (scope: Scope): boolean => {
    const { health, action } = observeResource(scope, check);
    return !hasSharedDisks(scope.cr.spec) || (health === 'ready' && action === undefined);
  };
  const gate = waitingFor<Spec>('shared-disks', ({ scope, action }) => {
    if (checkStorageChange(scope, locations) !== undefined) return 'the confirmation of the storage change';
    const isRepair = action.verb === 'create' && action.isRecreation === true;
    return isRepair || hasPassed(scope)
      ? undefined
      : `Deployment/${check.name(scope)} to verify the volume of the instance disks`;
  });
  return {
    claim,
    check,
    hasPassed,
    /** Keeps the Pods of a node agent while their replacements might not start, or would use another directory. */
    hold: <Full extends Spec>(agent: ManagedResource<Full>): ManagedResource<Full> =>
      wrapWithInstances(agent, (each) => withGates<Full>(each, gate)),
  };
}
