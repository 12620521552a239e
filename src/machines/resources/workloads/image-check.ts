/**
 * A Job starts the new images of a custom resource first, because most workloads stop a Pod before they pull the image
 * of its replacement (ADR 9). The Job exists only while a change of an image is pending.
 */

import * as z from 'zod';
import { Builtin, type Workload } from '../../../kube/object.ts';
import { isProvisioned } from '../../engine/checkpoint.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import { podTemplateImages } from '../../engine/images.ts';
import type { ReconcilePlan } from '../../engine/kind.ts';
import {
  expandInstances,
  unneeded,
  type ManagedResource,
  type ResourceObservation,
  type ActionGate,
  type Report,
} from '../../engine/managed-resource.ts';
import { cachedPerContext, type RenderContext } from '../../engine/render-context.ts';
import { wrapWithInstances } from '../for-each.ts';
import { jobResource } from '../jobs/job.ts';
import { optionalResource } from '../optional-resource.ts';
import { cordonToleration, minimalResourceRequests, type PodScheduling } from '../pods/pod-spec.ts';
import { findStuckTerminatingPod, hasPodFinished, hasPodSucceeded, listComponentPods } from '../pods/pods.ts';
import { isCheckSkipped, reportHeldChange } from './change-checks.ts';
import { hasImage, specReplicas, workloadImage } from './rollout.ts';
import { defineEntry, type EntryUpdates } from '../../engine/checkpoint-entry.ts';
import { withGates, observeResource, findHeldChange } from '../../engine/gate.ts';
import type { ResultType } from '../pods/result.ts';
import { withReport } from '../refinement.ts';

const id = 'image-check';
/** The hash of the Job inputs whose images could not be pulled, or were rejected. */
const failedPullEntry = defineEntry('failed-pull', 'resource', z.string());
/** The results of passed inspections as JSON, for the running images and those of the last check. */
const reportsEntry = defineEntry(
  'image-reports',
  'resource',
  z.array(z.object({ image: z.string(), report: z.string(), isRunning: z.boolean() })),
);
const pullFailures = new Set(['ErrImagePull', 'ImagePullBackOff', 'InvalidImageName']);
const nobodyUid = 65_534;

type CheckedSpec = PodScheduling & { readonly image?: string | undefined; readonly imagePins?: unknown };

/** A Job that cannot be undone, and so waits for the check. */
interface Migration<Spec> {
  readonly id: string;
  readonly isRejected: (scope: RenderContext<Spec>) => boolean;
}

/**
 * A program that the Job runs in each image, as `nobody` and without Secrets. It rejects an image with the code
 * `badImage`, and a message that continues the phrase "the image NAME".
 */
export interface ImageInspection<Spec> {
  readonly command: (scope: RenderContext<Spec>, image: string) => readonly string[];
  /** What the program can report about an image that passes. */
  readonly result: ResultType<unknown>;
}

/** Returns the results with which the images of the running workloads have passed their inspection. */
export function listImageReports<Params>(scope: RenderContext<unknown>, result: ResultType<Params>): Params[] {
  const reports = reportsEntry.read(scope.checkpoint)?.filter(({ isRunning }) => isRunning) ?? [];
  return reports.flatMap(({ report }) => result.read(scope, id, { jobOutputs: { [id]: report } }) ?? []);
}

/**
 * Checks the image of a server. Its configuration also waits, because an old Pod that restarts may be unable to use the
 * new files. The held Secret counts as ready, so that the step with the Job is reached.
 */
export function withImageCheck<Spec extends CheckedSpec>(
  workload: ManagedResource<Spec>,
  config: ManagedResource<Spec>,
) {
  const { job, gate } = defineImageCheck([workload]);
  const untilChecked: ActionGate<Spec>['until'] = ({ scope, action }) =>
    action.verb === 'apply' && action.cause === 'desiredState' && !job.observe(scope).completed
      ? { health: 'ready', impact: { completed: true } }
      : undefined;
  return {
    job,
    workload: withGates(workload, gate),
    config: withGates(config, { name: gate.name, until: untilChecked }),
  };
}

/** Adds one Job that checks the images of the given workloads, in the first step that has to wait for it. */
export function addImageCheck<Spec extends CheckedSpec, DependencyName extends string>(
  steps: ReconcilePlan<Spec, DependencyName>['steps'],
  workloadIds: readonly string[],
  migration?: Migration<Spec>,
  inspection?: ImageInspection<Spec>,
): typeof steps {
  const held = Object.values(steps)
    .flatMap(({ resources }) => resources)
    .filter((resource) => workloadIds.includes(resource.id) || resource.id === migration?.id);
  const workloads = held.filter(({ type }) => type !== Builtin.Job);
  const { job, gate } = defineImageCheck(workloads, migration, inspection);
  const wrap = (resource: ManagedResource<Spec>) => [
    held.includes(resource) ? wrapWithInstances(resource, (each) => withGates(each, gate)) : resource,
    ...(resource === held[0] ? [job] : []),
  ];
  return Object.fromEntries(
    Object.entries(steps).map(([name, step]) => [name, { ...step, resources: step.resources.flatMap(wrap) }]),
  );
}

function defineImageCheck<Spec extends CheckedSpec>(
  declared: readonly ManagedResource<Spec>[],
  migration?: Migration<Spec>,
  inspection?: ImageInspection<Spec>,
) {
  const listCandidates = (scope: RenderContext<Spec>) => listWorkloadsWithPods(scope, declared);
  // Include the workloads that already have their new image, so that the Job runs only once during a staged upgrade.
  const listImages = cachedPerContext((scope: RenderContext<Spec>) => {
    const needed = listCandidates(scope).filter(({ resource }) => resource.observe(scope).isUnneeded !== true);
    return [...new Set(needed.flatMap(({ resource, image }) => resource.podImages?.(scope) ?? image))].sort();
  });
  const job = imageCheckJob(listImages, inspection);
  // The checkpoint remembers a failed pull, because no Pod shows it while the Job is being replaced.
  const hasFailed = (scope: RenderContext<Spec>): boolean => {
    const observation = job.observe(scope);
    if (observation.jobPhase === 'rejected' || pullFailures.has(observation.reason)) return true;
    return failedPullEntry.read(scope.checkpoint) === unkeyedHash(observation.jobInputs ?? '');
  };
  const listWaiting = cachedPerContext((scope: RenderContext<Spec>) =>
    listCandidates(scope).filter(({ resource, live, image, isHealthy }) => {
      if (!needsNewImage(scope, resource, live, image)) return false;
      if (!isProvisioned(scope.checkpoint, scope.cr) || isCheckSkipped(scope, 'image')) return false;
      const { health, isUnneeded } = observeResource(scope, resource);
      if (isUnneeded === true || findHeldChange(scope, resource)?.stalled === true) return false;
      if (migration !== undefined) return !migration.isRejected(scope);
      // A new image may repair an unready Pod, unless it is already known that the image cannot be pulled.
      return health !== 'blocked' && (isHealthy || hasFailed(scope));
    }),
  );
  const until: ActionGate<Spec>['until'] = ({ scope, managed, action }) => {
    const isWaiting = listWaiting(scope).some(({ resource }) =>
      managed.id === migration?.id ? action.verb === 'create' : resource.id === managed.id,
    );
    if (action.type !== managed.type || !isWaiting) return undefined;
    const observation = job.observe(scope);
    const { completed, jobPhase, message, involvedObject } = observation;
    if (completed) return undefined;
    if (hasFailed(scope))
      return { ...reportFailure(scope, message), ...(jobPhase === 'rejected' && { message }), involvedObject };
    const waiting = `${managed.type.kind}/${managed.name(scope)} is waiting for Job/${job.name(scope)} to check the new images`;
    return { health: 'progressing', reason: 'Waiting', message: waiting, requeueAt: scope.now + 15_000 };
  };
  const noChange = { ...unneeded, message: 'No new image needs to be checked' };
  const optional = optionalResource(job, (scope) => (listWaiting(scope).length > 0 ? undefined : noChange));
  const reported = withReport(
    withReport(optional, waitForCanceledPod),
    (scope, { completed, jobInputs, reason, message }) => {
      const failure = !completed && hasFailed(scope) ? unkeyedHash(jobInputs ?? '') : undefined;
      const entries = {
        ...failedPullEntry.write(failure),
        ...(inspection && updateReports(scope, declared, inspection)),
      };
      // The Job also reports the hold, because the waiting workload can be in a later step.
      return { checkpointPatch: { entries }, ...(pullFailures.has(reason) && reportFailure(scope, message)) };
    },
  );
  return { gate: { name: 'image-check', until }, job: reported };
}

/** Records the reports of a successful Job. They replace the earlier ones, except for those of running images. */
function updateReports<Spec>(
  scope: RenderContext<Spec>,
  declared: readonly ManagedResource<Spec>[],
  { result }: ImageInspection<Spec>,
): EntryUpdates {
  const pods = listComponentPods(scope, id).filter(hasPodSucceeded);
  const inspected = pods
    .flatMap(({ status }) => [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])])
    .map(({ image }) => image);
  const earlier = (reportsEntry.read(scope.checkpoint) ?? []).filter(
    ({ image, isRunning }) => pods.length === 0 || (isRunning && !inspected.includes(image)),
  );
  const reports = [
    ...earlier,
    ...pods
      .flatMap(result.list)
      .map(({ container, params }) => ({ image: container.image, report: JSON.stringify(params) })),
  ];
  if (reports.length === 0) return reportsEntry.write(undefined);
  const running = listWorkloadsWithPods(scope, declared).flatMap(({ live }) => podTemplateImages(live));
  return reportsEntry.write(
    reports.map(({ image, report }) => ({ image, report, isRunning: running.includes(image) })),
  );
}

/** Keeps the resource from being Ready while the Pod of a canceled check is terminating, unless that Pod is stuck. */
function waitForCanceledPod(scope: RenderContext<unknown>, observation: ResourceObservation): Report | undefined {
  const pods =
    observation.isUnneeded === true ? listComponentPods(scope, id).filter((pod) => !hasPodFinished(pod)) : [];
  if (pods.length === 0) return undefined;
  const stuckAt = findStuckTerminatingPod(pods, scope.now);
  if (typeof stuckAt === 'object') return undefined;
  const message = `Job/${observation.involvedObject.name} is canceled, and its Pod is terminating`;
  return { health: 'progressing', reason: 'Waiting', message, requeueAt: stuckAt ?? scope.now + 1000 };
}

function reportFailure(scope: RenderContext<CheckedSpec>, cause: string) {
  const field = (['image', 'imagePins'] as const).find((name) => scope.cr.spec[name] !== undefined) ?? 'release';
  return reportHeldChange(scope, 'image', field, cause);
}

/** `image` is the desired image of the workload's first container. */
function needsNewImage<Spec>(
  scope: RenderContext<Spec>,
  resource: ManagedResource<Spec>,
  live: Workload,
  image: string,
): boolean {
  const [current, completed] = [workloadImage(live), scope.checkpoint.completed[resource.id]];
  // Unlike a tag, the digest of another container can change alone.
  if (image === current)
    return (
      image.includes('@') &&
      resource.podImages?.(scope)?.some((each) => !podTemplateImages(live).includes(each)) === true
    );
  // Returning to the image of the last rollout is a revert or a repair of drift.
  return image !== completed && !hasImage(live, image, completed);
}

/**
 * A DaemonSet counts as healthy if any Pod is ready, because a large cloud always has a broken node. A stopped
 * Deployment is included, because a restore scales the Deployments to zero.
 */
function listWorkloadsWithPods<Spec>(scope: RenderContext<Spec>, declared: readonly ManagedResource<Spec>[]) {
  return expandInstances(declared, scope).flatMap((resource) => {
    const ref = { namespace: scope.namespace, name: resource.name(scope) };
    const live = scope.lookup.get(resource.type, ref) as Workload | undefined;
    const image = resource.desiredImage?.(scope);
    if (live === undefined || image === undefined) return [];
    const [needed, ready = 0] =
      live.kind === 'DaemonSet'
        ? [Math.min(1, live.status?.desiredNumberScheduled ?? 0), live.status?.numberReady]
        : [Math.max(specReplicas(live), live.kind === 'Deployment' ? 1 : 0), live.status?.readyReplicas];
    return needed === 0 ? [] : [{ resource, live, image, isHealthy: ready >= needed }];
  });
}

function imageCheckJob<Spec extends CheckedSpec>(
  listImages: (scope: RenderContext<Spec>) => readonly string[],
  inspection: ImageInspection<Spec> | undefined,
) {
  const buildContainer = (scope: RenderContext<Spec>, image: string) =>
    inspection
      ? {
          image,
          command: inspection.command(scope, image),
          servers: [],
          mounts: [{ path: '/tmp', empty: true } as const],
        }
      : { image, command: ['sleep', '0'], servers: [], mounts: [], requests: minimalResourceRequests };
  return jobResource<Spec>({
    id,
    role: 'check',
    rejects: {
      badImage: ({ container, message }, scope) => reportFailure(scope, `the image ${container.image} ${message}`),
    },
    inputs: (scope) => {
      const commands = inspection && listImages(scope).flatMap((image) => inspection.command(scope, image));
      return {
        images: unkeyedHash(listImages(scope).join(' ')),
        ...(commands && { inspection: unkeyedHash(commands.join(' ')) }),
      };
    },
    container: (scope) => {
      const { resources: _, tolerations = [], ...scheduling } = scope.cr.spec;
      const [first = '', ...others] = listImages(scope);
      return {
        ...buildContainer(scope, first),
        user: nobodyUid,
        omitsDefaultSecrets: true,
        initContainers: others.map((image, index) => ({ ...buildContainer(scope, image), name: `image-${index}` })),
        scheduling: { ...scheduling, tolerations: [...tolerations, cordonToleration] },
      };
    },
  });
}
