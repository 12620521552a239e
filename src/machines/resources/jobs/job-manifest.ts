/** Renders the manifest of a Job. */

import { selectorLabels, buildManagedObject } from '../../engine/ownership.ts';
import { serializeJobInputs, type JobInputs } from '../../engine/checkpoint.ts';
import { Label } from '../../engine/annotations.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { listOverrides, applyOverrides } from '../pods/overrides.ts';
import { jobPodMetadata, type PodScheduling, restrictedPodSpec } from '../pods/pod-spec.ts';
import { withPrograms } from '../pods/program-volume.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { migrationPodSettings } from './migration-job.ts';
import { getDeadlineSeconds } from './job-failure.ts';
import { countFailures } from './job-phase.ts';
import type { JobOptions } from './job-options.ts';
import { withArchitecture } from '../../engine/architecture.ts';

export function buildJobManifest<Spec>(
  scope: RenderContext<Spec>,
  options: JobOptions<Spec>,
  resource: ManagedResource<Spec>,
  inputs: JobInputs,
): KubeObject {
  const retryNonce = scope.pendingRequest('retry');
  const attempt = countFailures(scope, options.id, inputs) + 1;
  const object = buildManagedObject(scope, resource, options.id);
  const { metadata } = object;
  const container = { ...options.container(scope), name: options.id };
  const { scheduling = scope.cr.spec as PodScheduling } = container;
  const { jobEnv } = scope.podDefaults();
  const protection = options.isMigration === true ? migrationPodSettings : undefined;
  const env = jobEnv && { env: { ...jobEnv, ...container.env } };
  const overridesHash = hashOverrides(scope, options.id);
  const pod = restrictedPodSpec(scope, { ...container, scheduling, ...env, ...protection?.container }, 'Never');
  return {
    ...object,
    metadata: {
      ...metadata,
      annotations: {
        ...metadata.annotations,
        [scope.operator.annotations.key]: serializeJobInputs(inputs),
        [scope.operator.annotations.attempt]: String(attempt),
        ...(retryNonce === undefined ? {} : { [scope.operator.annotations.retriedFor]: retryNonce }),
        ...(overridesHash === undefined ? {} : { [scope.operator.annotations.config]: overridesHash }),
      },
    },
    spec: {
      backoffLimit: 0,
      ...(options.ttlSecondsAfterFinished && { ttlSecondsAfterFinished: options.ttlSecondsAfterFinished }),
      completions: 1,
      parallelism: isCleanup(scope) ? 0 : 1,
      podReplacementPolicy: 'Failed',
      ...(protection === undefined ? { activeDeadlineSeconds: getDeadlineSeconds(scope, options) } : {}),
      template: withPrograms({
        metadata: jobPodMetadata(scheduling, {
          labels: {
            ...selectorLabels(scope, options.id),
            [Label.managedBy]: scope.operator.name,
            ...(protection && { [scope.operator.labels.migration]: 'true' }),
          },
          annotations: { ...protection?.annotations },
        }),
        spec: withArchitecture(scope, applyOverrides(pod, listOverrides(scope, options.id))),
      }),
    },
  };
}

/** Returns the digest of a Job's overrides, or undefined if it has none. They are not inputs, so they cause no rerun. */
export function hashOverrides<Spec>(scope: RenderContext<Spec>, id: string): string | undefined {
  const overrides = listOverrides(scope, id);
  return overrides.length === 0 ? undefined : unkeyedHash(JSON.stringify(overrides));
}

/** Returns true if the custom resource is being deleted. The operator then runs only cleanup Jobs. */
export function isCleanup<Spec>({ cr }: RenderContext<Spec>): boolean {
  return cr.metadata.deletionTimestamp !== undefined;
}
