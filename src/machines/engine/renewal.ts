/** Reports and renews the certificates in use, independently of the steps and the holds (ADR 17). */

import { Builtin } from '../../kube/object.ts';
import { toKubernetesTime } from '../../kube/time.ts';
import type { CertificateExpiry } from './certificates.ts';
import type { ConditionInput } from './kind.ts';
import { warning } from './status/problem.ts';
import { callCached, hasPassed, type RenderContext } from './render-context.ts';
import type { ObservedResource } from './managed-resource.ts';

/** The least time that an ordinary rollout gets. It counts from `notBefore`, which is backdated by some minutes. */
const minRolloutMs = 30 * 60_000;

/**
 * Returns when the operator stops waiting for an ordinary rollout to deliver a renewed certificate. `share` is a
 * fraction of the time between the renewal and the expiry of the old certificate.
 */
export function getFallbackTime(renewedAt: number, expiresAt: number, share: number): number {
  return renewedAt + Math.max(minRolloutMs, Math.round((expiresAt - renewedAt) * share));
}

/** Returns the condition `CertificateExpiring` for one certificate. */
export function expiringCondition(
  scope: RenderContext<unknown>,
  { description, expiresAt, overdueAt }: CertificateExpiry,
): ConditionInput {
  const [type, timestamp] = ['CertificateExpiring', toKubernetesTime(expiresAt)];
  if (!hasPassed(scope, overdueAt))
    return { type, status: 'False', reason: 'Valid', message: `${description} is valid until ${timestamp}` };
  if (hasPassed(scope, expiresAt))
    return {
      type,
      status: 'True',
      reason: 'CertificateExpired',
      problem: warning,
      message: `${description} expired at ${timestamp}`,
    };
  const message = `${description} expires at ${timestamp} and has not been renewed`;
  return { type, status: 'True', reason: 'RenewalOverdue', problem: warning, message };
}

/**
 * Combines the results of `ManagedResource.observeCertificates`. The overdue certificate that expires first replaces
 * the condition `CertificateExpiring` in `conditions`.
 */
export function observeRenewals(
  scope: RenderContext<unknown>,
  resources: readonly ObservedResource[],
  conditions: readonly ConditionInput[],
) {
  const states = resources.flatMap(({ managed: { observeCertificates }, observation }) =>
    observeCertificates === undefined || observation.isUnneeded === true ? [] : callCached(scope, observeCertificates),
  );
  const expiries = states.flatMap((state) => state.expiries ?? []).sort((a, b) => a.expiresAt - b.expiresAt);
  const overdue = expiries.find(({ overdueAt }) => scope.now >= overdueAt);
  const expired = expiries.find(({ expiresAt, isIdle }) => scope.now >= expiresAt && isIdle !== true);
  const outage = expired && expiringCondition(scope, expired);
  const condition: ConditionInput | undefined = overdue && {
    ...expiringCondition(scope, overdue),
    ...(outage && {
      problem: {
        reason: outage.reason,
        message: outage.message,
        severity: 'Failing',
        capability: scope.kind,
        since: expired.expiresAt,
      },
    }),
  };
  const actions = states.flatMap(({ action }) => action ?? []);
  const copies = actions.filter(({ type }) => type === Builtin.Secret);
  // A new Pod would read a damaged key, and the end of the old Pod would release a terminating volume.
  const mayRestart = copies.length === 0 && resources.every(({ observation }) => observation.dataRisk === undefined);
  return {
    actions: mayRestart ? actions : copies,
    watches: states.flatMap(({ watches = [] }) => watches),
    pendingDiagnoses: states.flatMap(({ pendingDiagnosis }) => pendingDiagnosis ?? []),
    requeueTimes: [
      ...states.flatMap(({ requeueAt }) => requeueAt ?? []),
      ...expiries.flatMap(({ overdueAt, expiresAt }) => [overdueAt, expiresAt]).filter((time) => time > scope.now),
    ],
    status: {
      certificateExpiry: overdue && toKubernetesTime(overdue.expiresAt),
      conditions: condition ? [...conditions.filter(({ type }) => type !== condition.type), condition] : conditions,
    },
  };
}
