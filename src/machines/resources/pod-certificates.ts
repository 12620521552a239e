import type { V1PodSpec, V1PodTemplateSpec } from '@kubernetes/client-node';
import { Builtin, type KubeObject, type WithPodTemplate, type StatefulSet, type Wire } from '../../kube/object.ts';
import { Annotation, KubernetesLabel } from '../engine/annotations.ts';
import { parseCertificateIDs, type CertificateIDs } from '../engine/certificates.ts';
import type { RenderContext, CachedPod } from '../engine/render-context.ts';

/**
 * Most servers read their certificates only at startup. Every Pod template therefore lists the certificates that it
 * mounts in an annotation. A renewal changes the annotation and replaces the Pods, and a CA rollover reads it to find
 * out which CAs each running Pod trusts.
 */

function templateOf(workload: WithPodTemplate | undefined): Pick<Wire<V1PodTemplateSpec>, 'metadata'> {
  return workload?.spec?.template ?? {};
}

/** The annotation for a Pod template, or no annotation if it mounts no certificate. `live` is the current workload. */
export function mountedCertificatesAnnotation<Spec>(
  { lookup, namespace }: RenderContext<Spec>,
  pod: V1PodSpec,
  live: KubeObject | undefined,
): Readonly<Record<string, string>> {
  const mounts = [...(pod.initContainers ?? []), ...pod.containers].flatMap(({ volumeMounts = [] }) => volumeMounts);
  const ids = mounts.flatMap(({ name, subPath }) => {
    const { secretName, items } = pod.volumes?.find((volume) => volume.name === name)?.secret ?? {};
    if (secretName === undefined) return [];
    const secret = lookup.get(Builtin.Secret, { namespace, name: secretName });
    if (secret === undefined) return [undefined];
    const mounted = items?.map(({ key }) => key) ?? (subPath === undefined ? undefined : [subPath]);
    return Object.entries(secret.certificateIDs ?? {}).flatMap(([key, keyIDs]) =>
      mounted?.includes(key) === false ? [] : keyIDs,
    );
  });
  // A missing Secret must not trigger a rollout, because the new Pods could not start.
  const value =
    live !== undefined && ids.includes(undefined)
      ? (templateOf(live).metadata?.annotations?.[Annotation.certificates] ?? '')
      : [...new Set(ids.filter((id) => id !== undefined))].sort().join(' ');
  return value === '' ? {} : { [Annotation.certificates]: value };
}

/** The certificates with which a Pod was started. */
export function certificatesOfPod({ metadata }: Pick<Wire<V1PodTemplateSpec>, 'metadata'>): CertificateIDs {
  return parseCertificateIDs(metadata?.annotations?.[Annotation.certificates] ?? '');
}

/**
 * Returns an outdated Pod of a StatefulSet that cannot authenticate to the Pods of the current template: its certificate
 * has expired, or one side does not trust the other side's CA. A rollout that replaces one member at a time would wait
 * forever, because the first new member could not join the old ones.
 */
export function findPodWithUnusableCertificate(
  statefulSet: StatefulSet,
  pods: readonly CachedPod[],
  now: number,
): KubeObject | undefined {
  const { updateRevision, observedGeneration } = statefulSet.status ?? {};
  const desired = certificatesOfPod(templateOf(statefulSet));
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
    const current = certificatesOfPod(pod);
    // A server that becomes a cluster member gets an additional certificate, which its old Pod cannot trust yet.
    const isSameRole = current.leaves.length === desired.leaves.length;
    return !accepts(desired, current) || (isSameRole && !accepts(current, desired));
  });
}
