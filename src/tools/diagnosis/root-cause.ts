import * as z from 'zod';
import type { KubeObject } from '../../kube/object.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { blockerCategories } from '../../machines/engine/status/stored-status.ts';
import { getStatusMessage, type ResourceSummary } from './summary.ts';
import { formatResourceKey } from './keys.ts';
import { healthValues } from './health.ts';

/** Identifies an object by kind and name within a known namespace. */
export const ResourceRef = z.object({ kind: z.string(), name: z.string() });
export type ResourceRef = z.infer<typeof ResourceRef>;

/** The resource at the end of a chain of waiting resources, and the reason why it is not Ready. */
export const RootCause = z.object({
  chain: z
    .array(ResourceRef)
    .describe('Chain of blocking resources. Each one waits for the next, and the last one is the root cause.'),
  health: z.enum(healthValues).describe('Health of the last resource in the chain'),
  message: z.string().describe('Status message of the last resource in the chain'),
  object: ResourceRef.optional().describe(
    'Object that blocks the last resource in the chain. Omitted if the problem is in that resource itself.',
  ),
  reason: z.string().optional(),
  since: z.string().optional().describe('Time when the problem started, in RFC 3339 format'),
  needs: z
    .enum(blockerCategories)
    .optional()
    .describe('Type of action or event that is required to resolve the problem'),
});
export type RootCause = z.infer<typeof RootCause>;

/**
 * Returns the chain of waiting resources, from the given resource to the root cause. Each resource waits for the next
 * one. The chain stops before a Ready or repeated resource. `findResource` must search only the same namespace and
 * return only resources that the user may see.
 */
export function followBlockingChain(
  summary: ResourceSummary,
  findResource: (ref: ResourceRef) => ResourceSummary | undefined,
): [ResourceSummary, ...ResourceSummary[]] {
  const chain: [ResourceSummary, ...ResourceSummary[]] = [summary];
  const seen = new Set([formatResourceKey(summary)]);
  for (let last = summary; ;) {
    // End the chain at a resource that is Ready, has no cause or needs manual action. A resource that needs manual
    // action is the root cause, even if its status names another resource.
    const { ready, cause } = last;
    const next =
      ready === 'True' || cause === undefined || cause.needs === 'UserAction' ? undefined : findResource(cause);
    if (next === undefined || next.ready === 'True' || seen.has(formatResourceKey(next))) return chain;
    seen.add(formatResourceKey(next));
    chain.push(next);
    last = next;
  }
}

/**
 * Returns the root cause if the resource is waiting for another custom resource that is not Ready. Returns undefined in
 * all other cases.
 */
export function findRootCause(
  summary: ResourceSummary,
  findResource: (ref: ResourceRef) => ResourceSummary | undefined,
): RootCause | undefined {
  const [, ...chain] = followBlockingChain(summary, findResource);
  const last = chain.at(-1);
  if (last === undefined) return undefined;
  const object = getBlockingObject(last);
  const { health, cause } = last;
  return {
    chain: chain.map(({ kind, name }) => ({ kind, name })),
    health,
    message: getStatusMessage(last),
    ...(object === undefined ? {} : { object }),
    ...(cause === undefined ? {} : { reason: cause.reason, since: cause.since, needs: cause.needs }),
  };
}

/**
 * Returns the object that keeps the resource from being Ready. Returns undefined if nothing blocks the resource or if
 * the problem is in the resource itself.
 */
export function getBlockingObject({ kind, name, cause, ready }: ResourceSummary): ResourceRef | undefined {
  if (cause === undefined || ready === 'True' || (cause.kind === kind && cause.name === name)) return undefined;
  return { kind: cause.kind, name: cause.name };
}

/**
 * Returns the step in `stepNames` that keeps a resource from being Ready, or undefined if there is none. Each step has
 * its own condition. The blocking step is the one whose condition has the same reason and message as `Ready`.
 * The result is not always the first unhealthy step, because a failing step takes precedence over one that is being
 * updated.
 */
export function findBlockingStep(cr: KubeObject, stepNames: readonly string[]): string | undefined {
  const { conditions = [] } = readStoredStatus(cr) ?? {};
  const ready = conditions.find(({ type }) => type === 'Ready');
  return conditions.find(
    ({ type, status, reason, message }) =>
      stepNames.includes(type) && status === 'False' && reason === ready?.reason && message === ready.message,
  )?.type;
}
