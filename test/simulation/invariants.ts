import { createDataSafetyChecker } from './invariants/data.ts';
import { createDeletionChecker } from './invariants/deletion.ts';
import { createJobEffectChecker } from './invariants/effects.ts';
import { createJobOrderChecker } from './invariants/jobs.ts';
import { createLeadershipChecker } from './invariants/leadership.ts';
import { createClusterMembershipChecker } from './invariants/members.ts';
import { createUnownedObjectChecker } from './invariants/outsiders.ts';
import { createOwnershipChecker } from './invariants/ownership.ts';
import { createPhaseOrderChecker } from './invariants/phases.ts';
import { createUpgradeOrderChecker } from './invariants/releases.ts';
import { createRolloutChecker } from './invariants/rollouts.ts';
import { createStatusChecker } from './invariants/status.ts';
import { createSecretLeakChecker } from './invariants/taint.ts';
import { createWriteRateChecker } from './invariants/traffic.ts';
import type { InvariantChecker, InvariantContext } from './truth.ts';

/**
 * What always holds, looked at with each request and each change of the world:
 *
 * | I1 | jobs       | a workload has an image only after db-sync of that image, or of the one it belongs to, succeeded on that data
 * | I2 | jobs       | of the Jobs on one database at most one has a Pod that runs; those of the catalog are not on it
 * | I3 | jobs, rollouts | no Job runs again for what it succeeded with, unless another run was begun since: db-sync and online-migrations the image and the data, cell-setup the data; no Pod restarts for the configuration it has
 * | I4 | data       | a generated Secret keeps its data, unless a rotation was asked for
 * | I5 | data       | data goes only with `Delete` or its namespace, and with orphan neither data nor what runs; every delete names a uid; a resource only with the one that made it, or when its block is gone
 * | I6 | ownership  | what is made has one owner, which controls it; what has another owner is not touched
 * | I7 | deletion   | the finalizer goes when all else has gone, outside of Kubernetes too, and is not put back; phases go in reverse
 * | I8 | status     | Ready at a generation: every child is there, and complete for that generation; a control plane's were Ready at theirs
 * | I9 | taint      | no value of a Secret outside of Secrets
 * | I10 | leadership | writes come from the holder of the Lease, within its deadline
 * | I11 | leadership | one status, one write at a time
 * | I12 | traffic    | writes are bounded, and change something; none at all once it is quiet (`simulation.ts`)
 * | I13 | status     | states follow arrows; a transition time changes with its status
 * | I14 | jobs, phases | what uses another resource is begun after that was Ready once, a phase after all of the one before
 * | I15 | effects    | when Ready is said, what the Jobs that began have left is what is wanted, and none may still do anything
 * | I16 | outsiders  | what somebody else has made is neither used nor touched, unless a resource is told to adopt it
 * | I17 | members    | of a cluster one member at a time is taken away, and only while all others answer; it grows out of one that belongs to it
 * | I18 | releases   | a service of a control plane goes to another release after those before it, one at a time
 *
 * Liveness (L1, L3, L5), end state and counts are the oracle's.
 */
export function createInvariantCheckers(ctx: InvariantContext, log: readonly string[]) {
  const trafficChecker = createWriteRateChecker(ctx);
  const all: readonly InvariantChecker[] = [
    createJobOrderChecker(ctx),
    createRolloutChecker(ctx),
    createJobEffectChecker(ctx),
    createDataSafetyChecker(ctx),
    createOwnershipChecker(ctx),
    createUnownedObjectChecker(ctx),
    createClusterMembershipChecker(ctx),
    createDeletionChecker(ctx),
    createPhaseOrderChecker(ctx),
    createUpgradeOrderChecker(ctx),
    createStatusChecker(ctx),
    createLeadershipChecker(ctx),
    trafficChecker,
    createSecretLeakChecker(ctx, log),
  ];
  return { all, traffic: trafficChecker };
}
