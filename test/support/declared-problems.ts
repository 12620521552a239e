/** Fails each simulation in which an additional condition describes something wrong that `status.problems` lacks. */

import type { ConditionInput } from '../../src/machines/engine/kind.ts';
import type { observeCustomResource } from '../../src/machines/engine/promotion.ts';
import { readStoredStatus } from '../../src/machines/engine/status/stored-status.ts';
import { failRun } from './cache-comparison.ts';

const badIfTrue = new Set(['CertificateExpiring', 'RotationPending', 'Suspended']);
/** These conditions summarize several problems. `lost-nodes.sim.test.ts` and `monitor-status.sim.test.ts` test them. */
const summaries = new Set(['ChecksPassing', 'ComputesAvailable', 'ChassisAvailable', 'GatewayAvailable']);

const isUndeclared = ({ type, status, problem }: ConditionInput): boolean =>
  problem === undefined && !summaries.has(type) && status === (badIfTrue.has(type) ? 'True' : 'False');

/** Wraps a value of `OperatorOptions.observe`. An owner's copy of a component's condition needs no problem. */
export function requireDeclaredProblems(observe: typeof observeCustomResource): typeof observeCustomResource {
  return (kind, cr, snapshot, cache) => {
    const observed = observe(kind, cr, snapshot, cache);
    const isCopy = ({ type, message }: ConditionInput): boolean =>
      snapshot.lookup
        .namespaceResources()
        .filter(({ metadata }) => metadata.ownerReferences?.some(({ uid }) => uid === cr.metadata.uid))
        .flatMap((component) => readStoredStatus(component)?.conditions ?? [])
        .some((each) => each.type === type && each.message === message);
    const condition = observed.conditions?.find((each) => isUndeclared(each) && !isCopy(each));
    if (condition !== undefined)
      failRun(
        new Error(`${cr.kind} reports ${condition.type}=${condition.status} (${condition.reason}) without a problem`),
      );
    return observed;
  };
}
