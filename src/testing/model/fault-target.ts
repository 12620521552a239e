import { ignoreApiError } from '../../kube/errors.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { ManagedResource } from '../../machines/engine/managed-resource.ts';
import type { RenderContext } from '../../machines/engine/render-context.ts';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import type { AsyncRepair } from '../../tools/sandbox/faults/fault.ts';
import { objectFaults } from '../../tools/sandbox/faults/object-faults.ts';
import type { ModelCluster } from './cluster.ts';
import { liveRenderContext } from './observed.ts';

/** The custom resource that faults are injected into, and its cluster. */
export interface FaultTarget {
  readonly cluster: ModelCluster;
  readonly kind: KindDefinition;
  readonly name: string;
  /**
   * Copies of the custom resource's managed objects, keyed by managed resource ID. They are taken when deletion of the
   * custom resource starts.
   */
  readonly backups: Map<string, KubeObject>;
}

export function getCustomResource({ cluster, kind, name }: FaultTarget): StoredResource {
  const cr = cluster.get(kind.type, name);
  if (cr === undefined) throw new Error(`${kind.declaration.kind}/${name} does not exist`);
  return cr;
}

export function renderContextOfTarget(target: FaultTarget): RenderContext<unknown> {
  return liveRenderContext(target.cluster, target.kind, getCustomResource(target));
}

export function getLiveObject(target: FaultTarget, resource: ManagedResource<unknown>): KubeObject | undefined {
  return target.cluster.get(resource.type, resource.name(renderContextOfTarget(target)));
}

export function requireLiveObject(target: FaultTarget, resource: ManagedResource<unknown>): KubeObject {
  const live = getLiveObject(target, resource);
  if (live === undefined) throw new Error(`${resource.type.kind} '${resource.id}' does not exist`);
  return live;
}

/** Applies a merge patch to the spec of the target. Does nothing if the target has been deleted. */
export async function patchTargetSpec({ cluster, kind, name }: FaultTarget, spec: object): Promise<void> {
  await ignoreNotFound(cluster.client.mergePatch(kind.type, { namespace: cluster.namespace, name }, { spec }));
}

export async function setPaused({ cluster, kind, name }: FaultTarget, isPaused: boolean): Promise<void> {
  const annotations = { [kind.operator.annotations.paused]: isPaused ? 'true' : null };
  await cluster.client.mergePatch(kind.type, { namespace: cluster.namespace, name }, { metadata: { annotations } });
}

/** Injects a fault of the catalog into the live object of a managed resource. */
export function injectObjectFault(
  target: FaultTarget,
  resource: ManagedResource<unknown>,
  name: keyof typeof objectFaults,
): Promise<AsyncRepair> {
  const object = requireLiveObject(target, resource);
  return objectFaults[name].inject(target.cluster.client, { type: resource.type, object });
}

export async function ignoreNotFound(request: Promise<unknown>): Promise<void> {
  await ignoreApiError(request, 'NotFound');
}
