import { createHash } from 'node:crypto';
import type { V1TokenReview, V1SubjectAccessReview, V1UserInfo } from '@kubernetes/client-node';
import type { KubeClient } from '../../../kube/client.ts';
import type { KubeObject, ResourceType, ApiObject } from '../../../kube/object.ts';
import type { Clock } from '../../../kube/clock.ts';
import type { OperatorView } from '../../../runtime/server/operator-view.ts';
import { HttpProblemError } from '../api/problem.ts';
import { getBearerToken, type RequestAuthenticator, type Authorizer } from './access.ts';

/**
 * The cache lifetimes for the results of TokenReviews and SubjectAccessReviews. controller-runtime uses the same values
 * for its metrics endpoint.
 */
const cacheTtlMs = { identity: 60_000, allowed: 300_000, denied: 30_000 } as const;
/**
 * The maximum lifetime of an event stream. It is shorter than the time for which granted permissions are cached. When
 * the stream closes, the browser reconnects and is authorized again.
 */
const maxStreamDurationMs = 240_000;
const maxCacheEntries = 10_000;

export interface ClusterAuthenticatorOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly view: Pick<OperatorView, 'kinds' | 'all'>;
}

/**
 * Returns an authenticator that identifies the user with a TokenReview. SubjectAccessReviews then check the `list`
 * permission for each kind and namespace. Anonymous requests are rejected.
 */
export function createClusterAuthenticator({ client, clock, view }: ClusterAuthenticatorOptions): RequestAuthenticator {
  const users = new TtlCache<V1UserInfo | undefined>(clock);
  const permissions = new TtlCache<boolean>(clock);

  async function reviewToken(token: string): Promise<V1UserInfo | undefined> {
    return users.get(createHash('sha256').update(token).digest('hex'), async () => {
      const { status } = await client.create(TokenReview, buildReview(TokenReview, { token }));
      const user = status?.authenticated === true ? status.user : undefined;
      return { value: user, ttlMs: user === undefined ? cacheTtlMs.denied : cacheTtlMs.identity };
    });
  }

  async function canUserList(user: V1UserInfo, { group, plural }: ResourceType, namespace: string): Promise<boolean> {
    const key = JSON.stringify([user.username, user.uid, user.groups, user.extra, group, plural, namespace]);
    return permissions.get(key, async () => {
      const resourceAttributes = {
        group,
        resource: plural,
        verb: 'list',
        ...(namespace === '' ? {} : { namespace }),
      };
      const { username, ...rest } = user;
      const accessReview = buildReview(SubjectAccessReview, { user: username, ...rest, resourceAttributes });
      const { status } = await client.create(SubjectAccessReview, accessReview);
      const value = status?.allowed === true;
      return { value, ttlMs: value ? cacheTtlMs.allowed : cacheTtlMs.denied };
    });
  }

  return async (request) => {
    const token = getBearerToken(request);
    if (token === undefined)
      throw new HttpProblemError(401, 'Unauthorized', 'Authentication is required. Send a bearer token, or sign in.');
    const user = await reviewToken(token);
    if (user === undefined)
      throw new HttpProblemError(401, 'Unauthorized', 'The token is invalid or has expired. Create a new token.');
    const allowed = new Set<string>();
    await Promise.all(
      view.kinds.map(async (kind) => {
        const { kind: name } = kind.declaration;
        if (await canUserList(user, kind.type, '')) {
          allowed.add(name);
          return;
        }
        const namespaces = new Set(view.all(kind).map(({ metadata }) => metadata.namespace ?? ''));
        for (const namespace of namespaces)
          if (await canUserList(user, kind.type, namespace)) allowed.add(`${name}/${namespace}`);
      }),
    );
    const authorizer: Authorizer = {
      name: user.username ?? '',
      canView: (kind, namespace) => allowed.has(kind) || allowed.has(`${kind}/${namespace}`),
      canList: (type, namespace) => canUserList(user, type, namespace),
      validForMs: maxStreamDurationMs,
    };
    return authorizer;
  };
}

/** A cache with a time to live per entry. Concurrent lookups of the same key share one request. */
class TtlCache<T> {
  readonly #clock: Clock;
  readonly #entries = new Map<string, { readonly expiresAt: number; readonly result: Promise<CachedValue<T>> }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async get(key: string, load: () => Promise<CachedValue<T>>): Promise<T> {
    const cached = this.#entries.get(key);
    if (cached !== undefined && cached.expiresAt > this.#clock.monotonic()) return (await cached.result).value;
    const result = load();
    // Store the pending promise so that concurrent callers share it. Failures are not cached.
    this.#entries.set(key, { expiresAt: Number.POSITIVE_INFINITY, result });
    try {
      const { value, ttlMs } = await result;
      this.#entries.delete(key);
      this.#entries.set(key, { expiresAt: this.#clock.monotonic() + ttlMs, result });
      const oldest = this.#entries.keys().next();
      if (this.#entries.size > maxCacheEntries && oldest.done !== true) this.#entries.delete(oldest.value);
      return value;
    } catch (error) {
      this.#entries.delete(key);
      throw error;
    }
  }
}

interface CachedValue<T> {
  readonly value: T;
  readonly ttlMs: number;
}

const TokenReview: ResourceType<ApiObject<'TokenReview', V1TokenReview>> = {
  group: 'authentication.k8s.io',
  version: 'v1',
  kind: 'TokenReview',
  plural: 'tokenreviews',
  namespaced: false,
};
const SubjectAccessReview: ResourceType<ApiObject<'SubjectAccessReview', V1SubjectAccessReview>> = {
  group: 'authorization.k8s.io',
  version: 'v1',
  kind: 'SubjectAccessReview',
  plural: 'subjectaccessreviews',
  namespaced: false,
};

/**
 * Builds the request object for a TokenReview or SubjectAccessReview. It has no name, because the API server does not
 * store reviews.
 */
function buildReview({ group, version, kind }: ResourceType, spec: object): KubeObject {
  return { apiVersion: `${group}/${version}`, kind, metadata: {} as KubeObject['metadata'], spec };
}
