/** Rebuilds load balancers in OVN after the loss of the northbound database or of an API process (ADR 23). */

import type { ManagedResource } from '../../../engine/managed-resource.ts';
import type { RenderContext, ResolvedDependency } from '../../../engine/render-context.ts';
import { databaseJobMutex, verifyDatabaseDataID } from '../../database/database.ts';
import type { OvnClientSpec } from '../../nodes/ovn-client.ts';
import { Annotation } from '../../operator.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import type { UndeterminedState } from '../../../resources/applied-resource.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { getCompletedOvnSync, ovnSyncJobId, ovnSyncResult } from '../neutron/ovn-sync.ts';
import { socketMount } from './driver-agent.ts';
import { pythonProgram } from '../../../engine/asset.ts';

/** A module for the API, which then finishes the changes that a killed API process has left pending. */
export const repairPendingScript = pythonProgram(import.meta.url, 'scripts/repair_pending.py');
const syncProgram = pythonProgram(import.meta.url, 'scripts/sync_ovn.py');

/** Rejects an OVNNetwork that does not hold the networks of Neutron. No load balancer could be created in it. */
export function checkSameOvnNetwork(scope: RenderContext<OvnClientSpec>): UndeterminedState | undefined {
  const { kind, name, object }: ResolvedDependency<OvnClientSpec> = scope.dependency('neutron');
  const { ovnRef = scope.cr.spec.ovnRef } = object?.spec ?? {};
  if (ovnRef === scope.cr.spec.ovnRef) return undefined;
  const message = `spec.ovnRef must be ${ovnRef}, because ${kind}/${name} uses that OVNNetwork`;
  return { unknown: { reason: 'DependencyNotReady', message, involvedObject: { kind, name } } };
}

/**
 * Returns the Job `-ovn-sync`. It runs after each sync of Neutron, which creates the networks that a load balancer
 * needs, and deletes all load balancers after a restore. A retry request also runs it.
 */
export function loadBalancerSyncJob<Spec extends OvnClientSpec>(
  buildContainer: (scope: RenderContext<Spec>) => ContainerOptions,
): ManagedResource<Spec> {
  return jobResource<Spec>({
    id: ovnSyncJobId,
    mutex: databaseJobMutex,
    inputs: (scope) => {
      const mismatch = checkSameOvnNetwork(scope);
      if (mismatch !== undefined) return { blocked: mismatch.unknown };
      const database = verifyDatabaseDataID(scope);
      if (typeof database !== 'string') return database;
      const { kind, name, object } = scope.dependency('neutron');
      const networks = getCompletedOvnSync(object, scope.dependency('network').object?.status?.dataID);
      if (networks !== undefined)
        return { database, networks, retry: scope.cr.metadata.annotations?.[Annotation.retry]?.slice(0, 64) ?? '' };
      const message = `Waiting for ${kind}/${name} to synchronize its networks with the OVN northbound database`;
      return { blocked: { reason: 'DependencyNotReady', message, involvedObject: { kind, name } } };
    },
    container: (scope) => {
      const base = buildContainer(scope);
      const command = [kollaVenvBinary('python3'), syncProgram];
      return { ...base, command, mounts: [...base.mounts, socketMount] };
    },
    result: { type: ovnSyncResult },
  });
}
