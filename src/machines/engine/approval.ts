/** Holds an edit that deletes data or removes a capability as a side effect, until a user approves it (ADR 9). */

import { isObject } from '../../kube/difference.ts';
import { Builtin } from '../../kube/object.ts';
import type { ClusterSnapshot } from './cluster-snapshot.ts';
import type { CustomResource } from './custom-resource.ts';
import { unkeyedHash } from './digest.ts';
import type { KindDefinition } from './kind.ts';
import type { ExternalWatch, ObservedResource } from './managed-resource.ts';
import { createRenderContext } from './observe.ts';
import { getControllerRef } from './ownership.ts';
import type { RenderContext } from './render-context.ts';
import { maxListedLosses, type RequiredApproval } from './status/accepted-revision.ts';
import { describeLoss, listLostMembers, type Capability } from './status/capability.ts';
import { applyGates, targetOf } from './gate.ts';
import type { Observation } from './observation.ts';

interface LossCheck {
  readonly watches: readonly ExternalWatch[];
  /** Set if the edit must not be accepted yet. The hold is reported on the first managed resource of the kind. */
  readonly blocker?: ObservedResource;
  readonly approval?: RequiredApproval;
}

/** The workflow state that shows a held edit. A workflow can enter it while `scope.isAwaitingApproval` is set. */
export const heldState = 'Held';

const allNodes = { type: Builtin.Node };

/**
 * Compares the capabilities that the accepted and the newest spec give the same cluster. A failed node therefore cannot
 * cause a hold. A child resource is not checked, because its parent has checked the edit. Without an accepted spec,
 * only the stored data is compared with the newest spec.
 *
 * @param risks The other risks that the same approval accepts. They are listed with the losses.
 */
export function checkLosses(
  kind: KindDefinition,
  cr: CustomResource<unknown>,
  acceptedSpec: object | string | undefined,
  cluster: ClusterSnapshot,
  risks: readonly string[],
): LossCheck {
  const { capabilities, predictCapabilities } = kind.plan;
  const isChild = getControllerRef(cr)?.apiVersion === cr.apiVersion;
  if (capabilities === undefined || predictCapabilities === undefined || isChild) return { watches: [] };
  const subject = { operator: kind.operator, cr };
  if (isApproved(subject)) return { watches: [] };

  const scopeOf = (spec: CustomResource<unknown>['spec']) =>
    createRenderContext(kind, { ...cr, spec }, cluster, cluster.checkpoint);
  const accepted = typeof acceptedSpec === 'object' ? scopeOf(acceptedSpec) : undefined;
  const existing = capabilities(accepted ?? scopeOf(cr.spec)).filter(({ type }) => accepted || type === 'Data');
  const watches = existing.some(({ type }) => type === 'Nodes') ? [allNodes] : [];
  if (watches.length > 0 && cluster.lookup.isLoading?.(allNodes) === true) {
    const message = 'The operator is listing the Nodes to check the change';
    const hold = { health: 'progressing', reason: 'Waiting', message, requeueAt: cluster.now + 1000 } as const;
    return { watches, blocker: toBlocker(kind, scopeOf(cr.spec), hold, watches) };
  }
  const before = accepted ? predictCapabilities(accepted) : existing;
  const lost = listLosses(
    before.filter(({ name }) => existing.some((each) => each.name === name)),
    predictCapabilities(scopeOf(cr.spec)),
  );
  if (lost.length === 0) return { watches };
  const losses = [...lost.slice(0, maxListedLosses - risks.length), ...risks];
  const message =
    `A change is held because it would cause a lasting loss. ${losses.join('. ')}. Correct or revert the change. ` +
    `To apply it anyway, ${describeApproval(subject)}`;
  const hold = { health: 'blocked', stalled: true, reason: 'ChangeHeld', message } as const;
  return {
    watches,
    blocker: toBlocker(kind, scopeOf(cr.spec), hold, watches),
    approval: { value: computeApproval(cr), losses },
  };
}

type ApprovalSubject = Pick<RenderContext<unknown>, 'operator' | 'cr'>;

/** Returns true if the annotation `approve-change` approves the current spec. */
export function isApproved({ operator, cr }: ApprovalSubject): boolean {
  const value = cr.metadata.annotations?.[operator.annotations.approveChange];
  return value !== undefined && value === computeApproval(cr);
}

/** Returns the instruction "annotate KIND/NAME with KEY=VALUE", which approves the current spec. */
export function describeApproval({ operator, cr }: ApprovalSubject): string {
  return `annotate ${cr.kind}/${cr.metadata.name} with ${operator.annotations.approveChange}=${computeApproval(cr)}`;
}

/** Returns the risks of the waits that an approval would end. */
export function listApprovalRisks(resources: readonly ObservedResource[]): string[] {
  return [...new Set(resources.flatMap(({ observation }) => observation.approvalRisk ?? []))];
}

function listLosses(accepted: readonly Capability[], newest: readonly Capability[]): string[] {
  return accepted.flatMap((before) => {
    const after = newest.find(({ name }) => name === before.name);
    // The newest spec no longer requests the capability, so the removal is explicit.
    if (after === undefined) return [];
    const lost = listLostMembers(before, after);
    const isLoss =
      before.type === 'Data' ? lost.length > 0 || after.count < before.count : before.count > 0 && after.count === 0;
    return isLoss ? describeLoss(before.name, before.count, after.count, lost) : [];
  });
}

/**
 * Returns the value that approves this spec at this generation. A plan can compute it before the edit is applied. Each
 * later edit has another generation, even if it repeats this one. The value is not a credential, so it needs no key.
 */
export function computeApproval({ metadata: { uid, generation }, spec }: CustomResource<unknown>): string {
  const sortKeys = (_: string, value: unknown) =>
    isObject(value) ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1))) : value;
  return `${generation}-${unkeyedHash(JSON.stringify([uid, spec], sortKeys))}`;
}

function toBlocker(
  kind: KindDefinition,
  scope: RenderContext<unknown>,
  wait: Observation,
  watches: LossCheck['watches'],
): ObservedResource {
  const managed = kind.managedResources[0]!;
  const involvedObject = { kind: scope.kind, name: scope.name };
  const gate = { name: 'approval', check: () => ({ wait, watches }) };
  const observation = applyGates([gate], targetOf(scope, managed), { ...wait, completed: false, involvedObject });
  return { declarationId: managed.id, managed, observation };
}
