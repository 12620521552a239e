import {
  get,
  patch,
  post,
  put,
  remove,
  requestStep,
  JSON_PATCH,
  MERGE_PATCH,
  STRATEGIC_MERGE_PATCH,
  type ConformanceSuite,
} from '../step.ts';
import {
  configMapObject,
  coreApiPath,
  testGroupPath,
  leaseObject,
  leasesPath,
  secretObject,
  serviceObject,
  widgetObject,
} from './fixtures.ts';

/** Covers reading and writing a single object, including malformed requests. */
export const basicCrudSuite: ConformanceSuite = {
  name: 'basics',
  scenarios: [
    {
      name: 'an object is created, read, replaced and deleted',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('a', { data: { x: '1' } }), { as: 'a' }),
        get(coreApiPath('configmaps/a')),
        post(coreApiPath('configmaps'), configMapObject('a')),
        put(coreApiPath('configmaps/a'), configMapObject('a', { data: { x: '2' } })),
        put(
          coreApiPath('configmaps/a'),
          configMapObject('a', { data: { x: '3' }, metadata: { resourceVersion: '{rv:a}' } }),
        ),
        put(coreApiPath('configmaps/a'), configMapObject('a', { metadata: { uid: '{uid:a}', resourceVersion: '1' } })),
        put(
          coreApiPath('configmaps/a'),
          configMapObject('a', { metadata: { uid: '00000000-0000-0000-0000-00000000dead' } }),
        ),
        put(coreApiPath('configmaps/a'), configMapObject('b')),
        put(coreApiPath('configmaps/none'), configMapObject('none')),
        remove(coreApiPath('configmaps/a')),
        get(coreApiPath('configmaps/a')),
        remove(coreApiPath('configmaps/a')),
      ],
    },
    {
      name: 'a request that changes nothing writes nothing',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('a', { data: { x: '1' } }), { as: 'a' }),
        put(coreApiPath('configmaps/a'), configMapObject('a', { data: { x: '1' } })),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { data: { x: '1' } }),
        patch(STRATEGIC_MERGE_PATCH, coreApiPath('configmaps/a'), {}),
        patch(JSON_PATCH, coreApiPath('configmaps/a'), [{ op: 'replace', path: '/data/x', value: '1' }]),
      ],
    },
    {
      name: 'a missing object returns NotFound',
      steps: [
        get('/api/v1/namespaces/{ns}/nothings'),
        get('/apis/nothing.example.com/v1/things'),
        get('/apis/apps/v9/deployments'),
        get('/nothing'),
        get(coreApiPath('configmaps/none')),
        get('/api/v1/namespaces/none-such-namespace'),
        get('/api/v1/namespaces/none-such-namespace/configmaps/a'),
        post('/api/v1/namespaces/none-such-namespace/configmaps', configMapObject('a')),
        get(coreApiPath('configmaps/none/status')),
        get(testGroupPath('widgets/none')),
        patch(MERGE_PATCH, coreApiPath('configmaps/none'), { data: {} }),
        put(coreApiPath('secrets/none'), secretObject('none')),
        remove(testGroupPath('widgets/none')),
      ],
    },
    {
      name: 'a method that is not allowed',
      steps: [
        post(coreApiPath('configmaps/a'), configMapObject('a')),
        put(coreApiPath('configmaps'), configMapObject('a')),
        patch(MERGE_PATCH, coreApiPath('configmaps'), {}),
        requestStep('POST', '/api/v1', {}),
        requestStep('DELETE', '/api/v1/namespaces', undefined),
        post(testGroupPath('widgets/a'), widgetObject('a')),
        put(testGroupPath('widgets'), widgetObject('a')),
      ],
    },
    {
      name: 'an unsupported content type',
      steps: [
        post(coreApiPath('configmaps'), 'hello', { headers: { 'Content-Type': 'text/plain' } }),
        patch('application/json', coreApiPath('configmaps/a'), {}),
        patch('text/plain', coreApiPath('configmaps/a'), 'x'),
        patch(STRATEGIC_MERGE_PATCH, testGroupPath('widgets/a'), {}),
        get(coreApiPath('configmaps'), { headers: { Accept: 'text/html' } }),
        get(coreApiPath('configmaps'), { headers: { Accept: 'application/xml' } }),
        get(testGroupPath('widgets'), { headers: { Accept: 'text/plain' } }),
        put(coreApiPath('configmaps/a'), 'a: b', { headers: { 'Content-Type': 'text/csv' } }),
      ],
    },
    {
      name: 'a malformed body',
      steps: [
        post(coreApiPath('configmaps'), '{"apiVersion":'),
        post(coreApiPath('configmaps'), ''),
        post(coreApiPath('configmaps'), '[]'),
        post(coreApiPath('configmaps'), 'null'),
        post(coreApiPath('configmaps'), '{}'),
        post(coreApiPath('configmaps'), { apiVersion: 'v1', kind: 'ConfigMap' }),
        post(coreApiPath('configmaps'), { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' }, data: 'x' }),
        post(coreApiPath('configmaps'), {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: { name: 'a' },
          data: { x: 1 },
        }),
        post(coreApiPath('configmaps'), secretObject('a')),
        post(coreApiPath('configmaps'), configMapObject('a', { metadata: { namespace: 'elsewhere' } })),
        post(coreApiPath('configmaps'), configMapObject('a', { metadata: { resourceVersion: '12' } })),
        post(coreApiPath('configmaps'), configMapObject('Not_A_Name')),
        post(testGroupPath('widgets'), '{"apiVersion":'),
        post(testGroupPath('widgets'), '{}'),
        post(testGroupPath('widgets'), { ...widgetObject('a'), kind: 'Gadget' }),
        post(testGroupPath('widgets'), { ...widgetObject('a'), apiVersion: 'contract.example.com/v2' }),
        post(testGroupPath('widgets'), widgetObject('Not_A_Name')),
        post(testGroupPath('widgets'), widgetObject('a', { metadata: { namespace: 'elsewhere' } })),
        post(testGroupPath('widgets'), { apiVersion: 'contract.example.com/v1', kind: 'Widget' }),
      ],
    },
    {
      name: 'yaml is accepted where JSON is',
      steps: [
        post(coreApiPath('configmaps'), 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {x: "1"}\n', {
          headers: { 'Content-Type': 'application/yaml' },
        }),
        post(
          testGroupPath('widgets'),
          'apiVersion: contract.example.com/v1\nkind: Widget\nmetadata: {name: a}\nspec: {size: 4}\n',
          {
            headers: { 'Content-Type': 'application/yaml' },
          },
        ),
      ],
    },
    {
      name: 'unknown fields',
      steps: [
        post(coreApiPath('configmaps?fieldValidation=Strict'), configMapObject('a', { bogus: 1 })),
        post(coreApiPath('configmaps?fieldValidation=Warn'), configMapObject('b', { bogus: 1 })),
        post(coreApiPath('configmaps?fieldValidation=Ignore'), configMapObject('c', { bogus: 1 })),
        post(coreApiPath('configmaps'), configMapObject('d', { bogus: 1 })),
        post(coreApiPath('configmaps?fieldValidation=Sometimes'), configMapObject('e')),
        post(
          coreApiPath('configmaps?fieldValidation=Strict'),
          '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"f"},"data":{"x":"1","x":"2"}}',
        ),
        patch(MERGE_PATCH, coreApiPath('configmaps/b?fieldValidation=Strict'), { metadata: { bogus: 1 } }),
        patch(MERGE_PATCH, coreApiPath('configmaps/b?fieldValidation=Warn'), { bogus: { deep: 1 } }),
        post(testGroupPath('widgets?fieldValidation=Strict'), widgetObject('a', { spec: { bogus: 1 }, more: 2 })),
        post(
          testGroupPath('widgets?fieldValidation=Warn'),
          widgetObject('b', { spec: { bogus: 1, steps: [{ fuzz: 1 }] } }),
        ),
        post(testGroupPath('widgets'), widgetObject('c', { spec: { bogus: 1 } })),
        patch(MERGE_PATCH, testGroupPath('widgets/c?fieldValidation=Strict'), { spec: { nested: { bogus: 1 } } }),
      ],
    },
    {
      name: 'dry run stores nothing',
      steps: [
        post(coreApiPath('configmaps?dryRun=All'), configMapObject('a', { data: { x: '1' } })),
        get(coreApiPath('configmaps/a')),
        post(coreApiPath('configmaps'), configMapObject('a', { data: { x: '1' } }), { as: 'a' }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a?dryRun=All'), { data: { x: '2' } }),
        put(coreApiPath('configmaps/a?dryRun=All'), configMapObject('a', { data: { x: '3' } })),
        remove(coreApiPath('configmaps/a?dryRun=All')),
        get(coreApiPath('configmaps/a')),
        post(coreApiPath('configmaps?dryRun=Some'), configMapObject('b')),
      ],
    },
    {
      name: 'json patches',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('a', { data: { x: '1', y: '2' } }), { as: 'a' }),
        patch(JSON_PATCH, coreApiPath('configmaps/a'), [
          { op: 'test', path: '/data/x', value: '1' },
          { op: 'replace', path: '/data/x', value: '5' },
          { op: 'remove', path: '/data/y' },
          { op: 'add', path: '/metadata/labels', value: { a: 'b' } },
          { op: 'copy', from: '/data/x', path: '/data/z' },
          { op: 'move', from: '/data/z', path: '/data/w' },
        ]),
        patch(JSON_PATCH, coreApiPath('configmaps/a'), [{ op: 'test', path: '/data/x', value: '9' }]),
        patch(JSON_PATCH, coreApiPath('configmaps/a'), [{ op: 'remove', path: '/data/none' }]),
        patch(JSON_PATCH, coreApiPath('configmaps/a'), [{ op: 'replace', path: '/data/none', value: '1' }]),
        patch(JSON_PATCH, coreApiPath('configmaps/a'), { not: 'a list' }),
        patch(JSON_PATCH, coreApiPath('configmaps/a'), '[{'),
        patch(JSON_PATCH, coreApiPath('configmaps/a'), [
          { op: 'replace', path: '/metadata/resourceVersion', value: '1' },
        ]),
        patch(JSON_PATCH, coreApiPath('configmaps/a'), [{ op: 'replace', path: '/metadata/name', value: 'b' }]),
      ],
    },
    {
      name: 'merge patches',
      steps: [
        post(
          coreApiPath('configmaps'),
          configMapObject('a', { data: { x: '1', y: '2' }, metadata: { labels: { l: '1' } } }),
          {
            as: 'a',
          },
        ),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), {
          data: { x: null, z: '3' },
          metadata: { labels: { m: '2' } },
        }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { metadata: { resourceVersion: '{rv:a}' }, data: { q: '1' } }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { metadata: { uid: '00000000-0000-0000-0000-00000000dead' } }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { metadata: { name: 'b' } }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { data: { x: 5 } }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), '{"data":'),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), '[]'),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { data: null }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { kind: 'Secret' }),
      ],
    },
    {
      name: 'strategic merge patches',
      steps: [
        post(
          coreApiPath('services'),
          serviceObject('a', {
            spec: {
              clusterIP: 'None',
              ports: [
                { name: 'x', port: 1 },
                { name: 'y', port: 2 },
              ],
            },
          }),
        ),
        patch(STRATEGIC_MERGE_PATCH, coreApiPath('services/a'), { spec: { ports: [{ name: 'z', port: 3 }] } }),
        patch(STRATEGIC_MERGE_PATCH, coreApiPath('services/a'), { spec: { ports: [{ port: 2, $patch: 'delete' }] } }),
        patch(STRATEGIC_MERGE_PATCH, coreApiPath('services/a'), {
          spec: { ports: [{ $patch: 'replace' }, { name: 'only', port: 9 }] },
        }),
        patch(STRATEGIC_MERGE_PATCH, coreApiPath('services/a'), {
          metadata: { labels: { a: '1' }, finalizers: ['example.com/f'] },
        }),
        patch(STRATEGIC_MERGE_PATCH, coreApiPath('services/a'), { metadata: { $deleteFromPrimitiveList: 1 } }),
        patch(STRATEGIC_MERGE_PATCH, coreApiPath('services/a'), {
          metadata: { '$deleteFromPrimitiveList/finalizers': ['example.com/f'] },
        }),
        patch(STRATEGIC_MERGE_PATCH, coreApiPath('services/a'), { metadata: { labels: { a: null } } }),
      ],
    },
    {
      name: 'validation rules of Leases and Secrets',
      steps: [
        post(leasesPath(), leaseObject('a', { spec: { holderIdentity: 'me', leaseDurationSeconds: 15 } })),
        post(leasesPath(), leaseObject('b', { spec: { leaseDurationSeconds: 0 } })),
        post(coreApiPath('secrets'), secretObject('a', { stringData: { k: 'v' }, type: 'example.com/x' })),
        patch(MERGE_PATCH, coreApiPath('secrets/a'), { type: 'example.com/y' }),
        patch(MERGE_PATCH, coreApiPath('secrets/a'), { data: { k: '!not base64!' } }),
        post(coreApiPath('secrets'), secretObject('b', { immutable: true, data: { k: 'dg==' } })),
        patch(MERGE_PATCH, coreApiPath('secrets/b'), { data: { k: 'dw==' } }),
        patch(MERGE_PATCH, coreApiPath('secrets/b'), { immutable: false }),
        post(coreApiPath('secrets'), secretObject('c', { data: { 'bad key!': 'dg==' } })),
      ],
    },
  ],
};
