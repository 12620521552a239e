import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { recordAt, recordsAt } from '../json.ts';
import { exampleResourceType, buildCrd, buildDeployment, buildObject, createTestApi } from '../test-fixtures.ts';

const ref = { name: 'a', namespace: 'default' };
const widgets = exampleResourceType('widgets', 'Widget');
const ourManager = { manager: 'ours' };
const otherManager = { manager: 'theirs' };

const anyValueSchema = { 'x-kubernetes-preserve-unknown-fields': true };
const listMapSchema = {
  type: 'array',
  'x-kubernetes-list-type': 'map',
  'x-kubernetes-list-map-keys': ['name'],
  items: { type: 'object', required: ['name'], properties: { name: { type: 'string' }, value: anyValueSchema } },
};
const setSchema = { type: 'array', 'x-kubernetes-list-type': 'set', items: { type: 'string' } };
const fields = {
  items: listMapSchema,
  tags: setSchema,
  size: anyValueSchema,
  map: { type: 'object', additionalProperties: anyValueSchema },
  atomic: { type: 'array', items: anyValueSchema },
};
const schema = {
  type: 'object',
  properties: { spec: { type: 'object', properties: fields }, status: { type: 'object', ...anyValueSchema } },
};

function createApiWithWidgets() {
  const { api } = createTestApi();
  api.create(Builtin.CustomResourceDefinition, buildCrd('widgets', 'Widget', schema));
  return api;
}

const name = fc.constantFrom('a', 'b', 'c', 'd');
const scalar = fc.constantFrom(1, 2, 'x', true);
// Generates a random spec. It never contains an empty map, because the real API server turns an emptied map into null
// and then rejects it.
const spec = fc.record(
  {
    size: scalar,
    map: fc.dictionary(name, scalar, { minKeys: 1, maxKeys: 3 }),
    atomic: fc.array(scalar, { maxLength: 3 }),
    tags: fc.uniqueArray(name, { minLength: 1, maxLength: 3 }),
    items: fc.uniqueArray(fc.record({ name, value: scalar }, { requiredKeys: ['name'] }), {
      selector: (item) => item.name,
      minLength: 1,
      maxLength: 3,
    }),
  },
  { requiredKeys: ['size'] },
);
const config = fc
  .record({ labels: fc.dictionary(name, fc.constantFrom('x', 'y'), { maxKeys: 2 }), spec })
  .map(({ labels, spec: desired }) => buildObject(widgets, 'a', { metadata: { labels }, spec: desired }));

/** Returns the object without server-generated metadata, such as `resourceVersion` and `managedFields`. */
function comparableContent({ metadata, ...rest }: KubeObject): object {
  return { labels: metadata.labels ?? {}, annotations: metadata.annotations ?? {}, ...rest };
}

describe('server-side apply', () => {
  it('does not write on a later identical apply, although stringData is converted to data each time', async () => {
    const { api, clock } = createTestApi();
    const applySecret = () =>
      api.apply(Builtin.Secret, buildObject(Builtin.Secret, 'a', { stringData: { k: 'v' } }), ourManager);
    const first = applySecret();
    await clock.advance(5000);
    expect(applySecret()).toEqual(first);
  });

  it('is idempotent', async () => {
    await fc.assert(
      fc.property(config, config, (first, second) => {
        const api = createApiWithWidgets();
        api.apply(widgets, first, otherManager);
        const firstResult = api.apply(widgets, second, ourManager);
        const version = api.store.version;
        expect(api.apply(widgets, second, ourManager)).toBe(firstResult);
        expect(api.store.version).toBe(version);
      }),
    );
  });

  it('leaves exactly the last applied configuration when there is only one manager', async () => {
    await fc.assert(
      fc.property(fc.array(config, { minLength: 1, maxLength: 4 }), config, (earlierConfigs, last) => {
        const api = createApiWithWidgets();
        for (const earlier of earlierConfigs) api.apply(widgets, earlier, ourManager);
        const result = api.apply(widgets, last, ourManager);
        const fresh = createApiWithWidgets().apply(widgets, last, ourManager);
        expect(comparableContent(result)).toEqual(comparableContent(fresh));
      }),
    );
  });

  it('never removes a list item that another manager applied', async () => {
    await fc.assert(
      fc.property(config, fc.array(config, { minLength: 1, maxLength: 4 }), (otherConfig, ourConfigs) => {
        const api = createApiWithWidgets();
        api.apply(widgets, otherConfig, otherManager);
        for (const desired of ourConfigs) api.apply(widgets, desired, ourManager);
        const result = api.get(widgets, ref);
        const itemNames = (widget: KubeObject) => recordsAt(widget, 'spec', 'items').map((item) => item['name']);
        expect(itemNames(result)).toEqual(expect.arrayContaining(itemNames(otherConfig)));
        // The other manager must keep the labels that only it applied. Shared labels are skipped, because our manager
        // can take one over and then remove it.
        const contested = new Set(ourConfigs.flatMap((desired) => Object.keys(desired.metadata.labels ?? {})));
        const kept = Object.keys(otherConfig.metadata.labels ?? {}).filter((label) => !contested.has(label));
        expect(Object.keys(result.metadata.labels ?? {})).toEqual(expect.arrayContaining(kept));
        const last = ourConfigs.at(-1) as KubeObject;
        expect(result['spec']).toMatchObject(
          Object.fromEntries(
            Object.entries(recordAt(last, 'spec')).filter(([key]) => key === 'size' || key === 'atomic'),
          ),
        );
      }),
    );
  });

  it('keeps fields that were set by a create and never by an apply', () => {
    const { api } = createTestApi();
    const created = buildObject(Builtin.Secret, 'a', {
      metadata: { labels: { a: '1', b: '1' } },
      data: { password: 'eA==' },
    });
    api.create(Builtin.Secret, created, ourManager);
    api.apply(
      Builtin.Secret,
      buildObject(Builtin.Secret, 'a', { metadata: { labels: { a: '1', c: '1' } } }),
      ourManager,
    );
    const result = api.apply(
      Builtin.Secret,
      buildObject(Builtin.Secret, 'a', { metadata: { labels: { a: '2' } } }),
      ourManager,
    );
    expect(result).toMatchObject({ metadata: { labels: { a: '2', b: '1' } }, data: { password: 'eA==' } });
    expect(result.metadata.labels).not.toHaveProperty('c');
  });

  it('takes ownership of a field that another manager changed and restores its value', () => {
    const { api } = createTestApi();
    api.apply(Builtin.Deployment, buildDeployment('a', { replicas: 3 }), ourManager);
    api.mergePatch(Builtin.Deployment, ref, { spec: { replicas: 9 } }, otherManager);
    expect(
      recordAt(api.apply(Builtin.Deployment, buildDeployment('a', { replicas: 3 }), ourManager), 'spec')['replicas'],
    ).toBe(3);
  });

  it('merges containers, env and Service ports by their keys, and keeps the server’s defaults', () => {
    const { api } = createTestApi();
    const pod = (env: object[]) => ({
      metadata: { labels: { app: 'a' } },
      spec: { containers: [{ name: 'main', image: 'i:1', env }] },
    });
    api.apply(
      Builtin.Deployment,
      buildDeployment(
        'a',
        {},
        pod([
          { name: 'A', value: '1' },
          { name: 'B', value: '1' },
        ]),
      ),
      ourManager,
    );
    const sidecar = { spec: { template: { spec: { containers: [{ name: 'side', image: 'side:1' }] } } } };
    api.apply(Builtin.Deployment, buildObject(Builtin.Deployment, 'a', sidecar), otherManager);
    const result = api.apply(
      Builtin.Deployment,
      buildDeployment('a', {}, pod([{ name: 'B', value: '2' }])),
      ourManager,
    );
    const containers = recordsAt(result, 'spec', 'template', 'spec', 'containers');
    expect(containers.map((container) => container['name'])).toEqual(['main', 'side']);
    expect(containers[0]).toMatchObject({ env: [{ name: 'B', value: '2' }], terminationMessagePolicy: 'File' });

    const service = (...ports: object[]) => buildObject(Builtin.Service, 'a', { spec: { ports } });
    api.apply(Builtin.Service, service({ port: 80, name: 'http' }, { port: 90, name: 'x' }), ourManager);
    const version = api.store.version;
    api.apply(Builtin.Service, service({ port: 80, name: 'http' }, { port: 90, name: 'x' }), ourManager);
    expect(api.store.version).toBe(version);
    const ports = recordsAt(
      api.apply(Builtin.Service, service({ port: 80, name: 'web' }), ourManager),
      'spec',
      'ports',
    );
    expect(ports).toEqual([{ port: 80, name: 'web', protocol: 'TCP', targetPort: 80 }]);
  });

  it('replaces atomic lists and maps as a whole', () => {
    const { api } = createTestApi();
    const pod = (spec: object) => ({
      metadata: { labels: { app: 'a' } },
      spec: { containers: [{ name: 'main', image: 'i:1' }], ...spec },
    });
    const apply = (spec: object) =>
      recordAt(
        api.apply(Builtin.Deployment, buildDeployment('a', {}, pod(spec)), ourManager),
        'spec',
        'template',
        'spec',
      );
    apply({ nodeSelector: { a: '1' }, tolerations: [{ key: 'a' }] });
    expect(apply({ nodeSelector: { b: '1' }, tolerations: [{ key: 'b' }] })).toMatchObject({
      nodeSelector: { b: '1' },
      tolerations: [{ key: 'b' }],
    });
    expect(apply({})).not.toHaveProperty('nodeSelector');
  });

  it('turns an emptied map that another manager owns into null, which fails schema validation', () => {
    const api = createApiWithWidgets();
    api.apply(widgets, buildObject(widgets, 'a', { spec: {} }), otherManager);
    api.apply(widgets, buildObject(widgets, 'a', { spec: { tags: ['x'] } }), ourManager);
    expect(() => api.apply(widgets, buildObject(widgets, 'a'), ourManager)).toThrow(
      'spec: Invalid value: "null": spec in body must be of type object: "null"',
    );
  });

  it('applies the status subresource separately from the spec', () => {
    const api = createApiWithWidgets();
    api.apply(widgets, buildObject(widgets, 'a', { spec: { size: 1 }, status: { phase: 'Lies' } }), ourManager);
    expect(api.get(widgets, ref)['status']).toBeUndefined();
    const status = { ...ourManager, subresource: 'status' as const };
    api.apply(widgets, buildObject(widgets, 'a', { spec: { size: 9 }, status: { phase: 'Ready', n: 1 } }), status);
    api.apply(widgets, buildObject(widgets, 'a', { status: { phase: 'Ready' } }), status);
    expect(api.get(widgets, ref)).toMatchObject({ spec: { size: 1 }, status: { phase: 'Ready' } });
    expect(recordAt(api.get(widgets, ref), 'status')).not.toHaveProperty('n');
    api.apply(widgets, buildObject(widgets, 'a', { spec: { size: 2 } }), ourManager);
    expect(recordAt(api.get(widgets, ref), 'status')).toEqual({ phase: 'Ready' });
  });
});

it('rejects an apply with duplicate list entries', () => {
  const { api } = createTestApi();
  const ports = [{ port: 80 }, { port: 80, protocol: 'TCP' }];
  expect(() => api.apply(Builtin.Service, buildObject(Builtin.Service, 'a', { spec: { ports } }))).toThrow(
    '.spec.ports: duplicate entries',
  );
});
