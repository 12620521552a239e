import type { Request } from 'express';
import { beforeEach, describe, expect, it } from 'vitest';
import type { KubeClient } from '../../../kube/client.ts';
import { ApiError } from '../../../kube/errors.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { VirtualClock } from '../../../kube/virtual-clock.ts';
import { kinds } from '../../../machines/index.ts';
import { createClusterAuthenticator } from './cluster-access.ts';

let clock: VirtualClock;
let reviewRequests: { kind: string; spec: Record<string, never> }[];
let isDown: boolean;
/**
 * The resources that each user may list, keyed by user. An entry is `resource` for all namespaces, or `resource in
 * namespace` for one.
 */
let permissions: Record<string, string[]>;
let authenticate: ReturnType<typeof createClusterAuthenticator>;

beforeEach(() => {
  clock = new VirtualClock();
  reviewRequests = [];
  isDown = false;
  permissions = { admin: ['mariadbs', 'memcacheds', 'keystones'], tenant: ['keystones in one', 'pods in one'] };
  const create = (_: unknown, object: KubeObject) => {
    if (isDown) return Promise.reject(new ApiError('Timeout', 'no answer in time'));
    const spec = object['spec'] as Record<string, never>;
    reviewRequests.push({ kind: object.kind, spec });
    if (object.kind === 'TokenReview') {
      const [, username] = /^token-of-(\w+)$/.exec(spec['token'] ?? '') ?? [];
      const status =
        username === undefined ? { authenticated: false } : { authenticated: true, user: { username, groups: ['g'] } };
      return Promise.resolve({ ...object, status });
    }
    const { resource, namespace } = spec['resourceAttributes'] as unknown as Record<string, string>;
    const permission = namespace === undefined ? resource : `${resource} in ${namespace}`;
    return Promise.resolve({
      ...object,
      status: { allowed: permissions[spec['user'] ?? '']?.includes(permission ?? '') === true },
    });
  };
  const cr = (kind: string, namespace: string): KubeObject => ({
    apiVersion: 'v1',
    kind,
    metadata: { name: 'x', namespace },
  });
  const view = {
    kinds,
    all: (kind: (typeof kinds)[number]) => ['one', 'two'].map((namespace) => cr(kind.declaration.kind, namespace)),
  };
  authenticate = createClusterAuthenticator({ client: { create } as unknown as KubeClient, clock, view });
});

function request(headers: Record<string, string>): Request {
  return { get: (name: string) => headers[name] } as unknown as Request;
}
const bearer = (name: string) => request({ Authorization: `Bearer token-of-${name}` });
const countReviews = (kind: string) => reviewRequests.filter((each) => each.kind === kind).length;

describe('createClusterAuthenticator', () => {
  it.each([
    {},
    { Authorization: 'Basic eDp5' },
    { Cookie: 'openstack-operator-token=token-of-admin' },
    { Authorization: 'Bearer wrong' },
  ])('rejects a request with the headers %j', async (headers) => {
    await expect(authenticate(request(headers))).rejects.toMatchObject({ status: 401 });
  });

  it('allows all namespaces for a user with a cluster-wide list permission', async () => {
    const authorizer = await authenticate(bearer('admin'));
    expect(authorizer.canView('Keystone', 'anywhere')).toBe(true);
    expect(authorizer.canView('Kettle', 'anywhere')).toBe(false);
  });

  it('allows only the permitted kind and namespace', async () => {
    const authorizer = await authenticate(bearer('tenant'));
    expect([
      authorizer.canView('Keystone', 'one'),
      authorizer.canView('Keystone', 'two'),
      authorizer.canView('MariaDB', 'one'),
    ]).toEqual([true, false, false]);
    expect(authorizer.validForMs).toBeLessThan(300_000);
  });

  it('checks built-in kinds on demand, once per kind and namespace', async () => {
    const authorizer = await authenticate(bearer('tenant'));
    const before = reviewRequests.length;
    expect(await authorizer.canList(Builtin.Pod, 'one')).toBe(true);
    expect(await authorizer.canList(Builtin.Pod, 'two')).toBe(false);
    expect(await authorizer.canList(Builtin.Secret, 'one')).toBe(false);
    expect(await authorizer.canList(Builtin.Secret, 'one')).toBe(false);
    expect(reviewRequests.slice(before).map(({ spec }) => spec['resourceAttributes'])).toEqual([
      { group: '', resource: 'pods', verb: 'list', namespace: 'one' },
      { group: '', resource: 'pods', verb: 'list', namespace: 'two' },
      { group: '', resource: 'secrets', verb: 'list', namespace: 'one' },
    ]);
  });

  it('sends the username and groups in the SubjectAccessReview', async () => {
    await authenticate(bearer('tenant'));
    expect(reviewRequests.find(({ kind }) => kind === 'SubjectAccessReview')?.spec).toEqual({
      user: 'tenant',
      groups: ['g'],
      resourceAttributes: { group: 'openstack.k8s.io', resource: 'mariadbs', verb: 'list' },
    });
  });

  it('caches an identity for 1 minute, an approval for 5 minutes and a denial for 30 seconds', async () => {
    await authenticate(bearer('tenant'));
    const first = reviewRequests.length;
    await Promise.all([authenticate(bearer('tenant')), authenticate(bearer('tenant'))]);
    expect(reviewRequests).toHaveLength(first);
    await clock.advance(31_000);
    permissions['tenant'] = [];
    const cachedAuthorizer = await authenticate(bearer('tenant'));
    expect(cachedAuthorizer.canView('Keystone', 'one')).toBe(true);
    expect(countReviews('TokenReview')).toBe(1);
    await clock.advance(31_000);
    await authenticate(bearer('tenant'));
    expect(countReviews('TokenReview')).toBe(2);
    await clock.advance(300_000);
    expect((await authenticate(bearer('tenant'))).canView('Keystone', 'one')).toBe(false);
  });

  it('does not cache a failed review', async () => {
    isDown = true;
    await expect(authenticate(bearer('admin'))).rejects.toMatchObject({ reason: 'Timeout' });
    isDown = false;
    expect((await authenticate(bearer('admin'))).canView('Keystone', 'one')).toBe(true);
  });

  it('sends the token only in the TokenReview', async () => {
    await authenticate(bearer('admin'));
    expect(
      reviewRequests
        .filter(({ kind }) => kind !== 'TokenReview')
        .every(({ spec }) => !JSON.stringify(spec).includes('token-of')),
    ).toBe(true);
  });
});
