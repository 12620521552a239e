import type { KubeObject } from '../../kube/object.ts';
import { shortKeyID, type CertificateRequest, type ParsedCertificate } from '../engine/certificates.ts';
import type { ManagedResource, Observation, SecretGenerators } from '../engine/managed-resource.ts';
import {
  managedResourceName,
  type RenderContext,
  type CachedSecret,
  type CachedPod,
} from '../engine/render-context.ts';
import { generatedSecret, withoutRotationRequest, type SecretRenewal } from '../resources/secret.ts';
import { isNodeUnreachable } from '../resources/pods.ts';
import { mergePemBundles } from './ca-bundle.ts';
import { selfSignedCASecret, readSigningCA, type SigningCA } from './ca.ts';
import {
  earliestExpiryTime,
  leafCertificateLifetime,
  certificateRenewalTime,
  certificateValidityPeriod,
  type CertificateLifetime,
} from './lifetime.ts';
import { certificatesOfPod } from '../resources/pod-certificates.ts';
import { defaultCertificateSubject, getCachedSecret } from './candidate-certificate.ts';

interface InternalCertificateOptions<Spec> {
  /**
   * The name suffix of the certificate's Secret. Rotation requests use the same name. The CA's Secret has the suffix
   * `<id>-ca`.
   */
  readonly id: 'tls' | 'transport';
  readonly usage: Exclude<CertificateRequest['usage'], 'ca'>;
  readonly dnsNames?: (scope: RenderContext<Spec>) => readonly string[];
  /** The lifetime of the leaf certificate. Defaults to 90 days. */
  readonly lifetime?: CertificateLifetime;
  readonly isUnused?: (spec: Spec) => boolean;
}

/**
 * Declares two Secrets: a dedicated CA, and a leaf certificate (`tls.crt`, `tls.key`) with its trust bundle (`ca.crt`).
 *
 * A new CA is rolled out in three phases, so that Pods always trust each other:
 * 1. The new CA is added to `ca.crt`.
 * 2. When all Pods trust the new CA, it signs a new `tls.crt`.
 * 3. When no Pod uses the old `tls.crt`, the old CA is removed from `ca.crt`.
 *
 * The current phase is derived from the two Secrets and the Pods.
 */
export function certificateWithDedicatedCA<Spec>(
  options: InternalCertificateOptions<Spec>,
): readonly ManagedResource<Spec>[] {
  const { id, isUnused = () => false } = options;
  const caID = `${id}-ca`;
  const baseSecret = generatedSecret<Spec>({ id, keys: {}, isUnused, rotate: { target: id } });
  const observe = (scope: RenderContext<Spec>): Observation => {
    if (isUnused(scope.cr.spec)) return baseSecret.observe(scope);
    const ca = readSigningCA(scope, caID);
    // Wait while the CA is missing or due for renewal. The CA's Secret is regenerated separately, and a later reconcile
    // then handles the leaf certificate.
    if (ca === undefined || scope.now >= ca.renewAt)
      return waitingForCA(scope, managedResourceName(scope, id), managedResourceName(scope, caID));
    const plan = planLeaf(scope, options, ca);
    const secret = generatedSecret<Spec>({ id, keys: plan.keys, rotate: { target: id }, renewal: () => plan.renewal });
    const observation = secret.observe(plan.isUntrusted ? withoutRotationRequest(scope) : scope);
    return observation.health === 'ready' ? { ...observation, ...plan.waiting } : observation;
  };
  return [selfSignedCASecret(caID, 'Ed25519', isUnused), { ...baseSecret, observe }];
}

function waitingForCA<Spec>(scope: RenderContext<Spec>, name: string, caName: string): Observation {
  const exists = getCachedSecret(scope, name) !== undefined;
  const message = `The operator cannot issue the certificate in Secret/${name} until the CA in Secret/${caName} is available`;
  return {
    health: exists ? 'ready' : 'absent',
    completed: exists,
    reason: 'Waiting',
    message,
    involvedObject: { kind: 'Secret', name },
  };
}

interface LeafPlan {
  /** Generates a new private key, leaf certificate and CA bundle for the Secret. */
  readonly keys: SecretGenerators;
  readonly renewal: SecretRenewal;
  /** True while some Pods would reject a certificate of the current CA. */
  readonly isUntrusted?: true;
  /** The status to report while a CA rollover waits for a Pod. It names that Pod. */
  readonly waiting?: Partial<Observation>;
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
): LeafPlan {
  const { now } = scope;
  const { lifetime = leafCertificateLifetime } = options;
  const name = managedResourceName(scope, options.id);
  const secret = getCachedSecret(scope, name);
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

  const waitingForPod = (pod: CachedPod, cause: string): Partial<Observation> => ({
    message: `Secret/${name}: the switch to a new CA is waiting for Pod/${pod.metadata.name} to be replaced, because ${cause}`,
  });
  if (!caCertificates.some(({ pem }) => pem === current.pem)) {
    const renewal = { reason: 'adding the new CA to the trust bundle', keys: bundle(...previous) };
    return { keys, renewal, isUntrusted: true };
  }
  if (issuer.pem !== current.pem) {
    const [oldID, newID] = [shortKeyID(issuer.subjectKeyID), shortKeyID(current.subjectKeyID)];
    const pod = findPod(scope, ({ caKeyIDs }) => caKeyIDs.includes(oldID) && !caKeyIDs.includes(newID));
    if (pod === undefined) return reissue('reissuing the certificate with the new CA, which all Pods now trust');
    const isOverdue = now >= expiry - lifetime.renewBefore / 2;
    const waiting = {
      ...waitingForPod(pod, 'the Pod does not trust the new CA'),
      ...(isOverdue ? ({ health: 'blocked', reason: 'RenewalOverdue', stalled: true } as const) : {}),
    };
    return { keys, renewal: { requeueAt: now + pollIntervalMs }, isUntrusted: true, waiting };
  }

  const renewAt = certificateRenewalTime(now, leaf, lifetime, [current]);
  if (now >= renewAt) return reissue('reissuing the certificate because it is due for renewal');
  if (caCertificates.length === 1) return { keys, renewal: { requeueAt: renewAt } };
  const previousIDs = previous.map(({ subjectKeyID }) => shortKeyID(subjectKeyID));
  const pod = findPod(scope, ({ leaves }) => leaves.some(({ issuerID }) => previousIDs.includes(issuerID)));
  if (pod === undefined)
    return {
      keys,
      renewal: { reason: 'removing the previous CA from the trust bundle, because no Pod uses it', keys: bundle() },
    };
  return {
    keys,
    renewal: { requeueAt: now + pollIntervalMs },
    waiting: waitingForPod(pod, 'the Pod still uses a certificate signed by the previous CA'),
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
    ...certificateValidityPeriod(scope.now, options.lifetime ?? leafCertificateLifetime, [ca.certificate]),
  };
  return {
    'tls.key': { generate: 'privateKey', type: 'Ed25519' },
    'tls.crt': { generate: 'certificate', privateKey: 'tls.key', request, issuer: ca.source },
  };
}

/** If a Pod still exists this long after its grace period, the operator assumes that its kubelet is down. */
const terminationMarginMs = 60_000;

/**
 * Returns any Pod in the namespace whose certificates satisfy `matches`. The Pod may belong to another custom resource.
 * The search skips exited Pods, Pods stuck terminating and Pods on unreachable nodes, so that they cannot block a CA
 * rollover.
 */
function findPod<Spec>(
  { lookup, now }: RenderContext<Spec>,
  matches: (certificates: ReturnType<typeof certificatesOfPod>) => boolean,
): KubeObject | undefined {
  const hasExited = ({ status }: CachedPod): boolean => ['Succeeded', 'Failed'].includes(status?.phase ?? '');
  const isStuckTerminating = ({ metadata }: KubeObject): boolean =>
    Date.parse(metadata.deletionTimestamp ?? '') + terminationMarginMs < now;
  return lookup
    .namespacePods()
    .filter(
      (pod) =>
        !hasExited(pod) && !isNodeUnreachable(pod) && !isStuckTerminating(pod) && matches(certificatesOfPod(pod)),
    )
    .toSorted((a, b) => a.metadata.name.localeCompare(b.metadata.name))[0];
}
