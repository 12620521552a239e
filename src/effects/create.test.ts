import { describe, expect, it } from 'vitest';
import { ownedObject, defaultNamespaceRef, createTestEffectContext } from '../../test/support/effect-context.ts';
import { mentioning, mentions } from '../../test/support/messages.ts';
import { Builtin, type KubeObject, type ResourceType } from '../kube/object.ts';
import { buildObject, buildSecret, buildPodTemplate } from '../tools/sandbox/test-fixtures.ts';
import { createObject } from './create.ts';
import { Annotation } from '../machines/openstack/operator.ts';

const service = (port: number, rest: object = {}): KubeObject =>
  ownedObject(Builtin.Service, 'x', {
    spec: { selector: { app: 'x' }, ports: [{ name: 'p', port, protocol: 'TCP', targetPort: port }] },
    ...rest,
  });
const createAction = (type: ResourceType, desired: KubeObject, overrides: object = {}) =>
  ({ verb: 'create', type, object: desired, ...overrides }) as const;

describe('createObject', () => {
  it('creates the object with one request and stores the response in the cache', async () => {
    const ctx = createTestEffectContext();
    await createObject(createAction(Builtin.Service, service(80)), ctx);
    expect(ctx.api.get(Builtin.Service, defaultNamespaceRef('x'))).toMatchObject({ spec: { ports: [{ port: 80 }] } });
    expect(ctx.calls).toEqual(['apply Service']);
    expect(ctx.cachedObjects[0]?.metadata.uid).toBe(
      ctx.api.get(Builtin.Service, defaultNamespaceRef('x')).metadata.uid,
    );
  });

  it('owns the fields it sets, so a later apply removes fields that are no longer desired', async () => {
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

  it('does not modify an unowned object with the same name and explains how to adopt it', async () => {
    const ctx = createTestEffectContext();
    await ctx.admin.create(Builtin.Service, buildObject(Builtin.Service, 'x', { spec: { ports: [{ port: 1 }] } }));
    const before = ctx.api.get(Builtin.Service, defaultNamespaceRef('x'));
    await expect(createObject(createAction(Builtin.Service, service(80)), ctx)).rejects.toMatchObject({
      name: 'TerminalError',
      message: mentioning('Service/x', 'openstack.k8s.io/adopt'),
    });
    expect(ctx.api.get(Builtin.Service, defaultNamespaceRef('x'))).toEqual(before);
  });

  it('re-adopts an owned object whose labels were removed', async () => {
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

  it('patches only the metadata of an existing Job', async () => {
    const ctx = createTestEffectContext();
    const spec = { template: buildPodTemplate('j', { restartPolicy: 'Never' }) };
    const { metadata, ...rest } = ownedObject(Builtin.Job, 'j', { spec });
    // Simulate an earlier create request from the operator whose response was lost. The operator now owns the Job's
    // spec, so a metadata-only apply would remove the spec.
    await ctx.client.apply(Builtin.Job, { ...rest, metadata: { ...metadata, labels: {} } });
    const other = { ...spec, backoffLimit: 0, activeDeadlineSeconds: 5 };
    await createObject(createAction(Builtin.Job, ownedObject(Builtin.Job, 'j', { spec: other })), ctx);
    const found = ctx.api.get(Builtin.Job, defaultNamespaceRef('j'));
    expect(found.metadata.labels).toMatchObject(metadata.labels ?? {});
    expect(found['spec']).not.toHaveProperty('activeDeadlineSeconds');
  });

  it('keeps the inputs annotation of an existing Job when the desired inputs differ', async () => {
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

  it('throws Conflict while an owned object with the same name is terminating', async () => {
    const ctx = createTestEffectContext();
    const { metadata, ...rest } = service(1);
    await ctx.admin.create(Builtin.Service, { ...rest, metadata: { ...metadata, finalizers: ['x/y'] } });
    await ctx.admin.delete(Builtin.Service, defaultNamespaceRef('x'));
    await expect(createObject(createAction(Builtin.Service, service(80)), ctx)).rejects.toMatchObject({
      reason: 'Conflict',
    });
  });

  it('renders passwords from Secrets into files and annotates the content digest', async () => {
    const ctx = createTestEffectContext();
    await ctx.admin.create(Builtin.Secret, buildSecret('s', { password: Buffer.from("p'@").toString('base64') }));
    const reference = { secret: 's', key: 'password', encoding: 'url' } as const;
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
    { description: 'the Secret', data: undefined, expectedTerms: ['Secret/s'] },
    { description: 'its key', data: { other: 'eA==' }, expectedTerms: ['Secret/s', 'password'] },
  ])('writes nothing if $description is missing', async ({ data, expectedTerms }) => {
    const ctx = createTestEffectContext();
    if (data !== undefined) await ctx.admin.create(Builtin.Secret, buildSecret('s', data));
    const files = { f: [{ secret: 's', key: 'password', encoding: 'ini' } as const] };
    await expect(
      createObject(createAction(Builtin.Secret, ownedObject(Builtin.Secret, 'c'), { files }), ctx),
    ).rejects.toThrow(mentions(...expectedTerms));
    expect(ctx.api.find(Builtin.Secret, defaultNamespaceRef('c'))).toBeUndefined();
  });
});
