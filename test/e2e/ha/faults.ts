/** Faults of a highly available control plane, for `nodes.test.ts` and `bench/failover.ts`. */
import { execFileSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { waitForCondition } from '../support/cluster.ts';
import { waitForStableReady } from '../support/disruption.ts';
import { kubectl, kubectlTimeoutFlag } from '../support/kubectl.ts';
import { controlPlaneNamespace } from '../support/minimal-control-plane.ts';

/** The numbers of the nodes that run the control plane: `node2` to `node4`. */
export const workerNodeNumbers = [2, 3, 4];

export interface HaFault {
  readonly description: string;
  /**
   * Whether the fault can disrupt MariaDB. If true, the test checks after recovery that all client sessions are on one
   * Galera member.
   */
  readonly canAffectMariaDB: boolean;
  readonly inject: () => unknown;
  /** The minimum time until `revert` is called. */
  readonly durationSeconds?: number;
  readonly revert?: () => unknown;
  /** Set if the fault affects only this Pod. The fault then ends as soon as the Pod is ready. */
  readonly pod?: string;
}

/**
 * Injects a fault and waits for recovery. `beforeRevert` runs while a fault with a `revert` function is still present.
 * Returns the time of the recovery, in milliseconds since the epoch.
 */
export async function runFault(fault: HaFault, beforeRevert?: () => Promise<unknown>): Promise<number> {
  const { inject, durationSeconds = 0, revert, pod } = fault;
  await Promise.all([inject(), pause(durationSeconds * 1000)]);
  if (revert !== undefined) {
    try {
      await beforeRevert?.();
    } finally {
      await revert();
    }
  }
  if (pod === undefined) return waitForStableReady(600);
  await waitForCondition(controlPlaneNamespace, `pod/${pod}`, 'Ready');
  return Date.now();
}

/** Starts the given nodes if they are off. If the first argument is `--power-off`, simulates a power failure instead. */
export function runNodeJoinScript(...args: readonly (string | number)[]): void {
  execFileSync('bash', ['cluster/node-join.sh', ...args.map(String)], { stdio: 'inherit' });
}

export function volumeLoss(member: string): HaFault {
  return {
    description: `volume of ${member} lost`,
    canAffectMariaDB: member.includes('mariadb'),
    inject: async () => {
      // The script also wipes the volumes that earlier faults released.
      runNodeJoinScript(...workerNodeNumbers);
      await kubectl(['delete', '-n', controlPlaneNamespace, `pvc/data-${member}`, '--wait=false']);
      await kubectl(['delete', '-n', controlPlaneNamespace, `pod/${member}`, kubectlTimeoutFlag(60)]);
    },
  };
}

export function powerFailure(node: number, durationSeconds: number): HaFault {
  return {
    description: `node${node} has no power for ${durationSeconds} s`,
    canAffectMariaDB: true,
    durationSeconds,
    inject: () => runNodeJoinScript('--power-off', node),
    revert: () => runNodeJoinScript(node),
  };
}
