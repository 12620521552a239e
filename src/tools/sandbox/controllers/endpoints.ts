import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { isJsonEqual, type JsonObject, recordAt, recordsAt } from '../json.ts';
import { matchesLabelSelector } from '../store/selector.ts';
import { compareByKey, objectStoreKey, type StoreEvent } from '../store/store.ts';
import { SimulatedController, newControllerRef, createObjectController } from './controller.ts';
import { isPodFinished, isPodReady, isTerminating } from './pods.ts';

const SERVICE_NAME_LABEL = 'kubernetes.io/service-name';
const MANAGED_BY_LABEL = 'endpointslice.kubernetes.io/managed-by';
const CONTROLLER_NAME = 'endpointslice-controller.k8s.io';
const MAX_ENDPOINTS_PER_SLICE = 100;

interface SliceContent {
  readonly endpoints: readonly JsonObject[] | null;
  readonly ports: readonly JsonObject[] | null;
}

/**
 * Starts the controller that maintains EndpointSlices for Services with a selector. Pods are grouped by their ports,
 * with at most 100 per slice. Legacy Endpoints objects and the last-change-trigger-time annotation are not emulated.
 */
export function startEndpointSliceController(api: SandboxApi, delayMs: () => number): SimulatedController {
  return createObjectController(api, Builtin.Service, delayMs, reconcile)
    .on(Builtin.Pod, ({ object, previous }) =>
      api.store
        .list(Builtin.Service, object.metadata.namespace)
        .filter((service) => isSelected(service, object) || (previous !== undefined && isSelected(service, previous)))
        .map(objectStoreKey),
    )
    .on(Builtin.EndpointSlice, serviceKeysForSlice);
}

function serviceKeysForSlice({ object: { metadata } }: StoreEvent): string[] {
  const name = metadata.labels?.[SERVICE_NAME_LABEL];
  return name === undefined ? [] : [`${metadata.namespace ?? ''}/${name}`];
}

function reconcile(api: SandboxApi, service: KubeObject): void {
  // Skip a Service that is deleted or has no selector. The garbage collector removes the EndpointSlices of a deleted
  // Service.
  if (isTerminating(service) || !hasSelector(service)) return;
  const slices = api.store
    .dependents(service.metadata.uid ?? '')
    .filter(
      (object) => object.kind === 'EndpointSlice' && object.metadata.labels?.[MANAGED_BY_LABEL] === CONTROLLER_NAME,
    )
    .filter((slice) => !isTerminating(slice));
  const pods = api.store
    .selectPods(service.metadata.namespace, { matchLabels: recordAt(service, 'spec', 'selector') })
    .sort(compareByKey);
  for (const content of desiredSlices(service, pods)) {
    const matchIndex = slices.findIndex(({ ports = null }) => isJsonEqual(ports, content.ports));
    const [slice] = slices.splice(Math.max(0, matchIndex), 1);
    if (slice === undefined) createSlice(api, service, content);
    else updateSlice(api, service, slice, content);
  }
  for (const { metadata } of slices) api.delete(Builtin.EndpointSlice, metadata);
}

/** Returns the contents of a Service's slices. A Service without endpoints has one empty slice. */
function desiredSlices(service: KubeObject, pods: readonly KubeObject[]): SliceContent[] {
  const addressablePods = pods.filter((pod) => !isPodFinished(pod) && recordAt(pod, 'status')['podIP'] !== undefined);
  const groups = Map.groupBy(addressablePods, (pod) => JSON.stringify(portsOf(service, pod)));
  const contents = [...groups.values()].flatMap((group) => {
    const ports = portsOf(service, group[0]!);
    const endpoints = group.map((pod) => endpointOf(service, pod));
    return chunkEndpoints(endpoints).map((chunk) => ({ endpoints: chunk, ports: ports.length === 0 ? null : ports }));
  });
  return contents.length === 0 ? [{ endpoints: null, ports: null }] : contents;
}

function chunkEndpoints(list: readonly JsonObject[]): JsonObject[][] {
  const count = Math.ceil(list.length / MAX_ENDPOINTS_PER_SLICE);
  return Array.from({ length: count }, (_, i) =>
    list.slice(i * MAX_ENDPOINTS_PER_SLICE, (i + 1) * MAX_ENDPOINTS_PER_SLICE),
  );
}

function createSlice(api: SandboxApi, service: KubeObject, content: SliceContent): void {
  const { name, namespace } = service.metadata;
  const metadata = { generateName: `${name}-`, namespace, labels: labelsFor(service) };
  const slice = {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { ...metadata, ownerReferences: [newControllerRef(Builtin.Service, service)] },
    addressType: 'IPv4',
    ...content,
  };
  api.create(Builtin.EndpointSlice, slice as unknown as KubeObject, WRITE_OPTIONS);
}

function updateSlice(api: SandboxApi, service: KubeObject, slice: KubeObject, content: SliceContent): void {
  const change = (live: KubeObject): KubeObject => ({
    ...live,
    ...content,
    metadata: { ...live.metadata, labels: labelsFor(service) },
  });
  api.update(Builtin.EndpointSlice, slice.metadata, change, WRITE_OPTIONS);
}

const WRITE_OPTIONS = { manager: 'kube-controller-manager' };

function labelsFor(service: KubeObject): Record<string, string> {
  const { name, labels } = service.metadata;
  const isHeadless = recordAt(service, 'spec')['clusterIP'] === 'None';
  const headless = isHeadless ? { 'service.kubernetes.io/headless': '' } : {};
  return { ...labels, [MANAGED_BY_LABEL]: CONTROLLER_NAME, [SERVICE_NAME_LABEL]: name, ...headless };
}

function endpointOf(service: KubeObject, pod: KubeObject): JsonObject {
  const { name, namespace, uid } = pod.metadata;
  const { hostname, subdomain, nodeName } = recordAt(pod, 'spec');
  const serving = isPodReady(pod);
  const terminating = isTerminating(pod);
  const ready = recordAt(service, 'spec')['publishNotReadyAddresses'] === true || (serving && !terminating);
  return {
    addresses: [recordAt(pod, 'status')['podIP']],
    conditions: { ready, serving, terminating },
    ...(hostname !== undefined && subdomain === service.metadata.name ? { hostname } : {}),
    nodeName,
    targetRef: { kind: 'Pod', name, namespace, uid },
  };
}

/** Resolves the Service's ports for a Pod. Skips a named target port if the Pod has no port with that name. */
function portsOf(service: KubeObject, pod: KubeObject): JsonObject[] {
  return recordsAt(service, 'spec', 'ports').flatMap(({ name = '', targetPort, protocol, appProtocol }) => {
    const port = typeof targetPort === 'string' ? resolveNamedPort(targetPort, protocol, pod) : targetPort;
    const application = appProtocol === undefined ? {} : { appProtocol };
    return port === undefined ? [] : [{ name, port, protocol, ...application }];
  });
}

function resolveNamedPort(name: string, protocol: unknown, pod: KubeObject): unknown {
  return recordsAt(pod, 'spec', 'containers')
    .flatMap((container) => recordsAt(container, 'ports'))
    .find((port) => port['name'] === name && port['protocol'] === protocol)?.['containerPort'];
}

function hasSelector(service: KubeObject): boolean {
  return Object.keys(recordAt(service, 'spec', 'selector')).length > 0;
}

function isSelected(service: KubeObject, pod: KubeObject): boolean {
  return hasSelector(service) && matchesLabelSelector(pod, { matchLabels: recordAt(service, 'spec', 'selector') });
}
