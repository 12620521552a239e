import { z } from 'zod';
import { needs } from '../machines/engine/status/needs.ts';
import { messageOf, type Summary } from './instances.ts';
import { keyFor } from './keys.ts';
import { healthValues } from './health.ts';

export const Ref = z.object({ kind: z.string(), name: z.string() });
export type Ref = z.infer<typeof Ref>;

/** Where the way ends that begins with what a resource waits for. */
export const Cause = z.object({
  through: z
    .array(Ref)
    .describe('Chain of blocking resources. Each one waits for the next, and the last one is the root cause.'),
  health: z.enum(healthValues).describe('Health of the last resource in the chain'),
  message: z.string().describe('Status message of the last resource in the chain'),
  object: Ref.optional().describe(
    'Object that blocks the last resource in the chain. Omitted if the problem is in that resource itself.',
  ),
  reason: z.string().optional(),
  since: z.string().optional().describe('Time when the problem started, in RFC 3339 format'),
  needs: z.enum(needs).optional().describe('Type of action or event that is required to resolve the problem'),
});
export type Cause = z.infer<typeof Cause>;

/**
 * The resource, the one that it waits for, and so on to the one that waits for no other that is not Ready. `find` knows the
 * resources of the namespace that may be told of. Pure.
 */
export function wayFrom(summary: Summary, find: (ref: Ref) => Summary | undefined): [Summary, ...Summary[]] {
  const way: [Summary, ...Summary[]] = [summary];
  const seen = new Set([keyFor(summary)]);
  for (let last = summary; ;) {
    // A resource that needs manual action is the root cause, even if its message names another resource.
    const { ready, cause } = last;
    const next = ready === 'True' || cause === undefined || cause.needs === 'UserAction' ? undefined : find(cause);
    if (next === undefined || next.ready === 'True' || seen.has(keyFor(next))) return way;
    seen.add(keyFor(next));
    way.push(next);
    last = next;
  }
}

/** What is behind what it waits for; undefined where that is no resource of ours, so that there is nothing behind it. */
export function causeOf(summary: Summary, find: (ref: Ref) => Summary | undefined): Cause | undefined {
  const [, ...way] = wayFrom(summary, find);
  const last = way.at(-1);
  if (last === undefined) return undefined;
  const object = objectOf(last);
  const { health, cause } = last;
  return {
    through: way.map(({ kind, name }) => ({ kind, name })),
    health,
    message: messageOf(last),
    ...(object === undefined ? {} : { object }),
    ...(cause === undefined ? {} : { reason: cause.reason, since: cause.since, needs: cause.needs }),
  };
}

/** What decides about a resource; undefined where it does so itself, and where it waits for nothing. */
export function objectOf({ kind, name, cause, ready }: Summary): Ref | undefined {
  if (cause === undefined || ready === 'True' || (cause.kind === kind && cause.name === name)) return undefined;
  return { kind: cause.kind, name: cause.name };
}
