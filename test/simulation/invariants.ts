import { createDataSafetyChecker } from './invariants/data.ts';
import { createDatabaseLockChecker } from './invariants/database-lock.ts';
import { createDeletionChecker } from './invariants/deletion.ts';
import { createHistoryChecker } from './invariants/history.ts';
import { createJobEffectChecker } from './invariants/job-effects.ts';
import { createJobOrderChecker } from './invariants/jobs.ts';
import { createLeadershipChecker } from './invariants/leadership.ts';
import { createClusterMembershipChecker } from './invariants/members.ts';
import { createUnownedObjectChecker } from './invariants/unowned-objects.ts';
import { createOwnershipChecker } from './invariants/ownership.ts';
import { createPhaseOrderChecker } from './invariants/phases.ts';
import { createUpgradeOrderChecker } from './invariants/releases.ts';
import { createRolloutChecker } from './invariants/rollouts.ts';
import { createStatusChecker } from './invariants/status.ts';
import { createSecretLeakChecker } from './invariants/secret-leaks.ts';
import { createWriteRateChecker } from './invariants/traffic.ts';
import type { InvariantChecker, InvariantContext } from './invariant-context.ts';

/**
 * Creates the checkers for the safety invariants. They run on every API request and every change of a stored object.
 *
 * - I1 (jobs): A workload uses an image only after a compatible db-sync Job has succeeded on the same data.
 * - I2 (jobs): At most one Job per database has a running Pod. Catalog Jobs do not count.
 * - I3 (jobs, rollouts): A Job does not rerun with inputs that already succeeded, unless another run has started since.
 * The inputs are the image and data for db-sync and online-migrations, and the data for cell-setup.
 * Pods do not restart if their configuration is unchanged.
 * - I4 (data): A generated Secret keeps its data unless a rotation is requested.
 * - I5 (data): Data is deleted only with the `Delete` policy or with its namespace.
 * An orphan deletion removes neither data nor workloads. Every delete request has a UID precondition.
 * The operator deletes a custom resource only if its control plane is deleted or no longer specifies it.
 * - I6 (ownership): Every created object has one controlling owner. Objects of other owners are not modified.
 * - I7 (deletion, phases): The finalizer is removed last, after external clean-up, and is never added again.
 * Control plane phases are deleted in reverse order.
 * - I8 (status): Ready means that every managed resource exists and is complete for that generation.
 * Each component of a Ready control plane has been Ready at its own current generation.
 * - I9 (secret-leaks): No Secret value appears outside a Secret.
 * - I10 (leadership): Only the Lease holder writes, and only before its renew deadline.
 * - I11 (leadership): A process has at most one write in flight per status.
 * - I12 (traffic): Writes are bounded and change something. An idle operator does not write (`simulation.ts`).
 * - I13 (status): State changes follow declared transitions. `lastTransitionTime` changes only with the status.
 * - I14 (jobs, phases): Jobs, workloads and phases start only after their dependencies have been Ready.
 * - I15 (job-effects): At Ready, the effects of all started Jobs match the spec, and no Job is pending or running.
 * - I16 (unowned-objects): An unowned object is neither used nor modified unless its adoption is requested.
 * - I17 (members): Cluster members are removed one at a time, and only while all other members are ready.
 * A cluster scales up only after its first Pod runs in clustered mode.
 * - I18 (releases): The services of a control plane change their release one at a time, in order.
 * - I19 (status): The Progressing and Degraded conditions match the state. A planned change without faults never reports
 * Degraded or an outage, and never returns a deployed resource to the state of a step.
 * - I20 (database-lock): Nothing changes the databases, their server or their keys during a restore or a dump.
 * - I21 (history): The recorded runs invent nothing, and omit no spec change and no period of `Available=False`.
 *
 * Liveness (L1, L3), the final state and the object counts are checked at the end of a run.
 */
export function createInvariantCheckers(ctx: InvariantContext, log: readonly string[]) {
  const trafficChecker = createWriteRateChecker(ctx);
  const all: readonly InvariantChecker[] = [
    createJobOrderChecker(ctx),
    createRolloutChecker(ctx),
    createJobEffectChecker(ctx),
    createDataSafetyChecker(ctx),
    createDatabaseLockChecker(ctx),
    createOwnershipChecker(ctx),
    createUnownedObjectChecker(ctx),
    createClusterMembershipChecker(ctx),
    createDeletionChecker(ctx),
    createPhaseOrderChecker(ctx),
    createUpgradeOrderChecker(ctx),
    createStatusChecker(ctx),
    createHistoryChecker(ctx),
    createLeadershipChecker(ctx),
    trafficChecker,
    createSecretLeakChecker(ctx, log),
  ];
  return { all, traffic: trafficChecker };
}
