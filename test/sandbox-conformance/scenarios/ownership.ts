import {
  apply,
  get,
  JSON_PATCH,
  MERGE_PATCH,
  patch,
  post,
  put,
  STRATEGIC_MERGE_PATCH,
  type ConformanceSuite,
} from '../step.ts';
import {
  appsApiPath,
  configMapObject,
  coreApiPath,
  testGroupPath,
  deploymentObject,
  serviceObject,
  widgetObject,
} from './fixtures.ts';

const template = (spec: object): object => ({ template: { metadata: { labels: { app: 'x' } }, spec } });
const mainContainer = { name: 'main', image: 'i:1' };

/** Covers server-side apply of every list and map type, and the resulting field ownership. */
export const fieldOwnershipSuite: ConformanceSuite = {
  name: 'ownership',
  scenarios: [
    {
      name: 'ports of a Service are merged by port and protocol',
      steps: [
        apply(
          'a',
          coreApiPath('services/x'),
          serviceObject('x', { spec: { clusterIP: 'None', ports: [{ name: 'one', port: 1 }] } }),
        ),
        apply('b', coreApiPath('services/x'), serviceObject('x', { spec: { ports: [{ name: 'two', port: 2 }] } })),
        apply(
          'b',
          coreApiPath('services/x'),
          serviceObject('x', { spec: { ports: [{ name: 'two', port: 2, protocol: 'TCP', targetPort: 9 }] } }),
        ),
        apply('b', coreApiPath('services/x'), serviceObject('x', { spec: { ports: [{ name: 'uno', port: 1 }] } })),
        apply(
          'b',
          coreApiPath('services/x'),
          serviceObject('x', { spec: { ports: [{ name: 'udp', port: 1, protocol: 'UDP' }] } }),
        ),
        apply('a', coreApiPath('services/x'), serviceObject('x', { spec: { clusterIP: 'None' } })),
        apply(
          'a',
          coreApiPath('services/x'),
          serviceObject('x', {
            spec: {
              clusterIP: 'None',
              ports: [
                { name: 'x', port: 5 },
                { name: 'y', port: 5 },
              ],
            },
          }),
        ),
        get(coreApiPath('services/x')),
      ],
    },
    {
      name: 'selectors are atomic',
      steps: [
        apply(
          'a',
          coreApiPath('services/x'),
          serviceObject('x', { spec: { clusterIP: 'None', selector: { a: '1' }, ports: [{ port: 1 }] } }),
        ),
        apply('b', coreApiPath('services/x'), serviceObject('x', { spec: { selector: { b: '1' } } })),
        apply('b', coreApiPath('services/x'), serviceObject('x', { spec: { selector: { b: '1' } } }), 'force=true'),
        apply(
          'a',
          coreApiPath('services/x'),
          serviceObject('x', { spec: { clusterIP: 'None', ports: [{ port: 1 }] } }),
        ),
      ],
    },
    {
      name: 'owner references are merged by uid and finalizers as a set',
      steps: [
        post(coreApiPath('configmaps?fieldManager=u'), configMapObject('owner'), { as: 'o' }),
        post(coreApiPath('configmaps?fieldManager=u'), configMapObject('other'), { as: 'p' }),
        apply(
          'a',
          coreApiPath('configmaps/x'),
          configMapObject('x', {
            metadata: {
              finalizers: ['example.com/a'],
              ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: '{uid:o}' }],
            },
          }),
        ),
        apply(
          'b',
          coreApiPath('configmaps/x'),
          configMapObject('x', {
            metadata: {
              finalizers: ['example.com/b'],
              ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'other', uid: '{uid:p}' }],
            },
          }),
        ),
        apply(
          'b',
          coreApiPath('configmaps/x'),
          configMapObject('x', { metadata: { finalizers: ['example.com/b', 'example.com/a'] } }),
        ),
        apply('a', coreApiPath('configmaps/x'), configMapObject('x')),
        apply('b', coreApiPath('configmaps/x'), configMapObject('x')),
        apply('b', coreApiPath('configmaps/x'), configMapObject('x', { metadata: { finalizers: ['noslash'] } })),
        apply(
          'b',
          coreApiPath('configmaps/x'),
          configMapObject('x', {
            metadata: { ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner' }] },
          }),
        ),
      ],
    },
    {
      name: 'containers, environment and volumes of a Deployment by dry run',
      steps: [
        apply(
          'a',
          appsApiPath('deployments/x'),
          deploymentObject(
            'x',
            [
              {
                ...mainContainer,
                env: [
                  { name: 'A', value: '1' },
                  { name: 'B', value: '2' },
                ],
                ports: [{ containerPort: 80 }],
              },
            ],
            template({
              containers: [
                {
                  ...mainContainer,
                  env: [
                    { name: 'A', value: '1' },
                    { name: 'B', value: '2' },
                  ],
                  ports: [{ containerPort: 80 }, { containerPort: 80, protocol: 'UDP' }],
                  volumeMounts: [{ name: 'v', mountPath: '/v' }],
                },
              ],
              volumes: [{ name: 'v', emptyDir: {} }],
            }),
          ),
          'dryRun=All',
        ),
        apply('a', appsApiPath('deployments/x'), deploymentObject('x', [mainContainer, mainContainer]), 'dryRun=All'),
        apply(
          'a',
          appsApiPath('deployments/x'),
          deploymentObject('x', [
            {
              ...mainContainer,
              env: [
                { name: 'A', value: '1' },
                { name: 'A', value: '2' },
              ],
            },
          ]),
          'dryRun=All',
        ),
        apply(
          'a',
          appsApiPath('deployments/x'),
          deploymentObject('x', [{ ...mainContainer, volumeMounts: [{ name: 'none', mountPath: '/v' }] }]),
          'dryRun=All',
        ),
        apply(
          'a',
          appsApiPath('deployments/x'),
          deploymentObject('x', [{ ...mainContainer, bogus: 1 }]),
          'dryRun=All&fieldValidation=Strict',
        ),
      ],
    },
    {
      name: 'two managers of one keyed list',
      steps: [
        apply(
          'a',
          testGroupPath('widgets/x'),
          widgetObject('x', { spec: { parts: [{ name: 'p' }, { name: 'q', count: 5 }] } }),
        ),
        apply(
          'b',
          testGroupPath('widgets/x'),
          widgetObject('x', { spec: { parts: [{ name: 'r' }, { name: 'p', note: 'b' }] } }),
        ),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { parts: [{ name: 'q', count: 6 }] } })),
        apply(
          'b',
          testGroupPath('widgets/x'),
          widgetObject('x', { spec: { parts: [{ name: 'q', count: 6 }] } }),
          'force=true',
        ),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { parts: [{ name: 'q' }, { name: 'p' }] } })),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { parts: [] } })),
        apply('a', testGroupPath('widgets/x'), widgetObject('x')),
        apply('b', testGroupPath('widgets/x'), widgetObject('x')),
      ],
    },
    {
      name: 'the order of merged items',
      steps: [
        apply(
          'a',
          testGroupPath('widgets/x'),
          widgetObject('x', { spec: { parts: [{ name: '1' }, { name: '2' }, { name: '3' }] } }),
        ),
        apply(
          'b',
          testGroupPath('widgets/x'),
          widgetObject('x', { spec: { parts: [{ name: '3' }, { name: '4' }, { name: '1' }] } }),
        ),
        apply('c', testGroupPath('widgets/x'), widgetObject('x', { spec: { parts: [{ name: '0' }, { name: '2' }] } })),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { parts: [{ name: '5' }, { name: '3' }] } })),
      ],
    },
    {
      name: 'a set is shared by value',
      steps: [
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { tags: ['one', 'two'] } })),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { tags: ['two', 'three'] } })),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { tags: ['one'] } })),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { tags: ['three'] } })),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { tags: ['three', 'four', 'five'] } })),
        patch(MERGE_PATCH, testGroupPath('widgets/x?fieldManager=u'), { spec: { tags: ['six'] } }),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { tags: ['one'] } })),
      ],
    },
    {
      name: 'atomic lists and maps have one owner',
      steps: [
        apply(
          'a',
          testGroupPath('widgets/x'),
          widgetObject('x', { spec: { steps: [{ run: '1' }], frozen: { a: '1' } } }),
        ),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { steps: [{ run: '2' }] } })),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { frozen: { b: '2' } } })),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { frozen: { a: '1' } } })),
        apply(
          'b',
          testGroupPath('widgets/x'),
          widgetObject('x', { spec: { frozen: { b: '2' }, steps: [{ run: '2' }, { run: '3' }] } }),
          'force=true',
        ),
        apply('a', testGroupPath('widgets/x'), widgetObject('x')),
        patch(JSON_PATCH, testGroupPath('widgets/x?fieldManager=u'), [
          { op: 'add', path: '/spec/steps/0/retries', value: 7 },
        ]),
        get(testGroupPath('widgets/x')),
      ],
    },
    {
      name: 'maps by key, and maps of objects',
      steps: [
        apply(
          'a',
          testGroupPath('widgets/x'),
          widgetObject('x', { spec: { labels: { a: '1' }, limits: { cpu: { hard: 2 } }, free: { x: { y: 1 } } } }),
        ),
        apply(
          'b',
          testGroupPath('widgets/x'),
          widgetObject('x', {
            spec: { labels: { b: '1' }, limits: { cpu: { soft: 3 }, mem: {} }, free: { x: { z: [1, 2] } } },
          }),
        ),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { labels: { a: '2' } } })),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { labels: {}, free: { x: 5 } } })),
        apply(
          'a',
          testGroupPath('widgets/x'),
          widgetObject('x', { spec: { labels: {}, free: { x: 5 } } }),
          'force=true',
        ),
        apply('b', testGroupPath('widgets/x'), widgetObject('x')),
      ],
    },
    {
      name: 'nulls and empty values are owned',
      steps: [
        apply(
          'a',
          testGroupPath('widgets/x'),
          widgetObject('x', { spec: { note: null, plain: '', labels: {}, tags: [], nested: {} } }),
        ),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { note: 'n', plain: 'p' } })),
        apply('b', testGroupPath('widgets/x'), widgetObject('x', { spec: { note: 'n', plain: 'p' } }), 'force=true'),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { size: null } })),
      ],
    },
    {
      name: 'the status subresource has separate field ownership',
      steps: [
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { size: 2 }, status: { ready: 1 } })),
        apply(
          'a',
          testGroupPath('widgets/x/status'),
          widgetObject('x', {
            spec: { size: 9 },
            status: { ready: 1, conditions: [{ type: 'Ready', status: 'True' }] },
          }),
        ),
        apply(
          'b',
          testGroupPath('widgets/x/status'),
          widgetObject('x', { status: { ready: 2, conditions: [{ type: 'Other', status: 'False' }] } }),
        ),
        apply(
          'b',
          testGroupPath('widgets/x/status'),
          widgetObject('x', { status: { conditions: [{ type: 'Other', status: 'False', reason: 'R' }] } }),
        ),
        apply(
          'b',
          testGroupPath('widgets/x/status'),
          widgetObject('x', { status: { conditions: [{ type: 'Ready', status: 'False' }] } }),
        ),
        apply(
          'b',
          testGroupPath('widgets/x/status'),
          widgetObject('x', { metadata: { labels: { l: '1' } }, status: { phase: 'Up' } }),
        ),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { size: 3 } })),
        apply('a', testGroupPath('widgets/x/status'), widgetObject('x', { status: {} })),
        apply('a', testGroupPath('widgets/x/status'), widgetObject('x')),
        patch(MERGE_PATCH, testGroupPath('widgets/x/status?fieldManager=u'), {
          status: { ready: 7 },
          spec: { size: 1 },
        }),
        put(testGroupPath('widgets/x/status?fieldManager=v'), widgetObject('x', { status: { phase: 'Down' } })),
        apply('a', testGroupPath('widgets/none/status'), widgetObject('none', { status: { ready: 1 } })),
        get(testGroupPath('widgets/x/status')),
      ],
    },
    {
      name: 'updates acquire and release field ownership',
      steps: [
        post(coreApiPath('configmaps?fieldManager=u'), configMapObject('x', { data: { a: '1', b: '1' } })),
        put(coreApiPath('configmaps/x?fieldManager=v'), configMapObject('x', { data: { a: '2', c: '1' } })),
        patch(MERGE_PATCH, coreApiPath('configmaps/x?fieldManager=w'), { data: { a: null } }),
        patch(STRATEGIC_MERGE_PATCH, coreApiPath('configmaps/x?fieldManager=u'), { metadata: { labels: { l: '1' } } }),
        patch(JSON_PATCH, coreApiPath('configmaps/x?fieldManager=v'), [{ op: 'remove', path: '/metadata/labels/l' }]),
        put(coreApiPath('configmaps/x?fieldManager=z'), configMapObject('x')),
        patch(MERGE_PATCH, coreApiPath('configmaps/x?fieldManager=z'), {
          metadata: { annotations: { a: '1' }, finalizers: ['example.com/f'] },
          binaryData: { z: 'AA==' },
        }),
        patch(MERGE_PATCH, coreApiPath('configmaps/x?fieldManager=z'), { metadata: { finalizers: null } }),
      ],
    },
    {
      name: 'updates of custom resources, item by item',
      steps: [
        post(
          testGroupPath('widgets?fieldManager=u'),
          widgetObject('x', {
            spec: { parts: [{ name: 'p' }], tags: ['t'], labels: { a: '1' }, steps: [{ run: '1' }] },
          }),
        ),
        patch(MERGE_PATCH, testGroupPath('widgets/x?fieldManager=v'), {
          spec: { parts: [{ name: 'p', note: 'n' }, { name: 'q' }], tags: ['t', 's'] },
        }),
        put(
          testGroupPath('widgets/x?fieldManager=w'),
          widgetObject('x', { spec: { parts: [{ name: 'q', count: 3 }] } }),
          {
            as: 'no',
          },
        ),
        get(testGroupPath('widgets/x'), { as: 'x' }),
        put(
          testGroupPath('widgets/x?fieldManager=w'),
          widgetObject('x', { metadata: { resourceVersion: '{rv:x}' }, spec: { parts: [{ name: 'q', count: 3 }] } }),
        ),
        apply('a', testGroupPath('widgets/x'), widgetObject('x', { spec: { parts: [{ name: 'q', count: 3 }] } })),
        patch(MERGE_PATCH, testGroupPath('widgets/x?fieldManager=w'), { spec: { parts: [] } }),
      ],
    },
  ],
};
