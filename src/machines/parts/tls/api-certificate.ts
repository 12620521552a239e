import { z } from 'zod';
import { Builtin } from '../../../kube/object.ts';
import { Certified } from '../../engine/certificates.ts';
import type { Child, Finding } from '../../engine/child.ts';
import type { Told } from '../../engine/kind.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { generated, withoutRotationRequest, type Renewal } from '../data/secret.ts';
import { without } from './bundle.ts';
import { issued } from './issuer.ts';
import { day } from './lifetime.ts';
import { apiCertificateOf, servedBy } from './served.ts';
import { issuedId, offerFor, secretOf, type End, type Offer } from './signer.ts';
import type { Secured } from '../spec.ts';

/**
 * The certificate of an API. Pods read a Secret of ours, never that of whoever signs: what he offers is taken once it is
 * fit, and its authority is trusted by all who call. Until then they go on with what they have.
 *
 *     authority of a Secret ─┐
 *                            ├─► offer ── fit? trusted? ──► NAME-internal-tls ──► Pods
 *     issuer of cert-manager ┘
 *
 * `suffixes`: of the Services that lead to the API.
 */
export function apiCertificate(...suffixes: readonly string[]): readonly Child<Secured>[] {
  const names = (scope: Scope<Secured>): string[] =>
    suffixes.map((suffix) => `${childName(scope, suffix)}.${scope.namespace}.svc`);
  const request = issued(names);
  const secret = generated<Secured>({
    id: Certified.api,
    unless: ({ tls }) => tls === undefined,
    keys: (_, scope) => offerFor(scope, names(scope)).keys,
    renewal: (scope) => renewalOf(scope, offerFor(scope, names(scope))),
    rotate: {
      as: Certified.api,
      unless: ({ tls }) => tls?.issuerRef && 'cert-manager issues this certificate. Renew it with `cmctl renew`',
    },
  });
  const look = (scope: Scope<Secured>): Finding => {
    if (scope.cr.spec.tls === undefined) return secret.look(scope);
    const offer = offerFor(scope, names(scope));
    const { fault } = offer;
    const isThere = scope.lookup.get(secret.type, { namespace: scope.namespace, name: secret.nameIn(scope) });
    if (fault !== undefined && isThere === undefined) return { ...fault, is: 'blocked', settled: false };
    const found = secret.look(isUsable(scope, offer) ? scope : withoutRotationRequest(scope));
    // The damaged Secret is reissued as soon as the fault of its source is resolved, so report that fault.
    if (fault !== undefined && ['SecretInvalid', 'KeyMissing'].includes(found.reason)) {
      const message = `Secret/${found.by.name} is damaged and cannot be reissued: ${fault.message}`;
      return { ...found, message, by: fault.by };
    }
    if (found.is !== 'ready') return found;
    const expiring = ending(scope);
    const wakeAt = Math.min(found.wakeAt ?? Infinity, expiring.wakeAt ?? Infinity);
    return {
      ...found,
      ...expiring,
      ...(wakeAt === Infinity ? {} : { wakeAt }),
      ...(fault === undefined ? {} : { ...fault, is: 'blocked' }),
    };
  };
  return [
    { ...request, look: (scope) => goesOn(scope, request.look(scope)) },
    read('authority', ({ cr }) => cr.spec.tls?.caSecretName),
    read('issued-secret', (scope) => scope.cr.spec.tls?.issuerRef && childName(scope, issuedId)),
    { ...secret, look },
  ];
}

/** Whether the offered certificate is valid and the clients of the API trust its CA. */
function isUsable(scope: Scope<Secured>, offer: Offer): boolean {
  if (offer.fault !== undefined) return false;
  const served = servedBy(scope);
  // Without a valid certificate there is no working state to preserve.
  if (served === undefined || (served.end?.at ?? Infinity) <= scope.now) return true;
  const { caBundle } = scope.cr.spec.tls ?? {};
  return offer.authority === served.authority || caBundle === undefined || without(offer.authority, caBundle) === '';
}

function renewalOf(scope: Scope<Secured>, offer: Offer): Renewal {
  if (!isUsable(scope, offer)) return {};
  const served = servedBy(scope);
  const { digests = {} } = secretOf(scope, apiCertificateOf(scope)) ?? {};
  if (served === undefined || Object.keys(offer.keys).some((key) => digests[key] === undefined))
    return { why: 'reissuing the certificate because the certificate or its private key is missing or invalid' };
  if (offer.authority !== served.authority) return { why: 'reissuing the certificate because the CA has changed' };
  const wakeAt = offer.replaceAt(served.certificate);
  return scope.now < wakeAt
    ? { wakeAt }
    : { why: 'reissuing the certificate because it is outdated or due for renewal' };
}

/** An API that has a certificate loses no step for what is wrong with its next one. */
function goesOn(scope: Scope<Secured>, found: Finding): Finding {
  return found.settled || servedBy(scope) === undefined ? found : { ...found, settled: true };
}

/** A Secret of somebody else, which is watched by name; what is wrong with it is said of the offer. */
function read(id: string, nameOf: (scope: Scope<Secured>) => string | undefined): Child<Secured> {
  return {
    id,
    type: Builtin.Secret,
    verb: 'require',
    holds: 'data',
    nameIn: (scope) => nameOf(scope) ?? '',
    foreign: (scope) => {
      const name = nameOf(scope);
      return name === undefined ? [] : [{ type: Builtin.Secret, ref: { namespace: scope.namespace, name } }];
    },
    look: ({ kind, name }) => ({
      is: 'ready',
      settled: true,
      reason: 'NotNeeded',
      message: 'The operator reads this Secret but does not manage it',
      by: { kind, name },
    }),
  };
}

/** What its end adds to the finding of the Secret. */
function ending(scope: Scope<Secured>): Partial<Finding> {
  const end = servedBy(scope)?.end;
  if (end === undefined) return {};
  const { status, reason, message } = expiry(end, scope.now);
  if (end.at <= scope.now) return { serves: false };
  const wakeAt = Math.min(status === 'True' ? end.at : end.nearFrom, scope.now + day);
  return { message, wakeAt, ...(status === 'True' ? { notes: [{ type: 'Warning', reason, message }] } : {}) };
}

/** `CertificateExpiring`, of an API whose certificate has an end. */
export function certificateConditions(scope: Scope<Secured>): readonly Told[] {
  const end = servedBy(scope)?.end;
  return end === undefined ? [] : [expiry(end, scope.now)];
}

function expiry({ of, at, time, nearFrom }: End, now: number): Told {
  const type = 'CertificateExpiring';
  if (now < nearFrom) return { type, status: 'False', reason: 'Valid', message: `${of} is valid until ${time}` };
  if (now >= at) return { type, status: 'True', reason: 'CertificateExpired', message: `${of} expired at ${time}` };
  return {
    type,
    status: 'True',
    reason: 'RenewalOverdue',
    message: `${of} expires at ${time} and has not been renewed`,
  };
}

export const certificateField = z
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
        'PEM-encoded certificate of the CA that will sign the next API certificate. The operator switches to the new API certificate after this CA is added to spec.tls.caBundle.',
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
  readonly certificate?: z.output<typeof certificateField>;
}

export function certificateStatus(scope: Scope<Secured>): CertificateStatus {
  const served = servedBy(scope);
  if (served === undefined) return {};
  const { certificate, authority, end } = served;
  const offer = offerFor(
    scope,
    certificate.names.filter((name) => name.endsWith(`.${scope.namespace}.svc`)),
  );
  const next = offer.fault === undefined && offer.authority !== authority ? { nextCABundle: offer.authority } : {};
  return { certificate: { caBundle: authority, ...next, ...(end === undefined ? {} : { notAfter: end.time }) } };
}
