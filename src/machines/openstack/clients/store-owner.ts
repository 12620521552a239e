/** An external store records the installation that uses it. Another installation must confirm a takeover (ADR 14). */

import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import type { ManagedResource, Report } from '../../engine/managed-resource.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { listComponentPods } from '../../resources/pods/pods.ts';
import { pollForOverride } from '../../resources/workloads/change-checks.ts';
import { Annotation, installationIDsPattern } from '../operator.ts';
import { withReport } from '../../resources/refinement.ts';
import { defineResult } from '../../resources/pods/result.ts';

type Scope = RenderContext<unknown>;

/** The `params` of the code `storeInUse`. The message names the store and its owner. */
export const conflictResult = defineResult({ owner: z.guid().optional().catch(undefined) });

/** The installation ID, and the UIDs of the custom resource and of its checkpoint Secret. */
const installationEntry = defineEntry('installation', 'data', z.object({ id: z.string(), uids: z.array(z.string()) }));

function getControlPlane(scope: Scope) {
  const parent = getControllerRef(scope.cr);
  return parent && scope.getCustomResource(parent.kind, parent.name);
}

function listUIDs(scope: Scope): string[] {
  const ref = { namespace: scope.namespace, name: managedResourceName(scope, 'db-password') };
  return [scope.cr, scope.lookup.get(Builtin.Secret, ref)].flatMap((object) => object?.metadata.uid ?? []);
}

/**
 * Returns the ID with which a service marks its stores: the first UID of its control plane, or its own. The ID survives
 * the recreation of either the custom resource or its Secret. In a copy, both have a new UID.
 */
export const getInstallationID = cachedPerContext((scope: Scope): string => {
  const recorded = installationEntry.read(scope.checkpoint);
  if (recorded !== undefined && listUIDs(scope).some((uid) => recorded.uids.includes(uid))) return recorded.id;
  return (getControlPlane(scope) ?? scope.cr).metadata.uid ?? '';
});

/** Returns the installation ID, and the comma-separated IDs whose stores a user has allowed the service to take over. */
export const storeOwnerEnv = cachedPerContext((scope: Scope) => ({
  INSTALLATION: getInstallationID(scope),
  TAKE_OVER_FROM: [scope.cr, getControlPlane(scope)]
    .map((cr) => cr?.metadata.annotations?.[Annotation.takeOverFrom] ?? '')
    .filter((value) => installationIDsPattern.test(value))
    .join(','),
}));

/** Makes a Job or check that marks a store save the installation ID, and report a store of another installation. */
export function withStoreOwner<Spec>(resource: ManagedResource<Spec>, container = resource.id): ManagedResource<Spec> {
  return withReport(resource, (scope, { health }) => {
    const entries = installationEntry.write({ id: getInstallationID(scope), uids: listUIDs(scope) });
    const conflict = ['failed', 'progressing'].includes(health)
      ? describeConflict(scope, resource.id, container)
      : undefined;
    const inUse = { reason: 'StoreInUse', stalled: true };
    return { checkpointPatch: { entries }, ...(conflict && { ...conflict, ...inUse, ...pollForOverride(scope) }) };
  });
}

function describeConflict(scope: Scope, id: string, container: string): Report | undefined {
  for (const pod of listComponentPods(scope, id)) {
    const [result, { metadata }] = [conflictResult.ofContainer(pod, container), pod];
    if (result?.code !== 'storeInUse' || result.container.isReady) continue;
    // A marker can have any content, and the operator hides the message of a Pod that started before a Secret changed.
    const isShown = result.params.owner !== undefined && !result.isWithheld;
    const [cause, owner] = isShown
      ? [result.message, result.params.owner]
      : [`A store belongs to another installation, whose ID is in the log of Pod/${metadata.name}`, 'ID'];
    const { kind, name } = getControllerRef(scope.cr) ?? scope;
    const message =
      `${cause}. If this cloud is a copy, give it its own store. If it replaces that installation, stop that installation, and then run: ` +
      `kubectl annotate --overwrite -n ${scope.namespace} ${kind.toLowerCase()}/${name} ${Annotation.takeOverFrom}=${owner}`;
    return { message, involvedObject: { kind: 'Pod', name: metadata.name } };
  }
  return undefined;
}
