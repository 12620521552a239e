import { unkeyedHash } from '../../machines/engine/digest.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { ReplayPlan, ReplayResult } from './replay.ts';

/** Returns an ID that depends only on the actions of the plan, such as `Guestbook:1f0c9a42`. */
export function planId(kind: KindDefinition, { path, preferredFault, specChange, scenario }: ReplayPlan): string {
  const changes = path.segments.map(({ change, timing }) => [change, timing]);
  const actions = scenario?.title ?? [changes, preferredFault?.description, specChange];
  return `${kind.declaration.kind}:${unkeyedHash(JSON.stringify(actions))}`;
}

/** Returns the plans and all plans that stop earlier on the same paths, without duplicates. Shorter ones come first. */
export function withPrefixes(kind: KindDefinition, plans: readonly ReplayPlan[]): ReplayPlan[] {
  const all = plans.flatMap((plan) =>
    Array.from({ length: plan.path.segments.length + 1 }, (_, length) => ({
      ...plan,
      path: { ...plan.path, segments: plan.path.segments.slice(0, length) },
    })),
  );
  const distinct = new Map(all.map((plan) => [planId(kind, plan), plan]));
  return [...distinct.values()].sort((a, b) => a.path.segments.length - b.path.segments.length);
}

/** Takes the replay that failed after the fewest actions, and returns the shortest failing prefix of its path. */
export async function findShortestFailure(
  kind: KindDefinition,
  replays: readonly ReplayResult[],
  replay: (plan: ReplayPlan) => Promise<ReplayResult>,
): Promise<ReplayResult | undefined> {
  const [first] = replays
    .filter(({ failure }) => failure !== undefined)
    .sort((a, b) => a.actions.length - b.actions.length);
  if (first === undefined) return undefined;
  for (const plan of withPrefixes(kind, [first.plan]).slice(0, -1)) {
    const result = await replay(plan);
    if (result.failure !== undefined) return result;
  }
  return first;
}

export function formatFailure(kind: KindDefinition, { plan, actions, failure }: ReplayResult, command: string): string {
  return [
    `The shortest failing path of ${kind.declaration.kind}:`,
    ...actions.map((action, index) => `  ${index + 1}. ${action}`),
    `Failure: ${failure}`,
    `Replay: MODEL_PATH=${planId(kind, plan)} ${command}`,
  ].join('\n');
}
