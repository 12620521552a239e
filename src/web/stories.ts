import { wayFrom, type Ref } from './cause.ts';
import type { Summary } from './instances.ts';
import { keyFor } from './keys.ts';
import type { Health } from './health.ts';

/** One root cause, and all that waits for it. */
export interface Story {
  /** The resource where the way of causes ends: its status says what is the matter. */
  readonly root: Summary;
  readonly holdsUp: readonly Summary[];
}

const order: readonly Health[] = ['actionRequired', 'failed', 'unknown', 'active', 'waiting', 'paused', 'done'];

/** Sorts what is wrong: what no longer serves, what serves all the same, what is under way; of each, what needs a person first. */
export function byUrgency(a: Urgency, b: Urgency): number {
  return rankOf(a) - rankOf(b) || b.holdsUp - a.holdsUp;
}

interface Urgency extends Pick<Summary, 'health' | 'available'> {
  /** How many others wait for it. */
  readonly holdsUp: number;
}

function rankOf({ health, available }: Urgency): number {
  const rank = order.indexOf(health);
  const isWrong = rank <= order.indexOf('unknown');
  return isWrong && available !== 'True' ? rank : rank + order.length;
}

/** Everything that is not Ready, told once for each cause, the most urgent first. Pure. */
export function storiesOf(all: readonly Summary[]): Story[] {
  const open = new Map(all.filter(({ ready }) => ready !== 'True').map((summary) => [keyFor(summary), summary]));
  const byRoot = Map.groupBy(
    open.values(),
    (summary) =>
      wayFrom(summary, (ref: Ref) => open.get(keyFor({ ...ref, namespace: summary.namespace }))).at(-1) ?? summary,
  );
  const urgency = ({ root, holdsUp }: Story): Urgency => ({ ...root, holdsUp: holdsUp.length });
  return [...byRoot]
    .map(([root, members]) => ({ root, holdsUp: members.filter((member) => member !== root) }))
    .sort((a, b) => byUrgency(urgency(a), urgency(b)));
}
