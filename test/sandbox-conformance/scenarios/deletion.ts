import { get, MERGE_PATCH, patch, post, put, remove, type ScenarioStep, type ConformanceSuite } from '../step.ts';
import {
  configMapObject,
  coreApiPath,
  testGroupPath,
  leasesPath,
  leaseObject,
  secretObject,
  serviceObject,
  widgetObject,
} from './fixtures.ts';

const NAMESPACE_PATH = '/api/v1/namespaces/{ns}';
const waitUntilDeleted = (path: string): ScenarioStep => get(path, { until: { status: 404 } });
const deleteOptions = (rest: object): object => ({ apiVersion: 'v1', kind: 'DeleteOptions', ...rest });
const ownedBy = (name: string, rest: object = {}): object => ({
  ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name, uid: `{uid:${name}}`, ...rest }],
});

/** Covers deletion, garbage collection and finalizers. */
export const deletionSuite: ConformanceSuite = {
  name: 'deletion',
  scenarios: [
    {
      name: 'preconditions',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('a'), { as: 'a' }),
        remove(
          coreApiPath('configmaps/a'),
          deleteOptions({ preconditions: { uid: '00000000-0000-0000-0000-00000000dead' } }),
        ),
        remove(coreApiPath('configmaps/a'), deleteOptions({ preconditions: { resourceVersion: '1' } })),
        remove(coreApiPath('configmaps/a'), deleteOptions({ preconditions: { uid: '{uid:a}', resourceVersion: '1' } })),
        remove(
          coreApiPath('configmaps/a'),
          deleteOptions({ preconditions: { uid: '{uid:a}', resourceVersion: '{rv:a}' } }),
        ),
        remove(coreApiPath('configmaps/a'), deleteOptions({ preconditions: { uid: '{uid:a}' } })),
        post(testGroupPath('widgets'), widgetObject('a'), { as: 'w' }),
        remove(
          testGroupPath('widgets/a'),
          deleteOptions({ preconditions: { uid: '00000000-0000-0000-0000-00000000dead' } }),
        ),
        remove(testGroupPath('widgets/a'), deleteOptions({ preconditions: { uid: '{uid:w}' } })),
      ],
    },
    {
      name: 'delete options',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('a')),
        remove(coreApiPath('configmaps/a'), deleteOptions({ propagationPolicy: 'Sideways' })),
        remove(coreApiPath('configmaps/a'), deleteOptions({ propagationPolicy: 'Orphan', orphanDependents: true })),
        remove(coreApiPath('configmaps/a'), deleteOptions({ gracePeriodSeconds: -5, dryRun: ['Some'] })),
        remove(coreApiPath('configmaps/a'), '{'),
        remove(coreApiPath('configmaps/a'), configMapObject('a')),
        remove(coreApiPath('configmaps/a'), deleteOptions({ dryRun: ['All'] })),
        remove(coreApiPath('configmaps/a?propagationPolicy=Background&gracePeriodSeconds=0')),
        remove(testGroupPath('widgets/none'), deleteOptions({})),
      ],
    },
    {
      name: 'a finalizer blocks deletion',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('a', { metadata: { finalizers: ['example.com/f'] } }), {
          as: 'a',
        }),
        remove(coreApiPath('configmaps/a')),
        remove(coreApiPath('configmaps/a')),
        get(coreApiPath('configmaps/a')),
        post(coreApiPath('configmaps'), configMapObject('a')),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { data: { still: 'writable' } }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), {
          metadata: { finalizers: ['example.com/f', 'example.com/g'] },
        }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { metadata: { deletionTimestamp: null } }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { metadata: { finalizers: [] } }),
        get(coreApiPath('configmaps/a')),
      ],
    },
    {
      name: 'a custom resource with a finalizer',
      steps: [
        post(testGroupPath('widgets'), widgetObject('a', { metadata: { finalizers: ['example.com/f'] } })),
        remove(testGroupPath('widgets/a'), deleteOptions({ propagationPolicy: 'Background' })),
        patch(MERGE_PATCH, testGroupPath('widgets/a'), { spec: { size: 5 } }),
        patch(MERGE_PATCH, testGroupPath('widgets/a/status'), { status: { ready: 1 } }),
        patch(MERGE_PATCH, testGroupPath('widgets/a'), { metadata: { finalizers: ['example.com/g'] } }),
        patch(MERGE_PATCH, testGroupPath('widgets/a'), { metadata: { finalizers: null } }),
        patch(MERGE_PATCH, testGroupPath('widgets/a'), { metadata: { finalizers: null } }),
      ],
    },
    {
      name: 'an update cannot set or clear deletionTimestamp',
      steps: [
        post(
          coreApiPath('configmaps'),
          configMapObject('a', {
            metadata: { deletionTimestamp: '2020-01-01T00:00:00Z', finalizers: ['example.com/f'] },
          }),
          { as: 'a' },
        ),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { metadata: { deletionTimestamp: '2020-01-01T00:00:00Z' } }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), {
          metadata: { generation: 7, creationTimestamp: '2020-01-01T00:00:00Z', selfLink: 'x' },
        }),
        remove(coreApiPath('configmaps/a'), deleteOptions({ preconditions: { uid: '{uid:a}' } })),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { metadata: { finalizers: null } }),
      ],
    },
    {
      name: 'generated names',
      steps: [
        post(
          coreApiPath('configmaps'),
          { apiVersion: 'v1', kind: 'ConfigMap', metadata: { generateName: 'made-' } },
          { as: 'm' },
        ),
        get(coreApiPath('configmaps/{name:m}')),
        post(coreApiPath('configmaps'), {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: { generateName: 'made-', name: 'named' },
        }),
        post(
          testGroupPath('widgets'),
          { apiVersion: 'contract.example.com/v1', kind: 'Widget', metadata: { generateName: 'made-' } },
          { as: 'w' },
        ),
        remove(coreApiPath('configmaps/{name:m}')),
        remove(testGroupPath('widgets/{name:w}')),
      ],
    },
    {
      name: 'a collection is deleted',
      steps: [
        post(leasesPath(), leaseObject('a', { metadata: { labels: { x: '1' } } })),
        post(leasesPath(), leaseObject('b', { metadata: { labels: { x: '1' }, finalizers: ['example.com/f'] } })),
        post(leasesPath(), leaseObject('c', { metadata: { labels: { x: '2' } } })),
        remove(leasesPath('?labelSelector=x=1&dryRun=All')),
        remove(leasesPath('?labelSelector=x=1')),
        get(leasesPath('?labelSelector=x=1')),
        remove(leasesPath('?fieldSelector=metadata.name=c'), deleteOptions({ propagationPolicy: 'Background' })),
        patch(MERGE_PATCH, leasesPath('/b'), { metadata: { finalizers: null } }),
        remove(leasesPath()),
        post(testGroupPath('widgets'), widgetObject('a', { metadata: { labels: { x: '1' } } })),
        remove(testGroupPath('widgets?labelSelector=x')),
      ],
    },
    {
      name: 'background deletion removes dependents after the owner',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('one'), { as: 'one' }),
        post(coreApiPath('secrets'), secretObject('child', { metadata: ownedBy('one') })),
        post(
          coreApiPath('secrets'),
          secretObject('held', { metadata: { ...ownedBy('one'), finalizers: ['example.com/f'] } }),
        ),
        remove(coreApiPath('configmaps/one'), deleteOptions({ propagationPolicy: 'Background' })),
        get(coreApiPath('configmaps/one')),
        waitUntilDeleted(coreApiPath('secrets/child')),
        get(coreApiPath('secrets/held'), { until: { at: ['metadata', 'deletionGracePeriodSeconds'], is: 0 } }),
        patch(MERGE_PATCH, coreApiPath('secrets/held'), { metadata: { finalizers: null } }),
        waitUntilDeleted(coreApiPath('secrets/held')),
      ],
    },
    {
      name: 'foreground deletion waits for blocking dependents',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('one'), { as: 'one' }),
        post(
          coreApiPath('secrets'),
          secretObject('blocks', {
            metadata: {
              ...ownedBy('one', { blockOwnerDeletion: true, controller: true }),
              finalizers: ['example.com/f'],
            },
          }),
        ),
        post(coreApiPath('secrets'), secretObject('free', { metadata: ownedBy('one') })),
        remove(coreApiPath('configmaps/one'), deleteOptions({ propagationPolicy: 'Foreground' })),
        get(coreApiPath('secrets/blocks'), { until: { at: ['metadata', 'deletionGracePeriodSeconds'], is: 0 } }),
        get(coreApiPath('configmaps/one')),
        patch(MERGE_PATCH, coreApiPath('secrets/blocks'), { metadata: { finalizers: null } }),
        waitUntilDeleted(coreApiPath('secrets/blocks')),
        waitUntilDeleted(coreApiPath('configmaps/one')),
        waitUntilDeleted(coreApiPath('secrets/free')),
      ],
    },
    {
      name: 'orphan deletion keeps dependents',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('one'), { as: 'one' }),
        post(coreApiPath('secrets'), secretObject('child', { metadata: ownedBy('one') })),
        // Reads the dependent Secret before deleting its owner, because the garbage collector must observe the
        // dependent first.
        get(coreApiPath('secrets/child'), { until: { status: 200 } }),
        remove(coreApiPath('configmaps/one'), deleteOptions({ propagationPolicy: 'Orphan' })),
        waitUntilDeleted(coreApiPath('configmaps/one')),
        get(coreApiPath('secrets/child'), { until: { at: ['metadata', 'ownerReferences'], is: undefined } }),
      ],
    },
    {
      name: 'an object with a nonexistent owner is garbage collected',
      steps: [
        post(
          coreApiPath('secrets'),
          secretObject('child', {
            metadata: {
              ownerReferences: [
                { apiVersion: 'v1', kind: 'ConfigMap', name: 'none', uid: '00000000-0000-0000-0000-00000000dead' },
              ],
            },
          }),
        ),
        waitUntilDeleted(coreApiPath('secrets/child')),
        post(coreApiPath('configmaps'), configMapObject('one'), { as: 'one' }),
        post(coreApiPath('configmaps'), configMapObject('two'), { as: 'two' }),
        post(
          coreApiPath('secrets'),
          secretObject('shared', {
            metadata: {
              ownerReferences: [
                { apiVersion: 'v1', kind: 'ConfigMap', name: 'one', uid: '{uid:one}' },
                { apiVersion: 'v1', kind: 'ConfigMap', name: 'two', uid: '{uid:two}' },
              ],
            },
          }),
        ),
        remove(coreApiPath('configmaps/one')),
        get(coreApiPath('secrets/shared'), { until: { at: ['metadata', 'ownerReferences', 1], is: undefined } }),
        remove(coreApiPath('configmaps/two')),
        waitUntilDeleted(coreApiPath('secrets/shared')),
      ],
    },
    {
      name: 'two controller references are rejected',
      steps: [
        post(
          coreApiPath('secrets'),
          secretObject('x', {
            metadata: {
              ownerReferences: [
                { apiVersion: 'v1', kind: 'ConfigMap', name: 'a', uid: 'u1', controller: true },
                { apiVersion: 'v1', kind: 'ConfigMap', name: 'b', uid: 'u2', controller: true },
              ],
            },
          }),
        ),
        post(
          coreApiPath('secrets'),
          secretObject('x', { metadata: { ownerReferences: [{ apiVersion: '', kind: '', name: '', uid: '' }] } }),
        ),
      ],
    },
    {
      name: 'deleting a namespace deletes its objects',
      steps: [
        get(NAMESPACE_PATH),
        post(coreApiPath('configmaps'), configMapObject('a')),
        post(coreApiPath('services'), serviceObject('s', { spec: { clusterIP: 'None', ports: [{ port: 1 }] } })),
        post(testGroupPath('widgets'), widgetObject('held', { metadata: { finalizers: ['example.com/f'] } })),
        remove(NAMESPACE_PATH),
        get(NAMESPACE_PATH, {
          until: { at: ['status', 'phase'], is: 'Terminating' },
          projection: { name: 'the phase', select: (body: { status: { phase: string } }) => body.status.phase },
        }),
        post(coreApiPath('configmaps'), configMapObject('late')),
        post(testGroupPath('widgets'), widgetObject('late')),
        put(coreApiPath('configmaps/late'), configMapObject('late')),
        waitUntilDeleted(coreApiPath('configmaps/a')),
        get(testGroupPath('widgets/held'), { until: { at: ['metadata', 'deletionGracePeriodSeconds'], is: 0 } }),
        patch(MERGE_PATCH, testGroupPath('widgets/held'), { metadata: { finalizers: null } }),
        waitUntilDeleted(NAMESPACE_PATH),
        post(coreApiPath('configmaps'), configMapObject('later')),
      ],
    },
  ],
};
