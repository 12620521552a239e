/** Warns if Nova suspends an instance on Ceph to take a snapshot, which Nova itself only logs (ADR 21). */

import type { ConditionInput } from '../../../engine/kind.ts';
import { warning } from '../../../engine/status/problem.ts';
import type { RenderContext, ResolvedDependency } from '../../../engine/render-context.ts';
import { desiredRelease } from '../../upgrade/releases.ts';
import type { StorageSpec } from './storage.ts';

/** Older releases register a snapshot through a Glance API that needs the insecure option `show_multiple_locations`. */
const firstSupportedRelease = '2025.2';

/**
 * Returns the condition `DirectSnapshotsConfigured=False` if instance disks are in Ceph and the specs do not provide for
 * snapshots inside Ceph, and otherwise no condition. The Ceph check verifies the permission for `rbd.snapshotPool`.
 */
export function directSnapshotsConditions(scope: RenderContext<StorageSpec>): ConditionInput[] {
  const obstacle = findObstacle(scope);
  if (obstacle === undefined) return [];
  const message = `A snapshot can suspend its instance while Nova copies the whole disk to the compute node. ${obstacle}`;
  return [
    {
      type: 'DirectSnapshotsConfigured',
      status: 'False',
      reason: 'SnapshotsSuspendInstances',
      message,
      problem: warning,
    },
  ];
}

function findObstacle(scope: RenderContext<StorageSpec>): string | undefined {
  const { ceph, rbd } = scope.cr.spec;
  if (rbd === undefined) return undefined;
  const { name, object }: ResolvedDependency<Pick<StorageSpec, 'ceph' | 'rbd'>> = scope.dependency('images');
  if (object === undefined) return undefined;
  const pool = object.spec?.ceph?.fsid === ceph?.fsid ? object.spec?.rbd?.pool : undefined;
  if (pool === undefined) return `To avoid this, Glance/${name} must store its images in the same Ceph cluster`;
  if (desiredRelease(scope) < firstSupportedRelease)
    return `To avoid this, upgrade to ${firstSupportedRelease} or later. Until then, omit rbd.snapshotPool and keep the pool ${pool} read-only for client.${rbd.user}, because snapshots fail with write access`;
  if (rbd.snapshotPool === pool) return undefined;
  return `To avoid this, give client.${rbd.user} write access to the pool ${pool}, and set rbd.snapshotPool of Nova to ${pool}. A compromised compute node can then change every image`;
}
