import {
  type RequestStep,
  get,
  MERGE_PATCH,
  patch,
  post,
  type ConformanceSuite,
  type ResponseProjection,
} from '../step.ts';
import { appsApiPath, configMapObject, coreApiPath, deploymentObject, buildKubeObject } from './fixtures.ts';

const pdbPath = (rest = ''): string => `/apis/policy/v1/namespaces/{ns}/poddisruptionbudgets${rest}`;
/** Builds a PodDisruptionBudget that selects Pods by the `app` label, unless `spec` sets another selector. */
const pdb = (name: string, spec: object, app = 'x'): object =>
  buildKubeObject('policy/v1', 'PodDisruptionBudget', name, { spec: { selector: { matchLabels: { app } }, ...spec } });
const pod = (name: string, annotations: object = {}, spec: object = {}, metadata: object = {}): object =>
  buildKubeObject('v1', 'Pod', name, {
    metadata: { labels: { app: 'x' }, annotations, ...metadata },
    spec: { containers: [{ name: 'main', image: 'i:1' }], ...spec },
  });
const evict = (name: string, deleteOptions?: object, query = ''): RequestStep =>
  post(coreApiPath(`pods/${name}/eviction${query}`), buildKubeObject('policy/v1', 'Eviction', name, { deleteOptions }));

const syncFailed = { at: ['status', 'conditions', 0, 'reason'], is: 'SyncFailed' };
/** No node matches this selector, so the Pod stays Pending. */
const unschedulable = { nodeSelector: { nothing: 'has-this' } };

const ignoreBody: ResponseProjection = { name: 'the status code only', select: () => undefined };
const statusOnly: ResponseProjection = {
  name: 'the status',
  select: (object: { status: object }) => object.status,
};
const disruptionTarget: ResponseProjection = {
  name: 'the deletion timestamp and DisruptionTarget message',
  select: ({ metadata, status }: EvictedPod) => [
    metadata.deletionTimestamp,
    status.conditions.find(({ type }) => type === 'DisruptionTarget')?.message,
  ],
};
/** Waits until the PodDisruptionBudget reports `count` healthy Pods, and compares its status. */
const waitForHealthyPods = (name: string, count: number): RequestStep =>
  get(pdbPath(`/${name}`), { until: { at: ['status', 'currentHealthy'], is: count }, projection: statusOnly });

/** Covers Pod eviction and PodDisruptionBudgets. */
export const evictionSuite: ConformanceSuite = {
  name: 'evictions',
  scenarios: [
    {
      name: 'discovery lists the eviction subresource',
      steps: [
        get('/api/v1', {
          projection: {
            name: 'pods/eviction',
            select: ({ resources }: { resources: { name: string }[] }) =>
              resources.find(({ name }) => name === 'pods/eviction'),
          },
        }),
        get('/api', {
          headers: { Accept: 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList' },
          projection: {
            name: 'pods/eviction',
            select: ({ items }: { items: DiscoveryGroup[] }) =>
              items[0]?.versions[0]?.resources
                .find(({ resource }) => resource === 'pods')
                ?.subresources.find(({ subresource }) => subresource === 'eviction'),
          },
        }),
      ],
    },
    {
      name: 'a PodDisruptionBudget allows exactly one eviction',
      steps: [
        post(pdbPath(), pdb('x', { minAvailable: 1 })),
        post(coreApiPath('pods'), pod('a'), { projection: ignoreBody }),
        post(coreApiPath('pods'), pod('b'), { projection: ignoreBody }),
        waitForHealthyPods('x', 2),
        get(pdbPath('?includeObject=None'), { headers: { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' } }),
        evict('a', undefined, '?dryRun=All'),
        evict('a', { dryRun: ['All'] }),
        evict('a', {}),
        get(coreApiPath('pods/a'), { until: { status: 404 } }),
        get(pdbPath('/x'), { until: { at: ['status', 'expectedPods'], is: 1 }, projection: statusOnly }),
        evict('b'),
        evict('b', undefined, '?dryRun=All'),
        post(pdbPath(), pdb('y', { maxUnavailable: 1 })),
        evict('b'),
      ],
    },
    {
      name: 'percentages refer to the desired replica count',
      steps: [
        post(appsApiPath('deployments'), deploymentObject('x', [{ name: 'main', image: 'i:1' }], { replicas: 3 }), {
          projection: ignoreBody,
        }),
        get(appsApiPath('deployments/x'), {
          until: { at: ['status', 'availableReplicas'], is: 3 },
          projection: ignoreBody,
        }),
        post(pdbPath(), pdb('most', { maxUnavailable: '50%' }), { projection: ignoreBody }),
        post(pdbPath(), pdb('least', { minAvailable: '50%' }), { projection: ignoreBody }),
        post(pdbPath(), pdb('all', { maxUnavailable: 5 }), { projection: ignoreBody }),
        post(pdbPath(), pdb('none', {}), { projection: ignoreBody }),
        ...['most', 'least', 'all', 'none'].map((name) => waitForHealthyPods(name, 3)),
      ],
    },
    {
      name: 'Pods whose controller has no replica count',
      steps: [
        post(coreApiPath('configmaps'), configMapObject('owner'), { as: 'owner', projection: ignoreBody }),
        post(coreApiPath('pods'), pod('a', {}, {}, { ownerReferences: [controllerReference('owner')] }), {
          projection: ignoreBody,
        }),
        get(coreApiPath('pods/a'), { until: { at: ['status', 'phase'], is: 'Running' }, projection: ignoreBody }),
        post(pdbPath(), pdb('x', { maxUnavailable: 1 }), { projection: ignoreBody }),
        get(pdbPath('/x'), { until: syncFailed, projection: statusOnly }),
        evict('a'),
        post(pdbPath(), pdb('y', { maxUnavailable: 1 }, 'y'), { projection: ignoreBody }),
        get(pdbPath('/y'), { until: { at: ['status', 'observedGeneration'], is: 1 }, projection: ignoreBody }),
        post(
          coreApiPath('pods'),
          pod('b', {}, {}, { labels: { app: 'y' }, ownerReferences: [controllerReference('owner')] }),
          {
            projection: ignoreBody,
          },
        ),
        get(coreApiPath('pods/b'), { until: { at: ['status', 'phase'], is: 'Running' }, projection: ignoreBody }),
        get(pdbPath('/y'), { until: syncFailed, projection: statusOnly }),
        evict('b'),
        post(coreApiPath('pods'), pod('c', {}, {}, { labels: { app: 'z' } }), { projection: ignoreBody }),
        get(coreApiPath('pods/c'), { until: { at: ['status', 'phase'], is: 'Running' }, projection: ignoreBody }),
        post(pdbPath(), pdb('z', { maxUnavailable: 1 }, 'z'), { projection: ignoreBody }),
        waitForHealthyPods('z', 1),
        evict('c'),
      ],
    },
    {
      name: 'Pods that are not ready',
      steps: [
        post(coreApiPath('pods'), pod('good'), { projection: ignoreBody }),
        post(coreApiPath('pods'), pod('bad', { 'sim/never-ready': 'true' }), { projection: ignoreBody }),
        post(coreApiPath('pods'), pod('worse', { 'sim/never-ready': 'true' }), { projection: ignoreBody }),
        ...['bad', 'worse'].map((name) =>
          get(coreApiPath(`pods/${name}`), {
            until: { at: ['status', 'phase'], is: 'Running' },
            projection: ignoreBody,
          }),
        ),
        post(pdbPath(), pdb('x', { minAvailable: 1 }), { projection: ignoreBody }),
        waitForHealthyPods('x', 1),
        evict('good'),
        evict('bad'),
        patch(MERGE_PATCH, pdbPath('/x'), { spec: { minAvailable: 2 } }, { projection: ignoreBody }),
        get(pdbPath('/x'), { until: { at: ['status', 'observedGeneration'], is: 2 }, projection: ignoreBody }),
        evict('worse'),
        patch(
          MERGE_PATCH,
          pdbPath('/x'),
          { spec: { unhealthyPodEvictionPolicy: 'AlwaysAllow' } },
          { projection: ignoreBody },
        ),
        evict('worse'),
      ],
    },
    {
      name: 'pending, completed and terminating Pods',
      steps: [
        post(pdbPath(), pdb('all', { minAvailable: 9, selector: {} }), { projection: ignoreBody }),
        post(pdbPath(), pdb('none', { minAvailable: 9, selector: null }), { projection: ignoreBody }),
        post(coreApiPath('pods'), pod('a', {}, unschedulable, { finalizers: ['example.com/f'] }), {
          projection: ignoreBody,
        }),
        post(coreApiPath('pods'), pod('b', {}, unschedulable), { projection: ignoreBody }),
        get(pdbPath('/all'), { until: { at: ['status', 'expectedPods'], is: 2 }, projection: statusOnly }),
        get(pdbPath('/none'), { until: { at: ['status', 'observedGeneration'], is: 1 }, projection: statusOnly }),
        evict('a'),
        get(coreApiPath('pods/a'), { projection: disruptionTarget }),
        evict('a'),
        patch(MERGE_PATCH, coreApiPath('pods/a'), { metadata: { finalizers: null } }, { projection: ignoreBody }),
        patch(
          MERGE_PATCH,
          coreApiPath('pods/b/status'),
          { status: { phase: 'Succeeded' } },
          { projection: ignoreBody },
        ),
        evict('b'),
        get(coreApiPath('pods/b'), { until: { status: 404 } }),
      ],
    },
    {
      name: 'invalid eviction requests',
      steps: [
        post(coreApiPath('pods'), pod('a', {}, unschedulable), { projection: ignoreBody }),
        evict('missing'),
        post(coreApiPath('pods/a/eviction'), buildKubeObject('policy/v1', 'Eviction', 'b')),
        post(
          coreApiPath('pods/a/eviction'),
          buildKubeObject('policy/v1', 'Eviction', 'a', { metadata: { namespace: 'other' } }),
        ),
        post(coreApiPath('pods/a/eviction'), pod('a')),
        evict('a', { preconditions: { uid: '00000000-0000-0000-0000-00000000dead' } }),
        evict('a', { dryRun: ['Some'] }),
        get(coreApiPath('pods/a/eviction')),
      ],
    },
  ],
};

interface EvictedPod {
  readonly metadata: { readonly deletionTimestamp?: string };
  readonly status: { readonly conditions: { readonly type: string; readonly message?: string }[] };
}

interface DiscoveryGroup {
  readonly versions: {
    readonly resources: { readonly resource: string; readonly subresources: { readonly subresource: string }[] }[];
  }[];
}

function controllerReference(name: string): object {
  return { apiVersion: 'v1', kind: 'ConfigMap', name, uid: `{uid:${name}}`, controller: true };
}
