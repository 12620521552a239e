import * as z from 'zod';
import type { KubeObject } from '../../../../kube/object.ts';
import { isProvisioned } from '../../../engine/checkpoint.ts';
import { parseSpec, type KindDefinition } from '../../../engine/kind.ts';
import { completedAs, type ManagedResource, unneeded, type Report } from '../../../engine/managed-resource.ts';
import { buildManagedObject } from '../../../engine/ownership.ts';
import {
  getBySuffix,
  managedResourceName,
  type RenderContext,
  cachedPerContext,
} from '../../../engine/render-context.ts';
import { dependencyNotReady, dependencyUnavailable, isSettled } from '../../../engine/status/dependencies.ts';
import { isLoss, readProblems } from '../../../engine/status/problem.ts';
import { readStatusCheckpoint, readStoredStatus, type StoredResource } from '../../../engine/status/stored-status.ts';
import { specRelease } from '../../upgrade/releases.ts';
import { isLastApplied, serverSideAppliedResource, type HealthResult } from '../../../resources/applied-resource.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import { clearEmptiedMaps } from './emptied-maps.ts';
import { defineEntryPerResource, type EntryUpdates } from '../../../engine/checkpoint-entry.ts';
import type { Observation } from '../../../engine/observation.ts';
import { withReport } from '../../../resources/refinement.ts';

/** A custom resource that the control plane creates and owns, such as its Keystone or MariaDB. */
export interface ControlPlaneComponent<Spec> {
  /** The name suffix of the component's custom resource, such as `nova` in `cloud-nova`. */
  readonly id: string;
  readonly kind: KindDefinition;
  /**
   * True if the other components work without this one. The control plane stays Available while such a component is
   * being added.
   */
  readonly isOptionalService: boolean;
  /** True if the control plane serves requests while this component is down. */
  readonly isAuxiliary?: boolean;
  /** Returns true if the control plane's spec needs the component. A disabled component is deleted. */
  readonly isEnabled: (spec: Spec) => boolean;
  /** Returns the desired spec, or undefined if the component is disabled. */
  readonly spec: (scope: RenderContext<Spec>) => object | undefined;
  /** Returns checkpoint entries that the operator saves before it changes the component's spec. */
  readonly entries?: (scope: RenderContext<Spec>) => EntryUpdates;
  /** Returns the `deletionPolicy` that applies to the component when the control plane itself is deleted. */
  readonly deletionPolicy: (spec: Spec) => string | undefined;
  /** Returns why a workflow still selects the component's previous settings, such as its release. It delays no action. */
  readonly findWait: (scope: RenderContext<Spec>) => ComponentWait | undefined;
}

/** What a component waits for. Set `requeueAt` if no watch event will signal the end of the wait. */
export type ComponentWait = Pick<Observation, 'message'> & Pick<Report, 'reason' | 'involvedObject' | 'requeueAt'>;

/**
 * Declares a component's custom resource as a managed resource of the control plane. The component counts as completed
 * once it has been Ready at its current generation. A later outage does not undo that, so dependent provisioning steps
 * are not reset.
 */
export function componentResource<Spec>(component: ControlPlaneComponent<Spec>): ManagedResource<Spec> {
  const managed = serverSideAppliedResource<Spec>({
    id: component.id,
    type: component.kind.type,
    desired: (scope, self) => ({
      object: {
        ...buildManagedObject(scope, self, component.id),
        spec: component.spec(scope) ?? {},
      },
    }),
    withDefaults: (desired, live) =>
      withSpecDefaults(component.kind, desired as ScalableSpec, live as ScalableSpec | undefined),
    assessHealth: (scope, live, desired) => {
      const action = isLastApplied(scope.operator, live, desired)
        ? undefined
        : clearEmptiedMaps(component.kind, live, desired.object);
      return { ...assessComponentHealth(scope, component, live), ...(action && { action }) };
    },
  });
  const { id, kind, isEnabled } = component;
  const findWait = cachedPerContext(component.findWait);
  const getRecords = cachedPerContext((scope: RenderContext<Spec>): Report => {
    const entries = component.entries?.(scope);
    const release = releaseEntry(id).write(currentComponentRelease(scope, component));
    return { ...(entries && { writeAhead: { entries } }), checkpointPatch: { entries: { ...entries, ...release } } };
  });
  const reported = withReport(managed, (scope, observation) => {
    const impact = observation.available !== true && isRequired(scope, component) ? { available: false } : {};
    const report = { ...getRecords(scope), impact };
    const wait = observation.health === 'ready' || observation.isTolerated === true ? findWait(scope) : undefined;
    if (wait === undefined) return report;
    const { reason = 'Waiting', message, requeueAt = Infinity, involvedObject = observation.involvedObject } = wait;
    const status = { health: 'progressing', reason, message, requeueAt, involvedObject } as const;
    return { ...report, ...status, impact: { ...impact, isTolerated: false } };
  });
  // A disabled component loses its records, so it starts as a new component when it is enabled again.
  const disabled = {
    ...unneeded,
    message: `${kind.declaration.kind} is not enabled in the OpenStackControlPlane spec`,
    checkpointPatch: { completed: { [id]: undefined }, entries: releaseEntry(id).write(undefined) },
  };
  return {
    ...optionalResource(reported, ({ cr }) => (isEnabled(cr.spec) ? undefined : disabled)),
    isDesired: isEnabled,
    deletionPolicy: component.deletionPolicy,
  };
}

/** Returns true if the control plane is unavailable without the component. An optional service counts once it was Ready. */
function isRequired<Spec>(
  { checkpoint }: RenderContext<Spec>,
  { id, isAuxiliary, isOptionalService }: ControlPlaneComponent<Spec>,
): boolean {
  return isAuxiliary !== true && (!isOptionalService || checkpoint.completed[id] === 'Ready');
}

const releaseEntry = defineEntryPerResource('release', 'resource', z.string());

/**
 * Returns the release in the spec of a component. While the component is being recreated, returns its last known
 * release.
 */
export function currentComponentRelease<Spec>(
  scope: RenderContext<Spec>,
  { id, kind }: Pick<ControlPlaneComponent<Spec>, 'id' | 'kind'>,
): string | undefined {
  const live = getBySuffix(scope, kind.type, id);
  return live === undefined ? releaseEntry(id).read(scope.checkpoint) : specRelease(live);
}

interface ScalableSpec {
  readonly replicas?: number;
}

/** Returns the desired spec with all schema defaults, or undefined if the live spec is missing or invalid. */
function withSpecDefaults(
  kind: KindDefinition,
  desired: ScalableSpec,
  live: ScalableSpec | undefined,
): object | undefined {
  if (live === undefined || typeof parseSpec(kind, live) === 'string') return undefined;
  const defaulted = parseSpec(kind, desired);
  if (typeof defaulted === 'string') return undefined;
  // If the control plane does not set `replicas`, manual or automatic scaling is not treated as drift.
  const isScaledExternally = kind.plan.scaleTarget !== undefined && desired.replicas === undefined;
  return isScaledExternally ? { ...defaulted, replicas: live.replicas } : defaulted;
}

/**
 * Returns true if the component has finished its first deployment. It reads the checkpoint instead of `status.state`,
 * because a component can be `Upgrading` before its first deployment has finished.
 */
export function hasBeenDeployed(component: KubeObject): boolean {
  const checkpoint = readStatusCheckpoint(component);
  return checkpoint !== undefined && isProvisioned(checkpoint, component);
}

function isUpgrading(component: KubeObject): boolean {
  const { conditions = [] } = readStoredStatus(component) ?? {};
  return conditions.some(({ type, reason }) => type === 'Progressing' && reason === 'Upgrading');
}

/**
 * The control plane records which components have been Ready only in its own status, which can be lost. If that record
 * is missing or the component is upgrading, the component's own record of a finished deployment counts. It also counts
 * for a component that lost its nodes before it was first seen Ready.
 */
function countsAsDeployed({ statusCheckpoint }: RenderContext<unknown>, live: KubeObject): boolean {
  const hasLostNodes =
    isSettled(live) && readProblems(live).some((each) => isLoss(each) && each.capability !== live.kind);
  return hasBeenDeployed(live) && (statusCheckpoint === undefined || isUpgrading(live) || hasLostNodes);
}

/** The loss of a component's status neither starts nor ends an outage. */
function isServing({ cr }: RenderContext<unknown>, live: KubeObject, wasReady: boolean): boolean {
  if (wasReady && readStoredStatus(live) === undefined && !readProblems(cr).some((each) => isLoss(each))) return true;
  return dependencyUnavailable({ kind: live.kind, name: live.metadata.name, object: live }) === undefined;
}

function assessComponentHealth<Spec>(
  scope: RenderContext<Spec>,
  { id, isAuxiliary, isOptionalService }: ControlPlaneComponent<Spec>,
  live: KubeObject,
): HealthResult {
  const { kind, metadata } = live;
  const dependency = { kind, name: metadata.name, object: live };
  const { conditions = [], cause } = readStoredStatus(live) ?? {};
  const isRecovered = countsAsDeployed(scope, live);
  const wasReady = scope.checkpoint.completed[id] === 'Ready' || isRecovered;
  const notReady = dependencyNotReady(scope.operator, dependency, !wasReady);
  const serving = isAuxiliary !== true && isServing(scope, live, wasReady) && { available: true };
  if (notReady === undefined) {
    const message = `${kind}/${metadata.name} is Ready`;
    return { ...completedAs('Ready', message), ...serving, checkpointPatch: { completed: { [id]: 'Ready' } } };
  }
  const isStalled = conditions.some(({ type, status }) => type === 'Stalled' && status === 'True');
  const needsAttention = cause?.needs === 'Retry' || cause?.needs === 'UserAction';
  return {
    health: 'progressing',
    completed: wasReady,
    reason: 'NotReady',
    message: notReady.message,
    ...(wasReady || !isOptionalService ? serving : {}),
    since: dependencyUnavailable(dependency)?.since ?? notReady.since,
    isTolerated: isSettled(live),
    ...(isStalled ? { stalled: true } : {}),
    severity: needsAttention ? 'Failing' : notReady.severity === 'Planned' ? 'Planned' : 'Disrupted',
    ...(isRecovered ? { checkpointPatch: { completed: { [id]: 'Ready' } } } : {}),
  };
}

/** Returns the summary of one component for the status of the control plane. */
export function getComponentStatus<Spec>(
  scope: RenderContext<Spec>,
  { id, kind }: ControlPlaneComponent<Spec>,
  change: ComponentChange | undefined,
): ComponentStatus {
  const name = managedResourceName(scope, id);
  const live = scope.lookup.get(kind.type, { namespace: scope.namespace, name });
  const status = live?.status ?? {};
  const release = specRelease(live);
  const isReady =
    live !== undefined && dependencyNotReady(scope.operator, { kind: live.kind, name, object: live }) === undefined;
  return {
    kind: kind.declaration.kind,
    name,
    ready: isReady,
    state: status.state ?? 'Pending',
    ...(change && { change }),
    ...(hasOwnFailure(status) && { failing: true }),
    ...(release === undefined || kind.plan.api === undefined ? {} : { release: release.slice(0, 16) }),
  };
}

function hasOwnFailure({ cause, machine }: NonNullable<StoredResource['status']>): boolean {
  return cause?.needs === 'Retry' || cause?.needs === 'UserAction' || Object.keys(machine?.attempts ?? {}).length > 0;
}

const ComponentChange = z.enum(['Queued', 'NotAccepted', 'Accepted']);
export type ComponentChange = z.output<typeof ComponentChange>;

export const componentStatusSchema = z.object({
  kind: z.string().max(64).describe("Kind of the component's custom resource, such as Keystone."),
  name: z.string().max(64).describe("Name of the component's custom resource."),
  ready: z.boolean().describe('Whether the component has applied its latest spec and is Ready.'),
  state: z
    .string()
    .max(64)
    .describe('Current reconciliation state of the component, such as Pending, Ready, Upgrading or Degraded.'),
  change: ComponentChange.optional().describe(
    'Progress of an edit of the control plane. Queued means that the component waits for its turn. NotAccepted means that its new spec is being checked or is held. Accepted means that the new spec has passed the checks, and is being rolled out. Omitted if the component has no unfinished edit.',
  ),
  failing: z.boolean().optional().describe('Whether the component reports an error of its own.'),
  release: z.string().max(16).optional().describe('OpenStack release that the service runs or is being upgraded to.'),
});

type ComponentStatus = z.output<typeof componentStatusSchema>;
