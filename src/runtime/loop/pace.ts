import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../kube/ports.ts';
import type { CustomResourceStatus } from '../../machines/engine/status/stored.ts';

/**
 * How often the wording of one resource's status is written, and repeated by others in theirs: with every Pod that comes
 * up there is another sentence.
 */
export const statusMessageIntervalMs = 2000;

/** When the status of each resource was written last. */
export class StatusRateLimiter {
  readonly #clock: Clock;
  readonly #lastWriteTimes = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Milliseconds until other words may be written; 0 means now. */
  waitMs(key: string): number {
    const last = this.#lastWriteTimes.get(key);
    return last === undefined ? 0 : Math.max(0, last + statusMessageIntervalMs - this.#clock.monotonic());
  }

  /** Its status was written just now. */
  recordWrite(key: string): void {
    const now = this.#clock.monotonic();
    // In order of time: what is older than the pace is at the front.
    for (const [otherKey, writtenAt] of this.#lastWriteTimes) {
      if (writtenAt + statusMessageIntervalMs > now) break;
      this.#lastWriteTimes.delete(otherKey);
    }
    this.#lastWriteTimes.delete(key);
    this.#lastWriteTimes.set(key, now);
  }
}

/**
 * Whether two statuses say the same, if perhaps in other words. Words are sentences, what repeats the standing of others
 * (`mirrors`: fields of the kind), and that a child is complete for the first time, which the next look finds out again.
 */
export function isMessageOnlyChange(
  before: unknown,
  after: unknown,
  aggregatedFields: readonly string[] = [],
): boolean {
  if (before === undefined) return false;
  const previouslyCompleted = completedResources(before);
  return isDeepStrictEqual(
    stripMessages(before, aggregatedFields, previouslyCompleted),
    stripMessages(after, aggregatedFields, previouslyCompleted),
  );
}

/** The proof is of what the next look finds out again. */
const messageFields: readonly string[] = ['message', 'reason', 'waitingFor', 'cause', 'signature'];

/** As JSON has it, so that an absent field and one that is undefined are the same. */
function stripMessages(status: unknown, aggregatedFields: readonly string[], previouslyCompleted: object): unknown {
  const stripped = JSON.parse(
    JSON.stringify(status, (key, value: unknown) => (messageFields.includes(key) ? undefined : value)),
  );
  for (const name of aggregatedFields) delete stripped[name];
  const completed = completedResources(stripped);
  for (const resourceId of Object.keys(completed))
    if (!(resourceId in previouslyCompleted)) delete completed[resourceId];
  return stripped;
}

function completedResources(status: unknown): Record<string, string> {
  return (status as Partial<CustomResourceStatus>).machine?.checkpoint?.completed ?? {};
}
