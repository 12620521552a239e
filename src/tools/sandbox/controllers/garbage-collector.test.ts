import { describe, expect, it } from 'vitest';
import { Builtin, type KubeObject, type OwnerReference } from '../../../kube/object.ts';
import { buildCrd, buildObject, createTestCluster } from '../test-fixtures.ts';

function createOwnerWithDependents(
  dependents: Record<string, Partial<OwnerReference>>,
  finalizers: Record<string, string[]> = {},
) {
  const cluster = createTestCluster();
  const { api } = cluster;
  const owner = api.create(Builtin.ConfigMap, buildObject(Builtin.ConfigMap, 'owner'));
  const ownerReferenceTo = (target: KubeObject, overrides: Partial<OwnerReference>): OwnerReference => ({
    apiVersion: target.apiVersion,
    kind: target.kind,
    name: target.metadata.name,
    uid: target.metadata.uid ?? '',
    ...overrides,
  });
  for (const [name, overrides] of Object.entries(dependents)) {
    const metadata = { ownerReferences: [ownerReferenceTo(owner, overrides)], finalizers: finalizers[name] ?? [] };
    api.create(Builtin.Secret, buildObject(Builtin.Secret, name, { metadata }));
  }
  const names = () =>
    api.store
      .listNamespace('default')
      .map(({ object: remaining }) => remaining.metadata.name)
      .filter((name) => !NAMESPACE_DEFAULT_OBJECTS.has(name))
      .sort();
  return { ...cluster, owner, names, ownerReferenceTo };
}

const NAMESPACE_DEFAULT_OBJECTS = new Set(['default', 'kube-root-ca.crt']);
const ownerRef = { name: 'owner', namespace: 'default' };

describe('garbage collection', () => {
  it('in the background removes the owner immediately and the dependents afterwards', async () => {
    const { api, clock, names } = createOwnerWithDependents({ a: {}, b: { blockOwnerDeletion: true } });
    await clock.advance(10);
    api.delete(Builtin.ConfigMap, ownerRef, { propagationPolicy: 'Background' });
    expect(names()).toEqual(['a', 'b']);
    await clock.advance(10);
    expect(names()).toEqual([]);
  });

  it('in the foreground keeps the owner until the blocking dependents are gone', async () => {
    const { api, clock, names } = createOwnerWithDependents(
      { a: { blockOwnerDeletion: true }, b: { blockOwnerDeletion: true } },
      { b: ['x/hold'] },
    );
    await clock.advance(10);
    api.delete(Builtin.ConfigMap, ownerRef, { propagationPolicy: 'Foreground' });
    expect(api.get(Builtin.ConfigMap, ownerRef).metadata.finalizers).toEqual(['foregroundDeletion']);
    await clock.advance(100);
    expect(names()).toEqual(['b', 'owner']);
    api.mergePatch(Builtin.Secret, { name: 'b', namespace: 'default' }, { metadata: { finalizers: null } });
    await clock.advance(100);
    expect(names()).toEqual([]);
  });

  it('in the foreground deletes a non-blocking dependent without waiting for it', async () => {
    const { api, clock, names } = createOwnerWithDependents({ a: {} }, { a: ['x/hold'] });
    api.delete(Builtin.ConfigMap, ownerRef, { propagationPolicy: 'Foreground' });
    await clock.advance(100);
    expect(names()).toEqual(['a']);
    expect(api.get(Builtin.Secret, { name: 'a', namespace: 'default' }).metadata.deletionTimestamp).toBeDefined();
  });

  it('with Orphan keeps the dependents and removes their owner reference', async () => {
    const { api, clock, names } = createOwnerWithDependents({ a: { controller: true } });
    api.delete(Builtin.ConfigMap, ownerRef, { propagationPolicy: 'Orphan' });
    expect(names()).toEqual(['a', 'owner']);
    await clock.advance(100);
    expect(names()).toEqual(['a']);
    expect(api.get(Builtin.Secret, { name: 'a', namespace: 'default' }).metadata.ownerReferences).toBeUndefined();
  });

  it('matches owners by UID and deletes the dependent of a recreated owner', async () => {
    const { api, clock, names, owner, ownerReferenceTo } = createOwnerWithDependents({});
    api.delete(Builtin.ConfigMap, ownerRef);
    api.create(Builtin.ConfigMap, buildObject(Builtin.ConfigMap, 'owner'));
    api.create(
      Builtin.Secret,
      buildObject(Builtin.Secret, 'late', { metadata: { ownerReferences: [ownerReferenceTo(owner, {})] } }),
    );
    await clock.advance(100);
    expect(names()).toEqual(['owner']);
  });

  it('deletes the dependents of a custom resource that was deleted with its CRD', async () => {
    const { api, clock, names, ownerReferenceTo } = createOwnerWithDependents({});
    const widgets = { group: 'example.com', version: 'v1', kind: 'Widget', plural: 'widgets', namespaced: true };
    api.create(Builtin.CustomResourceDefinition, buildCrd('widgets', 'Widget'));
    const widget = api.create(widgets, buildObject(widgets, 'w'));
    const ownerReferences = [ownerReferenceTo(widget, { controller: true, blockOwnerDeletion: true })];
    api.create(Builtin.Secret, buildObject(Builtin.Secret, 'made', { metadata: { ownerReferences } }));
    await clock.advance(10);
    api.delete(Builtin.CustomResourceDefinition, { name: 'widgets.example.com' });
    await clock.advance(100);
    expect(names()).toEqual(['owner']);
  });

  it('keeps a dependent that has another owner and removes the stale reference', async () => {
    const { api, clock, names, owner, ownerReferenceTo } = createOwnerWithDependents({});
    const other = api.create(Builtin.ConfigMap, buildObject(Builtin.ConfigMap, 'other'));
    const ownerReferences = [ownerReferenceTo(owner, {}), ownerReferenceTo(other, {})];
    api.create(Builtin.Secret, buildObject(Builtin.Secret, 'shared', { metadata: { ownerReferences } }));
    api.delete(Builtin.ConfigMap, ownerRef);
    await clock.advance(100);
    expect(names()).toEqual(['other', 'shared']);
    expect(api.get(Builtin.Secret, { name: 'shared', namespace: 'default' }).metadata.ownerReferences).toHaveLength(1);
  });
});
