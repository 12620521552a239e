import { describe, expect, it } from 'vitest';
import { ownedObject, defaultNamespaceRef, createTestEffectContext } from '../../test/support/effect-context.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { applyObject } from './apply.ts';
import { createObject } from './create.ts';

const desiredService = (port: number): KubeObject =>
  ownedObject(Builtin.Service, 'x', {
    spec: { selector: { app: 'x' }, ports: [{ name: 'p', port, protocol: 'TCP', targetPort: port }] },
  });

async function setUpService() {
  const ctx = createTestEffectContext();
  await createObject({ verb: 'create', type: Builtin.Service, object: desiredService(80) }, ctx);
  const { uid = '' } = ctx.api.get(Builtin.Service, defaultNamespaceRef('x')).metadata;
  const applyService = (object: KubeObject, targetUid = uid) =>
    applyObject({ verb: 'apply', type: Builtin.Service, object, uid: targetUid, why: 'test' }, ctx);
  return { ctx, applyService, uid };
}

describe('applyObject', () => {
  it('reverts changed fields and keeps fields that other managers added', async () => {
    const { ctx, applyService } = await setUpService();
    const patch = { metadata: { annotations: { theirs: 'x' } }, spec: { selector: { app: 'y' } } };
    await ctx.admin.mergePatch(Builtin.Service, defaultNamespaceRef('x'), patch);
    await applyService(desiredService(80));
    expect(ctx.api.get(Builtin.Service, defaultNamespaceRef('x'))).toMatchObject({
      metadata: { annotations: { theirs: 'x' } },
      spec: { selector: { app: 'x' } },
    });
  });

  it('does not modify an object that already matches', async () => {
    const { ctx, applyService } = await setUpService();
    const { resourceVersion } = ctx.api.get(Builtin.Service, defaultNamespaceRef('x')).metadata;
    await applyService(desiredService(80));
    expect(ctx.api.get(Builtin.Service, defaultNamespaceRef('x')).metadata.resourceVersion).toBe(resourceVersion);
  });

  it('throws Conflict and creates nothing if the object was deleted', async () => {
    const { ctx, applyService } = await setUpService();
    await ctx.admin.delete(Builtin.Service, defaultNamespaceRef('x'));
    await expect(applyService(desiredService(80))).rejects.toMatchObject({ name: 'ApiError', reason: 'Conflict' });
    expect(ctx.api.find(Builtin.Service, defaultNamespaceRef('x'))).toBeUndefined();
  });

  it('throws Conflict if the object was replaced by another with the same name', async () => {
    const { ctx, applyService, uid } = await setUpService();
    await ctx.admin.delete(Builtin.Service, defaultNamespaceRef('x'));
    await ctx.admin.create(Builtin.Service, desiredService(99));
    await expect(applyService(desiredService(80), uid)).rejects.toMatchObject({ name: 'ApiError', reason: 'Conflict' });
    expect(ctx.api.get(Builtin.Service, defaultNamespaceRef('x'))).toMatchObject({ spec: { ports: [{ port: 99 }] } });
  });

  it('rethrows other API errors unchanged', async () => {
    const { applyService } = await setUpService();
    const invalid = ownedObject(Builtin.Service, 'x', { spec: { ports: [{ port: 1 }], clusterIP: 'None' } });
    await expect(applyService(invalid)).rejects.toMatchObject({ name: 'ApiError', reason: 'Invalid' });
  });
});
