import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { ManagedResource, Observation } from '../../engine/child.ts';
import type { JobInputs } from '../../engine/ledger.ts';
import { managedResourceName, type RenderContext } from '../../engine/scope.ts';
import { dependencyNotReady } from '../../engine/status/peers.ts';
import { generatedSecret, passwordGenerator, secretDigest } from '../data/secret.ts';
import { optionalResource } from '../optional.ts';
import { isBlocked, jobResource, type BlockedResult } from '../pods/job.ts';
import type { ContainerOptions } from '../pods/pod-spec.ts';
import { isPodNodeDown } from '../pods/daemon-set.ts';
import { isPodTerminating, listComponentPods } from '../pods/pods.ts';
import { mayCredentialExist, observeRemovedCredentialSecret, credentialRemovalInputs } from './credential-removal.ts';

/**
 * What a service logs in with at another, and of which two are good while one takes the place of the other (ADR 25):
 *
 *     Secret ──► Job -grant ──► Pods, one after the other ──► Job -revoke
 *     another    both are good                                takes away all but this one
 */
export interface RotatableCredential<Spec> {
  /** Of the Secret, and what to write in `openstack.k8s.io/rotate`. */
  readonly id: string;
  /** Keys of the Secret, each a password. */
  readonly keys: readonly string[];
  readonly isEnabled: (spec: Spec) => boolean;
  /** The dependency that stores the credential. */
  readonly issuer: 'identity' | 'messaging';
  /** Why none can be had, however long it waits. */
  readonly blocker?: (scope: RenderContext<Spec>) => BlockedResult['blocked'] | undefined;
  /** Who takes it, and by which data: with other data he knows it no more. */
  readonly issuerInputs: (scope: RenderContext<Spec>) => JobInputs | BlockedResult;
  /** `revoke` deletes all credentials of the service except the current one. `remove` deletes all of them. */
  readonly container: (scope: RenderContext<Spec>, verb: CredentialVerb | 'remove') => Omit<ContainerOptions, 'name'>;
}

type CredentialVerb = 'grant' | 'revoke';

/** `20261225T034500Z`, when the present one was made: a part of its name, and no secret. Empty while there is none. */
export function credentialTimestamp<Spec>(scope: RenderContext<Spec>, id: string): string {
  const { metadata } =
    scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: managedResourceName(scope, id) }) ?? {};
  const time = metadata?.annotations?.[Annotation.rotatedAt] ?? metadata?.creationTimestamp ?? '';
  return time.replaceAll(/\.\d+|[^\dTZ]/g, '').slice(0, 16);
}

/** Its Secret. Another is made only while it can be granted at once: from then on a Pod that starts reads that one. */
export function credentialSecret<Spec>({
  id,
  keys,
  isEnabled,
  blocker,
}: RotatableCredential<Spec>): ManagedResource<Spec> {
  const generators = Object.fromEntries(keys.map((key) => [key, passwordGenerator(32)]));
  const secret = generatedSecret<Spec>({
    id,
    keys: generators,
    isUnused: (spec) => !isEnabled(spec),
    rotate: { target: id },
  });
  const observe = (scope: RenderContext<Spec>): Observation => {
    const observation = secret.observe(scope);
    if (!isEnabled(scope.cr.spec)) return { ...observation, ...observeRemovedCredentialSecret(scope, id) };
    const { action, ...rest } = observation;
    if (action?.verb !== 'generate' && action?.verb !== 'rotate') return observation;
    const dependencies = ['database', 'cache', 'identity', 'messaging']
      .filter(scope.hasDependency)
      .map(scope.dependency);
    const blockedBy = blocker?.(scope) ?? dependencies.map(dependencyNotReady).find((problem) => problem !== undefined);
    if (blockedBy === undefined) return observation;
    const { reason, message, involvedObject = rest.involvedObject } = blockedBy;
    return { ...rest, health: 'blocked', reason, message, involvedObject };
  };
  return { ...secret, observe };
}

/** The Jobs that make them good, and these children, whose Pods are not started or replaced before. */
export function withGrantJobs<Spec>(
  credentials: readonly RotatableCredential<Spec>[],
  resources: readonly ManagedResource<Spec>[],
): ManagedResource<Spec>[] {
  const grants = credentials.map((credential) => credentialJob(credential, 'grant'));
  const findBlockingObject = (scope: RenderContext<Spec>) =>
    grants.map((grant) => grant.observe(scope)).find(({ completed }) => !completed)?.involvedObject;
  return [
    ...grants,
    ...resources.map((resource) => (isWorkload(resource) ? withPrerequisite(findBlockingObject, resource) : resource)),
  ];
}

/** The Jobs that take the former ones away, once no Pod of these children has them any more. */
export function revokeJobs<Spec>(
  credentials: readonly RotatableCredential<Spec>[],
  resources: readonly ManagedResource<Spec>[],
): ManagedResource<Spec>[] {
  const workloads = resources.filter(isWorkload);
  return credentials.map((credential) => {
    const prerequisites = [credentialJob(credential, 'grant'), ...workloads];
    const findBlockingObject = (scope: RenderContext<Spec>): Observation['involvedObject'] | undefined => {
      const pending = prerequisites
        .map((resource) => resource.observe(scope))
        .find(({ health, action }) => health !== 'ready' || action !== undefined);
      // A rollout is complete while Pods of before still answer what they were asked.
      // A Pod on a lost node never finishes terminating. Its replacement reads the new credential.
      const pods = workloads.flatMap(({ id }) => listComponentPods(scope, id));
      const terminatingPod = pods.find((pod) => isPodTerminating(pod) && !isPodNodeDown(scope, pod));
      return pending?.involvedObject ?? (terminatingPod && { kind: 'Pod', name: terminatingPod.metadata.name });
    };
    return withPrerequisite(findBlockingObject, credentialJob(credential, 'revoke'));
  });
}

/** Both, where all that logs in is of one step. */
export function withCredentialRotation<Spec>(
  credentials: readonly RotatableCredential<Spec>[],
  resources: readonly ManagedResource<Spec>[],
): ManagedResource<Spec>[] {
  return [...withGrantJobs(credentials, resources), ...revokeJobs(credentials, resources)];
}

function credentialJob<Spec>(
  { id, keys, isEnabled, issuer, blocker, issuerInputs, container }: RotatableCredential<Spec>,
  verb: CredentialVerb,
): ManagedResource<Spec> {
  const baseJob = jobResource<Spec>({
    id: `${id}-${verb}`,
    // One that revokes would take away the next, too.
    mutex: id,
    inputs: (scope) => {
      const isRemoval = !isEnabled(scope.cr.spec);
      const blocked = isRemoval ? undefined : blocker?.(scope);
      const inputs = blocked === undefined ? issuerInputs(scope) : { blocked };
      if (isBlocked(inputs)) return inputs;
      if (isRemoval) return credentialRemovalInputs(scope);
      const secret = managedResourceName(scope, id);
      const digests = keys.map((key) => [key, secretDigest(scope, { secret, key }) ?? ''] as const);
      return { ...inputs, made: credentialTimestamp(scope, id), ...Object.fromEntries(digests) };
    },
    container: (scope) => ({ name: verb, ...container(scope, isEnabled(scope.cr.spec) ? verb : 'remove') }),
  });
  const isRemoving = (scope: RenderContext<Spec>): boolean =>
    verb === 'revoke' && scope.hasDependency(issuer) && mayCredentialExist(scope, id);
  return optionalResource(baseJob, (scope) =>
    isEnabled(scope.cr.spec) || isRemoving(scope)
      ? undefined
      : {
          reason: 'NotNeeded',
          message: `The credential '${id}' is not needed, because the current spec does not use it`,
        },
  );
}

/** It is neither made nor changed while there is something to wait for. */
function withPrerequisite<Spec>(
  findBlockingObject: (scope: RenderContext<Spec>) => Observation['involvedObject'] | undefined,
  resource: ManagedResource<Spec>,
): ManagedResource<Spec> {
  return {
    ...resource,
    observe: (scope) => {
      const observation = resource.observe(scope);
      const { action, ...rest } = observation;
      const blockingObject =
        action?.verb === 'create' || action?.verb === 'apply' ? findBlockingObject(scope) : undefined;
      if (blockingObject === undefined) return observation;
      const message = `${resource.type.kind}/${resource.name(scope)} is waiting for ${blockingObject.kind}/${blockingObject.name}`;
      return { ...rest, health: 'absent', reason: 'Waiting', message };
    },
  };
}

function isWorkload<Spec>({ type }: ManagedResource<Spec>): boolean {
  return type === Builtin.Deployment || type === Builtin.StatefulSet || type === Builtin.DaemonSet;
}
