import { canonicalIPAddress } from '../../../kube/ip-address.ts';
import { Builtin } from '../../../kube/object.ts';
import { durationToSeconds, toKubernetesTime } from '../../../kube/time.ts';
import {
  getOverdueTime,
  listSubjectAttributes,
  type CertificateExpiry,
  type ParsedCertificate,
  type CertificateSubject,
} from '../../engine/certificates.ts';
import type { ResourceObservation, SecretGenerators } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext, type CachedSecret } from '../../engine/render-context.ts';
import { mergePemBundles } from './ca-bundle.ts';
import { validateCertificatePath } from './certificate-path.ts';
import {
  earliestExpiryTime,
  leafCertificateLifetime,
  certificateRenewalTime,
  certificateValidityPeriod,
  type CertificateLifetime,
} from './lifetime.ts';
import type { TlsSpec } from './tls-spec.ts';
import { CertificateSecretID } from './certificate-secrets.ts';

/**
 * A possible replacement for an API's current certificate. It comes from the CA or the cert-manager issuer in the spec.
 */
export interface CandidateCertificate {
  /** Generates the contents of the certificate Secret that the API's Pods mount. */
  readonly keys: SecretGenerators;
  /** The PEM-encoded CA certificates that clients must trust. */
  readonly caBundle: string;
  /**
   * Returns when to replace the API's current certificate if the CA stays the same. The time is in milliseconds since
   * the epoch, and 0 means immediately.
   */
  readonly replaceAt: (served: ParsedCertificate) => number;
  /** The reason why the API cannot use this certificate, or undefined if it can. */
  readonly problem: CertificateProblem | undefined;
}

export type CertificateProblem = Pick<
  ResourceObservation,
  'reason' | 'message' | 'involvedObject' | 'stalled' | 'requeueAt'
>;

/** The ID of the cert-manager Certificate. It is also the name suffix of the Secret that cert-manager writes. */
export const certManagerCertificateId = 'issued-tls';

/** Splits `spec.tls.hosts` into DNS names and IP addresses in canonical form. */
export function splitCertificateHosts({ cr }: RenderContext<TlsSpec>): { dnsNames: string[]; ipAddresses: string[] } {
  const { hosts = [] } = cr.spec.tls ?? {};
  return {
    dnsNames: hosts.filter((host) => canonicalIPAddress(host) === undefined),
    ipAddresses: hosts.flatMap((host) => canonicalIPAddress(host) ?? []),
  };
}

/** Returns the names in `dnsNames`, and the IP addresses in the spec, that a certificate lacks. */
function listMissingHosts(
  scope: RenderContext<TlsSpec>,
  dnsNames: readonly string[],
  certificate: ParsedCertificate | undefined,
): string[] {
  const actual = listCertificateHosts(certificate);
  return [...dnsNames, ...splitCertificateHosts(scope).ipAddresses].filter((host) => !actual.includes(host));
}

function listCertificateHosts(certificate: ParsedCertificate | undefined): string[] {
  return [...(certificate?.dnsNames ?? []), ...(certificate?.ipAddresses ?? [])];
}

/** Returns the candidate certificate for an API that is reachable under `dnsNames`. */
export function buildCandidateCertificate(
  scope: RenderContext<TlsSpec>,
  dnsNames: readonly string[],
): CandidateCertificate {
  return scope.cr.spec.tls?.issuerRef === undefined
    ? candidateFromCASecret(scope, dnsNames)
    : candidateFromCertManager(scope, dnsNames);
}

function candidateFromCASecret(scope: RenderContext<TlsSpec>, dnsNames: readonly string[]): CandidateCertificate {
  const name = scope.cr.spec.tls?.caSecretName ?? '';
  const secret = getCachedSecret(scope, name);
  const chain = secret?.certificates?.chain ?? [];
  const caBundle = mergePemBundles(...chain.map(({ pem }) => pem));
  const source = { name, resourceVersion: secret?.metadata.resourceVersion };
  const { certificate: options = {} } = scope.cr.spec.tls ?? {};
  const { keyType = 'ECDSA-P256' } = options;
  const lifetime = apiCertificateLifetime(scope);
  const subject = {
    ...defaultCertificateSubject(scope, apiCertificateCommonName(scope, dnsNames)),
    ...options.subject,
  };
  const request = {
    usage: 'server',
    subject,
    dnsNames,
    ipAddresses: splitCertificateHosts(scope).ipAddresses,
    ...certificateValidityPeriod(scope.now, lifetime, chain),
  } as const;
  const parameters = JSON.stringify({ subject, keyType, duration: lifetime.duration });
  const stored = getCachedSecret(scope, managedResourceName(scope, CertificateSecretID.api))?.digests[parametersKey];
  const attributes = listSubjectAttributes(subject).map(([type, value]) => `${type}=${value}`);
  const validationError = validateCertificatePath({ ...request, subject: attributes.join(', ') }, chain);
  const isCurrent = (served: ParsedCertificate): boolean =>
    stored === scope.digest(base64(parameters)) && listMissingHosts(scope, dnsNames, served).length === 0;
  return {
    keys: {
      'tls.key': { generate: 'privateKey', type: keyType },
      'tls.crt': { generate: 'certificate', privateKey: 'tls.key', request, issuer: source },
      'ca.crt': { generate: 'text', text: caBundle },
      [parametersKey]: { generate: 'text', text: parameters },
    },
    caBundle,
    replaceAt: (served) => (isCurrent(served) ? certificateRenewalTime(scope.now, served, lifetime, chain) : 0),
    problem: findCertificateProblem(scope, name, 'spec.tls.caSecretName', chain, validationError),
  };
}

/**
 * The API's certificate Secret stores the parameters of the certificate request under this key. The operator compares
 * them with the spec to detect changes.
 */
const parametersKey = 'parameters.json';

function base64(text: string): string {
  return btoa(String.fromCodePoint(...new TextEncoder().encode(text)));
}

/** The default subject of the certificates that the operator issues. */
export function defaultCertificateSubject(
  { namespace }: { readonly namespace: string },
  commonName: string,
): CertificateSubject {
  return { organizations: ['openstack-operator'], organizationalUnits: [namespace], commonName };
}

/** The maximum length of a certificate's common name (RFC 5280, appendix A.1). */
const maxCommonNameLength = 64;

/**
 * Returns the common name of an API certificate. The default is the first DNS name. If that name is too long, only its
 * first label is used.
 */
export function apiCertificateCommonName({ cr }: RenderContext<TlsSpec>, [dnsName = '']: readonly string[]): string {
  return (
    cr.spec.tls?.certificate?.commonName ?? (dnsName.length > maxCommonNameLength ? dnsName.split('.')[0]! : dnsName)
  );
}

/** The lifetime of an API certificate according to the spec. */
export function apiCertificateLifetime({ cr }: RenderContext<TlsSpec>): CertificateLifetime {
  const { duration, renewBefore } = cr.spec.tls?.certificate ?? {};
  const lifetimeMs = duration === undefined ? leafCertificateLifetime.duration : durationToSeconds(duration) * 1000;
  return {
    duration: lifetimeMs,
    renewBefore: renewBefore === undefined ? Math.round(lifetimeMs / 3) : durationToSeconds(renewBefore) * 1000,
  };
}

function candidateFromCertManager(scope: RenderContext<TlsSpec>, dnsNames: readonly string[]): CandidateCertificate {
  const name = managedResourceName(scope, certManagerCertificateId);
  const secret = getCachedSecret(scope, name);
  const { caSecretName = name } = scope.cr.spec.tls ?? {};
  const trusted = getCachedSecret(scope, caSecretName)?.certificates?.caCertificates ?? [];
  const chain = completeChain(secret?.certificates?.chain ?? [], caSecretName === name ? [] : trusted);
  const caBundle = mergePemBundles(...trusted.map(({ pem }) => pem));
  const source = { name, resourceVersion: secret?.metadata.resourceVersion };
  const validateCertificate = (): string | undefined => {
    const actualNames = listCertificateHosts(chain[0]);
    const missingNames = listMissingHosts(scope, dnsNames, chain[0]);
    const [missingList, actualList] = [missingNames.join(', '), actualNames.join(', ') || 'none'];
    if (missingNames.length > 0)
      return `the certificate lacks the required names ${missingList}. Its names are: ${actualList}`;
    if (trusted.some(({ pem }) => pem === chain.at(-1)?.pem)) return validateCertificatePath(chain[0]!, chain.slice(1));
    const issuer = chain.at(-1)?.issuer;
    const defect = getCachedSecret(scope, caSecretName)?.pemFindings?.['ca.crt']?.defect;
    if (caSecretName !== name && defect !== undefined) return `the key 'ca.crt' of Secret/${caSecretName} ${defect}`;
    return caSecretName === name
      ? `the certificate is signed by the CA '${issuer}', but the certificate's Secret lacks that CA. Store the CA certificate in the key 'ca.crt' of a Secret, and set spec.tls.caSecretName to the name of that Secret`
      : `the certificate is signed by the CA '${issuer}', which is missing from the key 'ca.crt' of Secret/${caSecretName}. That key can hold 8 KiB of certificates`;
  };
  const problem = findCertificateProblem(scope, name, 'issued by cert-manager', chain, validateCertificate());
  return {
    keys: {
      'tls.key': { generate: 'copy', privateKey: source, key: 'tls.key' },
      'tls.crt': { generate: 'copy', privateKey: source, key: 'tls.crt' },
      'ca.crt': { generate: 'text', text: caBundle },
      [parametersKey]: { generate: 'text', text: JSON.stringify({ copiedFrom: name }) },
    },
    caBundle,
    replaceAt: ({ pem }) => (pem === chain[0]?.pem ? Infinity : 0),
    // Report a missing Secret as a pending certificate, because cert-manager creates the Secret without user action.
    problem: problem?.reason === 'SecretNotFound' ? { ...problem, reason: 'CertificatePending' } : problem,
  };
}

/**
 * Extends a chain with issuers from `others`. Key IDs are compared as well as subjects, because a CA can change its key
 * and keep its name.
 */
function completeChain(
  chain: readonly ParsedCertificate[],
  others: readonly ParsedCertificate[],
): readonly ParsedCertificate[] {
  const last = chain.at(-1);
  if (last === undefined || last.issuer === last.subject) return chain;
  const issuerCertificate = others.find(
    ({ subject, subjectKeyID }) => subject === last.issuer && subjectKeyID === (last.authorityKeyID ?? subjectKeyID),
  );
  return issuerCertificate === undefined
    ? chain
    : completeChain(
        [...chain, issuerCertificate],
        others.filter((other) => other !== issuerCertificate),
      );
}

/**
 * Returns the first problem with a Secret that holds a certificate and its key, or undefined if there is none.
 * `validationError` is the result of the caller's additional checks.
 */
function findCertificateProblem(
  scope: RenderContext<TlsSpec>,
  name: string,
  origin: string,
  chain: readonly ParsedCertificate[],
  validationError: string | undefined,
): CertificateProblem | undefined {
  const [involvedObject, secretLabel] = [{ kind: 'Secret', name }, `Secret/${name} (${origin})`];
  const secret = getCachedSecret(scope, name);
  if (secret === undefined) {
    if (scope.lookup.isExistenceUnknown(Builtin.Secret, { namespace: scope.namespace, name }))
      return {
        reason: 'SecretUnreadable',
        message: `${secretLabel} has not been read yet, or the operator lacks permission to read it`,
        involvedObject,
      };
    return { reason: 'SecretNotFound', message: `${secretLabel} does not exist`, involvedObject };
  }
  const invalid = (detail: string): CertificateProblem => ({
    reason: 'CertificateInvalid',
    message: `${secretLabel}: ${detail}`,
    involvedObject,
    stalled: true,
  });
  const [certificateDefect, keyDefect, caDefect] = ['tls.crt', 'tls.key', 'ca.crt'].map((key) => {
    const defect = secret.pemFindings?.[key]?.defect;
    return defect && `the key '${key}' ${defect}`;
  });
  if (chain.length === 0)
    return invalid(
      certificateDefect ??
        "the key 'tls.crt' must contain undamaged PEM-encoded certificates of at most 8 KiB in total",
    );
  if (secret.certificates?.hasMatchingKey !== true)
    return invalid(
      keyDefect ?? "the key 'tls.key' does not match the first certificate in 'tls.crt', or has a passphrase",
    );
  if (validationError !== undefined && caDefect !== undefined) return invalid(`${validationError}. Also, ${caDefect}`);
  const expiry = chainExpiry(chain, apiCertificateLifetime(scope));
  if (expiry !== undefined && expiry.expiresAt <= scope.now)
    return {
      reason: 'CertificateExpired',
      message: `${secretLabel}: ${expiry.description} expired at ${toKubernetesTime(expiry.expiresAt)}`,
      involvedObject,
      stalled: true,
    };
  if (validationError !== undefined) return invalid(validationError);
  const validFrom = Math.max(...chain.map(({ notBefore }) => notBefore));
  if (validFrom <= scope.now) return undefined;
  const startTime = new Date(validFrom).toISOString();
  const message = `${secretLabel}: the certificate is not valid before ${startTime}`;
  return { reason: 'CertificatePending', message, involvedObject, requeueAt: Math.min(validFrom, scope.now + 60_000) };
}

/** Returns the earliest expiry in a certificate chain, or undefined if none of its certificates expires. */
export function chainExpiry(
  chain: readonly ParsedCertificate[],
  { renewBefore }: CertificateLifetime,
): CertificateExpiry | undefined {
  const expiresAt = earliestExpiryTime(chain);
  // If a certificate and its CA expire at the same time, report the CA, because it limits the certificate's lifetime.
  const firstToExpire = chain.findLast(({ notAfter }) => notAfter === expiresAt);
  if (firstToExpire === undefined) return undefined;
  return {
    description: firstToExpire.isCA
      ? `The CA certificate '${firstToExpire.subject}'`
      : `The certificate for ${firstToExpire.dnsNames[0] ?? 'an unnamed host'}`,
    expiresAt,
    overdueAt: getOverdueTime(firstToExpire.notBefore, expiresAt, firstToExpire.isCA ? Infinity : renewBefore),
  };
}

export function getCachedSecret<Spec>(
  { lookup, namespace }: RenderContext<Spec>,
  name: string,
): CachedSecret | undefined {
  return lookup.get(Builtin.Secret, { namespace, name });
}
