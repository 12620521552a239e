import type { V1PodSpec, V1PodTemplateSpec } from '@kubernetes/client-node';
import { Builtin, type KubeObject, type WithPodTemplate, type StatefulSet, type Wire } from '../../../kube/object.ts';
import { KubernetesLabel, Label } from '../../engine/annotations.ts';
import {
  certificateID,
  parseCertificateIDs,
  toReloadedCertificateID,
  type CertificateIDs,
} from '../../engine/certificates.ts';
import type { RenderContext, CachedPod, CachedSecret } from '../../engine/render-context.ts';
import { listSecretMounts } from './pod-spec.ts';
import type { OperatorDefinition } from '../../engine/operator-definition.ts';

/**
 * An annotation in every Pod template lists the certificates that the Pods mount. A renewal changes the annotation and
 * so replaces the Pods, unless they reload their certificates (ADR 17). During a CA rollover, the annotation
 * also shows which CAs each running Pod trusts.
 */

/** The environment that marks a Pod that loads each renewed certificate while it runs. A CA change still replaces it. */
export const reloadsCertificatesEnv = { RELOADS_CERTIFICATES: 'true' };

function templateOf(workload: WithPodTemplate | undefined): Pick<Wire<V1PodTemplateSpec>, 'metadata'> {
  return workload?.spec?.template ?? {};
}

/**
 * Returns the Pod template annotation that lists the mounted certificates, or no annotation if there are none. `live`
 * is the existing workload.
 */
export function mountedCertificatesAnnotation<Spec>(
  { operator, lookup, namespace }: RenderContext<Spec>,
  pod: V1PodSpec,
  live: KubeObject | undefined,
): Readonly<Record<string, string>> {
  const isReloaded = pod.containers.some(({ env }) => env?.some(({ name }) => name in reloadsCertificatesEnv));
  const mounts = listSecretMounts(pod);
  const ids = mounts.flatMap(({ secret: name, keys: mounted }) => {
    const secret = lookup.get(Builtin.Secret, { namespace, name });
    if (secret === undefined || (isReloaded && isDamaged(secret))) return [undefined];
    const file = operator.certificateSecrets?.get(secret.metadata.labels?.[Label.component] ?? '')?.needsRestartWith;
    if (file !== undefined && mounts.some(({ keys }) => keys?.some((key) => key.endsWith(file)))) {
      const [leaf] = secret.certificates?.chain ?? [];
      return [leaf && certificateID(leaf)];
    }
    return Object.entries(secret.certificateIDs ?? {}).flatMap(([key, keyIDs]) =>
      mounted?.includes(key) === false ? [] : keyIDs.map((id) => (isReloaded ? toReloadedCertificateID(id, name) : id)),
    );
  });
  // Keep the existing annotation while a certificate Secret is missing or damaged. Changing it would roll out new Pods
  // that cannot start.
  const value =
    live !== undefined && ids.includes(undefined)
      ? (templateOf(live).metadata?.annotations?.[operator.annotations.certificates] ?? '')
      : [...new Set(ids.filter((id) => id !== undefined))].sort().join(' ');
  return value === '' ? {} : { [operator.annotations.certificates]: value };
}

function isDamaged({ certificates, invalidKeys }: CachedSecret): boolean {
  if (certificates === undefined) return false;
  return !certificates.hasMatchingKey || certificates.caCertificates.length === 0 || invalidKeys !== undefined;
}

/** The certificates with which a Pod was started. */
export function certificatesOfPod(
  operator: OperatorDefinition,
  { metadata }: Pick<Wire<V1PodTemplateSpec>, 'metadata'>,
): CertificateIDs {
  return parseCertificateIDs(metadata?.annotations?.[operator.annotations.certificates] ?? '');
}

/**
 * Returns an outdated StatefulSet Pod that cannot establish mutual TLS with updated Pods. Either its certificate has
 * expired, or one side distrusts the other's CA. Such a Pod would block a one-at-a-time rollout forever, because the
 * first updated Pod could not join the cluster.
 */
export function findPodWithUnusableCertificate(
  operator: OperatorDefinition,
  statefulSet: StatefulSet,
  pods: readonly CachedPod[],
  now: number,
): KubeObject | undefined {
  const { updateRevision, observedGeneration } = statefulSet.status ?? {};
  const desired = certificatesOfPod(operator, templateOf(statefulSet));
  const accepts = ({ caKeyIDs }: CertificateIDs, { leaves }: CertificateIDs): boolean =>
    leaves.every(({ issuerID, notAfter }) => now < notAfter && caKeyIDs.includes(issuerID));
  if (
    observedGeneration !== statefulSet.metadata.generation ||
    desired.leaves.length === 0 ||
    !accepts(desired, desired)
  )
    return undefined;
  return pods.find((pod) => {
    const { labels, deletionTimestamp } = pod.metadata;
    if (deletionTimestamp !== undefined || labels?.[KubernetesLabel.revision] === updateRevision) return false;
    const current = certificatesOfPod(operator, pod);
    // Compare the number of certificates first. A standalone server gains a certificate when it becomes a cluster. In
    // that case, the old Pod need not trust the new certificates.
    const isSameRole = current.leaves.length === desired.leaves.length;
    return !accepts(desired, current) || (isSameRole && !accepts(current, desired));
  });
}
