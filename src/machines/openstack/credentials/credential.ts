import * as z from 'zod';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { JobInputs } from '../../engine/checkpoint.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { generatedSecret, passwordGenerator, secretDigest } from '../../resources/data/secret.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { credentialTimestamp } from '../clients/credential-timestamp.ts';
import { defineResult } from '../../resources/pods/result.ts';
import { isBlocked, type BlockedResult } from '../../resources/jobs/job-options.ts';

/** A grant Job reports this result if it has found no credential to revoke. */
export const grantResult = defineResult({ isOnlyCredential: z.literal(true) });

/**
 * A credential that a service uses to authenticate to Keystone or RabbitMQ. A rotation causes no downtime, because the
 * old and the new credential are both valid until all Pods are replaced (ADR 19). See `defineCredentialRotation` for
 * the stages of a rotation.
 */
export interface RotatableCredential<Spec> {
  /** The name suffix of the Secret. It is also the rotation target in the `openstack.k8s.io/rotate` annotation. */
  readonly id: string;
  /** The keys of the Secret. Each key holds a generated password. */
  readonly keys: readonly string[];
  /** Set if the spec can disable the credential. An existing credential then stays valid. */
  readonly isEnabled?: (spec: Spec) => boolean;
  /**
   * Returns the Job inputs that identify the Keystone or RabbitMQ instance and its stored data. If that data is
   * replaced, the inputs change and the grant Job creates the credential again.
   */
  readonly issuerInputs: (scope: RenderContext<Spec>) => JobInputs | BlockedResult;
  /**
   * Returns the container of the Job that performs `verb`. `grant` makes the current credential valid, and `revoke`
   * deletes the service's other credentials.
   */
  readonly container: (scope: RenderContext<Spec>, verb: CredentialVerb) => Omit<ContainerOptions, 'name'>;
}

type CredentialVerb = 'grant' | 'revoke';

export function credentialSecret<Spec>({
  id,
  keys,
  isEnabled = () => true,
}: RotatableCredential<Spec>): ManagedResource<Spec> {
  const generators = Object.fromEntries(keys.map((key) => [key, passwordGenerator(32)]));
  return generatedSecret<Spec>({
    id,
    keys: generators,
    isUnused: (spec) => !isEnabled(spec),
    rotate: { target: id },
  });
}

/** Declares the Job that makes the current credential valid (`grant`) or deletes all other credentials (`revoke`). */
export function credentialJob<Spec>(
  { id, keys, isEnabled = () => true, issuerInputs, container }: RotatableCredential<Spec>,
  verb: CredentialVerb,
): ManagedResource<Spec> {
  const jobId = `${id}-${verb}`;
  const baseJob = jobResource<Spec>({
    id: jobId,
    // Prevent the grant and revoke Jobs from running concurrently, because a running revoke Job would also delete a
    // newly granted credential.
    mutex: id,
    inputs: (scope) => {
      const inputs = issuerInputs(scope);
      if (isBlocked(inputs)) return inputs;
      const secret = managedResourceName(scope, id);
      const digests = keys.map((key) => [key, secretDigest(scope, { secret, key }) ?? ''] as const);
      return { ...inputs, made: credentialTimestamp(scope, id), ...Object.fromEntries(digests) };
    },
    container: (scope) => container(scope, verb),
    ...(verb === 'revoke' && { skippedMessage: `No earlier credential '${id}' is valid` }),
    // A first deployment needs no revoke Job if the grant Job has found no other credential. Later changes always run
    // it, because a plan cannot predict that result.
    checkpointOnSuccess: (scope, inputs) => {
      const isRevoked = scope.checkpoint.provisioned === undefined && grantResult.ofJob(scope, jobId) !== undefined;
      return isRevoked ? { jobs: { [`${id}-revoke`]: inputs } } : {};
    },
  });
  return optionalResource(baseJob, (scope) =>
    isEnabled(scope.cr.spec)
      ? undefined
      : `The credential '${id}' is not needed, because the spec of ${scope.kind}/${scope.name} does not enable it`,
  );
}
