import { get, MERGE_PATCH, patch, post, remove, type ConformanceSuite, type ResponseProjection } from '../step.ts';
import { appsApiPath, coreApiPath, buildKubeObject, serviceObject } from './fixtures.ts';

/**
 * Omits managedFields and resourceVersion from the comparison. Each real controller has its own field manager name, but
 * the simulated controllers do not.
 */
const withoutWriteMetadata: ResponseProjection = {
  name: 'the content',
  select: ({ metadata, ...rest }: { metadata: Record<string, unknown> }) => {
    const { managedFields: _1, resourceVersion: _2, ...stableMetadata } = metadata;
    return { ...rest, metadata: stableMetadata };
  },
};
const endpointSliceContent: ResponseProjection = {
  name: 'the slices',
  select: ({ items }: { items: { metadata: Record<string, unknown> }[] }) =>
    items.map(({ metadata, ...rest }) => {
      const { managedFields: _1, resourceVersion: _2, annotations: _3, generation: _4, ...stableMetadata } = metadata;
      return { ...rest, metadata: stableMetadata };
    }),
};
const podTemplate = { metadata: { labels: { app: 'x' } }, spec: { containers: [{ name: 'main', image: 'i:1' }] } };
const unschedulableTemplate = { ...podTemplate, spec: { ...podTemplate.spec, nodeSelector: { nothing: 'has-this' } } };
const daemonSet = (spec: object): object =>
  buildKubeObject('apps/v1', 'DaemonSet', 'x', {
    spec: { selector: { matchLabels: { app: 'x' } }, template: unschedulableTemplate, ...spec },
  });
const endpointSlicesPath = (name: string): string =>
  `/apis/discovery.k8s.io/v1/namespaces/{ns}/endpointslices?labelSelector=kubernetes.io/service-name=${name}`;

/** Covers the behavior of built-in controllers that does not depend on nodes or Pods. */
export const builtinControllersSuite: ConformanceSuite = {
  name: 'controllers',
  scenarios: [
    {
      name: 'a DaemonSet that matches no node',
      steps: [
        post(appsApiPath('daemonsets?dryRun=All'), daemonSet({})),
        post(appsApiPath('daemonsets'), daemonSet({}), { projection: withoutWriteMetadata }),
        get(appsApiPath('daemonsets/x'), {
          until: { at: ['status', 'observedGeneration'], is: 1 },
          projection: withoutWriteMetadata,
        }),
        patch(
          MERGE_PATCH,
          appsApiPath('daemonsets/x'),
          { spec: { updateStrategy: { type: 'OnDelete' } } },
          { projection: withoutWriteMetadata },
        ),
        get(appsApiPath('daemonsets/x'), {
          until: { at: ['status', 'observedGeneration'], is: 2 },
          projection: withoutWriteMetadata,
        }),
        post(
          appsApiPath('daemonsets?dryRun=All'),
          daemonSet({ template: { ...podTemplate, metadata: { labels: { app: 'y' } } } }),
        ),
        remove(appsApiPath('daemonsets/x')),
      ],
    },
    {
      name: 'EndpointSlices of Services without Pods',
      steps: [
        post(
          coreApiPath('services'),
          serviceObject('a', { spec: { clusterIP: 'None', selector: { app: 'x' }, ports: [{ port: 5 }] } }),
          {
            projection: withoutWriteMetadata,
          },
        ),
        get(endpointSlicesPath('a'), { until: { items: 1 }, projection: endpointSliceContent }),
        post(coreApiPath('services'), serviceObject('b', { spec: { clusterIP: 'None', ports: [{ port: 5 }] } }), {
          projection: withoutWriteMetadata,
        }),
        get(endpointSlicesPath('b'), { projection: endpointSliceContent }),
        remove(coreApiPath('services/a'), undefined, { projection: withoutWriteMetadata }),
        get(endpointSlicesPath('a'), { until: { items: 0 }, projection: endpointSliceContent }),
      ],
    },
  ],
};
