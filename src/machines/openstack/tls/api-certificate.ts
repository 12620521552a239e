import * as z from 'zod';
import { type ManagedResource, type Report } from '../../engine/managed-resource.ts';
import type { ConditionInput } from '../../engine/kind.ts';
import {
  getLiveObject,
  managedResourceName,
  type RenderContext,
  cachedPerContext,
} from '../../engine/render-context.ts';
import { generatedSecret, watchedSecret, type SecretRenewal } from '../../resources/data/secret.ts';
import { subtractPemBundle } from './ca-bundle.ts';
import { certManagerCertificate } from './cert-manager.ts';
import { dayMs } from './lifetime.ts';
import { apiCertificateSecretName, getServedCertificate } from './served-certificate.ts';
import {
  certManagerCertificateId,
  buildCandidateCertificate,
  getCachedSecret,
  splitCertificateHosts,
  type CandidateCertificate,
} from './candidate-certificate.ts';
import type { TlsSpec } from './tls-spec.ts';
import { CertificateSecretID } from './certificate-secrets.ts';
import { expiringCondition } from '../../engine/renewal.ts';
import { toKubernetesTime } from '../../../kube/time.ts';
import { withReport, withPrecondition } from '../../resources/refinement.ts';
import { optionalTextField } from '../../resources/field-validation.ts';

/**
 * Declares the resources for an API's TLS certificate. cert-manager or a CA from a Secret issues each new certificate.
 * The operator waits until the certificate is valid and all clients trust its CA. It then writes the certificate to the
 * Secret `<name>-internal-tls`. Pods mount only that Secret.
 *
 * @param serviceSuffixes The name suffixes of the Services that route to the API.
 */
export function apiCertificateResources(...serviceSuffixes: readonly string[]): readonly ManagedResource<TlsSpec>[] {
  const dnsNames = (scope: RenderContext<TlsSpec>): string[] => [
    ...serviceSuffixes.map((suffix) => `${managedResourceName(scope, suffix)}.${scope.namespace}.svc`),
    ...splitCertificateHosts(scope).dnsNames,
  ];
  const getCandidate = cachedPerContext((scope: RenderContext<TlsSpec>) =>
    buildCandidateCertificate(scope, dnsNames(scope)),
  );
  const secret = generatedSecret<TlsSpec>({
    id: CertificateSecretID.api,
    isUnused: ({ tls }) => tls === undefined,
    keys: (_, scope) => getCandidate(scope).keys,
    renewal: (scope) => planRenewal(scope, getCandidate(scope)),
    rotate: {
      target: CertificateSecretID.api,
      isPostponed: (scope) => !isUsable(scope, getCandidate(scope)),
      noEffectReason: ({ tls }) =>
        tls?.issuerRef &&
        'the API certificate is issued by cert-manager, not by the operator. To renew it, run `cmctl renew`',
    },
  });
  const reported = withReport(secret, (scope, { health, dataRisk }) => {
    if (scope.cr.spec.tls === undefined) return undefined;
    const { problem } = getCandidate(scope);
    if (health === 'ready') return { ...reportExpiry(scope), ...(problem && { ...problem, health: 'blocked' }) };
    if (problem === undefined || dataRisk === undefined) return undefined;
    const message = `Secret/${secret.name(scope)} has a missing or invalid certificate or private key. The operator will reissue the certificate after this problem is fixed: ${problem.message}`;
    return { message, involvedObject: problem.involvedObject };
  });
  const findBlocker = (scope: RenderContext<TlsSpec>) => {
    const live = getLiveObject(scope, secret);
    return scope.cr.spec.tls === undefined || live !== undefined ? undefined : getCandidate(scope).problem;
  };
  return [
    // While the API has a certificate, a problem with the next one blocks nothing else.
    withReport(certManagerCertificate(dnsNames), (scope, { completed }) =>
      completed || getServedCertificate(scope) === undefined ? undefined : { impact: { completed: true } },
    ),
    watchedSecret('authority', ({ cr }) => cr.spec.tls?.caSecretName),
    watchedSecret(
      'issued-secret',
      (scope) => scope.cr.spec.tls?.issuerRef && managedResourceName(scope, certManagerCertificateId),
    ),
    {
      ...withPrecondition(reported, 'certificate-issuer', findBlocker),
      observeCertificates: (scope) => ({ expiries: [getServedCertificate(scope)?.expiry ?? []].flat() }),
    },
  ];
}

/** Returns true if the candidate certificate is valid and the clients of the API trust its CA. */
function isUsable(scope: RenderContext<TlsSpec>, candidate: CandidateCertificate): boolean {
  if (candidate.problem !== undefined) return false;
  const served = getServedCertificate(scope);
  // Accept the new certificate immediately if the current one is missing or expired, because no working connection can
  // break.
  if (served === undefined || (served.expiry?.expiresAt ?? Infinity) <= scope.now) return true;
  const { caBundle } = scope.cr.spec.tls ?? {};
  return (
    candidate.caBundle === served.caBundle ||
    caBundle === undefined ||
    subtractPemBundle(candidate.caBundle, caBundle) === ''
  );
}

function planRenewal(scope: RenderContext<TlsSpec>, candidate: CandidateCertificate): SecretRenewal {
  if (!isUsable(scope, candidate)) return {};
  const served = getServedCertificate(scope);
  const { digests = {} } = getCachedSecret(scope, apiCertificateSecretName(scope)) ?? {};
  if (served === undefined || Object.keys(candidate.keys).some((key) => digests[key] === undefined))
    return { reason: 'reissuing the certificate because the certificate or its private key is missing or invalid' };
  if (candidate.caBundle !== served.caBundle) return { reason: 'reissuing the certificate because the CA has changed' };
  const requeueAt = candidate.replaceAt(served.certificate);
  return scope.now < requeueAt
    ? { requeueAt }
    : { reason: 'reissuing the certificate because it no longer matches the TLS configuration or is due for renewal' };
}

/** Returns the expiry information of the API's certificate, for the status. */
function reportExpiry(scope: RenderContext<TlsSpec>): Report {
  const expiry = getServedCertificate(scope)?.expiry;
  if (expiry === undefined) return {};
  const { status, reason, message } = expiringCondition(scope, expiry);
  if (expiry.expiresAt <= scope.now) return { impact: { available: false } };
  const requeueAt = Math.min(status === 'True' ? expiry.expiresAt : expiry.overdueAt, scope.now + dayMs);
  return { message, requeueAt, ...(status === 'True' ? { events: [{ type: 'Warning', reason, message }] } : {}) };
}

/** Returns the `CertificateExpiring` condition, or no condition if the API has no certificate with an expiry time. */
export function certificateExpiryConditions(scope: RenderContext<TlsSpec>): readonly ConditionInput[] {
  const expiry = getServedCertificate(scope)?.expiry;
  return expiry === undefined ? [] : [expiringCondition(scope, expiry)];
}

export const certificateStatusField = z
  .object({
    caBundle: z
      .string()
      .max(16_384)
      .describe('PEM-encoded CA certificates that clients must trust to connect to the API.'),
    nextCABundle: optionalTextField(
      16_384,
      'PEM-encoded certificate of the new CA during a CA rotation. The API keeps its current certificate until spec.tls.caBundle includes the new CA. If an OpenStackControlPlane owns this custom resource, the operator updates spec.tls.caBundle for you.',
    ),
    notAfter: optionalTextField(
      20,
      'Expiry time of the API certificate, or of a CA certificate in its chain if that expires first.',
    ),
  })
  .optional()
  .describe('TLS certificate that the API currently serves.');

export interface CertificateStatus {
  readonly certificate?: z.output<typeof certificateStatusField>;
}

/** Returns `status.certificate`. It includes the next CA while a CA change is pending. */
export function certificateStatus(scope: RenderContext<TlsSpec>): CertificateStatus {
  const served = getServedCertificate(scope);
  if (served === undefined) return {};
  const { certificate, caBundle, expiry } = served;
  const candidate = buildCandidateCertificate(scope, [
    ...certificate.dnsNames.filter((name) => name.endsWith(`.${scope.namespace}.svc`)),
    ...splitCertificateHosts(scope).dnsNames,
  ]);
  const next =
    candidate.problem === undefined && candidate.caBundle !== caBundle ? { nextCABundle: candidate.caBundle } : {};
  return {
    certificate: {
      caBundle,
      ...next,
      ...(expiry === undefined ? {} : { notAfter: toKubernetesTime(expiry.expiresAt) }),
    },
  };
}
