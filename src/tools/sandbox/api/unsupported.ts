import type { KubeObject, ResourceType } from '../../../kube/object.ts';
import { isRecord, type JsonObject, recordAt, recordsAt } from '../json.ts';
import { notEmulatedError } from '../status-errors.ts';

/**
 * Rejects features that the simulated controllers and kubelet lack. The sandbox then fails visibly instead of behaving
 * incorrectly.
 */
export function rejectUnsupportedFeatures(type: ResourceType, object: KubeObject): void {
  const spec = recordAt(object, 'spec');
  const name = `${type.kind}.${type.group}`;
  for (const field of UNSUPPORTED_SPEC_FIELDS[name] ?? []) {
    if (spec[field] !== undefined && spec[field] !== false) throw notEmulatedError(`${type.kind} spec.${field}`);
  }
  switch (name) {
    case 'Service.':
      if (spec['type'] === 'ExternalName') throw notEmulatedError('Services of type ExternalName');
      break;
    case 'StatefulSet.apps':
      if (spec['podManagementPolicy'] === 'Parallel' && recordAt(spec, 'updateStrategy')['type'] !== 'OnDelete') {
        throw notEmulatedError('podManagementPolicy: Parallel with an updateStrategy other than OnDelete');
      }
      rejectUnlessEqual(recordAt(spec, 'updateStrategy', 'rollingUpdate'), 'partition', 0);
      rejectUnlessEqual(recordAt(spec, 'persistentVolumeClaimRetentionPolicy'), 'whenDeleted', 'Retain');
      rejectUnlessEqual(recordAt(spec, 'persistentVolumeClaimRetentionPolicy'), 'whenScaled', 'Retain');
      break;
    case 'DaemonSet.apps':
      rejectUnlessEqual(recordAt(spec, 'updateStrategy', 'rollingUpdate'), 'maxSurge', 0);
      break;
    case 'Node.':
      for (const { effect } of recordsAt(spec, 'taints')) {
        if (effect === 'PreferNoSchedule') throw notEmulatedError(`effect: ${effect}`);
      }
      break;
    case 'PersistentVolumeClaim.':
      // Only the volume name that the sandbox provisioner assigns is supported.
      rejectUnlessEqual(spec, 'volumeName', `pvc-${object.metadata.uid ?? ''}`);
      break;
    case 'Job.batch':
      rejectUnlessEqual(spec, 'completionMode', 'NonIndexed');
      rejectUnlessEqual(recordAt(spec, 'template', 'spec'), 'restartPolicy', 'Never');
      break;
    case 'StorageClass.storage.k8s.io':
      rejectUnlessEqual(object, 'volumeBindingMode', 'Immediate');
      break;
    default:
  }
  const podSpec = name === 'Pod.' ? spec : recordAt(spec, 'template', 'spec');
  if (name === 'Pod.' || isRecord(spec['template'])) rejectUnsupportedPodFeatures(podSpec);
}

const UNSUPPORTED_SPEC_FIELDS: Readonly<Record<string, readonly string[]>> = {
  'Deployment.apps': ['paused', 'minReadySeconds'],
  'ReplicaSet.apps': ['minReadySeconds'],
  'StatefulSet.apps': ['minReadySeconds', 'ordinals'],
  'DaemonSet.apps': ['minReadySeconds'],
  'Job.batch': [
    'podFailurePolicy',
    'successPolicy',
    'backoffLimitPerIndex',
    'maxFailedIndexes',
    'managedBy',
    'manualSelector',
    'suspend',
  ],
  'PersistentVolumeClaim.': ['dataSource', 'dataSourceRef', 'selector'],
};

const SUPPORTED_VOLUME_KEYS = new Set([
  'name',
  'secret',
  'configMap',
  'emptyDir',
  'projected',
  'persistentVolumeClaim',
  'downwardAPI',
  'hostPath',
]);

function rejectUnlessEqual(record: JsonObject, field: string, supportedValue: unknown): void {
  if (record[field] !== undefined && record[field] !== supportedValue)
    throw notEmulatedError(`${field}: ${String(record[field])}`);
}

function rejectUnsupportedPodFeatures(spec: JsonObject): void {
  for (const field of [
    'ephemeralContainers',
    'resourceClaims',
    'schedulingGates',
    'readinessGates',
    'activeDeadlineSeconds',
  ]) {
    if (spec[field] !== undefined) throw notEmulatedError(`Pod spec.${field}`);
  }
  for (const kind of ['nodeAffinity', 'podAffinity', 'podAntiAffinity'] as const) {
    const required = recordAt(spec, 'affinity', kind)['requiredDuringSchedulingIgnoredDuringExecution'];
    const isSupported = kind === 'nodeAffinity' ? hasOnlySupportedNodeTerms : hasOnlyLabelTerms;
    if (required !== undefined && !isSupported(required)) throw notEmulatedError(`required ${kind}`);
  }
  for (const volume of recordsAt(spec, 'volumes')) {
    const kind = Object.keys(volume).find((key) => !SUPPORTED_VOLUME_KEYS.has(key));
    if (kind !== undefined) throw notEmulatedError(`${kind} volumes`);
  }
}

/**
 * Returns true if every Pod affinity term has only a label selector and a topology key. Such terms apply only to
 * the Pod's own namespace.
 */
function hasOnlyLabelTerms(required: unknown): boolean {
  return (required as readonly JsonObject[]).every((term) =>
    Object.keys(term).every((key) => ['topologyKey', 'labelSelector'].includes(key)),
  );
}

/** Returns true if every node affinity term selects nodes either by labels or by name. */
function hasOnlySupportedNodeTerms(required: unknown): boolean {
  return recordsAt(required, 'nodeSelectorTerms').every((term) => {
    const fields = recordsAt(term, 'matchFields');
    if (fields.length === 0)
      return recordsAt(term, 'matchExpressions').every(({ operator }) =>
        ['In', 'NotIn', 'Exists', 'DoesNotExist'].includes(String(operator)),
      );
    const [field] = fields;
    const hasSingleField = Object.keys(term).length === 1 && fields.length === 1;
    return hasSingleField && field?.['key'] === 'metadata.name' && field['operator'] === 'In';
  });
}
