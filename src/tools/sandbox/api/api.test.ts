import { describe, expect, it } from 'vitest';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import {
  exampleResourceType,
  buildCrd,
  buildDeployment,
  buildJob,
  buildObject,
  buildSecret,
  getStatus,
  buildStatefulSet,
  createTestApi,
  createTestCluster,
} from '../test-fixtures.ts';

const ref = { name: 'a', namespace: 'default' };
const widgets = exampleResourceType('widgets', 'Widget');

function createApiWithWidgetCrd() {
  const harness = createTestApi();
  harness.api.create(Builtin.CustomResourceDefinition, buildCrd('widgets', 'Widget'));
  return harness;
}

describe('create', () => {
  it('sets server-managed metadata and generates names', () => {
    const { api } = createApiWithWidgetCrd();
    const created = api.create(widgets, buildObject(widgets, 'a', { spec: { size: 1 }, status: { phase: 'Lies' } }));
    expect(created.metadata).toMatchObject({ generation: 1, creationTimestamp: '2026-01-01T00:00:00Z' });
    expect(created.metadata.uid).toMatch(/^[0-9a-f-]{36}$/);
    expect(created['status']).toBeUndefined();
    const unnamed = buildObject(Builtin.Secret, '', { metadata: { generateName: 'key-' } });
    const names = [1, 2].map(() => api.create(Builtin.Secret, unnamed).metadata.name);
    expect(new Set(names).size).toBe(2);
    expect(names[0]).toMatch(/^key-[a-z0-9]{5}$/);
  });

  it('rejects a duplicate name, a missing namespace and an unknown resource type', () => {
    const { api } = createTestApi();
    api.create(Builtin.Secret, buildSecret('a'));
    expect(() => api.create(Builtin.Secret, buildSecret('a'))).toThrow('secrets "a" already exists');
    const inMissingNamespace = buildObject(Builtin.Secret, 'a', { metadata: { namespace: 'nowhere' } });
    expect(() => api.create(Builtin.Secret, inMissingNamespace)).toThrow('namespaces "nowhere" not found');
    expect(() => api.create(widgets, buildObject(widgets, 'a'))).toThrow('could not find the requested resource');
  });

  it('changes nothing on a dry run', () => {
    const { api } = createTestApi();
    const before = api.store.version;
    expect(api.create(Builtin.Service, buildObject(Builtin.Service, 'a'), { dryRun: true })['spec']).toMatchObject({
      type: 'ClusterIP',
    });
    expect(api.store.version).toBe(before);
    expect(api.find(Builtin.Service, ref)).toBeUndefined();
  });

  it('isolates stored objects from changes to the input or the result', () => {
    const { api } = createTestApi();
    const input = buildSecret('a');
    const stored = api.create(Builtin.Secret, input);
    (input['data'] as Record<string, string>)['password'] = 'changed';
    expect(stored['data']).toEqual({ password: 'c2VjcmV0' });
    expect(() => ((stored['data'] as Record<string, string>)['password'] = 'changed')).toThrow();
  });

  it('defaults, prunes and validates custom resources against their schema', () => {
    const { api } = createTestApi();
    const size = { type: 'integer', minimum: 1, default: 3 };
    const spec = { type: 'object', default: {}, properties: { size } };
    const schema = { type: 'object', properties: { spec } };
    api.create(Builtin.CustomResourceDefinition, buildCrd('widgets', 'Widget', schema));
    const warnings: string[] = [];
    const created = api.create(widgets, buildObject(widgets, 'a', { spec: { colour: 'red' } }), {
      warn: (warning) => warnings.push(warning),
    });
    expect(created['spec']).toEqual({ size: 3 });
    expect(warnings).toEqual(['unknown field "spec.colour"']);
    expect(() => api.mergePatch(widgets, ref, { spec: { size: 0 } })).toThrow('should be greater than or equal to 1');
    const strict = { fieldValidation: 'Strict' } as const;
    expect(() => api.create(widgets, buildObject(widgets, 'b', { spec: { colour: 'red' } }), strict)).toThrow(
      'strict decoding error: unknown field "spec.colour"',
    );
  });

  it('rejects a CRD whose schema the sandbox cannot validate exactly', () => {
    const { api } = createTestApi();
    const schema = { type: 'object', properties: { spec: { type: 'object', not: { required: ['a'] } } } };
    const createCrd = () => api.create(Builtin.CustomResourceDefinition, buildCrd('widgets', 'Widget', schema));
    expect(createCrd).toThrow(expect.objectContaining({ code: 501, message: expect.stringContaining('.spec') }));
  });
});

describe('writes', () => {
  it('are skipped when nothing changes', () => {
    const { api } = createTestApi();
    const created = api.create(Builtin.Secret, buildSecret('a'));
    const version = api.store.version;
    const unchanged = { ...created, metadata: { ...created.metadata }, data: { password: 'c2VjcmV0' } };
    expect(api.replace(Builtin.Secret, unchanged)).toBe(created);
    expect(api.mergePatch(Builtin.Secret, ref, { data: { password: 'c2VjcmV0' } })).toBe(created);
    expect(api.store.version).toBe(version);
  });

  it('bump the generation when the spec changes, and not for labels or status', () => {
    const { api } = createApiWithWidgetCrd();
    api.create(widgets, buildObject(widgets, 'a', { spec: { size: 1 } }));
    const generation = (patch: object, subresource?: 'status') =>
      api.mergePatch(widgets, ref, patch, { subresource }).metadata.generation;
    expect(generation({ metadata: { labels: { a: 'b' } } })).toBe(1);
    expect(generation({ status: { phase: 'Ready' } }, 'status')).toBe(1);
    expect(generation({ spec: { size: 1 } })).toBe(1);
    expect(generation({ spec: { size: 2 } })).toBe(2);
    const created = api.create(Builtin.Deployment, buildDeployment('d'));
    expect(created.metadata.generation).toBe(1);
    expect(api.mergePatch(Builtin.Deployment, created.metadata, { spec: { replicas: 3 } }).metadata.generation).toBe(2);
  });

  it('to the status subresource change only the status, and other writes ignore the status', () => {
    const { api } = createApiWithWidgetCrd();
    api.create(widgets, buildObject(widgets, 'a', { spec: { size: 1 } }));
    const patch = { metadata: { labels: { x: 'y' } }, spec: { size: 2 }, status: { phase: 'Ready' } };
    const withStatus = api.mergePatch(widgets, ref, patch, { subresource: 'status' });
    expect(withStatus).toMatchObject({ spec: { size: 1 }, status: { phase: 'Ready' } });
    expect(withStatus.metadata.labels).toBeUndefined();
    const plain = api.mergePatch(widgets, ref, { spec: { size: 3 }, status: { phase: 'Lies' } });
    expect(plain).toMatchObject({ spec: { size: 3 }, status: { phase: 'Ready' } });
    expect(() => api.mergePatch(Builtin.Namespace, { name: 'default' }, {}, { subresource: 'status' })).not.toThrow();
    api.create(Builtin.Secret, buildSecret('a'));
    expect(() => api.mergePatch(Builtin.Secret, ref, {}, { subresource: 'status' })).toThrow('could not find');
  });

  it('fail with a stale or missing resourceVersion or a different UID', () => {
    const { api } = createTestApi();
    const first = api.create(Builtin.Secret, buildSecret('a'));
    api.mergePatch(Builtin.Secret, ref, { data: { more: 'eA==' } });
    const conflictFields = { reason: 'Conflict', code: 409 };
    const catchError = (run: () => unknown) => {
      try {
        run();
      } catch (error) {
        return error;
      }
      return undefined;
    };
    expect(catchError(() => api.replace(Builtin.Secret, first))).toMatchObject(conflictFields);
    const lease = api.create(Builtin.Lease, buildObject(Builtin.Lease, 'a'));
    const { resourceVersion: _, ...unversioned } = lease.metadata;
    expect(catchError(() => api.replace(Builtin.Lease, { ...lease, metadata: unversioned }))).toMatchObject({
      reason: 'Invalid',
      message: expect.stringContaining('metadata.resourceVersion: Invalid value: 0: must be specified for an update'),
    });
    expect(catchError(() => api.mergePatch(Builtin.Secret, ref, { metadata: { resourceVersion: '1' } }))).toMatchObject(
      conflictFields,
    );
    expect(catchError(() => api.mergePatch(Builtin.Secret, ref, { metadata: { uid: 'x' } }))).toMatchObject({
      reason: 'Invalid',
    });
    expect(
      catchError(() => api.apply(Builtin.Secret, buildObject(Builtin.Secret, 'a', { metadata: { uid: 'x' } }))),
    ).toMatchObject({ reason: 'Invalid' });
    expect(catchError(() => api.delete(Builtin.Secret, ref, { preconditions: { uid: 'x' } }))).toMatchObject(
      conflictFields,
    );
    const stale = { preconditions: { resourceVersion: first.metadata.resourceVersion ?? '' } };
    expect(catchError(() => api.delete(Builtin.Secret, ref, stale))).toMatchObject(conflictFields);
  });

  it.each([
    {
      description: 'a Job template',
      initial: buildJob('a'),
      patch: { spec: { template: { spec: { hostNetwork: true } } } },
      message: 'field is immutable',
    },
    {
      description: 'a Job’s completions',
      initial: buildJob('a'),
      patch: { spec: { completions: 2 } },
      message: 'field is immutable',
    },
    {
      description: 'a Deployment selector',
      initial: buildDeployment('a'),
      patch: { spec: { selector: { matchLabels: { app: 'b' } } } },
      message: 'immutable',
    },
    {
      description: 'a StatefulSet’s service',
      initial: buildStatefulSet('a'),
      patch: { spec: { serviceName: 'b' } },
      message: 'updates to statefulset spec for fields other than',
    },
    {
      description: 'an immutable Secret',
      initial: { ...buildSecret('a'), immutable: true },
      patch: { data: { password: 'eA==' } },
      message: 'immutable',
    },
  ])('cannot change $description', ({ initial, patch, message }) => {
    const { api } = createTestApi();
    const type = Builtin[initial.kind as keyof typeof Builtin];
    api.create(type, initial as KubeObject);
    expect(() => api.mergePatch(type, ref, patch)).toThrow(message);
  });

  it('can change the mutable fields of a StatefulSet', () => {
    const { api } = createTestApi();
    api.create(Builtin.StatefulSet, buildStatefulSet('a'));
    expect(
      api.mergePatch(Builtin.StatefulSet, ref, { spec: { replicas: 5, revisionHistoryLimit: 1 } })['spec'],
    ).toMatchObject({ replicas: 5 });
  });

  it('are rejected if they use a feature that the controllers do not emulate', () => {
    const { api } = createTestApi();
    const unsupportedError = expect.objectContaining({ reason: 'Unsupported' });
    for (const candidate of [
      buildObject(Builtin.Service, 'a', { spec: { type: 'ExternalName' } }),
      buildJob('a', { suspend: true }),
      buildStatefulSet('a', { podManagementPolicy: 'Parallel' }),
      buildDeployment('a', { paused: true }),
    ]) {
      const create = (): unknown => api.create(Builtin[candidate.kind as keyof typeof Builtin], candidate);
      expect(create).toThrow(unsupportedError as Error);
    }
  });
});

describe('finalizers', () => {
  it('block deletion until the last one is removed, and cannot be added during deletion', () => {
    const { api } = createApiWithWidgetCrd();
    api.create(widgets, buildObject(widgets, 'a', { metadata: { finalizers: ['x/one', 'x/two'] }, spec: {} }));
    api.delete(widgets, ref);
    const deleting = api.get(widgets, ref);
    expect(deleting.metadata).toMatchObject({ deletionTimestamp: '2026-01-01T00:00:00Z', generation: 2 });
    const setFinalizers = (...list: string[]) => api.mergePatch(widgets, ref, { metadata: { finalizers: list } });
    expect(() => setFinalizers('x/one', 'x/two', 'x/three')).toThrow(
      'no new finalizers can be added if the object is being deleted',
    );
    setFinalizers('x/two');
    expect(() => api.create(widgets, buildObject(widgets, 'a'))).toThrow(
      'object is being deleted: widgets.example.com "a" already exists',
    );
    setFinalizers();
    expect(api.find(widgets, ref)).toBeUndefined();
    expect(() => api.delete(widgets, ref)).toThrow('widgets.example.com "a" not found');
  });
});

describe('list', () => {
  it('returns every page from the snapshot of the first page', () => {
    const { api } = createTestApi();
    for (const name of ['a', 'b', 'c', 'd', 'e']) api.create(Builtin.Secret, buildSecret(name));
    const names = (list: { items: KubeObject[] }) => list.items.map((item) => item.metadata.name);
    const first = api.list(Builtin.Secret, { limit: 2 });
    api.delete(Builtin.Secret, { name: 'd', namespace: 'default' });
    api.create(Builtin.Secret, buildSecret('cc'));
    api.mergePatch(Builtin.Secret, { name: 'c', namespace: 'default' }, { data: { new: 'eA==' } });
    const second = api.list(Builtin.Secret, { limit: 2, continue: first.metadata.continue ?? '' });
    const third = api.list(Builtin.Secret, { limit: 2, continue: second.metadata.continue ?? '' });
    expect([first, second, third].flatMap(names)).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect(second.items[0]?.['data']).toEqual({ password: 'c2VjcmV0' });
    expect(third.metadata).toEqual({ resourceVersion: first.metadata.resourceVersion });
    expect(names(api.list(Builtin.Secret))).toEqual(['a', 'b', 'c', 'cc', 'e']);
    api.compact();
    expect(() => api.list(Builtin.Secret, { limit: 2, continue: first.metadata.continue ?? '' })).toThrow('too old');
  });

  it('filters by namespace, label selector and field selector', () => {
    const { api } = createTestApi();
    api.create(Builtin.Namespace, buildObject(Builtin.Namespace, 'other'));
    api.create(Builtin.Secret, buildObject(Builtin.Secret, 'a', { metadata: { labels: { app: 'nova' } } }));
    api.create(
      Builtin.Secret,
      buildObject(Builtin.Secret, 'b', { metadata: { namespace: 'other', labels: { app: 'nova' } } }),
    );
    api.create(Builtin.Secret, buildSecret('c'));
    expect(api.list(Builtin.Secret, { labelSelector: 'app=nova' }).items).toHaveLength(2);
    expect(api.list(Builtin.Secret, { namespace: 'other' }).items).toHaveLength(1);
    expect(api.list(Builtin.Secret, { fieldSelector: 'metadata.name=c' }).items).toHaveLength(1);
  });
});

describe('deleted CRDs', () => {
  it('delete their custom resources and wait for finalizers', async () => {
    const { api, clock } = createTestCluster();
    api.create(Builtin.CustomResourceDefinition, buildCrd('widgets', 'Widget'));
    api.create(widgets, buildObject(widgets, 'a', { metadata: { finalizers: ['x/hold'] } }));
    api.create(widgets, buildObject(widgets, 'b'));
    api.delete(Builtin.CustomResourceDefinition, { name: 'widgets.example.com' });
    await clock.advance(100);
    expect(api.list(widgets).items.map((item) => item.metadata.name)).toEqual(['a']);
    api.mergePatch(widgets, ref, { metadata: { finalizers: null } });
    await clock.advance(100);
    expect(() => api.list(widgets)).toThrow('could not find the requested resource');
  });

  it('report Terminating, reject new custom resources and ignore the propagation policy', async () => {
    const { api, clock } = createTestCluster();
    api.create(Builtin.CustomResourceDefinition, buildCrd('widgets', 'Widget'));
    api.create(widgets, buildObject(widgets, 'a', { metadata: { finalizers: ['x/hold'] } }));
    const name = 'widgets.example.com';
    api.delete(Builtin.CustomResourceDefinition, { name }, { propagationPolicy: 'Orphan' });
    const getCrd = () => api.get(Builtin.CustomResourceDefinition, { name });
    const terminatingCondition = () =>
      (getStatus(getCrd())['conditions'] as { type: string }[]).find(({ type }) => type === 'Terminating');
    expect(getCrd().metadata.finalizers).toEqual(['customresourcecleanup.apiextensions.k8s.io']);
    expect(terminatingCondition()).toMatchObject({ status: 'True', reason: 'InstanceDeletionPending' });
    await clock.advance(100);
    expect(terminatingCondition()).toMatchObject({ status: 'True', reason: 'InstanceDeletionInProgress' });
    expect(() => api.create(widgets, buildObject(widgets, 'b'))).toThrow(
      'create not allowed while custom resource definition is terminating',
    );
    api.mergePatch(widgets, ref, { metadata: { finalizers: null } });
    await clock.advance(100);
    expect(api.find(Builtin.CustomResourceDefinition, { name })).toBeUndefined();
  });
});

describe('deleted namespaces', () => {
  it('delete their contents, wait for finalizers and reject new objects', async () => {
    const { api, clock } = createTestCluster();
    api.create(Builtin.Namespace, buildObject(Builtin.Namespace, 'cloud'));
    await clock.advance(10);
    const inNamespace = { metadata: { namespace: 'cloud' } };
    api.create(Builtin.Secret, buildObject(Builtin.Secret, 'plain', inNamespace));
    api.create(
      Builtin.Secret,
      buildObject(Builtin.Secret, 'held', { metadata: { namespace: 'cloud', finalizers: ['x/hold'] } }),
    );
    api.create(Builtin.Deployment, { ...buildDeployment('d'), metadata: { name: 'd', namespace: 'cloud' } });
    await clock.advance(100);
    expect(api.list(Builtin.Pod, { namespace: 'cloud' }).items).toHaveLength(1);
    api.delete(Builtin.Namespace, { name: 'cloud' });
    expect(getStatus(api.get(Builtin.Namespace, { name: 'cloud' }))).toEqual({ phase: 'Terminating' });
    expect(() => api.create(Builtin.Secret, buildObject(Builtin.Secret, 'new', inNamespace))).toThrow(
      'secrets "new" is forbidden: unable to create new content in namespace cloud because it is being terminated',
    );
    await clock.advance(1000);
    expect(api.store.listNamespace('cloud').map(({ object: remaining }) => remaining.metadata.name)).toEqual(['held']);
    api.mergePatch(Builtin.Secret, { namespace: 'cloud', name: 'held' }, { metadata: { finalizers: [] } });
    await clock.advance(100);
    expect(api.find(Builtin.Namespace, { name: 'cloud' })).toBeUndefined();
  });
});
