import type { CertificateRequest, ParsedCertificate } from '../../engine/certificates.ts';
import type { ManagedResource, SecretGenerators, Report } from '../../engine/managed-resource.ts';
import {
  managedResourceName,
  type RenderContext,
  type CachedSecret,
  cachedPerContext,
} from '../../engine/render-context.ts';
import type { Workflow } from '../../engine/workflow.ts';
import { generatedSecret, type SecretRenewal } from '../../resources/data/secret.ts';
import { mergePemBundles } from './ca-bundle.ts';
import { defineCARollover, type CARollover, type CARolloverOptions } from './ca-rollover.ts';
import { selfSignedCASecret, readSigningCA, type SigningCA } from './ca.ts';
import {
  earliestExpiryTime,
  leafCertificateLifetime,
  certificateRenewalTime,
  certificateValidityPeriod,
  type CertificateLifetime,
} from './lifetime.ts';
import { chainExpiry, defaultCertificateSubject, getCachedSecret } from './candidate-certificate.ts';
import { withReport, withPrecondition } from '../../resources/refinement.ts';

interface InternalCertificateOptions<Spec> extends CARolloverOptions<Spec> {
  /**
   * The name suffix of the certificate's Secret. Rotation requests use the same name. The CA's Secret has the suffix
   * `<id>-ca`.
   */
  readonly id: 'tls' | 'identity-tls' | 'transport' | 'libvirt-tls' | 'qemu-tls' | 'chassis';
  readonly usage: Exclude<CertificateRequest['usage'], 'ca'>;
  readonly dnsNames?: (scope: RenderContext<Spec>) => readonly string[];
  /**
   * Returns the IP addresses that the certificate must list, in canonical form. Adding an address renews the
   * certificate, but removing one does not.
   */
  readonly ipAddresses?: (scope: RenderContext<Spec>) => readonly string[];
  /** The lifetime of the leaf certificate. Defaults to 90 days. */
  readonly lifetime?: CertificateLifetime;
}

/** A certificate and its dedicated CA. A kind must declare both the Secrets and the workflow. */
export interface InternalCertificate<Spec> {
  readonly secrets: readonly ManagedResource<Spec>[];
  readonly caRollover: Workflow<Spec>;
}

/**
 * Declares two Secrets: a dedicated CA, and a leaf certificate (`tls.crt`, `tls.key`) with its trust bundle (`ca.crt`).
 * The CA rollover workflow decides when a new CA enters the bundle and signs the certificate.
 */
export function certificateWithDedicatedCA<Spec>(options: InternalCertificateOptions<Spec>): InternalCertificate<Spec> {
  const { id, isUnused = () => false } = options;
  const caID = `${id}-ca`;
  const rollover = defineCARollover(options);
  // The CA's Secret is regenerated separately if it is missing or due for renewal.
  const getPlan = cachedPerContext((scope: RenderContext<Spec>) => {
    const ca = isUnused(scope.cr.spec) ? undefined : readSigningCA(scope, caID);
    return ca === undefined || scope.now >= ca.renewAt ? undefined : planLeaf(scope, options, ca, rollover);
  });
  const baseSecret = generatedSecret<Spec>({
    id,
    isUnused,
    keys: (_, scope) => getPlan(scope)?.keys ?? {},
    renewal: (scope) => getPlan(scope)?.renewal ?? {},
    rotate: { target: id, isPostponed: (scope) => getPlan(scope)?.isUntrusted === true },
  });
  const reported = withReport(baseSecret, (scope, { health }) => {
    const plan = health === 'ready' ? getPlan(scope) : undefined;
    return plan && { ...plan.waiting, checkpointPatch: rollover.checkpointPatch(scope) };
  });
  const secret = withPrecondition(reported, 'certificate-authority', (scope) => {
    if (isUnused(scope.cr.spec) || getPlan(scope) !== undefined) return undefined;
    const name = baseSecret.name(scope);
    const completed = getCachedSecret(scope, name) !== undefined;
    const message = `The operator cannot issue the certificate in Secret/${name} until the CA in Secret/${managedResourceName(scope, caID)} is available`;
    return { health: completed ? 'ready' : 'absent', reason: 'Waiting', message, impact: { completed } };
  });
  const observeCertificates = (scope: RenderContext<Spec>) => {
    const name = baseSecret.name(scope);
    const chain = getCachedSecret(scope, name)?.certificates?.chain ?? [];
    const expiry = chainExpiry(chain, options.lifetime ?? leafCertificateLifetime);
    return { expiries: expiry ? [{ ...expiry, description: `The certificate in Secret/${name}` }] : [] };
  };
  return {
    secrets: [selfSignedCASecret(caID, 'Ed25519', isUnused), { ...secret, observeCertificates }],
    caRollover: rollover.workflow,
  };
}

interface LeafPlan {
  /** Generates a new private key, leaf certificate and CA bundle for the Secret. */
  readonly keys: SecretGenerators;
  readonly renewal: SecretRenewal;
  /** True while some Pods would reject a certificate of the current CA. */
  readonly isUntrusted?: true;
  /** The status to report while a CA rollover waits for a Pod. It names that Pod. */
  readonly waiting?: Report;
}

/**
 * How often to recheck the Pods during a CA rollover. Polling is needed because the Pods of other custom resources do
 * not trigger a reconcile.
 */
const pollIntervalMs = 10_000;

function planLeaf<Spec>(
  scope: RenderContext<Spec>,
  options: InternalCertificateOptions<Spec>,
  ca: SigningCA,
  rollover: CARollover<Spec>,
): LeafPlan {
  const { now } = scope;
  const { lifetime = leafCertificateLifetime } = options;
  const secret = getCachedSecret(scope, managedResourceName(scope, options.id));
  const { chain, caCertificates } = secret?.certificates ?? { chain: [], caCertificates: [] };
  const [leaf, issuer] = chain;
  const current = ca.certificate;
  const previous = caCertificates.filter((other) => other.pem !== current.pem && now < earliestExpiryTime([other]));
  const bundle = (...others: readonly ParsedCertificate[]): SecretGenerators => ({
    'ca.crt': { generate: 'text', text: mergePemBundles(current.pem, ...others.map(({ pem }) => pem)) },
  });
  const keys = { ...leafKeys(scope, options, ca), ...bundle(...previous) };
  const reissue = (reason: string): LeafPlan => ({ keys, renewal: { reason } });

  // Reissue a missing, damaged or mismatched certificate immediately. A gradual rollover is unnecessary, because such a
  // certificate does not work anyway.
  const hasNames = (options.dnsNames?.(scope) ?? []).every((dnsName) => leaf?.dnsNames.includes(dnsName));
  if (leaf === undefined || issuer === undefined || !hasNames || !isIntact(secret))
    return reissue(
      'reissuing the certificate because the certificate, its private key or the CA bundle is missing or invalid',
    );
  const expiry = earliestExpiryTime(chain);
  if (now >= expiry || now < leaf.notBefore)
    return reissue('reissuing the certificate because it has expired or is not valid yet');

  const renewAt = certificateRenewalTime(now, leaf, lifetime, [current]);
  const state = scope.workflowState(rollover.workflow);
  if (state === 'DistributingCA') {
    if (caCertificates.some(({ pem }) => pem === current.pem))
      return { keys, isUntrusted: true, ...waitForPods(scope, rollover, now >= expiry - lifetime.renewBefore / 2) };
    const renewal = { reason: 'adding the new CA to the trust bundle', keys: bundle(...previous) };
    return { keys, renewal, isUntrusted: true };
  }
  if (state === 'ReplacingCertificates' && issuer.pem !== current.pem)
    return reissue('reissuing the certificate with the new CA, which all Pods now trust');
  const cause = findRenewalCause(scope, options, leaf, renewAt);
  if (cause !== undefined) return reissue(`reissuing the certificate because ${cause}`);
  if (state === 'RemovingOldCA' && caCertificates.length > 1) {
    const reason = 'removing the previous CA from the trust bundle, because no Pod uses it';
    return { keys, renewal: { reason, keys: bundle() } };
  }
  return state === 'Idle' ? { keys, renewal: { requeueAt: renewAt } } : { keys, ...waitForPods(scope, rollover) };
}

/** Returns why a valid certificate must be renewed, such as "it is due for renewal", or undefined if it need not be. */
function findRenewalCause<Spec>(
  scope: RenderContext<Spec>,
  options: InternalCertificateOptions<Spec>,
  leaf: ParsedCertificate,
  renewAt: number,
): string | undefined {
  if (scope.now >= renewAt) return 'it is due for renewal';
  const listed = new Set(leaf.ipAddresses);
  const missing = options.ipAddresses?.(scope).find((address) => !listed.has(address));
  return missing && `it lacks the IP address ${missing}`;
}

/**
 * Leaves the certificate unchanged while the CA rollover waits for Pods, and schedules another reconcile. If
 * `isOverdue` is true, the certificate expires soon, and the status reports `RenewalOverdue`.
 */
function waitForPods<Spec>(
  scope: RenderContext<Spec>,
  rollover: CARollover<Spec>,
  isOverdue = false,
): Pick<LeafPlan, 'renewal' | 'waiting'> {
  const message = rollover.describeWait(scope);
  return {
    renewal: { requeueAt: scope.now + pollIntervalMs },
    waiting: {
      ...(message !== undefined && { message }),
      ...(isOverdue && { health: 'blocked', reason: 'RenewalOverdue', stalled: true }),
    },
  };
}

/** Returns true if the private key matches the certificate and no value of the Secret is damaged. */
function isIntact(secret: CachedSecret | undefined): boolean {
  return secret?.certificates?.hasMatchingKey === true && secret.invalidKeys === undefined;
}

function leafKeys<Spec>(
  scope: RenderContext<Spec>,
  options: InternalCertificateOptions<Spec>,
  ca: SigningCA,
): SecretGenerators {
  const request = {
    usage: options.usage,
    subject: defaultCertificateSubject(scope, managedResourceName(scope, options.id === 'tls' ? '' : options.id)),
    dnsNames: options.dnsNames?.(scope) ?? [],
    ...(options.ipAddresses && { ipAddresses: options.ipAddresses(scope) }),
    ...certificateValidityPeriod(scope.now, options.lifetime ?? leafCertificateLifetime, [ca.certificate]),
  };
  return {
    'tls.key': { generate: 'privateKey', type: 'Ed25519' },
    'tls.crt': { generate: 'certificate', privateKey: 'tls.key', request, issuer: ca.source },
  };
}
