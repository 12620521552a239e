import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import { type ManagedResource, type ResourceObservation, unneeded } from '../../engine/managed-resource.ts';
import type { ConditionInput } from '../../engine/kind.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { generatedSecret, withoutRotationRequest, type SecretRenewal } from '../../resources/data/secret.ts';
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
import { observeResource } from '../../engine/gate.ts';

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
  const certManagerRequest = certManagerCertificate(dnsNames);
  const secret = generatedSecret<TlsSpec>({
    id: CertificateSecretID.api,
    isUnused: ({ tls }) => tls === undefined,
    keys: (_, scope) => buildCandidateCertificate(scope, dnsNames(scope)).keys,
    renewal: (scope) => planRenewal(scope, buildCandidateCertificate(scope, dnsNames(scope))),
    rotate: {
      target: CertificateSecretID.api,
      noEffectReason: ({ tls }) =>
        tls?.issuerRef &&
        'the API certificate is issued by cert-manager, not by the operator. To renew it, run `cmctl renew`',
    },
  });
  const observe = (scope: RenderContext<TlsSpec>): ResourceObservation => {
    if (scope.cr.spec.tls === undefined) return observeResource(scope, secret);
    const candidate = buildCandidateCertificate(scope, dnsNames(scope));
    const { problem } = candidate;
    const liveSecret = scope.lookup.get(secret.type, { namespace: scope.namespace, name: secret.name(scope) });
    if (problem !== undefined && liveSecret === undefined) return { ...problem, health: 'blocked', completed: false };
    const observation = secret.observe(isUsable(scope, candidate) ? scope : withoutRotationRequest(scope));
    // If the certificate Secret is damaged, report any problem with the CA or issuer. The operator reissues the
    // certificate as soon as that problem is fixed.
    if (problem !== undefined && observation.dataRisk !== undefined) {
      const message = `Secret/${observation.involvedObject.name} has a missing or invalid certificate or private key. The operator will reissue the certificate after this problem is fixed: ${problem.message}`;
      return { ...observation, message, involvedObject: problem.involvedObject };
    }
    if (observation.health !== 'ready') return observation;
    const expiring = observeExpiry(scope);
    const requeueAt = Math.min(observation.requeueAt ?? Infinity, expiring.requeueAt ?? Infinity);
    return {
      ...observation,
      ...expiring,
      ...(requeueAt === Infinity ? {} : { requeueAt }),
      ...(problem === undefined ? {} : { ...problem, health: 'blocked' }),
    };
  };
  return [
    {
      ...certManagerRequest,
      observe: (scope) => withoutBlockingIfServing(scope, observeResource(scope, certManagerRequest)),
    },
    watchedSecret('authority', ({ cr }) => cr.spec.tls?.caSecretName),
    watchedSecret(
      'issued-secret',
      (scope) => scope.cr.spec.tls?.issuerRef && managedResourceName(scope, certManagerCertificateId),
    ),
    {
      ...secret,
      observe,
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

/**
 * Lets reconciliation continue if the API already has a certificate. A problem with the next certificate then blocks
 * nothing else.
 */
function withoutBlockingIfServing(
  scope: RenderContext<TlsSpec>,
  observation: ResourceObservation,
): ResourceObservation {
  return observation.completed || getServedCertificate(scope) === undefined
    ? observation
    : { ...observation, completed: true };
}

/**
 * Declares a watch on a Secret that the operator only reads. If the contents are invalid, the status reports the
 * problem on the API's certificate Secret.
 */
function watchedSecret(
  id: string,
  getName: (scope: RenderContext<TlsSpec>) => string | undefined,
): ManagedResource<TlsSpec> {
  return {
    id,
    type: Builtin.Secret,
    verb: 'require',
    retain: true,
    name: (scope) => getName(scope) ?? '',
    watches: (scope) => {
      const name = getName(scope);
      return name === undefined ? [] : [{ type: Builtin.Secret, ref: { namespace: scope.namespace, name } }];
    },
    observe: ({ kind, name }) => ({
      health: 'ready',
      completed: true,
      ...unneeded,
      message: `The operator reads certificates from Secret/${name}. No action is needed`,
      involvedObject: { kind, name },
    }),
  };
}

/** Returns the expiry information of the API's certificate, for the status. */
function observeExpiry(scope: RenderContext<TlsSpec>): Partial<ResourceObservation> {
  const expiry = getServedCertificate(scope)?.expiry;
  if (expiry === undefined) return {};
  const { status, reason, message } = expiringCondition(scope, expiry);
  if (expiry.expiresAt <= scope.now) return { available: false };
  const requeueAt = Math.min(status === 'True' ? expiry.expiresAt : expiry.overdueAt, scope.now + dayMs);
  return { message, requeueAt, ...(status === 'True' ? { events: [{ type: 'Warning', reason, message }] } : {}) };
}

/** Returns the `CertificateExpiring` condition, or no condition if the API has no certificate with an expiry time. */
export function certificateExpiryConditions(scope: RenderContext<TlsSpec>): readonly ConditionInput[] {
  const expiry = getServedCertificate(scope)?.expiry;
  return expiry === undefined ? [] : [expiringCondition(scope, expiry)];
}

/** Schema of `status.certificate`. */
export const certificateStatusField = z
  .object({
    caBundle: z
      .string()
      .max(16_384)
      .describe('PEM-encoded CA certificates that clients must trust to connect to the API.'),
    nextCABundle: z
      .string()
      .max(16_384)
      .optional()
      .describe(
        'PEM-encoded certificate of the new CA during a CA rotation. The API keeps its current certificate until spec.tls.caBundle includes the new CA. If an OpenStackControlPlane owns this custom resource, the operator updates spec.tls.caBundle for you.',
      ),
    notAfter: z
      .string()
      .max(20)
      .optional()
      .describe('Expiry time of the API certificate, or of a CA certificate in its chain if that expires first.'),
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
