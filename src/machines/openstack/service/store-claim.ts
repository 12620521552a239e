/** A Job claims an external store before the configuration of the service names it (ADR 14). */

import type { FileTemplates, ManagedResource, ResourceObservation, Report } from '../../engine/managed-resource.ts';
import type { JobInputs } from '../../engine/checkpoint.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { findUnsettled } from '../../resources/unsettled.ts';
import { configSecret } from '../config/config-secret.ts';
import { proxyCredentials, proxyFiles, withHttpProxy } from '../clients/http-proxy.ts';
import { withStoreOwner } from '../clients/store-owner.ts';
import { caBundleFiles, caBundleSource, hasCABundle } from '../clients/site-cas.ts';
import { waitingFor, withGates, observeResource } from '../../engine/gate.ts';
import type { FailurePolicy } from '../../resources/jobs/job-failure.ts';
import { withReport, withVariant } from '../../resources/refinement.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';

interface StoreClaimOptions<Spec> extends Pick<FailurePolicy<Spec>, 'failures'> {
  /** The name suffix of the Job. An egress policy exempts the Pods that `storeClaimIds` lists. */
  readonly id: string;
  readonly isNeeded: (scope: RenderContext<Spec>) => boolean;
  /** The user-provided Secrets that the Job reads. */
  readonly secrets: readonly ManagedResource<Spec>[];
  readonly files: (scope: RenderContext<Spec>) => FileTemplates;
  /** Maps each mount path to a key of `files`. */
  readonly mountedFiles: (scope: RenderContext<Spec>) => Readonly<Record<string, string>>;
  readonly inputs: (scope: RenderContext<Spec>) => JobInputs | BlockedResult;
  readonly container: (scope: RenderContext<Spec>) => Omit<ContainerOptions, 'name' | 'mounts'>;
  /** Reports how the Job affects other work. */
  readonly assess?: (scope: RenderContext<Spec>, observation: ResourceObservation) => Report | undefined;
}

/**
 * Declares the Job and the Secret `-<id>-config` with its files. Both check the newest spec, so the service keeps its
 * accepted revision until the Job has completed. The Secret belongs in the first step.
 */
export function defineStoreClaim<Spec>(options: StoreClaimOptions<Spec>) {
  const { id, assess = () => undefined } = options;
  const secrets = [...options.secrets, ...proxyCredentials, caBundleSource];
  const rendered = configSecret<Spec>({
    id: `${id}-config`,
    files: (scope) => ({ ...options.files(scope), ...proxyFiles(scope), ...caBundleFiles(scope) }),
    omitsTrustedCAs: true,
  });
  // The accepted revision neither watches nor reports the Secrets that only the newest spec names.
  const input = withReport(
    withVariant(rendered, (scope) => secrets.find((each) => !observeResource(scope, each).completed)),
    (scope) => ({ watches: secrets.flatMap((each) => each.watches?.(scope) ?? []) }),
  );
  const run = withGates(
    jobResource<Spec>({
      id,
      role: 'check',
      inputs: options.inputs,
      failures: options.failures ?? {},
      container: (scope) => {
        const secret = input.name(scope);
        const files = Object.entries(options.mountedFiles(scope)).map(([path, file]) => ({ path, secret, file }));
        const container = options.container(scope);
        const env = { ...container.env, ...withHttpProxy(scope, {}, input.id) };
        const caBundle = hasCABundle(scope.cr) ? { secret } : undefined;
        return { ...container, env, caBundle, mounts: [...files, { path: '/tmp', empty: true }] };
      },
    }),
    waitingFor(
      'configuration',
      ({ scope }) => findUnsettled(scope, [input]) && `Secret/${input.name(scope)} to be updated`,
    ),
  );
  const whileNeeded = (resource: ManagedResource<Spec>): ManagedResource<Spec> =>
    optionalResource(resource, (scope) =>
      options.isNeeded(scope) ? undefined : 'No external store needs to be claimed',
    );
  const owned = withStoreOwner(withReport(run, assess));
  // Another installation can take the store over before the spec names it again.
  const job = withReport(whileNeeded(owned), ({ checkpoint }, { isUnneeded }) =>
    isUnneeded === true && id in checkpoint.jobs ? { checkpointPatch: { jobs: { [id]: undefined } } } : undefined,
  );
  return {
    input: whileNeeded({ ...input, checksSpec: true }),
    job,
    /** Keeps the configuration if the service has no accepted revision, or if the spec is not the cause. */
    blocker: (scope: RenderContext<Spec>): UndeterminedState => {
      const involvedObject = { kind: 'Job', name: run.name(scope) };
      const message = `The configuration is waiting for Job/${involvedObject.name} to claim the external store`;
      return { unknown: { reason: 'Waiting', message, involvedObject } };
    },
  };
}
