import { isSemanticallyEqual } from '../../../kube/difference.ts';
import type { KubeObject, ResourceType } from '../../../kube/object.ts';
import { parseQuantity } from '../../../kube/quantity.ts';
import { isJsonEqual, type JsonObject, recordAt, recordsAt } from '../json.ts';
import { forbiddenError, invalidFieldError } from '../status-errors.ts';
import { type FieldError, fieldErrorsToApiError } from '../schema/field-error.ts';
import { validateBuiltInMetadata, validateDnsLabelName } from '../schema/metadata.ts';
import { matchesLabelSelector } from '../store/selector.ts';

/**
 * Validates a built-in object. This covers only the API server rules that the operator could violate. `old` is
 * undefined for a new object.
 */
export function validateBuiltInObject(type: ResourceType, object: KubeObject, old?: KubeObject): void {
  const { name } = object.metadata;
  const reject = (field: string, message: string): never => {
    throw invalidFieldError(type, name, field, message);
  };
  const metadataErrors =
    old === undefined ? newObjectMetadataErrors(type, object) : validateBuiltInMetadata(object.metadata, old.metadata);
  if (metadataErrors.length > 0) throw fieldErrorsToApiError(type, name, metadataErrors);
  const spec = recordAt(object, 'spec');
  if (WORKLOAD_KINDS.has(type.kind)) validateWorkloadTemplate(spec, reject);
  if (type.kind === 'DaemonSet') validateUpdateStrategy(recordAt(spec, 'updateStrategy'), reject);
  if (type.kind === 'Job' && recordAt(spec, 'template', 'spec')['restartPolicy'] === 'Always') {
    reject('spec.template.spec.restartPolicy', 'Required value: valid values: "OnFailure", "Never"');
  }
  if (type.kind === 'Secret' || type.kind === 'ConfigMap') validateKeys(object, reject);
  if (type.kind === 'Lease' && Number(spec['leaseDurationSeconds'] ?? 1) <= 0) {
    reject(
      'spec.leaseDurationSeconds',
      `Invalid value: ${String(spec['leaseDurationSeconds'])}: must be greater than 0`,
    );
  }
  if (type.kind === 'Pod') validatePod(spec, 'spec', reject);
  else if (spec['template'] !== undefined && (WORKLOAD_KINDS.has(type.kind) || type.kind === 'Job')) {
    const claims = recordsAt(spec, 'volumeClaimTemplates').map(({ metadata }) => recordAt(metadata)['name']);
    validatePod(recordAt(spec, 'template', 'spec'), 'spec.template.spec', reject, claims);
  }
}

function validateWorkloadTemplate(spec: JsonObject, reject: (field: string, message: string) => never): void {
  const template = recordAt(spec, 'template');
  if (spec['selector'] === undefined) reject('spec.selector', 'Required value');
  if (!matchesLabelSelector({ metadata: template['metadata'] ?? {} } as KubeObject, spec['selector'])) {
    const labels = JSON.stringify(recordAt(template, 'metadata')['labels'] ?? {});
    reject(
      'spec.template.metadata.labels',
      `Invalid value: ${labels}: \`selector\` does not match template \`labels\``,
    );
  }
  const policy = recordAt(template, 'spec')['restartPolicy'];
  if (policy !== 'Always') {
    reject('spec.template.spec.restartPolicy', `Unsupported value: "${String(policy)}": supported values: "Always"`);
  }
}

/** Rejects changes to immutable fields. */
export function validateBuiltInUpdate(
  type: ResourceType,
  old: KubeObject,
  next: KubeObject,
  getStorageClass: StorageClassLookup,
): void {
  const name = next.metadata.name;
  const reject = (field: string, message: string): never => {
    throw invalidFieldError(type, name, field, message);
  };
  const before = recordAt(old, 'spec');
  const after = recordAt(next, 'spec');
  const requireUnchanged = (field: string): void => {
    if (isEqual(before[field], after[field])) return;
    reject(`spec.${field}`, `Invalid value: ${JSON.stringify(after[field] ?? null)}: field is immutable`);
  };
  switch (`${type.kind}.${type.group}`) {
    case 'Job.batch':
      for (const field of ['completions', 'selector', 'template', 'completionMode']) requireUnchanged(field);
      break;
    case 'Deployment.apps':
    case 'ReplicaSet.apps':
    case 'DaemonSet.apps':
      requireUnchanged('selector');
      break;
    case 'StatefulSet.apps':
      if (changedFields(before, after).some((field) => !STATEFUL_SET_MUTABLE_FIELDS.has(field))) {
        reject('spec', STATEFUL_SET_IMMUTABLE_MESSAGE);
      }
      break;
    case 'Pod.':
      if (changedFields(before, after).some((field) => field !== 'nodeName' && field !== 'tolerations')) {
        reject(
          'spec',
          'Forbidden: pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)',
        );
      }
      break;
    case 'Service.':
      if (before['clusterIP'] !== after['clusterIP']) {
        reject(
          'spec.clusterIPs[0]',
          `Invalid value: ${JSON.stringify(after['clusterIP'] ?? [])}: may not change once set`,
        );
      }
      break;
    case 'PersistentVolumeClaim.':
      validatePvcUpdate(old, next, reject, getStorageClass);
      break;
    case 'Secret.':
      if (old['type'] !== next['type'])
        reject('type', `Invalid value: ${JSON.stringify(next['type'])}: field is immutable`);
      validateImmutable(old, next, reject);
      break;
    case 'ConfigMap.':
      validateImmutable(old, next, reject);
      break;
    default:
  }
}

/** Rejects new finalizers on a terminating object, whether built-in or custom. */
export function rejectFinalizersAddedDuringDeletion(type: ResourceType, live: KubeObject, next: KubeObject): void {
  if (live.metadata.deletionTimestamp === undefined) return;
  const existing = new Set(live.metadata.finalizers);
  const added = next.metadata.finalizers?.filter((finalizer) => !existing.has(finalizer)) ?? [];
  if (added.length === 0) return;
  const list = `[]string{${added.map((finalizer) => JSON.stringify(finalizer)).join(', ')}}`;
  const message = `Forbidden: no new finalizers can be added if the object is being deleted, found new finalizers ${list}`;
  const cause = { field: 'metadata.finalizers', message, reason: 'FieldValueForbidden' } as const;
  // The real API server validates metadata twice, so it lists the cause twice.
  throw fieldErrorsToApiError(type, live.metadata.name, [cause, cause]);
}

export type StorageClassLookup = (name: string) => KubeObject | undefined;
type RejectField = (field: string, message: string) => never;

const WORKLOAD_KINDS = new Set(['Deployment', 'StatefulSet', 'ReplicaSet', 'DaemonSet']);
const STATEFUL_SET_MUTABLE_FIELDS = new Set([
  'replicas',
  'ordinals',
  'template',
  'updateStrategy',
  'revisionHistoryLimit',
  'persistentVolumeClaimRetentionPolicy',
  'minReadySeconds',
]);
const STATEFUL_SET_IMMUTABLE_MESSAGE =
  "Forbidden: updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden";

function newObjectMetadataErrors({ kind }: ResourceType, { metadata }: KubeObject): readonly FieldError[] {
  const errors = validateBuiltInMetadata(metadata);
  if (kind !== 'Service' && kind !== 'Namespace') return errors;
  // Service and Namespace names must be valid DNS labels.
  const others = errors.filter(({ field }) => field !== 'metadata.name');
  return [...validateDnsLabelName(metadata.name, kind === 'Service'), ...others];
}

function validateUpdateStrategy(strategy: JsonObject, reject: RejectField): void {
  const { type, rollingUpdate = null } = strategy;
  if (type !== 'RollingUpdate' && type !== 'OnDelete') {
    const value = JSON.stringify({ Type: type, RollingUpdate: rollingUpdate });
    reject('spec.updateStrategy', `Unsupported value: ${value}: supported values: "RollingUpdate", "OnDelete"`);
  }
  const { maxUnavailable, maxSurge } = recordAt(strategy, 'rollingUpdate');
  const isZero = (limit: unknown): boolean => limit === 0 || limit === '0%';
  if (type === 'RollingUpdate' && isZero(maxUnavailable) && isZero(maxSurge)) {
    reject('spec.updateStrategy.rollingUpdate.maxUnavailable', 'Required value: cannot be 0 when maxSurge is 0');
  }
}

function validateKeys(object: KubeObject, reject: RejectField): void {
  for (const field of ['data', 'binaryData']) {
    for (const key of Object.keys(recordAt(object, field))) {
      if (/^[-._a-zA-Z0-9]+$/.test(key)) continue;
      const detail = `a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. 'key.name',  or 'KEY_NAME',  or 'key-name', regex used for validation is '[-._a-zA-Z0-9]+')`;
      reject(`${field}[${key}]`, `Invalid value: ${JSON.stringify(key)}: ${detail}`);
    }
  }
}

function changedFields(before: JsonObject, after: JsonObject): string[] {
  return Object.keys({ ...before, ...after }).filter((field) => !isEqual(before[field], after[field]));
}

/** Compares two values. Quantities with the same value are equal regardless of their notation. */
function isEqual(a: unknown, b: unknown): boolean {
  return isJsonEqual(a, b) || isSemanticallyEqual(a, b);
}

/** Validates a Pod spec. `claims` are the names of a StatefulSet's volume claim templates, which count as volumes. */
function validatePod(spec: JsonObject, path: string, reject: RejectField, claims: readonly unknown[] = []): void {
  const containers = recordsAt(spec, 'containers');
  if (containers.length === 0) reject(`${path}.containers`, 'Required value');
  const volumes = new Set([...recordsAt(spec, 'volumes').map(({ name }) => name), ...claims]);
  for (const list of ['initContainers', 'containers']) {
    for (const [i, container] of recordsAt(spec, list).entries()) {
      const containerPath = `${path}.${list}[${i}]`;
      if (container['name'] === undefined) reject(`${containerPath}.name`, 'Required value');
      if (typeof container['image'] !== 'string' || container['image'] === '')
        reject(`${containerPath}.image`, 'Required value');
      for (const [j, mount] of recordsAt(container, 'volumeMounts').entries()) {
        if (!volumes.has(mount['name'])) {
          reject(`${containerPath}.volumeMounts[${j}].name`, `Not found: "${String(mount['name'])}"`);
        }
        if (
          mount['mountPropagation'] === 'Bidirectional' &&
          recordAt(container, 'securityContext')['privileged'] !== true
        ) {
          reject(
            `${containerPath}.volumeMounts[${j}].mountPropagation`,
            'Forbidden: Bidirectional mount propagation is available only to privileged containers',
          );
        }
      }
    }
  }
}

function validatePvcUpdate(
  old: KubeObject,
  next: KubeObject,
  reject: RejectField,
  getStorageClass: StorageClassLookup,
): void {
  const before = recordAt(old, 'spec');
  const after = recordAt(next, 'spec');
  const isBinding = before['volumeName'] === undefined && after['volumeName'] !== undefined;
  const isAssigningClass = before['storageClassName'] === undefined && after['storageClassName'] !== undefined;
  const isMutable = (field: string): boolean =>
    field === 'resources' ||
    (field === 'volumeName' && isBinding) ||
    (field === 'storageClassName' && isAssigningClass);
  const immutableMessage =
    'Forbidden: spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims';
  if (!changedFields(before, after).every(isMutable)) reject('spec', immutableMessage);
  const storage = (spec: JsonObject): number => parseQuantity(recordAt(spec, 'resources', 'requests')['storage']) ?? 0;
  if (storage(before) === storage(after)) return;
  if (recordAt(old, 'status')['phase'] !== 'Bound') reject('spec', immutableMessage);
  if (storage(after) < storage(before)) {
    reject('spec.resources.requests.storage', 'Forbidden: field can not be less than previous value');
  }
  if (getStorageClass(String(after['storageClassName']))?.['allowVolumeExpansion'] !== true) {
    throw forbiddenError(
      'persistentvolumeclaims',
      next.metadata.name,
      'only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize',
    );
  }
}

function validateImmutable(old: KubeObject, next: KubeObject, reject: RejectField): void {
  if (old['immutable'] !== true) return;
  for (const field of ['immutable', 'data', 'binaryData']) {
    if (!isJsonEqual(old[field], next[field])) reject(field, 'Forbidden: field is immutable when `immutable` is set');
  }
}
