/** Refuses an OVN upgrade that skips an LTS version, because the new ovn-controller may not understand the old databases. */

import type { ReconcilePlan } from '../../../engine/kind.ts';
import { cachedPerContext, type RenderContext } from '../../../engine/render-context.ts';
import { findRequiredVersion, serverVersionOfImage } from '../../upgrade/server-versions.ts';
import { listOtherImages } from '../../upgrade/workload-images.ts';
import { wrapWithInstances } from '../../../resources/for-each.ts';
import { isCheckSkipped } from '../../../resources/workloads/change-checks.ts';
import type { ActionGate } from '../../../engine/managed-resource.ts';
import { withGates } from '../../../engine/gate.ts';

const versionOf = (image: string | undefined) => serverVersionOfImage('OVN', image);

/** Returns steps in which the given workloads do not change while `findRejection` returns a message. */
export function addUpgradePathCheck<Spec>(steps: ReconcilePlan<Spec, never>['steps'], workloadIds: readonly string[]) {
  const central = Object.values(steps)
    .flatMap(({ resources }) => resources)
    .filter(({ id }) => id === 'northd' || id === 'sb-db');
  const findRejection = cachedPerContext((scope: RenderContext<Spec>) => {
    const [skipped] = central.flatMap((workload) =>
      listOtherImages(scope, workload).flatMap(
        (image) => findRequiredVersion(scope, 'OVN', versionOf(image), versionOf(workload.desiredImage?.(scope))) ?? [],
      ),
    );
    return skipped === undefined || isCheckSkipped(scope, 'upgrade') ? undefined : skipped.message;
  });
  const until: ActionGate<Spec>['until'] = ({ scope }) => {
    const message = findRejection(scope);
    if (message === undefined) return undefined;
    // The `skip-checks` annotation of a control plane does not trigger a reconcile.
    return {
      health: 'blocked',
      stalled: true,
      impact: { refusesSpec: true },
      reason: 'IncompatibleRelease',
      message,
      requeueAt: scope.now + 60_000,
    };
  };
  const entries = Object.entries(steps).map(([name, step]) => {
    const resources = step.resources.map((resource) =>
      workloadIds.includes(resource.id)
        ? wrapWithInstances(resource, (each) => withGates(each, { name: 'upgrade-path', until }))
        : resource,
    );
    return [name, { ...step, resources }] as const;
  });
  return { findRejection, steps: Object.fromEntries(entries) };
}
