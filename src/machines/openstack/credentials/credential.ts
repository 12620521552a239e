import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import { type ManagedResource, type Observation, unneeded } from '../../engine/managed-resource.ts';
import type { JobInputs } from '../../engine/checkpoint.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { dependencyNotReady } from '../../engine/status/dependencies.ts';
import { generatedSecret, passwordGenerator, secretDigest } from '../../resources/secret.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { isBlocked, jobResource, type BlockedResult } from '../../resources/job.ts';
import type { ContainerOptions } from '../../resources/pod-spec.ts';
import { isPodNodeDown } from '../../resources/daemon-set.ts';
import { isPodTerminating, listComponentPods } from '../../resources/pods.ts';
import { mayCredentialExist, observeRemovedCredentialSecret, credentialRemovalInputs } from './credential-removal.ts';

/**
 * A credential that a service uses to authenticate to Keystone or RabbitMQ. A rotation causes no downtime, because the
 * old and the new credential are both valid until all Pods are replaced (ADR 25). It has four stages, in this order:
 *
 * - The Secret is regenerated.
 * - The `-grant` Job makes the new credential valid.
 * - The Pods are replaced in a rolling update.
 * - The `-revoke` Job deletes all other credentials of the service.
 */
export interface RotatableCredential<Spec> {
  /** The name suffix of the Secret. It is also the rotation target in the `openstack.k8s.io/rotate` annotation. */
  readonly id: string;
  /** The keys of the Secret. Each key holds a generated password. */
  readonly keys: readonly string[];
  readonly isEnabled: (spec: Spec) => boolean;
  /** The dependency in which the credential is created: Keystone (`identity`) or RabbitMQ (`messaging`). */
  readonly issuer: 'identity' | 'messaging';
  /**
   * Returns a configuration problem that blocks the credential until a user fixes it. Returns undefined if there is
   * none.
   */
  readonly blocker?: (scope: RenderContext<Spec>) => BlockedResult['blocked'] | undefined;
  /**
   * Returns the Job inputs that identify the Keystone or RabbitMQ instance and its stored data. If that data is
   * replaced, the inputs change and the grant Job creates the credential again.
   */
  readonly issuerInputs: (scope: RenderContext<Spec>) => JobInputs | BlockedResult;
  /**
   * Returns the container of the Job that performs `verb`. `grant` makes the current credential valid, `revoke` deletes
   * the service's other credentials, and `remove` deletes all of them.
   */
  readonly container: (scope: RenderContext<Spec>, verb: CredentialVerb | 'remove') => Omit<ContainerOptions, 'name'>;
}

type CredentialVerb = 'grant' | 'revoke';

/**
 * Returns the time at which the current credential was generated, such as `20261225T034500Z`, or an empty string if its
 * Secret does not exist. The value is part of the credential's name and is not secret.
 */
export function credentialTimestamp<Spec>(scope: RenderContext<Spec>, id: string): string {
  const { metadata } =
    scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: managedResourceName(scope, id) }) ?? {};
  const time = metadata?.annotations?.[Annotation.rotatedAt] ?? metadata?.creationTimestamp ?? '';
  return time.replaceAll(/\.\d+|[^\dTZ]/g, '').slice(0, 16);
}

/**
 * Declares the Secret of a credential. Every new Pod uses the Secret's latest value. The operator therefore generates
 * or rotates the value only when the grant Job can activate it immediately.
 */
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

/**
 * Returns `resources`, preceded by one `-grant` Job per credential. Each Job makes its credential valid. The operator
 * waits for these Jobs before it creates or updates the workloads in `resources`.
 */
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

/**
 * Declares the `-revoke` Jobs, which delete the previous credentials after all Pods of `resources` have been replaced.
 */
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
      // Delay the revocation while old Pods are terminating, because they can still be finishing requests with the old
      // credential. Ignore Pods on unreachable nodes, which never finish terminating.
      const pods = workloads.flatMap(({ id }) => listComponentPods(scope, id));
      const terminatingPod = pods.find((pod) => isPodTerminating(pod) && !isPodNodeDown(scope, pod));
      return pending?.involvedObject ?? (terminatingPod && { kind: 'Pod', name: terminatingPod.metadata.name });
    };
    return withPrerequisite(findBlockingObject, credentialJob(credential, 'revoke'));
  });
}

/**
 * Returns `resources` plus the Jobs that grant new credentials and revoke old ones. Use this function if one
 * provisioning step contains every workload that needs the credentials.
 */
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
    // Prevent the grant and revoke Jobs from running concurrently, because a running revoke Job would also delete a
    // newly granted credential.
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
          ...unneeded,
          message: `The credential '${id}' is not needed, because the spec of ${scope.kind}/${scope.name} does not enable it`,
        },
  );
}

/** Delays the creation and updates of `resource` while `findBlockingObject` returns an object. */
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
