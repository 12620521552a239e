import { get, MERGE_PATCH, patch, post, remove, type ScenarioStep, type ConformanceSuite } from '../step.ts';
import {
  configMapObject,
  coreApiPath,
  testGroupPath,
  leaseObject,
  leasesPath,
  secretObject,
  widgetObject,
} from './fixtures.ts';

const createThreeLeases: ScenarioStep[] = ['a', 'b', 'c'].map((name, index) =>
  post(leasesPath(), leaseObject(name, { metadata: { labels: { app: 'x', n: String(index) } } }), { as: name }),
);

/** Covers list requests: pagination, selectors and resource versions. */
export const listRequestsSuite: ConformanceSuite = {
  name: 'lists',
  scenarios: [
    {
      name: 'an empty list, and a full one',
      steps: [
        get(leasesPath()),
        ...createThreeLeases,
        get(leasesPath()),
        get(testGroupPath('widgets')),
        post(testGroupPath('widgets'), widgetObject('a')),
        get(testGroupPath('widgets')),
      ],
    },
    {
      name: 'pages',
      steps: [
        ...createThreeLeases,
        get(leasesPath('?limit=2'), { as: 'p' }),
        get(leasesPath('?limit=2&continue={continue:p}')),
        get(leasesPath('?limit=1&labelSelector=app=x'), { as: 'q' }),
        get(leasesPath('?limit=1&labelSelector=app=x&continue={continue:q}'), { as: 'r' }),
        remove(leasesPath('/c')),
        get(leasesPath('?limit=1&labelSelector=app=x&continue={continue:r}')),
        get(leasesPath('?limit=3')),
        get(leasesPath('?limit=0')),
        get(leasesPath('?limit=-1')),
        get(leasesPath('?limit=many')),
        // The token is "abc" in base64. The quoting of a byte outside ASCII depends on the Go version of the server.
        get(leasesPath('?limit=2&continue=YWJj')),
        get(leasesPath('?limit=2&continue={continue:p}&resourceVersion={rv:a}')),
        post(testGroupPath('widgets'), widgetObject('a')),
        post(testGroupPath('widgets'), widgetObject('b')),
        get(testGroupPath('widgets?limit=1'), { as: 'w' }),
        get(testGroupPath('widgets?limit=1&continue={continue:w}')),
      ],
    },
    {
      name: 'label selectors',
      steps: [
        ...createThreeLeases,
        get(leasesPath('?labelSelector=n=1')),
        get(leasesPath('?labelSelector=n==1')),
        get(leasesPath('?labelSelector=n!=1,app=x')),
        get(leasesPath('?labelSelector=n in (0,2)')),
        get(leasesPath('?labelSelector=n notin (0,2)')),
        get(leasesPath('?labelSelector=app,n')),
        get(leasesPath('?labelSelector=!app')),
        get(leasesPath('?labelSelector=n>0')),
        get(leasesPath('?labelSelector=app=')),
        get(leasesPath('?labelSelector=a b')),
        get(leasesPath('?labelSelector=app in x')),
        get(leasesPath('?labelSelector=bad key=1')),
      ],
    },
    {
      name: 'field selectors',
      steps: [
        ...createThreeLeases,
        get(leasesPath('?fieldSelector=metadata.name=b')),
        get(leasesPath('?fieldSelector=metadata.name!=b')),
        get(leasesPath('?fieldSelector=metadata.name=b,metadata.namespace={ns}')),
        get(leasesPath('?fieldSelector=metadata.namespace=elsewhere')),
        get(leasesPath('?fieldSelector=metadata.labels.app=x')),
        get(leasesPath('?fieldSelector=metadata.name')),
        get(coreApiPath('secrets?fieldSelector=type=example.com/x')),
        post(coreApiPath('secrets'), secretObject('s', { type: 'example.com/x' })),
        get(coreApiPath('secrets?fieldSelector=type=example.com/x')),
        get(testGroupPath('widgets?fieldSelector=metadata.name=none')),
        get(testGroupPath('widgets?fieldSelector=spec.color=red')),
        get(coreApiPath('pods?fieldSelector=spec.nodeName=none,status.phase=Running')),
      ],
    },
    {
      name: 'versions',
      steps: [
        ...createThreeLeases,
        get(leasesPath('?resourceVersion=0&labelSelector=app=x'), { until: { items: 3 } }),
        get(leasesPath('?resourceVersion={rv:c}&resourceVersionMatch=NotOlderThan&labelSelector=app=x')),
        get(leasesPath('?resourceVersion={rv:c}&labelSelector=app=x')),
        get(leasesPath('?resourceVersion={rv:b}&resourceVersionMatch=Exact')),
        remove(leasesPath('/a')),
        get(leasesPath('?resourceVersion={rv:c}&resourceVersionMatch=Exact')),
        get(leasesPath('?resourceVersionMatch=Exact')),
        get(leasesPath('?resourceVersion=0&resourceVersionMatch=Exact')),
        get(leasesPath('?resourceVersion=1&resourceVersionMatch=Sometimes')),
        get(leasesPath('?resourceVersion=word')),
        get(leasesPath('?resourceVersion={rv:b}&limit=1&resourceVersionMatch=Exact'), { as: 'p' }),
        get(leasesPath('?limit=1&continue={continue:p}')),
        get(leasesPath('/b?resourceVersion=0')),
        get(leasesPath('/b?resourceVersion={rv:b}')),
        get(leasesPath('/b?resourceVersion=word')),
      ],
    },
    {
      name: 'lists of every namespace',
      steps: [
        ...createThreeLeases,
        get('/apis/coordination.k8s.io/v1/leases?labelSelector=app=x&fieldSelector=metadata.namespace={ns}'),
        get('/apis/contract.example.com/v1/widgets?labelSelector=suite={ns}'),
        get('/api/v1/namespaces?fieldSelector=metadata.name={ns}'),
        get('/api/v1/namespaces?labelSelector=kubernetes.io/metadata.name={ns}'),
        post('/apis/coordination.k8s.io/v1/leases', leaseObject('z')),
        get('/api/v1/namespaces/none-such-namespace/secrets'),
      ],
    },
    {
      name: 'metadata-only lists and Table lists',
      steps: [
        post(
          coreApiPath('configmaps'),
          configMapObject('a', { data: { k: '1', m: '2' }, metadata: { labels: { app: 'x' } } }),
        ),
        patch(MERGE_PATCH, coreApiPath('configmaps/a'), { metadata: { annotations: { n: '1' } } }),
        get(coreApiPath('configmaps?labelSelector=app'), {
          headers: { Accept: 'application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io' },
        }),
        get(coreApiPath('configmaps/a'), {
          headers: { Accept: 'application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io' },
        }),
        get(coreApiPath('configmaps?labelSelector=app'), {
          headers: { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' },
        }),
        get(coreApiPath('configmaps?labelSelector=app&includeObject=None'), {
          headers: { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' },
        }),
        get(coreApiPath('configmaps?labelSelector=app&includeObject=Object'), {
          headers: { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' },
        }),
        get(coreApiPath('configmaps/a'), { headers: { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' } }),
        get(coreApiPath('configmaps/none'), { headers: { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' } }),
        get(coreApiPath('configmaps/a'), { headers: { Accept: 'application/json;as=Bogus;v=v1;g=meta.k8s.io' } }),
        get(coreApiPath('configmaps/a'), {
          headers: { Accept: 'application/json;as=Bogus;v=v1;g=meta.k8s.io,application/json' },
        }),
        get(coreApiPath('configmaps/a'), { headers: { Accept: '*/*' } }),
        get(coreApiPath('configmaps/a?pretty=true')),
        get(coreApiPath('configmaps/a'), {
          headers: { Accept: 'application/yaml' },
          unsupportedReason: 'the sandbox responds only in JSON, because no client in this project requests YAML',
        }),
      ],
    },
  ],
};
