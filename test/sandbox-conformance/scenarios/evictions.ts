import { type Call, get, MERGE, patch, post, type Subject, type View } from '../step.ts';
import { apps, configMap, core, deployment, objectOf } from './paths.ts';

const budgets = (rest = ''): string => `/apis/policy/v1/namespaces/{ns}/poddisruptionbudgets${rest}`;
/** Of the Pods with the label app, unless `spec` has another selector. */
const budget = (name: string, spec: object, app = 'x'): object =>
  objectOf('policy/v1', 'PodDisruptionBudget', name, { spec: { selector: { matchLabels: { app } }, ...spec } });
const pod = (name: string, annotations: object = {}, spec: object = {}, metadata: object = {}): object =>
  objectOf('v1', 'Pod', name, {
    metadata: { labels: { app: 'x' }, annotations, ...metadata },
    spec: { containers: [{ name: 'main', image: 'i:1' }], ...spec },
  });
const evict = (name: string, deleteOptions?: object, query = ''): Call =>
  post(core(`pods/${name}/eviction${query}`), objectOf('policy/v1', 'Eviction', name, { deleteOptions }));

const failed = { at: ['status', 'conditions', 0, 'reason'], is: 'SyncFailed' };
/** It waits for a node for ever. */
const nowhere = { nodeSelector: { nothing: 'has-this' } };

const nothing: View = { name: 'that it is done', of: () => undefined };
const status: View = { name: 'the status', of: (object: { status: object }) => object.status };
const target: View = {
  name: 'why it goes',
  of: ({ metadata, status }: Going) => [
    metadata.deletionTimestamp,
    status.conditions.find(({ type }) => type === 'DisruptionTarget')?.message,
  ],
};
/** What a budget says once so many of its Pods are healthy. */
const healthy = (name: string, count: number): Call =>
  get(budgets(`/${name}`), { until: { at: ['status', 'currentHealthy'], is: count }, view: status });

/** How Pods are evicted, and what budgets have to say about it. */
export const evictions: Subject = {
  name: 'evictions',
  scenarios: [
    {
      name: 'discovery tells of them',
      steps: [
        get('/api/v1', {
          view: {
            name: 'pods/eviction',
            of: ({ resources }: { resources: { name: string }[] }) =>
              resources.find(({ name }) => name === 'pods/eviction'),
          },
        }),
        get('/api', {
          headers: { Accept: 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList' },
          view: {
            name: 'pods/eviction',
            of: ({ items }: { items: Discovered[] }) =>
              items[0]?.versions[0]?.resources
                .find(({ resource }) => resource === 'pods')
                ?.subresources.find(({ subresource }) => subresource === 'eviction'),
          },
        }),
      ],
    },
    {
      name: 'a budget lets one go, and no more',
      steps: [
        post(budgets(), budget('x', { minAvailable: 1 })),
        post(core('pods'), pod('a'), { view: nothing }),
        post(core('pods'), pod('b'), { view: nothing }),
        healthy('x', 2),
        get(budgets('?includeObject=None'), { headers: { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' } }),
        evict('a', undefined, '?dryRun=All'),
        evict('a', { dryRun: ['All'] }),
        evict('a', {}),
        get(core('pods/a'), { until: { status: 404 } }),
        get(budgets('/x'), { until: { at: ['status', 'expectedPods'], is: 1 }, view: status }),
        evict('b'),
        evict('b', undefined, '?dryRun=All'),
        post(budgets(), budget('y', { maxUnavailable: 1 })),
        evict('b'),
      ],
    },
    {
      name: 'shares are of what a workload is to have',
      steps: [
        post(apps('deployments'), deployment('x', [{ name: 'main', image: 'i:1' }], { replicas: 3 }), {
          view: nothing,
        }),
        get(apps('deployments/x'), { until: { at: ['status', 'availableReplicas'], is: 3 }, view: nothing }),
        post(budgets(), budget('most', { maxUnavailable: '50%' }), { view: nothing }),
        post(budgets(), budget('least', { minAvailable: '50%' }), { view: nothing }),
        post(budgets(), budget('all', { maxUnavailable: 5 }), { view: nothing }),
        post(budgets(), budget('none', {}), { view: nothing }),
        ...['most', 'least', 'all', 'none'].map((name) => healthy(name, 3)),
      ],
    },
    {
      name: 'of what has no number nobody knows how many may go',
      steps: [
        post(core('configmaps'), configMap('owner'), { as: 'owner', view: nothing }),
        post(core('pods'), pod('a', {}, {}, { ownerReferences: [controller('owner')] }), { view: nothing }),
        get(core('pods/a'), { until: { at: ['status', 'phase'], is: 'Running' }, view: nothing }),
        post(budgets(), budget('x', { maxUnavailable: 1 }), { view: nothing }),
        get(budgets('/x'), { until: failed, view: status }),
        evict('a'),
        post(budgets(), budget('y', { maxUnavailable: 1 }, 'y'), { view: nothing }),
        get(budgets('/y'), { until: { at: ['status', 'observedGeneration'], is: 1 }, view: nothing }),
        post(core('pods'), pod('b', {}, {}, { labels: { app: 'y' }, ownerReferences: [controller('owner')] }), {
          view: nothing,
        }),
        get(core('pods/b'), { until: { at: ['status', 'phase'], is: 'Running' }, view: nothing }),
        get(budgets('/y'), { until: failed, view: status }),
        evict('b'),
        post(core('pods'), pod('c', {}, {}, { labels: { app: 'z' } }), { view: nothing }),
        get(core('pods/c'), { until: { at: ['status', 'phase'], is: 'Running' }, view: nothing }),
        post(budgets(), budget('z', { maxUnavailable: 1 }, 'z'), { view: nothing }),
        healthy('z', 1),
        evict('c'),
      ],
    },
    {
      name: 'Pods that are not ready',
      steps: [
        post(core('pods'), pod('good'), { view: nothing }),
        post(core('pods'), pod('bad', { 'sim/never-ready': 'true' }), { view: nothing }),
        post(core('pods'), pod('worse', { 'sim/never-ready': 'true' }), { view: nothing }),
        ...['bad', 'worse'].map((name) =>
          get(core(`pods/${name}`), { until: { at: ['status', 'phase'], is: 'Running' }, view: nothing }),
        ),
        post(budgets(), budget('x', { minAvailable: 1 }), { view: nothing }),
        healthy('x', 1),
        evict('good'),
        evict('bad'),
        patch(MERGE, budgets('/x'), { spec: { minAvailable: 2 } }, { view: nothing }),
        get(budgets('/x'), { until: { at: ['status', 'observedGeneration'], is: 2 }, view: nothing }),
        evict('worse'),
        patch(MERGE, budgets('/x'), { spec: { unhealthyPodEvictionPolicy: 'AlwaysAllow' } }, { view: nothing }),
        evict('worse'),
      ],
    },
    {
      name: 'Pods that have not begun, are over, or go already',
      steps: [
        post(budgets(), budget('all', { minAvailable: 9, selector: {} }), { view: nothing }),
        post(budgets(), budget('none', { minAvailable: 9, selector: null }), { view: nothing }),
        post(core('pods'), pod('a', {}, nowhere, { finalizers: ['example.com/f'] }), { view: nothing }),
        post(core('pods'), pod('b', {}, nowhere), { view: nothing }),
        get(budgets('/all'), { until: { at: ['status', 'expectedPods'], is: 2 }, view: status }),
        get(budgets('/none'), { until: { at: ['status', 'observedGeneration'], is: 1 }, view: status }),
        evict('a'),
        get(core('pods/a'), { view: target }),
        evict('a'),
        patch(MERGE, core('pods/a'), { metadata: { finalizers: null } }, { view: nothing }),
        patch(MERGE, core('pods/b/status'), { status: { phase: 'Succeeded' } }, { view: nothing }),
        evict('b'),
        get(core('pods/b'), { until: { status: 404 } }),
      ],
    },
    {
      name: 'what is no eviction',
      steps: [
        post(core('pods'), pod('a', {}, nowhere), { view: nothing }),
        evict('nobody'),
        post(core('pods/a/eviction'), objectOf('policy/v1', 'Eviction', 'b')),
        post(core('pods/a/eviction'), objectOf('policy/v1', 'Eviction', 'a', { metadata: { namespace: 'other' } })),
        post(core('pods/a/eviction'), pod('a')),
        evict('a', { preconditions: { uid: '00000000-0000-0000-0000-00000000dead' } }),
        evict('a', { dryRun: ['Some'] }),
        get(core('pods/a/eviction')),
      ],
    },
  ],
};

interface Going {
  readonly metadata: { readonly deletionTimestamp?: string };
  readonly status: { readonly conditions: { readonly type: string; readonly message?: string }[] };
}

interface Discovered {
  readonly versions: {
    readonly resources: { readonly resource: string; readonly subresources: { readonly subresource: string }[] }[];
  }[];
}

function controller(name: string): object {
  return { apiVersion: 'v1', kind: 'ConfigMap', name, uid: `{uid:${name}}`, controller: true };
}
