import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../kube/clock.ts';
import type { CustomResourceStatus } from '../../machines/engine/status/stored-status.ts';

/**
 * The minimum interval between status writes that change only messages. Without it, every Pod that starts would cause a
 * write. The reconciles of owners and dependents that copy a changed message are delayed by the same interval.
 */
export const statusMessageIntervalMs = 2000;

/** Rate-limits message-only status writes for each custom resource. */
export class StatusRateLimiter {
  readonly #clock: Clock;
  readonly #lastWriteTimes = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the milliseconds until a message-only change may be written, or 0 if it may be written now. */
  waitMs(key: string): number {
    const last = this.#lastWriteTimes.get(key);
    return last === undefined ? 0 : Math.max(0, last + statusMessageIntervalMs - this.#clock.monotonic());
  }

  /** Records that the status of `key` was just written. */
  recordWrite(key: string): void {
    const now = this.#clock.monotonic();
    // The map is ordered by write time, so expired entries come first.
    for (const [otherKey, writtenAt] of this.#lastWriteTimes) {
      if (writtenAt + statusMessageIntervalMs > now) break;
      this.#lastWriteTimes.delete(otherKey);
    }
    this.#lastWriteTimes.delete(key);
    this.#lastWriteTimes.set(key, now);
  }
}

/**
 * Returns true if the change between two statuses can be written later. Such a change affects only:
 * - messages and reasons
 * - fields that summarize other resources (`aggregatedFields`)
 * - the first completion entry of a managed object such as a Job, which the next reconcile detects again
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

/**
 * The status fields whose changes can be written later. `signature` is among them because it signs the list of
 * completed work, which the next reconcile recomputes.
 */
const messageFields: readonly string[] = ['message', 'reason', 'waitingFor', 'cause', 'signature'];

/**
 * Returns a copy of a status without the fields whose changes can be written later. The JSON round trip makes undefined
 * and absent fields compare equal.
 */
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
