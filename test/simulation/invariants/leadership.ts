import { Builtin, qualifiedResourceName, type KubeObject } from '../../../src/kube/object.ts';
import type { SimulatedRequest } from '../faults.ts';
import { operatorNamespace, secondOperatorNamespace } from '../fleet.ts';
import { getPath, writeVerbs, type InvariantChecker, type InvariantContext } from '../truth.ts';

/** After its last renewal a leader leads for this long at most. */
const renewDeadlineMs = 10_000;

/** I10: only the leader sends writes. I11: of one process, never two writes of one status at once. */
export function createLeadershipChecker(ctx: InvariantContext): InvariantChecker {
  const statusWritesInFlight = new Map<string, SimulatedRequest>();
  let renewedAt = 0;
  const startedAt = ctx.clock.monotonic();
  // Where etcd was put back, the Lease may name another than who leads, until it is written again: one may write on.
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
        if (before !== undefined)
          ctx.reportViolation('I11', `${keyOf(request)} is written twice at once by one process`);
        statusWritesInFlight.set(keyOf(request), request);
      }
      if (ctx.processCount === 1 || !writeVerbs.includes(verb) || process.identity.startsWith(secondOperatorNamespace))
        return;
      // Who stands for election writes the Lease; and every process may make the key of the digests, which is made once.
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
          `${process.identity} sends ${verb} ${type.kind}/${name} while ${String(holder)} leads`,
        );
      else if (ctx.clock.monotonic() > renewedAt + renewDeadlineMs)
        ctx.reportViolation('I10', `${process.identity} sends ${verb} ${type.kind}/${name} after its lead has ended`);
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
