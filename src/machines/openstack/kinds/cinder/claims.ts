/** The PersistentVolumeClaims of backends and backups, and the Pods that mount them (ADR 14). */

import { parseQuantity } from '../../../../kube/quantity.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { observeResource, waitingFor, withGates } from '../../../engine/gate.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { isSharedStorage, type StorageSpec } from '../../../resources/data/volume.ts';
import { resourcePerName, wrapWithInstances } from '../../../resources/for-each.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { storeOwnerEnv } from '../../clients/store-owner.ts';
import {
  claimCheckContainer,
  optionalClaim,
  withClaimDiagnosis,
  type CheckedClaim,
} from '../../service/claim-check.ts';
import { backendClaimId, cinderUid, backupClaimId, type ClaimStatus } from './client.ts';
import { backendSection, cinderConfigPath, cinderHost, claimsDirectory } from './config.ts';
import type { CinderSpec } from './spec.ts';
import { listUsedClaimBackends } from './storage.ts';
import { findVolumeNode, requireOneComputeNode, scheduleOnVolumeNode } from './volume-node.ts';

type Scope = RenderContext<CinderSpec>;
type Resource = ManagedResource<CinderSpec>;

interface Claim extends CheckedClaim {
  readonly storage: StorageSpec;
  /** The ID of the Deployment that checks the claim. */
  readonly workload: string;
}

const claimCheck = {
  script: pythonProgram(import.meta.url, 'scripts/check_claim.py'),
  uid: cinderUid,
  config: cinderConfigPath,
};

export function listBackendClaims({ backends }: CinderSpec): Claim[] {
  return backends.flatMap((backend) => {
    const [{ name, storage }, section] = [backend, backendSection(backend)];
    const objects = `SELECT id FROM volumes WHERE host LIKE '${cinderHost}@${section}#%' AND provider_location IS NOT NULL`;
    return storage
      ? {
          ...claimCheck,
          id: backendClaimId(name),
          storage,
          workload: `volume-${section}`,
          contents: 'volumes',
          objects,
        }
      : [];
  });
}

function listBackupClaims({ backup }: CinderSpec): Claim[] {
  const objects = "SELECT id FROM backups WHERE service LIKE '%.posix.%' AND status != 'error'";
  return backup?.storage
    ? [{ ...claimCheck, id: backupClaimId, storage: backup.storage, workload: 'backup', contents: 'backups', objects }]
    : [];
}

const listClaims = (spec: CinderSpec): Claim[] => [...listBackendClaims(spec), ...listBackupClaims(spec)];

/** Returns the settings with which a container mounts `claims`, on a node that can mount them all. */
export function mountClaims(
  scope: Scope,
  { env, mounts }: Pick<ContainerOptions, 'env' | 'mounts'>,
  claims: readonly Claim[],
) {
  if (claims.length === 0) return {};
  const sizes = Object.fromEntries(claims.map(({ id, storage }) => [id, parseQuantity(storage.size)]));
  const { INSTALLATION } = storeOwnerEnv(scope);
  return {
    env: { ...env, INSTALLATION, CLAIMS: JSON.stringify(sizes), CLAIMS_DIRECTORY: claimsDirectory },
    mounts: [
      ...mounts,
      ...claims.map(({ id }) => ({ path: `${claimsDirectory}/${id}`, claim: managedResourceName(scope, id) })),
    ],
    ...(claims.some(({ id, storage }) => id !== backupClaimId && !isSharedStorage(storage)) && {
      scheduling: scheduleOnVolumeNode(scope),
    }),
  };
}

/** Returns the settings of the container of `workload`: its own claim with the check, and the claims `others`. */
export function claimContainer(
  scope: Scope,
  container: ContainerOptions,
  workload: string,
  others: readonly Claim[] = [],
) {
  const own = listClaims(scope.cr.spec).find((claim) => claim.workload === workload);
  if (own === undefined) return mountClaims(scope, container, others);
  const base = { mounts: container.mounts, env: { CLAIM: own.id } };
  const check = claimCheckContainer(scope, own, {
    image: container.image,
    ...base,
    ...mountClaims(scope, base, [own]),
  });
  const env = { ...container.env, ...base.env };
  return { ...mountClaims(scope, { ...container, env }, [own, ...others]), sidecars: [check] };
}

function claimResource(id: string): Resource {
  return optionalClaim(id, (spec: CinderSpec) => listClaims(spec).find((claim) => claim.id === id)?.storage);
}

const backendClaim = (id: string): Resource =>
  requireOneComputeNode(claimResource(id), id.replace(backendClaimId(''), ''));

export const claimResources: readonly Resource[] = [
  resourcePerName<CinderSpec>({
    id: 'volumes',
    names: ({ backends }) => backends.flatMap(({ name, storage }) => (storage ? name : [])),
    resourceFor: backendClaim,
  }),
  claimResource(backupClaimId),
];

/** Makes cinder-volume or cinder-backup wait for the claims that it mounts, and report the problems of its own one. */
export function withClaims(workload: Resource): Resource {
  return wrapWithInstances(workload, (each) => {
    const findOwn = (spec: CinderSpec) => listClaims(spec).find((claim) => claim.workload === each.id);
    // An unschedulable Pod would hide why its claim cannot be created.
    const gate = waitingFor<CinderSpec>('volumes', ({ scope }) => {
      const mounted = listClaims(scope.cr.spec).filter((claim) => each.id === 'backup' || claim.workload === each.id);
      const blocked = mounted.find(
        ({ id }) =>
          observeResource(scope, (id === backupClaimId ? claimResource : backendClaim)(id)).health === 'blocked',
      );
      return blocked && `PersistentVolumeClaim/${managedResourceName(scope, blocked.id)}`;
    });
    return withGates(withClaimDiagnosis(each, findOwn), gate);
  });
}

export function claimStatus(scope: Scope): ClaimStatus {
  const claimBackends = listUsedClaimBackends(scope).map(({ name }) => name);
  const volumeNode = findVolumeNode(scope);
  return { ...(claimBackends.length > 0 && { claimBackends }), ...(volumeNode !== undefined && { volumeNode }) };
}
