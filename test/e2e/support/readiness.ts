import type { KubeObject } from '../../../src/kube/object.ts';
import { cloudKinds } from '../../../src/machines/index.ts';
import { listObjects } from './kubectl.ts';
import { controlPlaneNamespace } from './minimal-control-plane.ts';

const workloadKinds = ['Deployment', 'StatefulSet', 'Job'];
const kinds = new Set([...cloudKinds.map(({ type }) => type.kind), ...workloadKinds]);
/** The category includes only the installed kinds, so this list also works with an older operator. */
const types = ['openstack', ...workloadKinds];

/**
 * Lists everything that is not ready, as `Kind/name`: custom resources that are unready or still changing,
 * unfinished rollouts and unfinished Jobs.
 */
export async function listUnreadyResources(namespace = controlPlaneNamespace): Promise<string[]> {
  // List the other objects only once the control planes are Ready. This saves CPU time: tests poll this function often,
  // and the services run on the same host.
  const controlPlanes = await listObjects(namespace, 'openstackcontrolplanes');
  const objects = controlPlanes.every(isSettled) ? await listObjects(namespace, types.join(',')) : controlPlanes;
  return objects
    .filter((item) => kinds.has(item.kind) && !isSettled(item))
    .map(({ kind, metadata }) => `${kind}/${metadata.name}`);
}

interface Status {
  conditions?: { type: string; status: string }[];
  observedGeneration?: number;
  replicas?: number;
  readyReplicas?: number;
  availableReplicas?: number;
  updatedReplicas?: number;
}

function isSettled(object: KubeObject): boolean {
  const { replicas: desiredReplicas = 1 } = object['spec'] as { replicas?: number };
  const status = (object['status'] ?? {}) as Status;
  const isObserved = status.observedGeneration === object.metadata.generation;
  const hasCondition = (type: string): boolean =>
    status.conditions?.some((item) => item.type === type && item.status === 'True') ?? false;
  const allMatchDesired = (...counts: (number | undefined)[]): boolean =>
    counts.every((count = 0) => count === desiredReplicas);
  switch (object.kind) {
    case 'Job':
      return hasCondition('Complete');
    case 'Deployment':
      return isObserved && allMatchDesired(status.replicas, status.updatedReplicas, status.availableReplicas);
    case 'StatefulSet':
      return isObserved && allMatchDesired(status.replicas, status.readyReplicas, status.updatedReplicas);
    default:
      // A custom resource can be Ready between the stages of a workflow.
      return isObserved && hasCondition('Ready') && !hasCondition('Progressing');
  }
}
