import type { KubeObject } from '../../../kube/object.ts';
import { shortKeyID, type CertificateRequest, type CertificateView } from '../../engine/certificates.ts';
import type { Child, Finding, Generators } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { generated, withoutRotationRequest, type Renewal } from '../data/secret.ts';
import { isUnheard } from '../pods/pods.ts';
import { bundleOf } from './bundle.ts';
import { certificateAuthority, readCA, type CA } from './ca.ts';
import { expiryOf, leafLifetime, renewalTime, validityOf, type Lifetime } from './lifetime.ts';
import { certificatesOfPod } from './pod-certificates.ts';
import { builtInSubject, secretOf } from './signer.ts';

interface InternalCertificate<Spec> {
  /** The suffix of the leaf Secret and its rotation target. The CA uses `<id>-ca`. */
  readonly id: 'tls' | 'transport';
  readonly usage: Exclude<CertificateRequest['usage'], 'ca'>;
  readonly dnsNames?: (scope: Scope<Spec>) => readonly string[];
  /** Defaults to 90 days. */
  readonly lifetime?: Lifetime;
  readonly unless?: (spec: Spec) => boolean;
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
export function internalCertificate<Spec>(part: InternalCertificate<Spec>): readonly Child<Spec>[] {
  const { id, unless = () => false } = part;
  const caID = `${id}-ca`;
  const unused = generated<Spec>({ id, keys: {}, unless, rotate: { as: id } });
  const look = (scope: Scope<Spec>): Finding => {
    if (unless(scope.cr.spec)) return unused.look(scope);
    const ca = readCA(scope, caID);
    // The CA child replaces a CA that is due, and this child continues in the next pass.
    if (ca === undefined || scope.now >= ca.renewAt)
      return waitingForCA(scope, childName(scope, id), childName(scope, caID));
    const plan = planLeaf(scope, part, ca);
    const secret = generated<Spec>({ id, keys: plan.keys, rotate: { as: id }, renewal: () => plan.renewal });
    const found = secret.look(plan.isUntrusted ? withoutRotationRequest(scope) : scope);
    return found.is === 'ready' ? { ...found, ...plan.waiting } : found;
  };
  return [certificateAuthority(caID, 'Ed25519', unless), { ...unused, look }];
}

function waitingForCA<Spec>(scope: Scope<Spec>, name: string, caName: string): Finding {
  const settled = secretOf(scope, name) !== undefined;
  const message = `Secret/${name} is waiting for the CA in Secret/${caName}`;
  return { is: settled ? 'ready' : 'absent', settled, reason: 'Waiting', message, by: { kind: 'Secret', name } };
}

interface LeafPlan {
  /** Generates a new key and certificate, and the bundle that goes with them. */
  readonly keys: Generators;
  readonly renewal: Renewal;
  /** True while some Pods would reject a certificate of the current CA. */
  readonly isUntrusted?: true;
  /** Reports the Pod that the rollover is waiting for. */
  readonly waiting?: Partial<Finding>;
}

/** Changes to the Pods of other resources do not trigger a reconcile, so a rollover polls. */
const pollMs = 10_000;

function planLeaf<Spec>(scope: Scope<Spec>, part: InternalCertificate<Spec>, ca: CA): LeafPlan {
  const { now } = scope;
  const { lifetime = leafLifetime } = part;
  const name = childName(scope, part.id);
  const secret = secretOf(scope, name);
  const { chain = [], authorities = [], hasKey = false } = secret?.certificates ?? {};
  const [leaf, issuer] = chain;
  const current = ca.certificate;
  const previous = authorities.filter((other) => other.pem !== current.pem && now < expiryOf([other]));
  const bundle = (...others: readonly CertificateView[]): Generators => ({
    'ca.crt': { make: 'text', text: bundleOf(current.pem, ...others.map(({ pem }) => pem)) },
  });
  const keys = { ...leafKeys(scope, part, ca), ...bundle(...previous) };
  const reissue = (why: string): LeafPlan => ({ keys, renewal: { why } });

  // Without a valid certificate there is no working state to preserve.
  const hasNames = (part.dnsNames?.(scope) ?? []).every((dnsName) => leaf?.names.includes(dnsName));
  if (leaf === undefined || issuer === undefined || !hasKey || !hasNames || secret?.unfit !== undefined)
    return reissue(
      'reissuing the certificate because the certificate, its private key or the CA bundle is missing or invalid',
    );
  const expiry = expiryOf(chain);
  if (now >= expiry || now < leaf.notBefore)
    return reissue('reissuing the certificate because it has expired or is not valid yet');

  const waitFor = (pod: KubeObject, what: string): Partial<Finding> => ({
    message: `Secret/${name}: the CA rollover is waiting for the replacement of Pod/${pod.metadata.name}, which ${what}`,
  });
  if (!authorities.some(({ pem }) => pem === current.pem)) {
    const renewal = { why: 'adding the new CA to the trust bundle', keys: bundle(...previous) };
    return { keys, renewal, isUntrusted: true };
  }
  if (issuer.pem !== current.pem) {
    const [oldID, newID] = [shortKeyID(issuer.subjectKeyID), shortKeyID(current.subjectKeyID)];
    const pod = findPod(scope, ({ trusts }) => trusts.includes(oldID) && !trusts.includes(newID));
    if (pod === undefined) return reissue('reissuing the certificate with the new CA, which all Pods now trust');
    const isOverdue = now >= expiry - lifetime.renewBefore / 2;
    const waiting = {
      ...waitFor(pod, 'does not trust the new CA'),
      ...(isOverdue ? ({ is: 'blocked', reason: 'RenewalOverdue', stalled: true } as const) : {}),
    };
    return { keys, renewal: { wakeAt: now + pollMs }, isUntrusted: true, waiting };
  }

  const wakeAt = renewalTime(now, leaf, lifetime, [current]);
  if (now >= wakeAt) return reissue('reissuing the certificate because it is due for renewal');
  if (authorities.length === 1) return { keys, renewal: { wakeAt } };
  const previousIDs = previous.map(({ subjectKeyID }) => shortKeyID(subjectKeyID));
  const pod = findPod(scope, ({ leaves }) => leaves.some(({ issuerID }) => previousIDs.includes(issuerID)));
  if (pod === undefined)
    return {
      keys,
      renewal: { why: 'removing the previous CA from the trust bundle, because no Pod uses it', keys: bundle() },
    };
  return {
    keys,
    renewal: { wakeAt: now + pollMs },
    waiting: waitFor(pod, 'still uses a certificate signed by the previous CA'),
  };
}

function leafKeys<Spec>(scope: Scope<Spec>, part: InternalCertificate<Spec>, ca: CA): Generators {
  const request = {
    usage: part.usage,
    subject: builtInSubject(scope, childName(scope, part.id === 'tls' ? '' : part.id)),
    dnsNames: part.dnsNames?.(scope) ?? [],
    ...validityOf(scope.now, part.lifetime ?? leafLifetime, [ca.certificate]),
  };
  return {
    'tls.key': { make: 'signing key', type: 'Ed25519' },
    'tls.crt': { make: 'certificate', of: 'tls.key', request, by: ca.source },
  };
}

/** A kubelet that has not removed a Pod this long after its grace period is assumed to be down. */
const terminationMarginMs = 60_000;

/** Searches the Pods of all resources in the namespace. A Pod on an unreachable node must not block the other Pods. */
function findPod<Spec>(
  { lookup, now }: Scope<Spec>,
  matches: (certificates: ReturnType<typeof certificatesOfPod>) => boolean,
): KubeObject | undefined {
  const hasExited = (pod: KubeObject): boolean =>
    ['Succeeded', 'Failed'].includes((pod['status'] as { phase?: string } | undefined)?.phase ?? '');
  const isStuckTerminating = ({ metadata }: KubeObject): boolean =>
    Date.parse(metadata.deletionTimestamp ?? '') + terminationMarginMs < now;
  return lookup
    .namespacePods()
    .filter((pod) => !hasExited(pod) && !isUnheard(pod) && !isStuckTerminating(pod) && matches(certificatesOfPod(pod)))
    .toSorted((a, b) => a.metadata.name.localeCompare(b.metadata.name))[0];
}
