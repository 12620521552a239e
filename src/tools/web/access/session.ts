import { randomBytes } from 'node:crypto';
import type { Clock } from '../../../kube/clock.ts';

const sessionHours = 8;
export const sessionLifetimeMs = sessionHours * 3_600_000;
/** Session limits. When a limit is reached, the oldest session is removed. */
const maxSessions = { perUser: 10, total: 500 } as const;

interface Session {
  readonly token: string;
  readonly user: string;
  readonly expiresAt: number;
}

/**
 * Keeps the bearer tokens of signed-in users in memory, keyed by session ID. The cookie holds only a random session ID,
 * which is valid in this process. The cookie must not hold the token, because browsers send cookies to every port of a
 * host.
 */
export class SessionStore {
  readonly #clock: Clock;
  readonly #sessions = new Map<string, Session>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  create(user: string, token: string): string {
    const userSessions = [...this.#sessions].filter(([, session]) => session.user === user);
    if (userSessions.length >= maxSessions.perUser) this.remove(userSessions[0]?.[0]);
    if (this.#sessions.size >= maxSessions.total) this.remove(this.#sessions.keys().next().value);
    const id = randomBytes(32).toString('base64url');
    this.#sessions.set(id, { user, token, expiresAt: this.#clock.monotonic() + sessionLifetimeMs });
    return id;
  }

  /** Returns the token of a session, or undefined if the session is unknown or has expired. */
  getToken(id: string | undefined): string | undefined {
    const session = this.#sessions.get(id ?? '');
    if (session === undefined || session.expiresAt > this.#clock.monotonic()) return session?.token;
    this.remove(id);
    return undefined;
  }

  remove(id: string | undefined): void {
    this.#sessions.delete(id ?? '');
  }
}
