import { type KubeObject, omitUndefined } from '../../../kube/object.ts';
import { isRecord, type JsonObject, recordAt, recordsAt, valueAt } from '../json.ts';
import type { ServedResourceType } from '../store/registry.ts';

/** The paths of the fields behind the scale subresource: desired replicas, current replicas and the Pod selector. */
export interface ScaleFieldPaths {
  readonly spec: string;
  readonly status: string;
  /** The path to the Pod selector in its string form. Undefined for built-in workloads, which use `spec.selector`. */
  readonly selector: string | undefined;
}

/** Returns the field paths for the type's scale subresource. Returns undefined if the type has no such subresource. */
export function getScaleFieldPaths({ type, definition }: ServedResourceType): ScaleFieldPaths | undefined {
  if (definition === undefined) return WORKLOAD_KINDS.has(type.kind) ? WORKLOAD_SCALE_PATHS : undefined;
  const version = recordsAt(definition, 'spec', 'versions').find(({ name }) => name === type.version);
  const scale = recordAt(version, 'subresources')['scale'];
  if (!isRecord(scale)) return undefined;
  // These paths start with a dot, and CRDs allow only dot notation in them.
  const { specReplicasPath, statusReplicasPath, labelSelectorPath } = scale;
  return {
    spec: String(specReplicasPath).slice(1),
    status: String(statusReplicasPath).slice(1),
    selector: labelSelectorPath === undefined ? undefined : String(labelSelectorPath).slice(1),
  };
}

/** Returns the autoscaling/v1 Scale representation of an object. */
export function toScaleObject(object: KubeObject, paths: ScaleFieldPaths): KubeObject {
  const { name, namespace, uid, resourceVersion, creationTimestamp } = object.metadata;
  const selector =
    paths === WORKLOAD_SCALE_PATHS ? formatMatchLabels(object) : paths.selector && valueAt(object, paths.selector);
  const replicas = valueAt(object, paths.spec);
  return {
    kind: 'Scale',
    apiVersion: 'autoscaling/v1',
    metadata: { name, ...omitUndefined({ namespace, uid, resourceVersion, creationTimestamp }) },
    spec: replicas === undefined || replicas === 0 ? {} : { replicas },
    status: {
      replicas: valueAt(object, paths.status) ?? 0,
      ...(selector === undefined || selector === '' ? {} : { selector }),
    },
  };
}

/** Returns a copy of the object that has the Scale's `spec.replicas` as its replica count. */
export function withReplicasFromScale(object: KubeObject, scale: JsonObject, { spec }: ScaleFieldPaths): KubeObject {
  return setAtPath(object, spec.split('.'), recordAt(scale, 'spec')['replicas'] ?? 0) as KubeObject;
}

const WORKLOAD_KINDS = new Set(['Deployment', 'StatefulSet', 'ReplicaSet']);
const WORKLOAD_SCALE_PATHS: ScaleFieldPaths = { spec: 'spec.replicas', status: 'status.replicas', selector: undefined };

function formatMatchLabels(workload: KubeObject): string {
  const labels = recordAt(workload, 'spec', 'selector', 'matchLabels');
  const parts = Object.entries(labels).map(([key, value]) => `${key}=${String(value)}`);
  return parts.sort().join(',');
}

function setAtPath(record: JsonObject, [key, ...rest]: readonly string[], value: unknown): JsonObject {
  if (key === undefined) return record;
  return { ...record, [key]: rest.length === 0 ? value : setAtPath(recordAt(record, key), rest, value) };
}
