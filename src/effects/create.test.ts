import { describe, expect, it } from 'vitest';
import { ownedObject, defaultNamespaceRef, createTestEffectContext } from '../../test/support/hands.ts';
import { mentioning, mentions } from '../../test/support/messages.ts';
import { Builtin, type KubeObject, type ResourceType } from '../kube/object.ts';
import { Annotation } from '../machines/engine/annotations.ts';
import { buildObject, buildSecret, buildPodTemplate } from '../sandbox/test-world.ts';
import { createObject } from './create.ts';

const service = (port: number, rest: object = {}): KubeObject =>
  ownedObject(Builtin.Service, 'x', {
    spec: { selector: { app: 'x' }, ports: [{ name: 'p', port, protocol: 'TCP', targetPort: port }] },
    ...rest,
  });
const createAction = (type: ResourceType, desired: KubeObject, overrides: object = {}) =>
  ({ verb: 'create', type, object: desired, ...overrides }) as const;

describe('create', () => {
  it('makes the object with one request, and remembers the answer', async () => {
    const ctx = createTestEffectContext();
    await createObject(createAction(Builtin.Service, service(80)), ctx);
    expect(ctx.api.get(Builtin.Service, defaultNamespaceRef('x'))).toMatchObject({ spec: { ports: [{ port: 80 }] } });
    expect(ctx.calls).toEqual(['apply Service']);
    expect(ctx.cachedObjects[0]?.metadata.uid).toBe(
      ctx.api.get(Builtin.Service, defaultNamespaceRef('x')).metadata.uid,
    );
  });

  it('owns what it made, so that a later apply takes away what is wanted no more', async () => {
    const ctx = createTestEffectContext();
    const extra = ownedObject(Builtin.Service, 'x', {
      spec: { selector: { app: 'x', tier: 'y' }, ports: [{ name: 'p', port: 80 }] },
    });
    await createObject(createAction(Builtin.Service, extra), ctx);
    await ctx.client.apply(Builtin.Service, service(80));
    expect(ctx.api.get(Builtin.Service, defaultNamespaceRef('x'))['spec']).toMatchObject({ selector: { app: 'x' } });
    expect(
      (ctx.api.get(Builtin.Service, defaultNamespaceRef('x'))['spec'] as { selector: object }).selector,
    ).not.toHaveProperty('tier');
  });

  it('leaves a stranger of that name alone, and says whose it is', async () => {
    const ctx = createTestEffectContext();
    await ctx.admin.create(Builtin.Service, buildObject(Builtin.Service, 'x', { spec: { ports: [{ port: 1 }] } }));
    const before = ctx.api.get(Builtin.Service, defaultNamespaceRef('x'));
    await expect(createObject(createAction(Builtin.Service, service(80)), ctx)).rejects.toMatchObject({
      name: 'TerminalError',
      message: mentioning('Service/x', 'openstack.k8s.io/adopt'),
    });
    expect(ctx.api.get(Builtin.Service, defaultNamespaceRef('x'))).toEqual(before);
  });

  it('takes its own back, whose labels were taken away', async () => {
    const ctx = createTestEffectContext();
    const { metadata } = service(80);
    const spec = { selector: { app: 'y' }, ports: [{ name: 'p', port: 80, protocol: 'TCP', targetPort: 80 }] };
    await ctx.admin.create(Builtin.Service, { ...service(80), spec, metadata: { ...metadata, labels: {} } });
    await createObject(createAction(Builtin.Service, service(80)), ctx);
    expect(ctx.api.get(Builtin.Service, defaultNamespaceRef('x'))).toMatchObject({
      metadata: { labels: metadata.labels },
      spec: { selector: { app: 'x' } },
    });
  });

  it('sends of a Job that is there only the metadata', async () => {
    const ctx = createTestEffectContext();
    const spec = { template: buildPodTemplate('j', { restartPolicy: 'Never' }) };
    const { metadata, ...rest } = ownedObject(Builtin.Job, 'j', { spec });
    // By an apply of our own, whose answer got lost: to leave the spec out of the next one would remove it.
    await ctx.client.apply(Builtin.Job, { ...rest, metadata: { ...metadata, labels: {} } });
    const other = { ...spec, backoffLimit: 0, activeDeadlineSeconds: 5 };
    await createObject(createAction(Builtin.Job, ownedObject(Builtin.Job, 'j', { spec: other })), ctx);
    const found = ctx.api.get(Builtin.Job, defaultNamespaceRef('j'));
    expect(found.metadata.labels).toMatchObject(metadata.labels ?? {});
    expect(found['spec']).not.toHaveProperty('activeDeadlineSeconds');
  });

  it('leaves a Job that is there the key that it runs for, which is not the one that is wanted now', async () => {
    const ctx = createTestEffectContext();
    const spec = { template: buildPodTemplate('j', { restartPolicy: 'Never' }) };
    const jobFor = (key: string) => {
      const { metadata, ...rest } = ownedObject(Builtin.Job, 'j', { spec });
      return { ...rest, metadata: { ...metadata, annotations: { ...metadata.annotations, [Annotation.key]: key } } };
    };
    const { metadata, ...rest } = jobFor('first');
    await ctx.client.apply(Builtin.Job, { ...rest, metadata: { ...metadata, labels: {} } });
    await createObject(createAction(Builtin.Job, jobFor('second')), ctx);
    const found = ctx.api.get(Builtin.Job, defaultNamespaceRef('j'));
    expect(found.metadata.labels).toMatchObject(metadata.labels ?? {});
    expect(found.metadata.annotations).toMatchObject({ [Annotation.key]: 'first' });
  });

  it('waits for one of its own that is being deleted', async () => {
    const ctx = createTestEffectContext();
    const { metadata, ...rest } = service(1);
    await ctx.admin.create(Builtin.Service, { ...rest, metadata: { ...metadata, finalizers: ['x/y'] } });
    await ctx.admin.delete(Builtin.Service, defaultNamespaceRef('x'));
    await expect(createObject(createAction(Builtin.Service, service(80)), ctx)).rejects.toMatchObject({
      reason: 'Conflict',
    });
  });

  it('writes files with the passwords of their Secrets in them, and a digest of what it wrote', async () => {
    const ctx = createTestEffectContext();
    await ctx.admin.create(Builtin.Secret, buildSecret('s', { password: Buffer.from("p'@").toString('base64') }));
    const reference = { secret: 's', key: 'password', as: 'url' } as const;
    const files = { 'a.conf': ['url = db://u:', reference, '@h\n'] };
    await createObject(createAction(Builtin.Secret, ownedObject(Builtin.Secret, 'c'), { files }), ctx);
    const data = ctx.api.get(Builtin.Secret, defaultNamespaceRef('c'))['data'] as Record<string, string>;
    expect(Buffer.from(data['a.conf'] ?? '', 'base64').toString()).toBe('url = db://u:p%27%40@h\n');
    expect(ctx.api.get(Builtin.Secret, defaultNamespaceRef('c')).metadata.annotations).toHaveProperty(
      ['openstack.k8s.io/content'],
      expect.stringMatching(/^[0-9a-f]{8}:[0-9a-f]{32}$/),
    );
  });

  it.each([
    { what: 'the Secret', data: undefined, expectedTerms: ['Secret/s'] },
    { what: 'its key', data: { other: 'eA==' }, expectedTerms: ['Secret/s', 'password'] },
  ])('writes nothing where $what is missing', async ({ data, expectedTerms }) => {
    const ctx = createTestEffectContext();
    if (data !== undefined) await ctx.admin.create(Builtin.Secret, buildSecret('s', data));
    const files = { f: [{ secret: 's', key: 'password', as: 'ini' } as const] };
    await expect(
      createObject(createAction(Builtin.Secret, ownedObject(Builtin.Secret, 'c'), { files }), ctx),
    ).rejects.toThrow(mentions(...expectedTerms));
    expect(ctx.api.find(Builtin.Secret, defaultNamespaceRef('c'))).toBeUndefined();
  });
});
