import { getHeapStatistics } from 'node:v8';
import type { Request } from 'express';
import * as z from 'zod';
import { isObject } from '../../kube/difference.ts';
import { isApiError } from '../../kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../../kube/object.ts';
import { parseSpec, type KindDefinition } from '../../machines/engine/kind.ts';
import { listManagedTypes, readClusterCopy, type ClusterCopy } from '../plan/cluster-copy.ts';
import type { CopyLimit } from '../plan/compact-objects.ts';
import type { PlanRequest } from '../plan/plan.ts';
import { PlanError, type Finding, type Plan } from '../plan/schema.ts';
import type { OperatorView } from '../../runtime/server/operator-view.ts';
import type { DryRunPatch, Authorizer } from './access/access.ts';
import { HttpProblemError } from './api/problem.ts';

export const PreviewRequest = z.strictObject({
  spec: z.record(z.string(), z.unknown()).describe('JSON merge patch of the spec. The value null removes a field.'),
});
export type PreviewRequest = z.infer<typeof PreviewRequest>;

/** Computes a plan, like `createPlan`. The operator's bundle does not contain the simulation, so it is passed in. */
export type Planner = (kinds: readonly KindDefinition[], request: PlanRequest, signal: AbortSignal) => Promise<Plan>;

interface PreviewContext {
  readonly view: OperatorView;
  readonly planner: Planner;
  readonly dryRunFor: (request: Request) => DryRunPatch;
}

export const maxPlanMs = 600_000;
export const useThePlugin = 'You can also run the plan on your own computer with the kubectl plugin, without --remote.';
export const memoryAdvice = `Raise the memory limit of the operator. ${useThePlugin}`;

/** The memory that the operator and its plan process need together, as `bench/plan-scale.ts` measures it. */
export const copySize = { baseMiB: 224, objectsPerMiB: 32, minObjects: 2000, maxObjects: 50_000 };

/** Returns the size limit of a copy for the memory limit of the container, and for the heap that holds the copy. */
export function getCopyLimit(containerBytes: number, heapBytes: number): CopyLimit {
  const { baseMiB, objectsPerMiB, minObjects, maxObjects } = copySize;
  const limitMiB = Math.floor(Math.min(containerBytes || Infinity, 4 * heapBytes) / 2 ** 20);
  const objects = Math.max(minObjects, (limitMiB - baseMiB) * objectsPerMiB);
  return objects < maxObjects
    ? { maxObjects: objects, advice: `Each MiB of memory allows ${objectsPerMiB} more. ${memoryAdvice}` }
    : { maxObjects, advice: useThePlugin };
}

/** The web UIs that are computing a plan. Each computes one at a time, which bounds its memory. */
const busyContexts = new WeakSet<PreviewContext>();

/**
 * Plans a spec change, and removes what the user may not read. The change first goes to the API server as a dry run
 * with the user's permissions.
 *
 * @throws `PlanError` if the request is invalid or not permitted, and a 503 `HttpProblemError` while another plan runs.
 */
export async function previewChange(
  { context, authorizer, request }: { context: PreviewContext; authorizer: Authorizer; request: Request },
  kind: KindDefinition,
  cr: KubeObject,
  { spec }: PreviewRequest,
): Promise<Plan> {
  const { view } = context;
  const { name, namespace = '' } = cr.metadata;
  const signal = abortOnDisconnect(request);
  const changed = await dryRunSpecChange(context.dryRunFor(request), kind, cr, spec, signal);
  const hidden = await listHiddenKinds(view, authorizer, namespace);
  const known = listReferences(kind, cr).map(String);
  for (const reference of listReferences(kind, changed))
    if (hidden.includes(reference[0]) && !known.includes(String(reference)))
      throw new PlanError(
        `The new spec references a different ${reference[0]}. To preview it, you need permission to list ${reference[0]} objects in namespace ${namespace}.`,
      );
  const object = { apiVersion: cr.apiVersion, kind: cr.kind, metadata: { name }, spec };
  const changes = [{ verb: 'patch', object, result: changed }] as const;
  return hideKinds(await planOnCopy(context, namespace, signal, (copy) => ({ copy, changes })), hidden);
}

/** Keeps the connection open for the duration of a plan. Returns a signal that aborts when it closes. */
export function abortOnDisconnect(request: Request): AbortSignal {
  const disconnect = new AbortController();
  request.setTimeout(2 * maxPlanMs).res?.on('close', () => disconnect.abort());
  return disconnect.signal;
}

/**
 * Copies a namespace with the permissions of the operator, and computes the plan that `buildRequest` describes.
 *
 * @throws `PlanError` if no plan is possible, and a 503 `HttpProblemError` while another plan runs.
 */
export async function planOnCopy(
  context: PreviewContext,
  namespace: string,
  signal: AbortSignal,
  buildRequest: (copy: ClusterCopy) => PlanRequest | Promise<PlanRequest>,
): Promise<Plan> {
  if (busyContexts.has(context))
    throw new HttpProblemError(503, 'Service unavailable', 'Another plan is running. Try again in a few seconds.');
  busyContexts.add(context);
  try {
    const { view } = context;
    const { client, ...operator } = view.environment;
    const limit = getCopyLimit(process.constrainedMemory(), getHeapStatistics().heap_size_limit);
    const copy = await readClusterCopy(client, view.kinds, { ...operator, namespace, time: view.now() }, limit);
    return await context.planner(view.kinds, await buildRequest(copy), signal);
  } finally {
    busyContexts.delete(context);
  }
}

/** Returns the resource as the API server would store it after the patch. */
async function dryRunSpecChange(
  dryRun: DryRunPatch,
  kind: KindDefinition,
  cr: KubeObject,
  spec: object,
  signal: AbortSignal,
): Promise<KubeObject> {
  try {
    return await dryRun(kind.type, refOf(cr), { metadata: { uid: cr.metadata.uid }, spec }, signal);
  } catch (error) {
    if (!isApiError(error)) throw error;
    if (!isApiError(error, 'Invalid', 'BadRequest', 'Forbidden', 'Conflict', 'NotFound'))
      throw new HttpProblemError(
        503,
        'Service unavailable',
        'The dry-run request to the Kubernetes API server failed, so the spec could not be validated. Try again.',
      );
    const causes = error.causes.map(({ field, message }) => [field, message].filter((part) => part !== '').join(': '));
    throw new PlanError(
      `The Kubernetes API server rejected the change in a dry run: ${causes.length > 0 ? causes.join('; ') : error.message}`,
    );
  }
}

async function listHiddenKinds(view: OperatorView, authorizer: Authorizer, namespace: string): Promise<string[]> {
  const checks = [...new Set([...listManagedTypes(view.kinds), Builtin.Secret, Builtin.Pod])].map(async (type) => {
    // `canView` covers only the kinds that have a resource in the namespace, but a plan can create the first one.
    const isCovered = view.kinds.some(
      (kind) => kind.type.kind === type.kind && view.all(kind).some((cr) => cr.metadata.namespace === namespace),
    );
    const isVisible = isCovered ? authorizer.canView(type.kind, namespace) : await authorizer.canList(type, namespace);
    return isVisible ? [] : [type.kind];
  });
  return (await Promise.all(checks)).flat();
}

/**
 * Returns the dependencies and the Secrets that a spec names. A plan with a new reference reveals the status of that
 * resource, or whether the Secret exists and has the current value.
 */
function listReferences(kind: KindDefinition, cr: KubeObject): [kind: string, reference: string][] {
  const spec = parseSpec(kind, cr['spec'] ?? {});
  if (typeof spec === 'string') return [];
  const findSecrets = (value: unknown, path: string): [string, string][] => {
    if (isObject(value) || Array.isArray(value))
      return Object.entries(value).flatMap(([key, field]) => findSecrets(field, `${path}.${key}`));
    return /secret/i.test(path) ? [['Secret', `${path}=${value}`]] : [];
  };
  const dependencies = Object.values(kind.plan.dependencies ?? {});
  return [...dependencies.map(({ kind, ref }): [string, string] => [kind, ref(spec) ?? '']), ...findSecrets(spec, '')];
}

/** Removes the entries about hidden kinds. A risk stays in the plan without its details, so the summary remains true. */
function hideKinds(plan: Plan, hidden: readonly string[]): Plan {
  const omitted = new Set<string>();
  const isVisible = ({ resource, object = resource }: { resource: string; object?: string }): boolean => {
    const kinds = hidden.filter((kind) => [resource, object].some((name) => name.startsWith(`${kind}/`)));
    for (const kind of kinds) omitted.add(kind);
    return kinds.length === 0;
  };
  const placeholder = { resource: 'Hidden', object: 'Hidden', message: 'You may not list this object' };
  const redact = (findings: readonly Finding[]) => findings.map((each) => (isVisible(each) ? each : placeholder));
  const visible = {
    ...plan,
    // A hold is the status of its resource, so it needs no permission for the object that it names.
    holds: plan.holds.map((hold) =>
      isVisible({ resource: hold.resource }) ? hold : { reason: 'Hidden', ...placeholder },
    ),
    approvals: plan.approvals.filter(isVisible),
    capabilities: plan.capabilities.map((each) =>
      isVisible(each) ? each : { ...each, resource: 'Hidden', name: 'Hidden', lost: each.lost.map(() => 'Hidden') },
    ),
    security: redact(plan.security),
    downtime: redact(plan.downtime),
    traffic: redact(plan.traffic),
    irreversible: redact(plan.irreversible),
    deletedData: redact(plan.deletedData),
    paths: plan.paths.filter(isVisible),
    jobs: plan.jobs.filter(isVisible),
    workloads: plan.workloads.filter(isVisible),
    otherObjects: plan.otherObjects.filter(isVisible),
    files: plan.files.filter(isVisible),
  };
  const warning = `The lists and counts omit objects of kinds that you may not list: ${[...omitted].sort().join(', ')}.`;
  return omitted.size === 0 ? visible : { ...visible, warnings: [...plan.warnings, warning] };
}
