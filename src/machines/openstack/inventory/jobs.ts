/** The Jobs that apply an inventory. Each repeats at `spec.interval`, and reports the entries that have failed. */

import * as z from 'zod';
import { durationToSeconds } from '../../../kube/time.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import { invalidateJobRun, parseJobInputs, serializeJobInputs, type JobInputs } from '../../engine/checkpoint.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import type { Wait, ManagedResource, ResourceObservation, Report } from '../../engine/managed-resource.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { hasJobFailed } from '../../engine/status/severity.ts';
import { dependencyUnavailable, findUnreadyDependency } from '../../engine/status/dependencies.ts';
import { readStatusCheckpoint } from '../../engine/status/stored-status.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { adminContainer, cloudsDirectory, type KeystoneResource } from '../credentials/accounts.ts';
import { dependencyImage } from '../pods/images.ts';
import { getRepairInput } from '../service/catalog.ts';
import type { InventorySpec } from './spec.ts';
import { withGates, observeResource } from '../../engine/gate.ts';
import type { PythonProgram } from '../../engine/programs.ts';
import { withReport } from '../../resources/refinement.ts';

type Scope = RenderContext<InventorySpec>;

const [rejectedReason, failedReason] = ['EntryRejected', 'EntryFailed'];

export function getKeystone(scope: Scope): KeystoneResource | undefined {
  return scope.dependency('identity').object as KeystoneResource | undefined;
}

/** Returns the container that runs `script` with the request `<id>.json.gz.base64` of the `-config` Secret, or with no entries. */
export function inventoryContainer(scope: Scope, script: PythonProgram, id?: string): Omit<ContainerOptions, 'name'> {
  const keystone = getKeystone(scope)!;
  const { nodeSelector, tolerations, region = '' } = keystone.spec ?? {};
  const image = dependencyImage(scope, 'identity', 'keystone', { nodeSelector });
  const container = adminContainer(keystone, image, script, managedResourceName(scope, 'config'));
  return {
    ...container,
    // The entries are in a file, because the kubelet would expand `$(NAME)` in a variable.
    env: {
      ...container.env,
      INVENTORY: scope.name,
      REGION: region,
      REQUEST: id === undefined ? '' : `${cloudsDirectory}/${id}.json.gz.base64`,
    },
    scheduling: { nodeSelector, tolerations },
  };
}

interface InventoryJobOptions {
  readonly id: string;
  readonly request: (scope: Scope) => object;
  /** Returns additional inputs. The Job runs again when they change. */
  readonly inputs?: (scope: Scope) => JobInputs;
  readonly container: (scope: Scope) => Omit<ContainerOptions, 'name'>;
  /** Returns the names of the dependencies, apart from Keystone, that must be Ready before a run starts. */
  readonly dependencies: (scope: Scope) => readonly string[];
  /** A Job that must have finished before a run starts, with any result. */
  readonly follows?: ManagedResource<InventorySpec>;
}

const runSchema = z.object({
  /** The time at which the last repetition became due. It is an input of the Job. */
  repetition: z.number(),
  /** The result of the last run with the current inputs. Times are in milliseconds since the epoch. */
  result: z
    .object({
      inputs: z.string(),
      repetition: z.number(),
      time: z.number(),
      problem: z.object({ reason: z.string(), message: z.string() }).optional(),
    })
    .optional(),
});
type Run = z.output<typeof runSchema>;

/**
 * Declares a Job that runs when its request changes, after a restore, and at each interval. During a repetition or a
 * retry, the resource keeps the previous result.
 */
export function inventoryJob(options: InventoryJobOptions): ManagedResource<InventorySpec> {
  const { id, request, container } = options;
  const entry = defineEntry(`${id}-run`, 'resource', runSchema);
  const readRun = (scope: Scope): Run => entry.read(scope.checkpoint) ?? { repetition: 0 };
  const getInputs = cachedPerContext((scope: Scope): JobInputs | undefined => {
    const keystone = getKeystone(scope);
    if (keystone?.status?.dataID === undefined) return undefined;
    return {
      entries: scope.digest(JSON.stringify(request(scope))),
      // A restore in place keeps the data ID.
      data: `${keystone.status.dataID} ${readStatusCheckpoint(keystone)?.handledRequests['acceptedData'] ?? ''}`,
      ...getRepairInput(scope),
      ...options.inputs?.(scope),
    };
  });
  const job = jobResource<InventorySpec>({
    id,
    // An early retry would fail in the same way, and could download a large file again.
    rejects: { badEntry: ({ message }) => ({ reason: rejectedReason, message }) },
    failures: { badEntry: ({ message, isWithheld }) => (isWithheld ? undefined : { reason: failedReason, message }) },
    container: (scope) => {
      const [base, { result }] = [container(scope), readRun(scope)];
      const isRoutine = result?.inputs === hashInputs(getInputs(scope)!) && result.problem === undefined;
      return { ...base, env: { ...base.env, IS_ROUTINE: String(isRoutine) } };
    },
    inputs: (scope) => {
      const inputs = getInputs(scope);
      if (inputs !== undefined) return { ...inputs, repetition: String(readRun(scope).repetition) };
      const { kind, name } = scope.dependency('identity');
      const message = `Waiting for ${kind}/${name} to create its database`;
      return { blocked: { reason: 'DependencyNotReady', message, involvedObject: { kind, name } } };
    },
  });
  const reported = withReport(job, (scope, observation) => {
    const inputs = getInputs(scope);
    if (inputs === undefined) return undefined;
    const run = updateRun(scope, readRun(scope), hashInputs(inputs), observation);
    const isCurrent = run.result?.repetition === run.repetition;
    const dueAt = (run.result?.time ?? 0) + durationToSeconds(scope.cr.spec.interval) * 1000;
    const repetition = isCurrent && dueAt <= scope.now ? scope.now : run.repetition;
    // A failed Job has applied its other entries. Without a record of it, a deletion would skip the cleanup.
    const isPartial = observation.failures !== undefined && scope.checkpoint.jobs[id] === undefined;
    return {
      ...reportResult(observation, run.result),
      ...(isCurrent && { requeueAt: Math.max(dueAt, scope.now) }),
      checkpointPatch: {
        entries: entry.write({ ...run, repetition }),
        ...(isPartial && { jobs: { [id]: invalidateJobRun(parseJobInputs(observation.jobInputs) ?? {}) } }),
      },
    };
  });
  return withGates(reported, {
    name: 'dependencies',
    until: ({ scope, action, observation }) => {
      const wait = action.verb === 'create' ? findWait(scope, options) : undefined;
      // The status keeps the entries that have failed.
      return wait && observation.health === 'failed' ? {} : wait;
    },
  });
}

const hashInputs = (inputs: JobInputs): string => unkeyedHash(serializeJobInputs(inputs));

function findWait(scope: Scope, { dependencies, follows }: InventoryJobOptions): Wait | undefined {
  // A fault of Keystone can last for days. While it serves requests, revocations and new passwords must reach it.
  const isServing =
    getKeystone(scope)?.status?.state === 'Degraded' &&
    dependencyUnavailable(scope.dependency('identity')) === undefined;
  const dependency = findUnreadyDependency(undefined, scope, [
    ...(isServing ? [] : ['identity']),
    ...dependencies(scope),
  ]);
  if (dependency?.involvedObject !== undefined) {
    const { reason, message, involvedObject, severity } = dependency;
    return {
      health: 'blocked',
      reason,
      message,
      involvedObject,
      impact: { severity: severity === 'Planned' ? severity : 'Disrupted' },
    };
  }
  const earlier = follows && observeResource(scope, follows);
  if (earlier === undefined || earlier.completed || hasJobFailed(earlier)) return undefined;
  return { health: 'absent', reason: 'Waiting', message: `Waiting for Job/${follows?.name(scope)} to finish` };
}

/** Records the result of a finished Job. Drops the previous result if the inputs have changed, or the Job has crashed. */
function updateRun(
  scope: Scope,
  run: Run,
  inputs: string,
  { completed, failures, reason, message }: ResourceObservation,
): Run {
  const { repetition } = run;
  const previous = run.result?.inputs === inputs ? run.result : undefined;
  if (!completed && failures === undefined) return { repetition, result: previous };
  const problem = reason === rejectedReason || reason === failedReason ? { reason, message } : undefined;
  if (!completed && problem === undefined) return { repetition };
  const time = previous?.repetition === repetition ? previous.time : scope.now;
  return { repetition, result: { inputs, repetition, time, problem } };
}

function reportResult(observation: ResourceObservation, result: Run['result']): Report {
  if (result === undefined || observation.completed) return {};
  const { problem } = result;
  if (problem === undefined) return hasJobFailed(observation) ? {} : { impact: { nonBlocking: true } };
  return { ...problem, health: 'failed', ...(problem.reason === rejectedReason && { stalled: true }) };
}
