/** Lets a component follow a corrected spec until it has started, and protects its data from then on (ADR 9). */

import { Builtin, type KubeObject, type ResourceType, type StatefulSet } from '../../../kube/object.ts';
import type { CheckpointPatch } from '../../engine/checkpoint.ts';
import { definitionError } from '../../engine/definition-error.ts';
import type { ReconcilePlan } from '../../engine/kind.ts';
import type { Action, ManagedResource } from '../../engine/managed-resource.ts';
import { readField, type ProtectedField } from '../../engine/protected-field.ts';
import { getLiveObject, type RenderContext } from '../../engine/render-context.ts';
import { isPodUnableToStart } from '../clustering/cluster-members.ts';
import { buildDeleteAction } from '../delete-action.ts';
import { wrapWithInstances } from '../for-each.ts';
import { isPodTerminating, listComponentPods } from '../pods/pods.ts';
import { withPrecondition, withReport, withVariant } from '../refinement.ts';
import {
  firstPodsEntry,
  firstStartEntry,
  hasStoredObjects,
  renewProof,
  stopDeadlineMs,
  type FirstStart,
} from './first-start.ts';
import type { Workflow, WorkflowGuard } from '../../engine/workflow.ts';

type Scope = RenderContext<unknown>;
type Resource = ManagedResource<unknown>;

/** Declares the spec fields on which the data of a component depends. */
export interface DataGuard<Spec> {
  /** The IDs of Jobs, or of the workloads that mount the volumes of the kind. The first ID names the guard. */
  readonly writers: readonly [string, ...string[]];
  /** The IDs of workloads without data that must run the same version as the writers. */
  readonly followers?: readonly string[];
  readonly fields: readonly ProtectedField[];
  /** Returns true if the component uses a store that may have data from elsewhere. */
  readonly usesExistingStore?: (scope: RenderContext<Spec>) => boolean;
}

interface Guard extends Omit<DataGuard<unknown>, 'writers' | 'followers'> {
  readonly id: string;
  readonly writers: readonly Resource[];
  /** The writers and the followers. */
  readonly workloads: readonly Resource[];
  readonly volumes: readonly Resource[];
}

/**
 * Adds the guards to a plan. If the spec of a component changes before it has ever started, the operator removes what
 * it has created and begins again. The other rules, such as those of upgrades, then see a first deployment.
 */
export function withDataGuards<Spec, DependencyName extends string = never>(
  declared: readonly DataGuard<Spec>[],
  typedPlan: ReconcilePlan<Spec, DependencyName>,
): ReconcilePlan<Spec, DependencyName> {
  const plan = typedPlan as ReconcilePlan<unknown>;
  const resources = Object.values(plan.steps).flatMap((step) => step.resources);
  const guards = declared.map((guard) => resolveGuard(guard as DataGuard<unknown>, resources));
  const wrap = (resource: Resource): Resource => {
    const guard = guards.find(({ workloads, volumes }) => [...workloads, ...volumes].includes(resource));
    return guard === undefined ? resource : wrapWithInstances(resource, (each) => guardResource(guard, each));
  };
  const steps = Object.entries(plan.steps).map(([name, step]) => [
    name,
    { ...step, resources: step.resources.map(wrap) },
  ]);
  const findRefusal = (scope: Scope) => guards.map((guard) => refuseLateCorrection(scope, guard)).find(Boolean);
  const guarded: ReconcilePlan<unknown> = {
    ...plan,
    steps: Object.fromEntries(steps),
    ...(plan.workflows && { workflows: plan.workflows.map((workflow) => idleDuringCorrection(workflow, guards)) }),
    protectedFields: guards.flatMap(({ fields }) => fields),
    gates: [...(plan.gates ?? []), { name: 'existing-data', until: ({ scope }) => findRefusal(scope) }],
    onDataReplaced: [...(plan.onDataReplaced ?? []), ...guards.map((guard) => (scope: Scope) => advance(scope, guard))],
    status: (scope) => {
      const correctableFields = guards.flatMap((guard) => listCorrectable(scope, guard)).map(({ path }) => path);
      return { ...plan.status?.(scope), ...(correctableFields.length > 0 && { correctableFields }) };
    },
  };
  return guarded as ReconcilePlan<Spec, DependencyName>;
}

function resolveGuard({ followers = [], ...guard }: DataGuard<unknown>, resources: readonly Resource[]): Guard {
  const find = (id: string): Resource => {
    const resource = resources.find((each) => each.id === id);
    if (resource === undefined) throw definitionError(`a data guard lists '${id}', which is not the ID of an object`);
    return resource;
  };
  const writers = guard.writers.map(find);
  const hasVolumes = writers.some(({ type }) => type !== Builtin.Job);
  const volumes = resources.filter(({ type }) => hasVolumes && type === Builtin.PersistentVolumeClaim);
  return { ...guard, id: guard.writers[0], writers, workloads: [...writers, ...followers.map(find)], volumes };
}

const readState = (scope: Scope, { id }: Guard) => firstStartEntry(id).read(scope.checkpoint);

const isCorrecting = (scope: Scope, guard: Guard): boolean =>
  ['Stopping', 'Clearing'].includes(readState(scope, guard)?.phase ?? '');

const listClaims = (scope: Scope, { volumes }: Guard) =>
  volumes.length === 0 ? [] : scope.lookup.listLabeled(Builtin.PersistentVolumeClaim);

const listPods = (scope: Scope, { writers }: Guard) => writers.flatMap(({ id }) => listComponentPods(scope, id));

const hasWorkloads = (scope: Scope, guard: Guard): boolean =>
  guard.workloads.some((each) => getLiveObject(scope, each) !== undefined) || listPods(scope, guard).length > 0;

/** Returns the fields whose rule forbids the change from the spec of the existing objects to the current spec. */
function listViolations(scope: Scope, guard: Guard): readonly ProtectedField[] {
  const values = readState(scope, guard)?.values;
  return guard.fields.filter(
    ({ path, allows }) => values && allows?.(values[path], readField(scope.cr.spec, path)) === false,
  );
}

/** A field that was changed too late stays listed, because the API server would otherwise refuse its revert. */
function listCorrectable(scope: Scope, guard: Guard): readonly ProtectedField[] {
  return (readState(scope, guard)?.phase ?? 'Started') === 'Started' ? listViolations(scope, guard) : guard.fields;
}

/** The component can start after the API server has read the status, for example while the operator is down. */
function refuseLateCorrection(scope: Scope, guard: Guard) {
  const state = readState(scope, guard);
  const [field] = state?.phase === 'Started' ? listViolations(scope, guard) : [];
  if (field === undefined) return undefined;
  const { kind, name } = scope;
  const previous = state?.values[field.path];
  const advice = previous === undefined ? 'Remove that field' : `Set that field back to ${JSON.stringify(previous)}`;
  const message = `${kind}/${name} may have stored data before the operator could apply the change of spec.${field.path}. ${advice}`;
  const involvedObject = { kind, name };
  return { health: 'blocked', stalled: true, reason: 'DataExists', message, involvedObject } as const;
}

const versionFields = ['release', 'image'];

function followSpec(scope: Scope, { fields, usesExistingStore }: Guard): FirstStart {
  const { spec, metadata } = scope.cr;
  const values = Object.fromEntries(fields.map(({ path }) => [path, readField(spec, path)]));
  if (usesExistingStore?.(scope) === true) return { phase: 'Started', values };
  const versions = Object.fromEntries(versionFields.map((path) => [path, readField(spec, path)]));
  return { phase: 'Unstarted', values: { ...values, ...versions }, generation: metadata.generation ?? 0 };
}

/** Returns the update of the guard's records. It runs before the objects are observed. */
function advance(scope: Scope, guard: Guard): CheckpointPatch | undefined {
  const [entry, state] = [firstStartEntry(guard.id), readState(scope, guard)];
  if (state === undefined) {
    const isNew = scope.checkpoint.owner === undefined && !hasStoredObjects(scope) && !hasWorkloads(scope, guard);
    return isNew ? { entries: entry.write(followSpec(scope, guard)) } : undefined;
  }
  if (state.phase === 'Started') return undefined;
  const proof = renewProof(scope, state, { writers: guard.writers, claims: listClaims(scope, guard) });
  const withoutPods = Object.assign({}, ...guard.writers.map(({ id }) => firstPodsEntry(id).write(undefined)));
  if (proof === undefined)
    return { entries: { ...withoutPods, ...entry.write({ phase: 'Started', values: state.values }) } };
  const next = nextState(scope, guard, state);
  if (next.phase !== 'Clearing') return { entries: { ...proof, ...entry.write(next) } };
  const cleared = clearRecords(scope, guard);
  return { ...cleared, entries: { ...cleared.entries, ...withoutPods, ...entry.write(next) } };
}

function nextState(scope: Scope, guard: Guard, state: FirstStart): FirstStart {
  const { values, since = 0, generation } = state;
  const claims = listClaims(scope, guard);
  const mustReplaceVolumes = claims.length > 0 && listViolations(scope, guard).length > 0;
  if (state.phase === 'Unstarted') {
    const isOutdated =
      listViolations(scope, guard).length > 0 ||
      versionFields.some((path) => values[path] !== readField(scope.cr.spec, path)) ||
      // A replaced Pod would end the proof, although the next correction may need it.
      (generation !== scope.cr.metadata.generation && listPods(scope, guard).some(isPodUnableToStart));
    const mustStop = mustReplaceVolumes || (isOutdated && hasWorkloads(scope, guard));
    return mustStop ? { phase: 'Stopping', values, since: scope.now } : followSpec(scope, guard);
  }
  if (state.phase === 'Stopping') {
    if (!hasWorkloads(scope, guard)) return { phase: 'Clearing', values };
    // The deadline does not cover a wait before the deletion, such as a pause.
    const isWaiting = scope.now > since + stopDeadlineMs / 2 && !listPods(scope, guard).some(isPodTerminating);
    return isWaiting ? { ...state, since: scope.now } : state;
  }
  // A stale status would bring the cleared records back.
  const isSaved = firstStartEntry(guard.id).read(scope.statusCheckpoint)?.phase === 'Clearing';
  const isDone = isSaved && !mustReplaceVolumes && claims.every(({ metadata }) => !metadata.deletionTimestamp);
  return isDone ? followSpec(scope, guard) : state;
}

/** Removes the records of the workloads and the volumes, such as their versions and the size of their cluster. */
function clearRecords(scope: Scope, guard: Guard): CheckpointPatch {
  const { entries, volumes, dataID } = scope.checkpoint;
  const ids = [...guard.workloads, ...guard.volumes].map(({ id }) => id);
  const removing = (keys: readonly string[]) => Object.fromEntries(keys.map((key) => [key, undefined]));
  return {
    entries: removing(Object.keys(entries).filter((key) => ids.some((id) => key.startsWith(`data/${id}-`)))),
    completed: removing(ids),
    volumes: removing(Object.keys(volumes)),
    ...(listClaims(scope, guard).some(({ metadata }) => metadata.uid === dataID) && { dataID: '' }),
  };
}

/** Saves the guard's records before an object is created, and leaves the object to the guard during a correction. */
function guardResource(guard: Guard, resource: Resource): Resource {
  const recorded = withReport(resource, (scope, { action }) => {
    const state = action?.verb === 'create' ? readState(scope, guard) : undefined;
    if (state?.phase !== 'Unstarted') return undefined;
    const [entry, podsEntry] = [firstStartEntry(guard.id), firstPodsEntry(resource.id)];
    if (resource.type === Builtin.Job)
      return { writeAhead: { entries: entry.write({ phase: 'Started', values: state.values }) } };
    const isWriter = guard.writers.some(({ id }) => id === resource.id);
    const pods = isWriter && podsEntry.write(podsEntry.read(scope.checkpoint) ?? { since: scope.now, uids: [] });
    return { writeAhead: { entries: { ...entry.write(state), ...pods } } };
  });
  const waiting = withPrecondition({ ...resource, gates: () => [] }, 'correction', (scope) => {
    const instead = resource.id === guard.id ? planRemoval(scope, guard) : undefined;
    const message = `${scope.kind}/${scope.name} has never started, so the operator deploys it again with the corrected spec`;
    const wait = { health: 'progressing', reason: 'Waiting', message, requeueAt: scope.now + 1000 } as const;
    return refuseLateCorrection(scope, guard) ?? { ...wait, ...(instead && { instead }) };
  });
  return withVariant(recorded, (scope) =>
    isCorrecting(scope, guard) || refuseLateCorrection(scope, guard) ? waiting : undefined,
  );
}

/** An upgrade would mistake the objects that are being removed for a running version. */
function idleDuringCorrection(workflow: Workflow<unknown>, guards: readonly Guard[]): Workflow<unknown> {
  if (workflow.activity !== 'Upgrading') return workflow;
  const unlessCorrecting =
    (test: WorkflowGuard<unknown>): WorkflowGuard<unknown> =>
    (scope) =>
      !guards.some((guard) => isCorrecting(scope, guard)) && test(scope);
  const tests = Object.entries(workflow.guards).map(([name, test]) => [name, unlessCorrecting(test)]);
  return { ...workflow, guards: Object.fromEntries(tests) };
}

/**
 * Returns the next deletion. It fails if the object has changed since the proof. A StatefulSet leaves its Pods behind,
 * so that this also applies to each Pod.
 */
function planRemoval(scope: Scope, guard: Guard): Action | undefined {
  const state = readState(scope, guard);
  const remove = (type: ResourceType, object: KubeObject | undefined): Action | undefined => {
    if (object === undefined || object.metadata.deletionTimestamp !== undefined) return undefined;
    const why = `replacing the ${type.kind}, because its spec was corrected before ${scope.kind}/${scope.name} ever started`;
    const action = buildDeleteAction(type, object, type === Builtin.StatefulSet ? 'Orphan' : 'Background', why);
    const writeAhead = { entries: firstStartEntry(guard.id).write(state) };
    return { ...action, resourceVersion: object.metadata.resourceVersion, writeAhead };
  };
  if (state?.phase === 'Clearing') {
    const claims = listViolations(scope, guard).length > 0 ? listClaims(scope, guard) : [];
    return claims.map((claim) => remove(Builtin.PersistentVolumeClaim, claim)).find(Boolean);
  }
  for (const workload of guard.workloads) {
    const live = getLiveObject(scope, workload) as StatefulSet | undefined;
    if (live === undefined) continue;
    const isCacheBehind = (live.status?.replicas ?? 0) > listComponentPods(scope, workload.id).length;
    return isCacheBehind ? undefined : remove(workload.type, live);
  }
  return listPods(scope, guard)
    .map((pod) => remove(Builtin.Pod, pod))
    .find(Boolean);
}
