import type { KubeObject } from '../../../src/kube/object.ts';
import { listObjects } from './kubectl.ts';
import { controlPlaneNamespace, controlPlaneServices } from './minimal-control-plane.ts';

const types = [
  'openstackcontrolplanes',
  ...controlPlaneServices.map(([type]) => type),
  'deployments',
  'statefulsets',
  'jobs',
];

/** Returns the custom resources that are not Ready and the unfinished rollouts and Jobs, as `Kind/name`. */
export async function listUnreadyResources(): Promise<string[]> {
  // List only the control planes first, and the other objects only once those are Ready. This saves CPU time, because
  // this function is polled often on the host that also runs the services.
  const controlPlanes = await listObjects(controlPlaneNamespace, 'openstackcontrolplanes');
  const objects = controlPlanes.every(isSettled)
    ? await listObjects(controlPlaneNamespace, types.join(','))
    : controlPlanes;
  return objects.filter((item) => !isSettled(item)).map(({ kind, metadata }) => `${kind}/${metadata.name}`);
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
      return isObserved && hasCondition('Ready');
  }
}
