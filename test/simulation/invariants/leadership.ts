import { Builtin, qualifiedResourceName, type KubeObject } from '../../../src/kube/object.ts';
import type { SimulatedRequest } from '../network.ts';
import { operatorNamespace, secondOperatorNamespace } from '../operator-replicas.ts';
import { getPath, writeVerbs, type InvariantChecker, type InvariantContext } from '../invariant-context.ts';

/** The maximum time for which a leader may write after its last Lease renewal. */
const renewDeadlineMs = 10_000;

/** Checks invariants I10 (only the leader writes) and I11 (a process never has two concurrent writes to one status). */
export function createLeadershipChecker(ctx: InvariantContext): InvariantChecker {
  const statusWritesInFlight = new Map<string, SimulatedRequest>();
  let renewedAt = 0;
  const startedAt = ctx.clock.monotonic();
  // Records the Lease's initial resourceVersion. After an etcd restore, the test recreates this checker, and the
  // restored Lease can name a former leader. Until the Lease is renewed, one process may therefore write without
  // holding it.
  const { resourceVersion: restoredLeaseVersion } = findLease(ctx)?.metadata ?? {};
  let leaderAfterRestore: string | undefined;

  const isStatusWrite = ({ verb, name }: SimulatedRequest): boolean => verb === 'replace' && name.endsWith('/status');
  const keyOf = ({ process, type, namespace, name }: SimulatedRequest) =>
    `${process.identity} ${type.kind}/${namespace}/${name}`;

  return {
    onRequestSent: (request) => {
      const { process, verb, type, name, namespace } = request;
      if (isStatusWrite(request)) {
        const before = statusWritesInFlight.get(keyOf(request));
        if (before !== undefined) ctx.reportViolation('I11', `${keyOf(request)} has two concurrent status writes`);
        statusWritesInFlight.set(keyOf(request), request);
      }
      if (ctx.processCount === 1 || !writeVerbs.includes(verb) || process.identity.startsWith(secondOperatorNamespace))
        return;
      // Exempts two writes from the leader-only rule. Every process writes the Lease, and every process may try to
      // create the Secret that holds the operator's hashing key.
      if (
        qualifiedResourceName(type) === qualifiedResourceName(Builtin.Lease) ||
        (type.kind === 'Secret' && namespace === operatorNamespace)
      )
        return;
      const lease = findLease(ctx);
      const isRestoredLease = lease !== undefined && lease.metadata.resourceVersion === restoredLeaseVersion;
      if (isRestoredLease && ctx.clock.monotonic() <= startedAt + renewDeadlineMs)
        leaderAfterRestore ??= process.identity;
      const holder = isRestoredLease ? leaderAfterRestore : getPath(lease, 'spec', 'holderIdentity');
      if (holder !== process.identity)
        ctx.reportViolation(
          'I10',
          `${process.identity} sends ${verb} ${type.kind}/${name} while ${String(holder)} is the leader`,
        );
      else if (ctx.clock.monotonic() > renewedAt + renewDeadlineMs)
        ctx.reportViolation('I10', `${process.identity} sends ${verb} ${type.kind}/${name} after its renew deadline`);
    },
    onRequestSettled: (request) => {
      if (statusWritesInFlight.get(keyOf(request)) === request) statusWritesInFlight.delete(keyOf(request));
    },
    onObjectChanged: ({ object }) => {
      if (object.kind === 'Lease') renewedAt = ctx.clock.monotonic();
    },
  };
}

function findLease({ api }: InvariantContext): KubeObject | undefined {
  return api.list(Builtin.Lease, { namespace: operatorNamespace }).items[0];
}
