/** Finds the certificates of a workload's Pods, and renews them if the workload cannot be updated (ADR 17). */

import type { V1PodSpec } from '@kubernetes/client-node';
import { asWorkload, Builtin, refOf, type Workload } from '../../../kube/object.ts';
import { getOverdueTime, type CertificateExpiry } from '../../engine/certificates.ts';
import type { CertificateState, ManagedResource } from '../../engine/managed-resource.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import { hasPassed, type CachedPod, type RenderContext } from '../../engine/render-context.ts';
import { getFallbackTime } from '../../engine/renewal.ts';
import { certificatesOfPod, mountedCertificatesAnnotation } from '../pods/pod-certificates.ts';
import { listSecretMounts } from '../pods/pod-spec.ts';
import {
  findStuckTerminatingPod,
  isNodeUnreachable,
  isPodReady,
  isPodTerminating,
  listWorkloadPods,
} from '../pods/pods.ts';
import { checkWorkloadChange, isRecreated, stopsPodFirst } from './change-checks.ts';

type Scope = RenderContext<unknown>;

/**
 * The arguments of `getFallbackTime`. They leave 27 and 10 days of a 90-day certificate. Stopping a working Pod during a
 * fault is a risk, so the alert comes first.
 */
const [rollingShare, stopFirstShare] = [1 / 10, 2 / 3];

const podSpecOf = (live: Workload) => (live.spec?.template.spec ?? { containers: [] }) as unknown as V1PodSpec;
const getSecret = ({ lookup, namespace }: Scope, name: string) => lookup.get(Builtin.Secret, { namespace, name });

/** Reads only live objects, so it also works while the desired state is held or cannot be rendered. */
export function observeWorkloadCertificates<Spec>(
  scope: RenderContext<Spec>,
  { id, type, name }: ManagedResource<Spec>,
): CertificateState {
  const live = asWorkload(scope.lookup.get(type, { namespace: scope.namespace, name: name(scope) }));
  if (live === undefined || getControllerRef(live)?.uid !== scope.cr.metadata.uid) return {};
  const pods = listWorkloadPods(scope, id, live);
  return {
    expiries: listExpiries(scope, live, pods),
    ...(planDetachment(scope, live, pods) ?? planRestart(scope, live, pods)),
  };
}

/** Omits the certificates that a Pod reloads or that have no successor yet, because their Secrets report them. */
function listExpiries(scope: Scope, live: Workload, pods: readonly CachedPod[]): CertificateExpiry[] {
  const running = pods.filter(
    (pod) => pod.status?.phase === 'Running' && !isPodTerminating(pod) && !isNodeUnreachable(pod),
  );
  const newest = listSecretMounts(podSpecOf(live)).map(
    ({ secret }) => getSecret(scope, secret)?.certificates?.chain[0]?.notAfter,
  );
  return running.flatMap((pod) =>
    certificatesOfPod(scope.operator, pod)
      .leaves.filter(({ notBefore = 0, notAfter }) => notBefore > 0 && !newest.includes(notAfter))
      .map(({ notBefore = 0, notAfter }) => ({
        description: `A certificate of Pod/${pod.metadata.name}`,
        expiresAt: notAfter,
        overdueAt: getOverdueTime(notBefore, notAfter),
        isIdle: !isPodReady(pod),
      })),
  );
}

/**
 * Removes the owner of a Pod that is stuck terminating, because a `Recreate` rollout waits for every Pod of the old
 * ReplicaSets. It requires that Kubernetes has already created a replacement, so it permits no new overlap of Pods. The
 * Pod keeps its labels, so a restore and a key rotation still wait for it.
 */
function planDetachment(scope: Scope, live: Workload, pods: readonly CachedPod[]): CertificateState | undefined {
  const attached = pods.filter((pod) => isPodTerminating(pod) && pod.isDetached !== true);
  if (!isRecreated(live) || attached.length === 0 || pods.every(isPodTerminating)) return undefined;
  const stuck = findStuckTerminatingPod(attached, scope.now);
  if (typeof stuck === 'number') return { requeueAt: stuck };
  const pod = attached.find(({ metadata }) => metadata.name === stuck?.involvedObject.name);
  if (pod === undefined) return undefined;
  const patch = { metadata: { uid: pod.metadata.uid, ownerReferences: null } };
  const why = 'detaching the Pod from its ReplicaSet, because it is stuck terminating and would block the next restart';
  return { action: { verb: 'patch', type: Builtin.Pod, ref: refOf(pod), patch, why } };
}

/** Changes only the annotation that lists the certificates, as `kubectl rollout restart` changes its own. */
function planRestart(scope: Scope, live: Workload, pods: readonly CachedPod[]): CertificateState {
  const template = live.spec?.template ?? {};
  const annotations = mountedCertificatesAnnotation(scope, podSpecOf(live), live);
  const metadata = { ...template.metadata, annotations: { ...template.metadata?.annotations, ...annotations } };
  const [before = [], after = []] = [template, { metadata }].map(
    (each) => certificatesOfPod(scope.operator, each).leaves,
  );
  const subtract = (leaves: typeof before, others: typeof before) =>
    leaves.filter((leaf) => !others.some((each) => each.notAfter === leaf.notAfter && each.issuerID === leaf.issuerID));
  const expiresAt = Math.min(...subtract(before, after).map(({ notAfter }) => notAfter));
  const renewedAt = Math.min(...subtract(after, before).map(({ notBefore = Infinity }) => notBefore));
  if (!Number.isFinite(expiresAt + renewedAt)) return {};
  const restarted = { ...live, spec: { ...live.spec, template: { ...template, metadata } } };
  const dueAt = getFallbackTime(renewedAt, expiresAt, stopsPodFirst(live, restarted) ? stopFirstShare : rollingShare);
  if (!hasPassed(scope, dueAt)) return { requeueAt: dueAt };
  if (!hasAllSecretKeys(scope, podSpecOf(live))) return {};
  const { wait, isLocal: _, ...check } = checkWorkloadChange(scope, { live, pods }, restarted);
  if (wait !== undefined) return { ...check, requeueAt: scope.now + 60_000 };
  const { uid, resourceVersion } = live.metadata;
  const patch = { metadata: { uid, resourceVersion }, spec: { template: { metadata: { annotations } } } };
  const why = 'restarting the Pods with their current template, so that they load a renewed certificate';
  return { ...check, action: { verb: 'patch', type: Builtin[live.kind], ref: refOf(live), patch, why } };
}

/** Returns false if a new Pod would not find one of its files or environment variables. */
function hasAllSecretKeys(scope: Scope, pod: V1PodSpec): boolean {
  const variables = [...(pod.initContainers ?? []), ...pod.containers]
    .flatMap(({ env = [] }) => env.flatMap(({ valueFrom }) => valueFrom?.secretKeyRef ?? []))
    .flatMap(({ name = '', key, optional }) => (optional === true ? [] : { secret: name, keys: [key] }));
  return [...listSecretMounts(pod), ...variables].every(({ secret, keys = [] }) =>
    keys.every((key) => getSecret(scope, secret)?.digests[key] !== undefined),
  );
}
