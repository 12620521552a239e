import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../kube/clock.ts';
import type { CustomResourceStatus } from '../../machines/engine/status/stored-status.ts';

/**
 * The minimum interval between status writes that change only messages. Owners and dependents that copy a message wait
 * equally long. Without this limit, every Pod that starts would cause a write.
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
 * Returns true if two statuses differ only in ways that can be written later: messages and reasons, fields that
 * summarize other resources (`aggregatedFields`), and managed resources that completed for the first time, which the
 * next reconcile detects again.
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

/** `signature` is included because it signs the completion entries, which the next reconcile recomputes. */
const messageFields: readonly string[] = ['message', 'reason', 'waitingFor', 'cause', 'signature'];

/**
 * Removes the fields whose changes can be delayed. The JSON round trip makes undefined and absent fields compare equal.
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
