/** The mounts of the shared volume that stores the instance disks (ADR 21). */

import { asset } from '../../../engine/asset.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { storeOwnerEnv } from '../../clients/store-owner.ts';
import type { HostMount, KollaInitContainer } from '../../pods/kolla-pod.ts';

type Spec = { readonly storage?: object | undefined };
type Scope = RenderContext<Spec>;

/** The host directory that holds the compute node's UUID, the instance disks and the mounted volumes of instances. */
export const novaStatePath = '/var/lib/nova';

export const instancesClaimId = 'instances';
export const verifySharedDisksScript = asset(import.meta.url, 'scripts/verify_shared_disks.sh');

/** Returns true if all compute nodes share the directory of the instance disks. Disks in Ceph do not count. */
export const hasSharedDisks = ({ storage }: Spec): boolean => storage !== undefined;

/** The mount for programs that only inspect the volume. */
export function inspectionMount(scope: Scope) {
  return { path: '/mnt/instances', claim: managedResourceName(scope, instancesClaimId) };
}

/** Adds the shared volume, if the spec has one, to the mounts of a container that has Nova's state directory. */
export function withSharedDisks(scope: Scope, mounts: readonly HostMount[]): readonly HostMount[] {
  if (!hasSharedDisks(scope.cr.spec)) return mounts;
  return [
    // With bidirectional propagation, each start of the container would leave a mount of the volume on the node.
    ...mounts.map((mount) => ('shared' in mount ? { ...mount, shared: 'fromHost' as const } : mount)),
    { ...inspectionMount(scope), path: `${novaStatePath}/instances` },
  ];
}

/** Returns the init container that keeps a node from using the wrong directory, or a mount that can lose data. */
export function sharedDisksInitContainers(scope: Scope, image: string): KollaInitContainer[] {
  if (!hasSharedDisks(scope.cr.spec)) return [];
  const { INSTALLATION } = storeOwnerEnv(scope);
  const mounts = [{ path: novaStatePath }, inspectionMount(scope)];
  return [{ name: 'shared-disks', image, script: verifySharedDisksScript, env: { INSTALLATION }, mounts }];
}
