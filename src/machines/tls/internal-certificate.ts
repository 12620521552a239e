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
  /** The suffix of the leaf Secret and its rotation target. The CA uses `<id>-ca`. */
  readonly id: 'tls' | 'transport';
  readonly usage: Exclude<CertificateRequest['usage'], 'ca'>;
  readonly dnsNames?: (scope: RenderContext<Spec>) => readonly string[];
  /** Defaults to 90 days. */
  readonly lifetime?: CertificateLifetime;
  readonly isUnused?: (spec: Spec) => boolean;
}

/**
 * A dedicated CA, and a Secret with one leaf certificate of that CA (`tls.crt`, `tls.key`) and the trust bundle (`ca.crt`).
 *
 * A new CA is rolled out in three phases. The current phase is derived from the two Secrets and the Pods.
 *
 *     ca.crt     old    old, new    old, new    new
 *     tls.crt    old    old         new         new
 *     waits until       all Pods    no Pod has
 *                       trust new   the old leaf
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
    // The CA resource replaces a CA that is due for renewal. The leaf certificate is handled in the next pass.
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
  /** Generates a new key and certificate, and the bundle that goes with them. */
  readonly keys: SecretGenerators;
  readonly renewal: SecretRenewal;
  /** True while some Pods would reject a certificate of the current CA. */
  readonly isUntrusted?: true;
  /** Reports the Pod that the rollover is waiting for. */
  readonly waiting?: Partial<Observation>;
}

/** Changes to the Pods of other resources do not trigger a reconcile, so a rollover polls. */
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

  // Without a valid certificate there is no working state to preserve.
  const hasNames = (options.dnsNames?.(scope) ?? []).every((dnsName) => leaf?.dnsNames.includes(dnsName));
  if (leaf === undefined || issuer === undefined || !hasNames || !isIntact(secret))
    return reissue(
      'reissuing the certificate because the certificate, its private key or the CA bundle is missing or invalid',
    );
  const expiry = earliestExpiryTime(chain);
  if (now >= expiry || now < leaf.notBefore)
    return reissue('reissuing the certificate because it has expired or is not valid yet');

  const waitingForPod = (pod: CachedPod, cause: string): Partial<Observation> => ({
    message: `Secret/${name}: the switch to a new CA cannot continue until Pod/${pod.metadata.name} is replaced, because ${cause}`,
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

/** A kubelet that has not removed a Pod this long after its grace period is assumed to be down. */
const terminationMarginMs = 60_000;

/** Searches the Pods of all resources in the namespace. A Pod on an unreachable node must not block the other Pods. */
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
