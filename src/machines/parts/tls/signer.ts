import { Builtin } from '../../../kube/object.ts';
import { Certified, type CertificateView, type Subject } from '../../engine/certificates.ts';
import type { Finding, Generators } from '../../engine/child.ts';
import { childName, type Scope, type SecretView } from '../../engine/scope.ts';
import { bundleOf } from './bundle.ts';
import { expiryOf, hour, leafLifetime, renewalTime, validityOf, type Lifetime } from './lifetime.ts';
import type { Secured } from '../spec.ts';

/** The certificate that an API could have now, by whoever the spec names to sign it. */
export interface Offer {
  /** How the Secret that its Pods read is made. */
  readonly keys: Generators;
  /** Whom its clients have to trust, in PEM. */
  readonly authority: string;
  /** When the served certificate of the same CA must be replaced, in milliseconds since the epoch. 0 if it is outdated. */
  readonly replaceAt: (served: CertificateView) => number;
  /** Why it is none that an API could answer with. */
  readonly fault: Fault | undefined;
}

export type Fault = Pick<Finding, 'reason' | 'message' | 'by' | 'stalled' | 'wakeAt'>;

/** The id of what cert-manager is asked for, and of the Secret that it answers in. */
export const issuedId = 'issued-tls';

/** `names`: those of the DNS by which the API is called. */
export function offerFor(scope: Scope<Secured>, names: readonly string[]): Offer {
  return scope.cr.spec.tls?.issuerRef === undefined ? byAuthority(scope, names) : byIssuer(scope, names);
}

function byAuthority(scope: Scope<Secured>, names: readonly string[]): Offer {
  const name = scope.cr.spec.tls?.caSecretName ?? '';
  const secret = secretOf(scope, name);
  const chain = secret?.certificates?.chain ?? [];
  const authority = bundleOf(...chain.map(({ pem }) => pem));
  const by = { name, resourceVersion: secret?.metadata.resourceVersion };
  const { certificate: options = {} } = scope.cr.spec.tls ?? {};
  const { keyType = 'ECDSA-P256' } = options;
  const lifetime = lifetimeOf(scope);
  const subject = { ...builtInSubject(scope, commonNameOf(scope, names)), ...options.subject };
  const request = { usage: 'server', subject, dnsNames: names, ...validityOf(scope.now, lifetime, chain) } as const;
  const parameters = JSON.stringify({ subject, keyType, duration: lifetime.duration });
  const stored = secretOf(scope, childName(scope, Certified.api))?.digests[parametersKey];
  const isCurrent = (served: CertificateView): boolean =>
    stored === scope.digest(base64(parameters)) && names.every((each) => served.names.includes(each));
  return {
    keys: {
      'tls.key': { make: 'signing key', type: keyType },
      'tls.crt': { make: 'certificate', of: 'tls.key', request, by },
      'ca.crt': { make: 'text', text: authority },
      [parametersKey]: { make: 'text', text: parameters },
    },
    authority,
    replaceAt: (served) => (isCurrent(served) ? renewalTime(scope.now, served, lifetime, chain) : 0),
    fault: faultOf(scope, name, 'spec.tls.caSecretName', chain, cannotSign(chain)),
  };
}

/** The key of the API's Secret that records how its certificate was requested, so that a change of the spec is detected. */
const parametersKey = 'parameters.json';

function base64(text: string): string {
  return btoa(String.fromCodePoint(...new TextEncoder().encode(text)));
}

/** The default subject of the certificates that the operator issues. */
export function builtInSubject({ namespace }: { readonly namespace: string }, commonName: string): Subject {
  return { organizations: ['openstack-operator'], organizationalUnits: [namespace], commonName };
}

/** RFC 5280, appendix A.1. */
const maxCommonName = 64;

/** The common name of an API certificate. `names` are its DNS names. */
export function commonNameOf({ cr }: Scope<Secured>, [dnsName = '']: readonly string[]): string {
  return cr.spec.tls?.certificate?.commonName ?? (dnsName.length > maxCommonName ? dnsName.split('.')[0]! : dnsName);
}

/** The lifetime of an API certificate according to the spec. */
export function lifetimeOf({ cr }: Scope<Secured>): Lifetime {
  const { durationHours = leafLifetime.duration / hour, renewBeforeHours = durationHours / 3 } =
    cr.spec.tls?.certificate ?? {};
  return { duration: durationHours * hour, renewBefore: Math.round(renewBeforeHours * hour) };
}

function cannotSign(chain: readonly CertificateView[]): string | undefined {
  const [none, root] = [chain.find(({ isAuthority }) => !isAuthority), chain.at(-1)];
  if (none !== undefined)
    return `'${none.subject}' is not a CA certificate. A CA certificate requires CA:TRUE and the key usage keyCertSign`;
  if (root?.issuer === root?.subject) return undefined;
  return `the certificate chain is incomplete: '${root?.subject}' is signed by '${root?.issuer}'. Add the certificate of that CA to the key 'ca.crt'`;
}

function byIssuer(scope: Scope<Secured>, names: readonly string[]): Offer {
  const name = childName(scope, issuedId);
  const secret = secretOf(scope, name);
  const { caSecretName = name } = scope.cr.spec.tls ?? {};
  const trusted = secretOf(scope, caSecretName)?.certificates?.authorities ?? [];
  const chain = continued(secret?.certificates?.chain ?? [], caSecretName === name ? [] : trusted);
  const authority = bundleOf(...trusted.map(({ pem }) => pem));
  const of = { name, resourceVersion: secret?.metadata.resourceVersion };
  const unfit = (): string | undefined => {
    const has = chain[0]?.names ?? [];
    const lacking = names.filter((one) => !has.includes(one));
    if (lacking.length > 0)
      return `the certificate is valid for ${has.join(', ') || 'no DNS name'}, but not for ${lacking.join(', ')}`;
    if (trusted.some(({ pem }) => pem === chain.at(-1)?.pem)) return cannotSign(chain.slice(1));
    const signed = `the certificate is signed by the CA '${chain.at(-1)?.issuer}', which is missing from the key 'ca.crt'`;
    return caSecretName === name
      ? `${signed}. Set spec.tls.caSecretName to a Secret whose 'ca.crt' contains this CA`
      : `${signed} of Secret/${caSecretName}`;
  };
  return {
    keys: {
      'tls.key': { make: 'copy', of, key: 'tls.key' },
      'tls.crt': { make: 'copy', of, key: 'tls.crt' },
      'ca.crt': { make: 'text', text: authority },
      [parametersKey]: { make: 'text', text: JSON.stringify({ copiedFrom: name }) },
    },
    authority,
    replaceAt: ({ pem }) => (pem === chain[0]?.pem ? Infinity : 0),
    fault: faultOf(scope, name, 'issued by cert-manager', chain, unfit()),
  };
}

/** With those above it that lie in another Secret: an authority may get another key and keep its name. */
function continued(chain: readonly CertificateView[], others: readonly CertificateView[]): readonly CertificateView[] {
  const last = chain.at(-1);
  if (last === undefined || last.issuer === last.subject) return chain;
  const above = others.find(
    ({ subject, subjectKeyID }) => subject === last.issuer && subjectKeyID === (last.authorityKeyID ?? subjectKeyID),
  );
  return above === undefined
    ? chain
    : continued(
        [...chain, above],
        others.filter((one) => one !== above),
      );
}

/** What may be wrong with any Secret of a certificate and its key; `unfit` says what is with this one besides. */
function faultOf(
  scope: Scope<Secured>,
  name: string,
  whose: string,
  chain: readonly CertificateView[],
  unfit: string | undefined,
): Fault | undefined {
  const [by, at] = [{ kind: 'Secret', name }, `Secret/${name} (${whose})`];
  const secret = secretOf(scope, name);
  if (secret === undefined) {
    if (scope.lookup.isUnread(Builtin.Secret, { namespace: scope.namespace, name }))
      return {
        reason: 'SecretUnreadable',
        message: `${at} has not been read yet, or the operator lacks permission to read it`,
        by,
      };
    return { reason: 'SecretNotFound', message: `${at} does not exist`, by };
  }
  const invalid = (why: string): Fault => ({
    reason: 'CertificateInvalid',
    message: `${at}: ${why}`,
    by,
    stalled: true,
  });
  if (chain.length === 0)
    return invalid("the key 'tls.crt' must contain PEM-encoded certificates of at most 8 KiB in total");
  const isNotPem = (key: string): boolean => secret.unfit?.includes(key) === true;
  if (secret.certificates?.hasKey !== true) {
    return invalid(
      isNotPem('tls.key')
        ? "the key 'tls.key' is not an unencrypted private key in PEM format. Replace it"
        : "the key 'tls.key' does not match the first certificate in 'tls.crt'",
    );
  }
  if (unfit !== undefined && isNotPem('ca.crt') && secret.certificates.authorities.length === 0)
    return invalid(`the key 'ca.crt' contains no certificates in PEM format; ${unfit}`);
  const end = endOf(chain, lifetimeOf(scope));
  if (end !== undefined && end.at <= scope.now)
    return { reason: 'CertificateExpired', message: `${at}: ${end.of} expired at ${end.time}`, by, stalled: true };
  if (unfit !== undefined) return invalid(unfit);
  const wakeAt = Math.max(...chain.map(({ notBefore }) => notBefore));
  if (wakeAt <= scope.now) return undefined;
  const message = `${at}: the certificate is not valid before ${new Date(wakeAt).toISOString()}`;
  return { reason: 'CertificatePending', message, by, wakeAt: Math.min(wakeAt, scope.now + 60_000) };
}

/** Times are milliseconds since the epoch. */
export interface End {
  /** Which certificate, in words. */
  readonly of: string;
  readonly at: number;
  /** The same by RFC 3339. */
  readonly time: string;
  /** From then on it should have been renewed: cert-manager begins with that when a third of its life is left. */
  readonly nearFrom: number;
}

const month = 30 * 86_400_000;

/** A certificate ends with the first of those that it is signed by; undefined: none of them has an end. */
export function endOf(chain: readonly CertificateView[], { renewBefore }: Lifetime): End | undefined {
  const at = expiryOf(chain);
  // If a certificate expires together with its CA, the CA is the cause.
  const first = chain.findLast(({ notAfter }) => notAfter === at);
  if (first === undefined) return undefined;
  return {
    of: first.isAuthority
      ? `The CA certificate '${first.subject}'`
      : `The certificate for ${first.names[0] ?? 'an unnamed host'}`,
    at,
    time: `${new Date(at).toISOString().slice(0, 19)}Z`,
    nearFrom:
      at - Math.min(month, Math.round((at - first.notBefore) / 6), first.isAuthority ? Infinity : renewBefore / 2),
  };
}

export function secretOf<Spec>({ lookup, namespace }: Scope<Spec>, name: string): SecretView | undefined {
  return lookup.get(Builtin.Secret, { namespace, name }) as SecretView | undefined;
}
