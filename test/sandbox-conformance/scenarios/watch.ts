import {
  collectWatchEvents,
  get,
  MERGE_PATCH,
  patch,
  post,
  put,
  remove,
  openWatch,
  type ConformanceSuite,
} from '../step.ts';
import {
  configMapObject,
  coreApiPath,
  testGroupPath,
  leaseObject,
  leasesPath,
  secretObject,
  widgetObject,
} from './fixtures.ts';

/** Covers watches: initial events, event delivery and termination. */
export const watchRequestsSuite: ConformanceSuite = {
  name: 'watch',
  scenarios: [
    {
      name: 'all events of an object arrive in order',
      steps: [
        get(coreApiPath('secrets'), { as: 'list' }),
        openWatch('w', coreApiPath('secrets?watch=1&resourceVersion={rv:list}')),
        post(coreApiPath('secrets'), secretObject('a', { data: { k: 'dg==' } })),
        patch(MERGE_PATCH, coreApiPath('secrets/a'), { data: { k: 'dw==' } }),
        patch(MERGE_PATCH, coreApiPath('secrets/a'), { data: { k: 'dw==' } }),
        patch(MERGE_PATCH, coreApiPath('secrets/a'), { metadata: { finalizers: ['example.com/f'] } }),
        remove(coreApiPath('secrets/a')),
        patch(MERGE_PATCH, coreApiPath('secrets/a'), { metadata: { finalizers: null } }),
        post(coreApiPath('secrets'), secretObject('a')),
        collectWatchEvents('w', 6),
      ],
    },
    {
      name: 'a watch without a version starts with the existing objects',
      steps: [
        post(coreApiPath('secrets'), secretObject('b')),
        post(coreApiPath('secrets'), secretObject('a')),
        openWatch('none', coreApiPath('secrets?watch=1')),
        openWatch('zero', coreApiPath('secrets?watch=true&resourceVersion=0')),
        post(coreApiPath('secrets'), secretObject('c')),
        collectWatchEvents('none', 3),
        collectWatchEvents('zero', 3),
      ],
    },
    {
      name: 'a watch resumes after a version',
      steps: [
        post(coreApiPath('secrets'), secretObject('a'), { as: 'a' }),
        patch(MERGE_PATCH, coreApiPath('secrets/a'), { data: { k: 'dg==' } }, { as: 'b' }),
        remove(coreApiPath('secrets/a')),
        post(coreApiPath('secrets'), secretObject('z')),
        openWatch('a', coreApiPath('secrets?watch=1&resourceVersion={rv:a}')),
        openWatch('b', coreApiPath('secrets?watch=1&resourceVersion={rv:b}')),
        collectWatchEvents('a', 3),
        collectWatchEvents('b', 2),
      ],
    },
    {
      name: 'an expired or invalid version',
      steps: [
        openWatch('old', testGroupPath('things?watch=1&resourceVersion=2&allowWatchBookmarks=true')),
        collectWatchEvents('old', 'all'),
        openWatch('word', coreApiPath('secrets?watch=1&resourceVersion=word')),
        collectWatchEvents('word', 'all'),
        openWatch('match', coreApiPath('secrets?watch=1&resourceVersionMatch=NotOlderThan&resourceVersion=0')),
        collectWatchEvents('match', 'all'),
        openWatch('initial', coreApiPath('secrets?watch=1&sendInitialEvents=true')),
        collectWatchEvents('initial', 'all'),
        openWatch(
          'exact',
          coreApiPath('secrets?watch=1&sendInitialEvents=true&resourceVersionMatch=Exact&resourceVersion=1'),
        ),
        collectWatchEvents('exact', 'all'),
        openWatch('continue', coreApiPath('secrets?watch=1&continue=abc')),
        collectWatchEvents('continue', 'all'),
        openWatch('custom', testGroupPath('widgets?watch=1&resourceVersion=1')),
        collectWatchEvents('custom', 'all'),
      ],
    },
    {
      name: 'objects enter and leave a label selector',
      steps: [
        get(coreApiPath('secrets'), { as: 'list' }),
        openWatch('w', coreApiPath('secrets?watch=1&labelSelector=app=x&resourceVersion={rv:list}')),
        post(coreApiPath('secrets'), secretObject('a', { metadata: { labels: { app: 'x' } } })),
        post(coreApiPath('secrets'), secretObject('b', { metadata: { labels: { app: 'y' } } })),
        patch(MERGE_PATCH, coreApiPath('secrets/b'), { metadata: { labels: { app: 'x' } } }),
        patch(MERGE_PATCH, coreApiPath('secrets/b'), { data: { k: 'dg==' } }),
        patch(MERGE_PATCH, coreApiPath('secrets/a'), { metadata: { labels: { app: 'y' } } }),
        patch(MERGE_PATCH, coreApiPath('secrets/a'), { data: { k: 'dg==' } }),
        patch(MERGE_PATCH, coreApiPath('secrets/a'), { metadata: { labels: { app: 'x', z: '1' } } }),
        remove(coreApiPath('secrets/a')),
        patch(MERGE_PATCH, coreApiPath('secrets/b'), { metadata: { labels: { app: null } } }),
        remove(coreApiPath('secrets/b')),
        post(coreApiPath('secrets'), secretObject('c', { metadata: { labels: { app: 'x' } } })),
        collectWatchEvents('w', 8),
      ],
    },
    {
      name: 'label removal and deletion in one update',
      steps: [
        post(
          testGroupPath('widgets'),
          widgetObject('a', { metadata: { labels: { app: 'x' }, finalizers: ['example.com/f'] } }),
          {
            as: 'a',
          },
        ),
        openWatch('w', testGroupPath('widgets?watch=1&labelSelector=app&resourceVersion={rv:a}')),
        remove(testGroupPath('widgets/a')),
        patch(MERGE_PATCH, testGroupPath('widgets/a'), { metadata: { labels: null } }),
        patch(MERGE_PATCH, testGroupPath('widgets/a'), { metadata: { finalizers: null } }),
        post(testGroupPath('widgets'), widgetObject('b', { metadata: { labels: { app: 'y' } } })),
        collectWatchEvents('w', 3),
      ],
    },
    {
      name: 'one object by its name',
      steps: [
        get(leasesPath(), { as: 'list' }),
        openWatch('w', leasesPath('?watch=1&fieldSelector=metadata.name=b&resourceVersion={rv:list}')),
        openWatch(
          'path',
          leasesPath('?watch=1&fieldSelector=metadata.name=b,metadata.namespace={ns}&resourceVersion={rv:list}'),
        ),
        post(leasesPath(), leaseObject('a')),
        post(leasesPath(), leaseObject('b')),
        // The server rejects this update, because it has no resourceVersion. It causes no event.
        put(leasesPath('/b'), leaseObject('b', { spec: { holderIdentity: 'me' } })),
        remove(leasesPath('/b')),
        collectWatchEvents('w', 2),
        collectWatchEvents('path', 2),
        openWatch('bad', leasesPath('?watch=1&fieldSelector=spec.holderIdentity=me')),
        collectWatchEvents('bad', 'all'),
      ],
    },
    {
      name: 'the server ends a watch after timeoutSeconds',
      steps: [
        get(coreApiPath('secrets'), { as: 'list' }),
        openWatch('w', coreApiPath('secrets?watch=1&timeoutSeconds=1&resourceVersion={rv:list}')),
        post(coreApiPath('secrets'), secretObject('a')),
        collectWatchEvents('w', 'all'),
      ],
    },
    {
      name: 'a bookmark comes before a watch with bookmarks ends',
      steps: [
        post(coreApiPath('secrets'), secretObject('a'), { as: 'a' }),
        openWatch('w', coreApiPath('secrets?watch=1&allowWatchBookmarks=true&timeoutSeconds=4&resourceVersion={rv:a}')),
        post(coreApiPath('secrets'), secretObject('b')),
        openWatch('custom', testGroupPath('widgets?watch=1&allowWatchBookmarks=true&timeoutSeconds=4')),
        collectWatchEvents('w', 2),
        collectWatchEvents('custom', 1),
      ],
    },
    {
      name: 'a streamed list ends with a marked bookmark',
      steps: [
        post(coreApiPath('secrets'), secretObject('b')),
        post(coreApiPath('secrets'), secretObject('a')),
        openWatch(
          'w',
          coreApiPath(
            'secrets?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true',
          ),
        ),
        collectWatchEvents('w', 3),
        openWatch(
          'none',
          leasesPath(
            '?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true&fieldSelector=metadata.name=none',
          ),
        ),
        collectWatchEvents('none', 1),
        openWatch(
          'no',
          coreApiPath(
            'secrets?watch=1&sendInitialEvents=false&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true',
          ),
        ),
        post(coreApiPath('secrets'), secretObject('c')),
        collectWatchEvents('no', 1),
        openWatch(
          'cr',
          testGroupPath(
            'widgets?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true&labelSelector=app=x',
          ),
        ),
        collectWatchEvents('cr', 1),
      ],
    },
    {
      name: 'custom resources and their status',
      steps: [
        post(testGroupPath('widgets'), widgetObject('a'), { as: 'a' }),
        openWatch('w', testGroupPath('widgets?watch=1&resourceVersion={rv:a}')),
        patch(MERGE_PATCH, testGroupPath('widgets/a/status'), { status: { ready: 1 } }),
        patch(MERGE_PATCH, testGroupPath('widgets/a'), { spec: { size: 5 } }),
        patch(MERGE_PATCH, testGroupPath('widgets/a'), { spec: { size: 5 } }),
        remove(testGroupPath('widgets/a')),
        collectWatchEvents('w', 3),
      ],
    },
    {
      name: 'a namespaced watch excludes other namespaces',
      steps: [
        post('/api/v1/namespaces', { apiVersion: 'v1', kind: 'Namespace', metadata: { name: '{ns}-beside' } }),
        get(leasesPath(), { as: 'list' }),
        openWatch('w', leasesPath('?watch=1&resourceVersion={rv:list}')),
        openWatch(
          'all',
          '/apis/coordination.k8s.io/v1/leases?watch=1&labelSelector=suite={ns}&resourceVersion={rv:list}',
        ),
        post(
          '/apis/coordination.k8s.io/v1/namespaces/{ns}-beside/leases',
          leaseObject('there', { metadata: { labels: { suite: '{ns}' } } }),
        ),
        post(leasesPath(), leaseObject('here', { metadata: { labels: { suite: '{ns}' } } })),
        collectWatchEvents('w', 1),
        collectWatchEvents('all', 2),
        remove('/api/v1/namespaces/{ns}-beside', undefined, {
          projection: { name: 'nothing', select: () => undefined },
        }),
      ],
    },
    {
      name: 'Table watches and metadata-only watches',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('a', { data: { k: '1' }, metadata: { labels: { s: '1' } } }), {
          as: 'a',
        }),
        openWatch('table', coreApiPath('configmaps?watch=1&labelSelector=s&resourceVersion={rv:a}'), {
          Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io',
        }),
        openWatch('meta', coreApiPath('configmaps?watch=1&labelSelector=s&resourceVersion={rv:a}'), {
          Accept: 'application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io',
        }),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { data: { m: '1' } }),
        remove(coreApiPath('configmaps/a')),
        collectWatchEvents('table', 2),
        collectWatchEvents('meta', 2),
      ],
    },
  ],
};
