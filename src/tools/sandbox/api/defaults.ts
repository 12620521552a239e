import type { KubeObject, ResourceType } from '../../../kube/object.ts';
import { isRecord, type JsonObject } from '../json.ts';
import { updateListItems, fillMissingFields, updateRecordField, fillNestedFields } from './record-updates.ts';
import { withPodDefaults, withPodTemplateDefaults, withCanonicalResources } from './pod-defaults.ts';

/**
 * Applies the API server's defaults for a built-in kind. Returns `object` itself if no field is missing. `admission.ts`
 * sets the values that depend on cluster state: cluster IPs, the default StorageClass and Job selectors.
 */
export function withServerDefaults(type: ResourceType, object: KubeObject): KubeObject {
  const applyDefaults = DEFAULTERS[`${type.kind}.${type.group}`];
  return applyDefaults === undefined ? object : (applyDefaults(object) as KubeObject);
}

const inSpec = (change: (spec: JsonObject) => JsonObject) => (object: JsonObject) =>
  updateRecordField(object['spec'] === undefined ? { ...object, spec: {} } : object, 'spec', change);
const defaultTemplate = (spec: JsonObject): JsonObject => updateRecordField(spec, 'template', withPodTemplateDefaults);

const DEFAULTERS: Readonly<Record<string, (object: JsonObject) => JsonObject>> = {
  'Secret.': (secret) => fillMissingFields(mergeStringData(secret), { type: 'Opaque' }),
  'Service.': inSpec(defaultServiceSpec),
  'Namespace.': (namespace) => updateRecordField(namespace, 'metadata', defaultNamespaceLabels),
  'Pod.': inSpec(withPodDefaults),
  'PersistentVolumeClaim.': inSpec(defaultPvcSpec),
  'Deployment.apps': inSpec((spec) => defaultTemplate(defaultDeploymentSpec(spec))),
  'ReplicaSet.apps': inSpec((spec) => defaultTemplate(fillMissingFields(spec, { replicas: 1 }))),
  'StatefulSet.apps': inSpec((spec) =>
    defaultTemplate(updateListItems(defaultStatefulSetSpec(spec), 'volumeClaimTemplates', defaultClaimTemplate)),
  ),
  'DaemonSet.apps': (daemonSet) =>
    updateRecordField(
      inSpec((spec) => defaultTemplate(defaultDaemonSetSpec(spec)))(daemonSet),
      'metadata',
      defaultTemplateGeneration,
    ),
  'EndpointSlice.discovery.k8s.io': (slice) =>
    updateListItems(fillMissingFields(slice, { endpoints: null, ports: null }), 'ports', (port) =>
      fillMissingFields(port, { name: '', protocol: 'TCP' }),
    ),
  'NetworkPolicy.networking.k8s.io': inSpec(defaultNetworkPolicySpec),
  'Node.': inSpec((spec) => spec),
  'Lease.coordination.k8s.io': (lease) => fillMissingFields(lease, { spec: {} }),
  'CustomResourceDefinition.apiextensions.k8s.io': inSpec(defaultCrdSpec),
  'Job.batch': inSpec((spec) => defaultTemplate(defaultJobSpec(spec))),
  'StorageClass.storage.k8s.io': (storageClass) =>
    fillMissingFields(storageClass, { reclaimPolicy: 'Delete', volumeBindingMode: 'Immediate' }),
};

function defaultCrdSpec(spec: JsonObject): JsonObject {
  return updateRecordField(fillMissingFields(spec, { conversion: { strategy: 'None' } }), 'names', (names) => {
    const kind = String(names['kind']);
    return fillMissingFields(names, { singular: kind.toLowerCase(), listKind: `${kind}List` });
  });
}

function mergeStringData(secret: JsonObject): JsonObject {
  const { stringData, ...rest } = secret;
  if (!isRecord(stringData)) return secret;
  const data: JsonObject = { ...(rest['data'] as JsonObject | undefined) };
  for (const key in stringData) data[key] = Buffer.from(String(stringData[key])).toString('base64');
  return { ...rest, data };
}

function defaultNamespaceLabels(metadata: JsonObject): JsonObject {
  return fillNestedFields(metadata, 'labels', { 'kubernetes.io/metadata.name': metadata['name'] });
}

function defaultServiceSpec(spec: JsonObject): JsonObject {
  const defaulted = fillMissingFields(spec, { type: 'ClusterIP', sessionAffinity: 'None' });
  const network = {
    internalTrafficPolicy: 'Cluster',
    ...(defaulted['type'] === 'ClusterIP' ? {} : { externalTrafficPolicy: 'Cluster' }),
    ...(defaulted['type'] === 'LoadBalancer' ? { allocateLoadBalancerNodePorts: true } : {}),
  };
  return updateListItems(
    defaulted['type'] === 'ExternalName' ? defaulted : fillMissingFields(defaulted, network),
    'ports',
    (port) => fillMissingFields(port, { protocol: 'TCP', targetPort: port['port'] }),
  );
}

function defaultNetworkPolicySpec({ ingress, egress, ...spec }: JsonObject): JsonObject {
  const defaultRules = (name: string, specified: unknown): JsonObject => {
    if (!Array.isArray(specified) || specified.length === 0) return {};
    return updateListItems({ [name]: specified }, name, (rule) =>
      updateListItems(rule, 'ports', (port) => fillMissingFields(port, { protocol: 'TCP' })),
    );
  };
  const policyTypes = ['Ingress', ...(egress === undefined ? [] : ['Egress'])];
  return {
    ...fillMissingFields(spec, { podSelector: {}, policyTypes }),
    ...defaultRules('ingress', ingress),
    ...defaultRules('egress', egress),
  };
}

function defaultStrategy(spec: JsonObject, field: string, rollingUpdate: JsonObject): JsonObject {
  return updateRecordField(fillNestedFields(spec, field, { type: 'RollingUpdate' }), field, (strategy) =>
    strategy['type'] === 'RollingUpdate' ? fillNestedFields(strategy, 'rollingUpdate', rollingUpdate) : strategy,
  );
}

function defaultDeploymentSpec(spec: JsonObject): JsonObject {
  const defaulted = fillMissingFields(spec, { replicas: 1, revisionHistoryLimit: 10, progressDeadlineSeconds: 600 });
  return defaultStrategy(defaulted, 'strategy', { maxUnavailable: '25%', maxSurge: '25%' });
}

function defaultStatefulSetSpec(spec: JsonObject): JsonObject {
  const defaulted = fillMissingFields(spec, {
    replicas: 1,
    revisionHistoryLimit: 10,
    podManagementPolicy: 'OrderedReady',
    persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' },
  });
  return defaultStrategy(defaulted, 'updateStrategy', { partition: 0 });
}

function defaultDaemonSetSpec(spec: JsonObject): JsonObject {
  const defaulted = fillMissingFields(spec, { revisionHistoryLimit: 10 });
  return defaultStrategy(defaulted, 'updateStrategy', { maxUnavailable: 1, maxSurge: 0 });
}

function defaultTemplateGeneration(metadata: JsonObject): JsonObject {
  return fillNestedFields(metadata, 'annotations', { [TEMPLATE_GENERATION_ANNOTATION]: '1' });
}

/**
 * The annotation that holds the generation of a DaemonSet's Pod template. The DaemonSet's Pods carry the same value in
 * a label.
 */
export const TEMPLATE_GENERATION_ANNOTATION = 'deprecated.daemonset.template.generation';

function defaultClaimTemplate(template: JsonObject): JsonObject {
  const typed = fillMissingFields(template, {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    status: { phase: 'Pending' },
  });
  return updateRecordField(typed, 'spec', defaultPvcSpec);
}

function defaultPvcSpec(spec: JsonObject): JsonObject {
  return withCanonicalResources(fillMissingFields(spec, { volumeMode: 'Filesystem' }));
}

function defaultJobSpec(spec: JsonObject): JsonObject {
  const defaultCompletions =
    spec['completions'] === undefined && spec['parallelism'] === undefined ? { completions: 1 } : {};
  const defaulted = fillMissingFields(spec, {
    ...defaultCompletions,
    parallelism: 1,
    backoffLimit: 6,
    completionMode: 'NonIndexed',
    suspend: false,
  });
  return fillMissingFields(defaulted, {
    podReplacementPolicy: spec['podFailurePolicy'] === undefined ? 'TerminatingOrFailed' : 'Failed',
  });
}
