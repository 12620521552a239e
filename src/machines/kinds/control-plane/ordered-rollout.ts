/** Passes a change of the control plane to one component at a time, and stops at the first failure (ADR 62). */

import * as z from 'zod';
import { createMergePatch } from '../../../kube/foreign-fields.ts';
import { refOf, type KubeObject } from '../../../kube/object.ts';
import { isSameInputValue } from '../../engine/checkpoint.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import { withoutAction } from '../../engine/holds.ts';
import { lifecycleOf } from '../../engine/machine/machine-input.ts';
import type { Action, ManagedResource, Observation } from '../../engine/managed-resource.ts';
import { cachedPerContext, type RenderContext } from '../../engine/render-context.ts';
import { isResourceNotReady } from '../../engine/status/dependencies.ts';
import { readStoredStatus } from '../../engine/status/stored-status.ts';
import { componentResource, hasBeenDeployed, type ControlPlaneComponent } from './component-resource.ts';
import { addEntries, defineEntryPerResource } from '../../engine/checkpoint-entry.ts';

/**
 * A change of one of these fields never waits, even if other fields do. The upgrade, HA, TLS and CA workflows and the public endpoints have
 * their own order. An outdated `deletionPolicy` could delete data that the user wants to retain.
 */
const unorderedFields = /^(release|availability|tls|\w+Endpoint|deletionPolicy)$/;

/**
 * The edits of a component whose rollout is still in progress. The generations are those of the
 * control plane. They let an edit pass a component that is stuck on an older, unrelated edit.
 */
const UnfinishedChange = z.object({
  /** Zero once the component has been Ready with the change. */
  firstGeneration: z.number(),
  /** Zero if the component was failing before the change. Its health then reveals nothing about the change. */
  lastGeneration: z.number(),
  specHash: z.string(),
  /** True if the component was failing, or had not finished its previous spec, at the last edit. */
  mayRepair: z.boolean(),
});
type UnfinishedChange = z.output<typeof UnfinishedChange>;

interface ComponentProgress {
  /** The digest of the last manifest with which the component was Ready. */
  readonly readyDigest?: string | undefined;
  readonly change?: UnfinishedChange | undefined;
  /** True if the component has a pending update that must wait for its turn. */
  readonly isQueued?: boolean;
  /** The update of only the `unorderedFields`, if the queued update also changes one of them. */
  readonly unorderedUpdate?: Action | undefined;
  /** True if later components do not wait for this one. */
  readonly isSkipped?: boolean;
}

const readyKey = (id: string): string => `rollout:${id}`;
const changeEntry = defineEntryPerResource('change', 'resource', UnfinishedChange);

/** Declares the custom resources of the components. Each component must be listed after its dependencies. */
export function orderedComponentResources<Spec>(
  components: readonly ControlPlaneComponent<Spec>[],
): ManagedResource<Spec>[] {
  const members = components.map((component) => {
    const resource = componentResource(component);
    const observe = cachedPerContext((scope: RenderContext<Spec>) => {
      const observation = resource.observe(scope);
      const target = { kind: resource.type.kind, name: resource.name(scope) };
      const live = scope.lookup.get(resource.type, { namespace: scope.namespace, name: target.name });
      const isRunning = live !== undefined && component.isEnabled(scope.cr.spec) && hasBeenDeployed(live);
      return { observation, target, ...(isRunning && observeProgress(scope, component, live, observation)) };
    });
    return { resource, observe };
  });
  return members.map(({ resource, observe }, index) => ({
    ...resource,
    observe: (scope) => {
      const { observation, target, readyDigest, change, isQueued, unorderedUpdate } = observe(scope);
      // A component that fails after it was Ready still stops the rollout, so keep its record while others wait.
      const isKept = change?.firstGeneration !== 0 || members.some((each) => each.observe(scope).isQueued);
      const checkpointPatch = {
        ...addEntries(observation.checkpointPatch, changeEntry(resource.id).write(isKept ? change : undefined)),
        digests: { [readyKey(resource.id)]: readyDigest },
      };
      const recorded = { ...observation, checkpointPatch };
      if (isQueued !== true || change === undefined) return recorded;
      const awaited = members
        .slice(0, index)
        .map((earlier) => earlier.observe(scope))
        .find(
          (each) =>
            each.isSkipped !== true && (each.change?.lastGeneration ?? 0) >= Math.max(change.firstGeneration, 1),
        )?.target;
      if (awaited === undefined) return recorded;
      if (unorderedUpdate !== undefined) return { ...recorded, action: unorderedUpdate };
      if (observation.health !== 'ready') return withoutAction(recorded);
      const message = `${target.kind}/${target.name} keeps its previous spec until ${awaited.kind}/${awaited.name} has applied the change and is Ready`;
      return withoutAction(recorded, { health: 'progressing', reason: 'Waiting', message, involvedObject: awaited });
    },
  }));
}

function observeProgress<Spec>(
  scope: RenderContext<Spec>,
  component: ControlPlaneComponent<Spec>,
  live: KubeObject,
  observation: Observation,
): ComponentProgress {
  const { action, available } = observation;
  const applied = live.metadata.annotations?.[scope.operator.annotations.applied];
  const isReady = !isResourceNotReady(live);
  const readyDigest = isReady ? applied : scope.checkpoint.digests[readyKey(component.id)];
  const wasReady = isSameInputValue(readyDigest, applied);
  const isPending = action !== undefined && 'cause' in action && action.cause === 'desiredState';
  const previous = changeEntry(component.id).read(scope.checkpoint);
  // Pausing a component that the change has taken down must not release that change to the others.
  const isSkipped = lifecycleOf(scope.operator, live) === 'paused' && available === true;
  if (!isPending && wasReady)
    return { readyDigest, change: previous && { ...previous, firstGeneration: 0 }, isSkipped: isSkipped || isReady };

  const desired = component.spec(scope);
  const change = updateChange(previous, {
    generation: scope.cr.metadata.generation ?? 1,
    specHash: unkeyedHash(JSON.stringify(desired)),
    isFailing: isComponentFailing(live, observation),
    isUpdating: !wasReady && (readyDigest !== undefined || !isPending),
  });
  if (!isPending || change.mayRepair) return { readyDigest, change, isSkipped };
  return { readyDigest, change, isSkipped, ...splitUpdate(component, live, desired) };
}

/**
 * Adds an edit to the unfinished change of a component. Only the health at the time of the edit counts. Otherwise, a
 * change that breaks the database would count as a repair of every service.
 */
function updateChange(
  previous: UnfinishedChange | undefined,
  current: { generation: number; specHash: string; isFailing: boolean; isUpdating: boolean },
): UnfinishedChange {
  const { generation, specHash, isFailing, isUpdating } = current;
  if (previous?.specHash === specHash) return previous;
  const hasOlderFault = isFailing && (previous === undefined ? !isUpdating : previous.lastGeneration === 0);
  return {
    firstGeneration: previous?.firstGeneration || generation,
    lastGeneration: hasOlderFault ? 0 : generation,
    specHash,
    mayRepair: isFailing || isUpdating,
  };
}

/** Returns false for a component that serves requests and only reports the fault of a dependency. */
function isComponentFailing(live: KubeObject, { isFault, available }: Observation): boolean {
  return isFault === true && (available === false || readStoredStatus(live)?.cause?.needs !== 'Dependency');
}

/** Queues an update, unless it changes only `unorderedFields`. Those fields of a queued update become a patch. */
function splitUpdate<Spec>(
  { kind }: ControlPlaneComponent<Spec>,
  live: KubeObject,
  desired: object | undefined,
): Pick<ComponentProgress, 'isQueued' | 'unorderedUpdate'> {
  const [before, after] = [live['spec'], desired].map((spec) => kind.declaration.spec.safeParse(spec).data);
  if (before === undefined || after === undefined) return { isQueued: true };
  const isScaledExternally = kind.plan.scaleTarget !== undefined && !('replicas' in (desired ?? {}));
  const changes = Object.entries(createMergePatch(before, after) as object).filter(
    ([field]) => !(field === 'replicas' && isScaledExternally),
  );
  // A release must not run with the images of another one.
  const imageFields = changes.some(([field]) => field === 'release') ? ['image', 'imagePins'] : [];
  const unordered = changes.filter(([field]) => unorderedFields.test(field) || imageFields.includes(field));
  if (unordered.length === 0) return { isQueued: true };
  if (unordered.length === changes.length) return { isQueued: false };
  const { uid, resourceVersion } = live.metadata;
  const unorderedUpdate: Action = {
    verb: 'patch',
    type: kind.type,
    ref: refOf(live),
    patch: { metadata: { uid, resourceVersion }, spec: Object.fromEntries(unordered) },
    cause: 'desiredState',
    why: `updating ${unordered.map(([field]) => `spec.${field}`).join(', ')} ahead of the other changes`,
  };
  return { isQueued: true, unorderedUpdate };
}
