import * as z from 'zod';
import type { KubeObject } from '../../kube/object.ts';
import { blockerCategories, readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import type { ResourceSummary } from './summary.ts';
import { getNeed } from '../../machines/engine/status/dependencies.ts';
import { isSameSubject } from '../../machines/engine/status/problem.ts';
import type { TracedCause } from './problems.ts';
import { healthValues } from './health.ts';

/** Identifies an object by kind and name within a known namespace. */
export const ResourceRef = z.object({ kind: z.string(), name: z.string() });
export type ResourceRef = z.infer<typeof ResourceRef>;

/** The resource at the end of a chain of waiting resources, and the reason why it is not Ready. */
export const BlockingChain = z.object({
  chain: z
    .array(ResourceRef)
    .describe('Chain of blocking resources. Each one waits for the next, and the last one is the root cause.'),
  health: z.enum(healthValues).describe('Health of the last resource in the chain'),
  message: z.string().describe('Message of the root cause'),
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
export type BlockingChain = z.infer<typeof BlockingChain>;

/** Describes how a resource depends on a root cause. Returns undefined if the cause concerns the resource itself. */
export function describeChain({ problem, resource, chain }: TracedCause): BlockingChain | undefined {
  if (chain.length === 0) return undefined;
  const { subject, message, reason, since } = problem;
  return {
    chain: chain.map(({ kind, name }) => ({ kind, name })),
    health: resource.health,
    message,
    ...(!isSameSubject(subject, resource) && { object: subject }),
    reason,
    since,
    needs: getNeed(problem),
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
