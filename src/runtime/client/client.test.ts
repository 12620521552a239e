import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  StubApiServer,
  stubDeployment,
  captureApiError,
  sendJson,
  stubObjectRef,
} from '../../../test/support/stub-api-server.ts';
import { ApiError, isNamespaceTerminatingError } from '../../kube/errors.ts';
import { Builtin } from '../../kube/object.ts';
import { HttpKubeClient } from './client.ts';

let api: StubApiServer;
beforeEach(async () => {
  api = await StubApiServer.start();
});
afterEach(() => api.stop());

describe('HttpKubeClient, requests', () => {
  it('sends only the given token, and none of its own credentials, for another user', async () => {
    const userClient = api
      .clientFor({}, () => ({ Authorization: 'Bearer mine', 'Impersonate-User': 'admin' }))
      .withToken('theirs');
    api.clients.push(userClient);
    await userClient.get(Builtin.Deployment, stubObjectRef);
    expect(api.received[0]?.headers).toMatchObject({ authorization: 'Bearer theirs' });
    expect(api.received[0]?.headers).not.toHaveProperty('impersonate-user');
  });

  it('can request only the metadata of an object', async () => {
    await api.clientFor().get(Builtin.Deployment, stubObjectRef, { metadataOnly: true });
    expect(api.received[0]?.headers.accept).toMatch(/^application\/json;as=PartialObjectMetadata;/);
  });

  const base = '/apis/apps/v1/namespaces/openstack/deployments';
  const manager = 'fieldManager=openstack-operator';

  it.each([
    {
      verb: 'get',
      call: (c: HttpKubeClient) => c.get(Builtin.Deployment, stubObjectRef),
      method: 'GET',
      url: `${base}/keystone`,
    },
    {
      verb: 'create',
      call: (c: HttpKubeClient) => c.create(Builtin.Deployment, stubDeployment),
      method: 'POST',
      url: `${base}?fieldValidation=Strict&${manager}`,
      type: 'application/json',
    },
    {
      verb: 'apply',
      call: (c: HttpKubeClient) => c.apply(Builtin.Deployment, stubDeployment),
      method: 'PATCH',
      url: `${base}/keystone?fieldValidation=Strict&force=true&${manager}`,
      type: 'application/apply-patch+yaml',
    },
    {
      verb: 'apply',
      call: (c: HttpKubeClient) => c.apply(Builtin.Deployment, stubDeployment, { subresource: 'status', dryRun: true }),
      method: 'PATCH',
      url: `${base}/keystone/status?fieldValidation=Strict&force=true&${manager}&dryRun=All`,
      type: 'application/apply-patch+yaml',
    },
    {
      verb: 'replace',
      call: (c: HttpKubeClient) => c.replace(Builtin.Deployment, stubDeployment),
      method: 'PUT',
      url: `${base}/keystone?${manager}`,
      type: 'application/json',
    },
    {
      verb: 'mergePatch',
      call: (c: HttpKubeClient) => c.mergePatch(Builtin.Deployment, stubObjectRef, stubDeployment),
      method: 'PATCH',
      url: `${base}/keystone?${manager}`,
      type: 'application/merge-patch+json',
    },
  ])('sends $verb as $method $url', async ({ call, method, url, type }) => {
    expect(await call(api.clientFor())).toEqual(stubDeployment);
    expect(api.received).toMatchObject([{ method, url, ...(type && { body: stubDeployment }) }]);
    expect(api.received[0]?.headers['content-type']).toBe(type);
    expect(api.requests).toMatchObject([{ method, code: 200 }]);
  });

  it('sends the options of a delete in its body', async () => {
    api.handler = (_request, response) => sendJson(response, 200, { kind: 'Status', status: 'Success' });
    const options = { propagationPolicy: 'Foreground', preconditions: { uid: 'u1' } } as const;
    expect(await api.clientFor().delete(Builtin.Namespace, { name: 'x' }, options)).toBeUndefined();
    expect(api.received).toMatchObject([{ method: 'DELETE', url: '/api/v1/namespaces/x', body: options }]);
  });

  it('lists with selectors and pagination, and adds the kind that the server omits from items', async () => {
    const item = { metadata: { name: 'a' }, data: {} };
    api.handler = (_request, response) =>
      sendJson(response, 200, { metadata: { resourceVersion: '7', continue: 'c' }, items: [item] });
    const list = await api.clientFor().list(Builtin.Secret, { labelSelector: 'a=b,c', limit: 5, continue: 'x y' });
    expect(api.received[0]?.url).toBe('/api/v1/secrets?labelSelector=a%3Db%2Cc&limit=5&continue=x+y');
    expect(list).toEqual({
      metadata: { resourceVersion: '7', continue: 'c' },
      items: [{ apiVersion: 'v1', kind: 'Secret', ...item }],
      bytes: 97,
    });
  });

  it('keeps the path of the server URL, and sends its user agent and token', async () => {
    await api
      .clientFor({ userAgent: 'test/1' }, () => ({ Authorization: 'Bearer abc' }), '/k8s/clusters/c1')
      .get(Builtin.Deployment, stubObjectRef);
    expect(api.received[0]?.url).toBe(`/k8s/clusters/c1${base}/keystone`);
    expect(api.received[0]?.headers).toMatchObject({ 'user-agent': 'test/1', authorization: 'Bearer abc' });
  });

  it('reuses connections, so that 200 sequential requests open at most two', async () => {
    const client = api.clientFor();
    for (let i = 0; i < 200; i++) await client.get(Builtin.Deployment, stubObjectRef);
    expect(api.received).toHaveLength(200);
    // Allow two connections, because undici's pool opens a second one if the first is not yet marked as free.
    expect(api.connections).toBeLessThanOrEqual(2);
  });

  it('respects the connection limit for concurrent requests', async () => {
    const client = api.clientFor({ connections: 4 });
    await Promise.all(Array.from({ length: 60 }, () => client.get(Builtin.Deployment, stubObjectRef)));
    expect([api.received.length, api.connections]).toEqual([60, 4]);
  });

  it('renews a Lease while slow requests occupy all connections', async () => {
    const client = api.clientFor({ connections: 2 });
    const lease = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata: stubObjectRef };
    const renewed = Promise.withResolvers<void>();
    api.handler = (request, response) => {
      if (request.method === 'PUT') renewed.resolve();
      void renewed.promise.then(() => sendJson(response, 200, lease));
    };
    const slowRequests = [1, 2, 3].map(() => client.apply(Builtin.Deployment, stubDeployment));
    const [renewal] = await Promise.all([client.replace(Builtin.Lease, lease), ...slowRequests]);
    expect(renewal).toEqual(lease);
  });
});

describe('HttpKubeClient, failures', () => {
  it.each([
    { code: 400, status: 'BadRequest', reason: 'BadRequest' },
    { code: 401, status: 'Unauthorized', reason: 'Unauthorized' },
    { code: 403, status: 'Forbidden', reason: 'Forbidden' },
    { code: 404, status: 'NotFound', reason: 'NotFound' },
    { code: 409, status: 'AlreadyExists', reason: 'AlreadyExists' },
    { code: 409, status: 'Conflict', reason: 'Conflict' },
    { code: 410, status: 'Expired', reason: 'Expired' },
    { code: 415, status: 'UnsupportedMediaType', reason: 'Unsupported' },
    { code: 422, status: 'Invalid', reason: 'Invalid' },
    { code: 429, status: 'TooManyRequests', reason: 'TooManyRequests' },
    { code: 500, status: 'InternalError', reason: 'ServerError' },
    { code: 504, status: 'Timeout', reason: 'Timeout' },
  ])('maps $code $status to $reason, with the message of the Status', async ({ code, status, reason }) => {
    api.handler = (_request, response) =>
      sendJson(response, code, { kind: 'Status', code, reason: status, message: 'as you see' });
    expect(await captureApiError(api.clientFor().get(Builtin.Deployment, stubObjectRef))).toMatchObject({
      name: 'ApiError',
      reason,
      code,
      message: 'get deployments.apps openstack/keystone: as you see',
    });
    expect(api.requests).toMatchObject([{ code }]);
  });

  it('reloads its credentials after a 401 response', async () => {
    let token = 'old';
    api.handler = (request, response) =>
      sendJson(response, request.headers.authorization === 'Bearer new' ? 200 : 401, stubDeployment);
    const client = api.clientFor({}, () => ({ Authorization: `Bearer ${token}` }));
    expect(await captureApiError(client.get(Builtin.Deployment, stubObjectRef))).toMatchObject({
      reason: 'Unauthorized',
    });
    token = 'new';
    expect(await client.get(Builtin.Deployment, stubObjectRef)).toEqual(stubDeployment);
  });

  it('reports the invalid fields and their causes', async () => {
    const causes = [{ reason: 'FieldValueInvalid', field: 'spec.replicas', message: 'must be positive' }];
    api.handler = (_request, response) =>
      sendJson(response, 422, { kind: 'Status', message: 'no', details: { causes } });
    expect((await captureApiError(api.clientFor().apply(Builtin.Deployment, stubDeployment))).causes).toEqual(causes);
  });

  it('reports a terminating namespace for a Secret too', async () => {
    const message = 'namespace cloud is being terminated';
    const causes = [{ reason: 'NamespaceTerminating', message, field: 'metadata.namespace' }];
    api.handler = (_request, response) =>
      sendJson(response, 403, { kind: 'Status', reason: 'Forbidden', details: { causes } });
    const error = await captureApiError(
      api.clientFor().create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata: stubObjectRef }),
    );
    expect([isNamespaceTerminatingError(error), isNamespaceTerminatingError(new ApiError('Forbidden', 'no'))]).toEqual([
      true,
      false,
    ]);
  });

  it.each([
    { where: 'the header', headers: { 'Retry-After': '3' }, body: { kind: 'Status' } },
    { where: 'the Status', headers: {}, body: { kind: 'Status', details: { retryAfterSeconds: 3 } } },
  ])('reads the retry delay from $where', async ({ headers, body }) => {
    api.handler = (_request, response) => sendJson(response, 429, body, headers);
    expect(await captureApiError(api.clientFor().get(Builtin.Deployment, stubObjectRef))).toMatchObject({
      retryAfterMs: 3_000,
    });
  });

  it('omits server messages that may quote the data of a Secret', async () => {
    const causes = [{ field: 'data[password]', message: 'Invalid value: "hunter2"' }];
    api.handler = (_request, response) =>
      sendJson(response, 422, {
        kind: 'Status',
        reason: 'Invalid',
        message: 'bad data "hunter2"',
        details: { causes },
      });
    const object = { apiVersion: 'v1', kind: 'Secret', metadata: stubObjectRef, data: { password: 'hunter2' } };
    const error = await captureApiError(api.clientFor().apply(Builtin.Secret, object));
    expect(error.message).toBe('apply secrets openstack/keystone: 422 Invalid data[password]');
    expect(JSON.stringify([error, error.message, error.stack])).not.toContain('hunter2');
  });

  it.each([
    {
      message:
        'secrets "x" is forbidden: exceeded quota: few, requested: secrets=1, used: secrets=5, limited: secrets=5',
      expectedDetail: 'exceeded quota: few, requested: secrets=1, used: secrets=5, limited: secrets=5',
    },
    {
      message: 'Internal error occurred: failed calling webhook "w.example.com": failed to call webhook: "hunter2"',
      expectedDetail: 'failed calling webhook "w.example.com"',
    },
    {
      message: 'admission webhook "w.example.com" denied the request: password hunter2 is weak',
      expectedDetail: 'admission webhook "w.example.com" denied the request',
    },
  ])('reports the quota or webhook that rejected a Secret: $expectedDetail', async ({ message, expectedDetail }) => {
    api.handler = (_request, response) => sendJson(response, 403, { kind: 'Status', reason: 'Forbidden', message });
    const object = { apiVersion: 'v1', kind: 'Secret', metadata: stubObjectRef };
    const error = await captureApiError(api.clientFor().apply(Builtin.Secret, object));
    expect(error.message).toBe(`apply secrets openstack/keystone: 403 Forbidden ${expectedDetail}`);
  });

  it.each([{ code: 200 }, { code: 403 }, { code: 502 }])(
    'never quotes a body that is not a Status: $code',
    async ({ code }) => {
      api.handler = (_request, response) => response.writeHead(code).end('<html>hunter2');
      const error = await captureApiError(api.clientFor().get(Builtin.Deployment, stubObjectRef));
      expect(error.name).toBe('ApiError');
      expect(JSON.stringify([error, error.message, error.stack, String(error.cause)])).not.toContain('hunter2');
    },
  );

  it('fails with Timeout when the response headers do not arrive', async () => {
    api.handler = () => {};
    expect(
      await captureApiError(api.clientFor({ timeoutMs: 30 }).get(Builtin.Deployment, stubObjectRef)),
    ).toMatchObject({
      reason: 'Timeout',
    });
    expect(api.requests).toMatchObject([{ code: 0 }]);
  });

  it('fails with Timeout when the response body stalls', async () => {
    api.handler = (_request, response) => response.writeHead(200).write('{');
    expect(
      await captureApiError(api.clientFor({ timeoutMs: 30 }).get(Builtin.Deployment, stubObjectRef)),
    ).toMatchObject({
      reason: 'Timeout',
    });
  });

  it('fails with Network when the connection is refused or closed, and when the caller aborts', async () => {
    const client = api.clientFor();
    api.handler = (request) => request.socket.destroy();
    expect(await captureApiError(client.get(Builtin.Deployment, stubObjectRef))).toMatchObject({
      reason: 'Network',
      code: 0,
    });

    const abort = new AbortController();
    api.handler = () => abort.abort();
    expect(
      await captureApiError(client.get(Builtin.Deployment, stubObjectRef, { signal: abort.signal })),
    ).toMatchObject({
      reason: 'Network',
    });
    expect(
      await captureApiError(client.get(Builtin.Deployment, stubObjectRef, { signal: abort.signal })),
    ).toMatchObject({
      reason: 'Network',
    });

    await new Promise((resolve) => {
      api.server.close(resolve);
      api.server.closeAllConnections();
    });
    expect((await captureApiError(client.get(Builtin.Deployment, stubObjectRef))).message).toContain('ECONNREFUSED');
  });
});
