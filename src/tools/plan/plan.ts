import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { getStoredRevision } from '../../machines/engine/revision.ts';
import {
  readStoredStatus,
  readStatusCheckpoint,
  type StoredResource,
} from '../../machines/engine/status/stored-status.ts';
import { recordAt, recordsAt } from '../sandbox/json.ts';
import { applyDryRunResults, type ApplyTarget } from './apply.ts';
import { approveAndRun, listApprovals, watchWaitingUpgrades } from './approvals.ts';
import { getAvailability } from './capabilities.ts';
import type { ClusterCopy } from './cluster-copy.ts';
import { compareObjects } from './differences.ts';
import { describeObject, isTracked, withRemovals, type Change } from './manifests.ts';
import { Recorder } from './recorder.ts';
import { isBackupApproval, listLastingLosses, PlanError, type Finding, type Plan } from './schema.ts';
import { describeIgnoredObjects, isOwnResource } from './selection.ts';
import { Simulation, type AppliedChange } from './simulation.ts';

export interface PlanRequest {
  readonly copy: ClusterCopy;
  readonly changes: readonly Change[];
  /** Manifests that are deployed to the copy first. The plan starts from the result. */
  readonly baseline?: readonly KubeObject[];
  /** The API server and the apply mode. If set, the plan simulates the objects that the dry runs return. */
  readonly target?: ApplyTarget;
  /** Checks the objects that the simulation created or changed against the real cluster. */
  readonly verify?: (objects: readonly KubeObject[]) => Promise<Pick<Plan, 'holds' | 'warnings'>>;
}

/**
 * Predicts the effect of changes by running the controller on a copy of the cluster.
 *
 * @throws PlanError if a manifest is invalid, or if the baseline does not become Ready.
 */
export async function createPlan(
  kinds: readonly KindDefinition[],
  { copy, changes, baseline, target, verify }: PlanRequest,
): Promise<Plan> {
  const simulation = new Simulation(kinds, copy);
  try {
    if (baseline !== undefined) await deployBaseline(simulation, baseline);
    const recorder = new Recorder(kinds, simulation.listObjects());
    const earlierHolds = listHolds(simulation);
    const earlierGenerations = listGenerations(simulation);
    const earlierReleases = listReleases(simulation);
    const earlierOutdated = listConditionMessages(simulation, outdatedReasons);
    const listStartedUpgrades = watchWaitingUpgrades(simulation);
    const { applied, warnings } = target
      ? await applyDryRunResults(simulation, changes, target)
      : { applied: simulation.apply(changes), warnings: [] as string[] };
    warnings.push(...listWarnings(simulation, changes, applied));
    if (hasUnavailableApi(simulation))
      warnings.push('An API is already unavailable. The plan lists only additional downtime.');

    const isOffline = baseline !== undefined;
    const targets = new Set(changes.map(({ object }) => describeObject(object)));
    const { runMs, backup } = await runPastBackupWait(simulation, recorder, targets, isOffline);
    const { elapsedMs, effects, approvals } = await summarizeChange(simulation, recorder, runMs, isOffline);
    const allHolds = listHolds(simulation);
    const isOwn = ({ owners }: Hold): boolean => owners.some((name) => targets.has(name));
    // An earlier problem matters only if it belongs to a resource in the manifests, and can delay the change.
    const isFinished =
      applied.flatMap(describeChange).length > 0 && hasFinishedChange(simulation, earlierGenerations, effects);
    const holds = allHolds.filter((hold) => !isAmong(earlierHolds, hold) || (isOwn(hold) && !isFinished));
    for (const { resource, message } of allHolds.filter((hold) => isOwn(hold) && !holds.includes(hold)))
      warnings.push(`${resource} is not Ready, and the change does not repair it: ${message}`);
    const changed = new Set([...effects.workloads, ...effects.otherObjects].map(({ object }) => object));
    const checks = await verify?.(simulation.listObjects().filter((object) => changed.has(describeObject(object))));
    const isEstimated = holds.length === 0 && simulation.durations.isRepresentative;
    const plan = {
      namespace: copy.namespace,
      ...(isEstimated && { estimatedSeconds: Math.round(elapsedMs / 1000) }),
      changes: applied.flatMap(describeChange),
      holds: [...backup.holds.filter((hold) => !isAmong(holds, hold)), ...holds].map(
        ({ resource, object, reason, message }) => ({ resource, object, reason, message }),
      ),
      approvals: [...backup.approvals, ...approvals],
      ...effects,
      security: listNewRisks(simulation, applied),
      assumptions: [...simulation.assumptions.used],
      warnings: [
        ...warnings,
        ...simulation.warnings,
        ...listConditionMessages(simulation, specWarningReasons),
        ...listConditionMessages(simulation, outdatedReasons).difference(earlierOutdated),
      ],
    };
    for (const { object, action } of plan.changes)
      if (action === 'delete' && holds.some(({ owners }) => owners.includes(object)))
        plan.irreversible.push({ resource: object, object, message: 'A pending deletion cannot be canceled' });
    plan.irreversible.push(...listStartedUpgrades());
    plan.irreversible.push(...(await tryRevert(simulation, applied, [...earlierHolds, ...allHolds], earlierReleases)));
    plan.holds.push(...(checks?.holds ?? []));
    plan.warnings.push(...(checks?.warnings ?? []));
    return { result: classify(plan), ...plan };
  } finally {
    simulation.stop();
  }
}

/**
 * Runs the change. An upgrade that waits for a backup starts with the next backup, so the plan reports the wait and
 * then also runs the upgrade. A plan without a cluster cannot know the backups, and reports no wait.
 */
async function runPastBackupWait(
  simulation: Simulation,
  recorder: Recorder,
  targets: ReadonlySet<string>,
  isOffline: boolean,
) {
  const firstMs = await simulation.run(recorder);
  const approvals = listApprovals(simulation).filter((each) => isBackupApproval(each) && targets.has(each.resource));
  const holds = listHolds(simulation).filter(({ owners }) =>
    approvals.some(({ resource }) => owners.includes(resource)),
  );
  const runMs = firstMs + ((await approveAndRun(simulation, approvals, recorder)) ?? 0);
  if (isOffline && approvals.length > 0)
    simulation.warnings.add(
      'The plan assumes a recent backup. Without one, the upgrade waits for a backup or an approval.',
    );
  return { runMs, backup: isOffline ? { holds: [], approvals: [] } : { holds, approvals } };
}

/**
 * Returns the effects of the change. If the copy has no real Nodes, the simulated operator cannot judge a loss of nodes. The simulation
 * then approves a held change, and the plan omits the capabilities that depend on nodes.
 */
async function summarizeChange(simulation: Simulation, recorder: Recorder, elapsedMs: number, isOffline: boolean) {
  const approvals = listApprovals(simulation);
  if (!simulation.copy.unknownKinds.includes('Node'))
    return { elapsedMs, effects: recorder.summarize(simulation.listObjects()), approvals };
  const approvedMs = await approveAndRun(
    simulation,
    approvals.filter((each) => !isBackupApproval(each)),
    recorder,
  );
  const { capabilities, ...effects } = recorder.summarize(simulation.listObjects());
  const needsApproval = approvals.length > 0 && effects.deletedData.length > 0;
  if (needsApproval)
    simulation.warnings.add(
      `The plan assumes that you approve the deletion of data.${isOffline ? ' To get the approval, plan the change against the cluster.' : ''}`,
    );
  return {
    elapsedMs: approvedMs ?? elapsedMs,
    effects: { ...effects, capabilities: capabilities.filter(({ type }) => type !== 'Nodes') },
    approvals: needsApproval && !isOffline ? approvals : [],
  };
}

function listNewRisks({ kinds }: Simulation, applied: readonly AppliedChange[]): Finding[] {
  const { listSecurityRisks, group } = getOperatorOf(kinds);
  return applied.flatMap(({ before, after }) => {
    if (!before || !after?.apiVersion.startsWith(`${group}/`) || listSecurityRisks === undefined) return [];
    const [object, known] = [describeObject(after), listSecurityRisks(before)];
    const added = new Set(listSecurityRisks(after).filter((message) => !known.includes(message)));
    return Array.from(added, (message) => ({ resource: object, object, message }));
  });
}

function listGenerations(simulation: Simulation): Map<string, number | undefined> {
  return new Map(simulation.listObjects().map((object) => [describeObject(object), object.metadata.generation]));
}

/**
 * Returns true if each changed resource that is not Ready has applied its spec, and only reports the fault of another
 * resource. A control plane stays in its workflow `Change` until then, but must have no queued component.
 */
function hasFinishedChange(
  simulation: Simulation,
  earlier: ReturnType<typeof listGenerations>,
  { workloads }: Pick<Plan, 'workloads'>,
): boolean {
  return simulation.listUnready().every((cr) => {
    const name = describeObject(cr);
    if (earlier.get(name) === cr.metadata.generation) return true;
    const { workflows = [], cause } = cr.status ?? {};
    if (getStoredRevision(cr)?.isOutdated === true || workflows.some((each) => each.name !== 'Change')) return false;
    const components = recordsAt(cr, 'status', 'services');
    return components.length > 0
      ? components.every(({ change }) => change !== 'Queued')
      : cause?.needs === 'Dependency' && workloads.some(({ resource }) => resource === name);
  });
}

async function deployBaseline(simulation: Simulation, baseline: readonly KubeObject[]): Promise<void> {
  try {
    simulation.apply(baseline.map((object) => ({ verb: 'apply', object })));
  } catch (error) {
    throw error instanceof PlanError ? new PlanError(`The old manifests are invalid:\n${error.message}`) : error;
  }
  // A paused resource was deployed before it was paused.
  const { paused } = getOperatorOf(simulation.kinds).annotations;
  const setPaused = (value: string) =>
    simulation.apply(
      baseline
        .filter(({ metadata }) => metadata.annotations?.[paused] === 'true')
        .map(({ apiVersion, kind, metadata: { name } }) => ({
          verb: 'patch',
          object: { apiVersion, kind, metadata: { name, annotations: { [paused]: value } } },
        })),
    );
  setPaused('false');
  await simulation.run();
  if (setPaused('true').length > 0) await simulation.run();
  simulation.warnings.clear();
  const problems = listHolds(simulation)
    .filter(({ isOperation }) => !isOperation)
    .map(({ resource, message }) => `\n${resource}: ${message}`);
  if (problems.length > 0) throw new PlanError(`The old manifests do not become Ready:${problems.join('')}`);
}

function listWarnings(simulation: Simulation, changes: readonly Change[], applied: readonly AppliedChange[]): string[] {
  const ignored = changes.flatMap(({ object }) => (simulation.isSupported(object) ? [] : [object]));
  const owned = applied.flatMap(({ before }) => {
    const owner = before && getControllerRef(before);
    return owner
      ? `${owner.kind}/${owner.name} manages ${describeObject(before)}, and reverts the fields that it sets.`
      : [];
  });
  return [...owned, ...describeIgnoredObjects(simulation.kinds, ignored), ...describeOmitted(simulation, changes)];
}

/** A plan does not prune, so it names the live custom resources that the tool that applies the manifests could delete. */
function describeOmitted({ kinds, copy }: Simulation, changes: readonly Change[]): string[] {
  if (!changes.some(({ verb }) => verb === 'apply')) return [];
  const planned = new Set(changes.map(({ object }) => describeObject(object)));
  return copy.objects
    .filter((object) => isOwnResource(kinds, object) && isTracked(object) && getControllerRef(object) === undefined)
    .map(describeObject)
    .filter((name) => !planned.has(name))
    .map((name) => `The manifests omit ${name}. If Flux, Argo CD or Helm prunes it, plan that with --delete.`);
}

function listConditionMessages({ kinds, world }: Simulation, reasons: ReadonlySet<string>): Set<string> {
  const conditions = kinds
    .flatMap(({ type }) => world.api.store.list(type))
    .flatMap((cr) => readStoredStatus(cr)?.conditions ?? []);
  return new Set(conditions.flatMap(({ reason, message }) => (reasons.has(reason) ? message : [])));
}

/** The condition reasons of warnings that follow from the spec alone, so that a plan can predict them. */
const specWarningReasons: ReadonlySet<string> = new Set(['InsecureOptions', 'SnapshotsSuspendInstances']);

/** A plan warns about the servers that keep an older version only if the change leaves them behind. */
const outdatedReasons: ReadonlySet<string> = new Set(['InfrastructureOutdated']);

function hasUnavailableApi({ kinds, world }: Simulation): boolean {
  const services = kinds.flatMap(({ type, plan }) => (plan.api ? world.api.store.list(type) : []));
  return services.some((cr) => getAvailability(cr)?.status === 'False');
}

function describeChange({ request, before, after }: AppliedChange): Plan['changes'] {
  const object = describeObject(request);
  if (before === undefined || after === undefined) return [{ object, action: after ? 'create' : 'delete', fields: [] }];
  const fields = compareObjects(before, after);
  return fields.length === 0 ? [] : [{ object, action: 'update', fields }];
}

type Hold = ReturnType<typeof listHolds>[number];

const isAmong = (holds: readonly Hold[], { resource, reason }: Hold): boolean =>
  holds.some((hold) => hold.resource === resource && hold.reason === reason);

/**
 * Returns the status of each resource that is not Ready, unless it only waits for another such resource. `owners` names
 * the resource and those that wait for it.
 */
function listHolds(simulation: Simulation) {
  const unready = new Map(simulation.listUnready().map((cr) => [describeObject(cr), cr]));
  const causeOf = ({ status }: StoredResource): string => `${status?.cause?.kind}/${status?.cause?.name}`;
  const findRoot = (cr: StoredResource, visited: readonly StoredResource[]): StoredResource => {
    const next = cr.status?.cause?.needs === 'UserAction' ? undefined : unready.get(causeOf(cr));
    return next === undefined || visited.includes(next) ? cr : findRoot(next, [...visited, next]);
  };
  return Array.from(
    Map.groupBy(unready.values(), (cr) => findRoot(cr, [cr])),
    ([cr, waiting]) => {
      const { reason = 'NotReconciled', message = 'This operator does not reconcile the resource' } =
        cr.status?.conditions?.find(({ type }) => type === 'Ready') ?? {};
      const resource = describeObject(cr);
      const isOperation = simulation.kinds.some(({ type, plan }) => type.kind === cr.kind && plan.operation);
      return {
        resource,
        object: cr.status?.cause ? causeOf(cr) : resource,
        reason,
        message,
        isOperation,
        owners: waiting.map(describeObject),
      };
    },
  );
}

/** During an upgrade, the status of a control plane names the old release first. */
function getRelease(cr: StoredResource): string | undefined {
  const release = cr.status?.['release'] ?? readStatusCheckpoint(cr)?.release ?? recordAt(cr, 'spec')['release'];
  return /^[\d.]+/.exec(String(release))?.[0];
}

function listReleases(simulation: Simulation): Map<string, string | undefined> {
  return new Map(simulation.listObjects().map((object) => [describeObject(object), getRelease(object)]));
}

/** Sets the changed specs back, as `git revert` would, and returns the reasons why that does not work. */
async function tryRevert(
  simulation: Simulation,
  applied: readonly AppliedChange[],
  known: readonly Hold[],
  earlierReleases: ReturnType<typeof listReleases>,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  const upgraded = [...listReleases(simulation)].filter(
    ([name, release]) => (earlierReleases.get(name) ?? release) !== release,
  );
  const updates = applied.filter(({ before, after }) => before && after && before['spec'] !== after['spec']);
  for (const { request, before, after } of updates) {
    const object = describeObject(request);
    // Without the field, a resource keeps its new release, so a rollback must name the old one.
    const release = 'release' in recordAt(after, 'spec') && earlierReleases.get(object);
    const spec = { ...(release && { release }), ...recordAt(before, 'spec') };
    try {
      simulation.apply([{ verb: 'patch', object: { ...request, spec: withRemovals(after?.['spec'], spec) } }]);
    } catch (error) {
      if (!(error instanceof PlanError)) throw error;
      findings.push({
        resource: object,
        object,
        message: `A revert would be rejected: ${error.message.replaceAll(`${object}: `, '')}`,
      });
    }
  }
  if (findings.length === updates.length) return findings;
  await simulation.run();
  // A revert that needs an approval is still possible.
  await approveAndRun(simulation, listApprovals(simulation));
  const holds = listHolds(simulation).filter((hold) => !isAmong(known, hold));
  const releases = listReleases(simulation);
  if (findings.length + holds.length === 0)
    return upgraded
      .filter(([name, release]) => releases.get(name) === release)
      .map(([object, release]) => ({
        resource: object,
        object,
        message: `A revert would keep the release ${release}`,
      }));
  return [
    ...findings,
    ...holds.map(({ resource, message }) => ({
      resource,
      object: resource,
      message: `A revert would be held: ${message}`,
    })),
  ];
}

function classify(plan: Omit<Plan, 'result'>): Plan['result'] {
  const hasAny = (...lists: readonly unknown[][]): boolean => lists.some((list) => list.length > 0);
  if (hasAny(listLastingLosses(plan), plan.deletedData)) return 'Breaks';
  if (hasAny(plan.downtime, plan.traffic, plan.irreversible)) return 'Disruptive';
  if (hasAny(plan.holds)) return 'Held';
  return hasAny(plan.changes, plan.jobs, plan.workloads, plan.files, plan.otherObjects) ? 'Change' : 'NoChange';
}
