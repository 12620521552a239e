/** Checks that the services could start again before a restore stops them. */

import * as z from 'zod';
import { findMisfit } from '../../../kube/node-fit.ts';
import { Builtin } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { cachedPerContext } from '../../engine/render-context.ts';
import { heldChangeReasons } from '../../engine/status/dependencies.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { truncateMessage } from '../../engine/status/truncate.ts';
import { Annotation } from '../../openstack/operator.ts';
import { findEnvProblem, listMountedFileCopies } from '../../resources/pods/overrides.ts';
import { allNodes, isCheckSkipped, listNodes, requestDryRun } from '../../resources/workloads/change-checks.ts';
import { listCloudOverrides } from '../config/cloud-overrides.ts';
import { describeObject, getControlPlane, listPodsOf, listServices, waitFor, type DataKinds } from './cloud.ts';
import type { RestoreScope as Scope, RestoreSpec } from './restore-spec.ts';
import { listDeploymentsToStop } from './service-pause.ts';
import { withReport } from '../../resources/refinement.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';
import { isServing } from '../../resources/pods/pods.ts';

const holdReasons = [...heldChangeReasons, 'ExtraConfigInvalid', 'PolicyInvalid', 'InvalidSpec'];

/** Set once the check has passed. A new operator process repeats the dry runs without returning to an earlier state. */
const passedEntry = defineEntry('restart-check', 'resource', z.literal(true));

/** Returns a dry run for each Deployment that has a working Pod. The others cannot get worse. */
const listDryRuns = cachedPerContext((scope: Scope, kinds: DataKinds) =>
  listServices(scope, kinds).flatMap(({ live: service }) => {
    const pods = listPodsOf(scope, service.kind, service.metadata.name);
    return listDeploymentsToStop(scope, service).flatMap((deployment) => {
      const { template, selector } = deployment.spec ?? {};
      const component = selector?.matchLabels?.[Label.component];
      const pod = pods.find((each) => each.metadata.labels?.[Label.component] === component && isServing(each));
      if (pod === undefined || template === undefined) return [];
      return { service, deployment, template, ...requestDryRun(scope, deployment, pod, template) };
    });
  }),
);

function reportUnsafe(scope: Scope, service: StoredResource, cause: string): BlockedResult {
  const message = `${describeObject(service)} could not start again after the restore. ${cause}`;
  return { blocked: { ...waitFor(scope, service, message, 'RestoreUnsafe').blocked, stalled: true } };
}

function checkHolds(scope: Scope, kinds: DataKinds): BlockedResult | undefined {
  // A held service without an older accepted revision keeps its Pods, but the operator could not scale it up.
  const held = listServices(scope, kinds).find(
    ({ live: { status } }) =>
      holdReasons.includes(status?.cause?.reason ?? '') && status?.machine?.revision?.isOutdated !== true,
  )?.live;
  return held && reportUnsafe(scope, held, `End its hold first: ${held.status?.waitingFor}`);
}

function listFileCopies(scope: Scope, kinds: DataKinds) {
  return listDryRuns(scope, kinds).flatMap(({ service, template }) =>
    listMountedFileCopies(template.spec).map((name) => ({
      service,
      watch: { type: Builtin.Secret, ref: { namespace: scope.namespace, name } },
    })),
  );
}

function checkOverrideInputs(scope: Scope, kinds: DataKinds): BlockedResult | undefined {
  const [controlPlane, problem] = [getControlPlane(scope), findEnvProblem(scope, listCloudOverrides(scope))];
  if (controlPlane && problem) return reportUnsafe(scope, controlPlane, problem.message);
  const missing = listFileCopies(scope, kinds).find(({ watch }) => !scope.lookup.get(watch.type, watch.ref));
  if (missing === undefined) return undefined;
  const { service, watch } = missing;
  const report = scope.lookup.isExistenceUnknown(watch.type, watch.ref) ? waitFor : reportUnsafe;
  return report(scope, service, `Secret/${watch.ref.name} is missing. Create the sources in spec.overrides`);
}

/** Returns why a service that has stopped could not start again, or a wait for that result. */
export function checkServicesCanRestart(scope: Scope, kinds: DataKinds): BlockedResult | undefined {
  const blocked = checkHolds(scope, kinds) ?? checkOverrideInputs(scope, kinds);
  if (blocked !== undefined) return blocked;

  const nodes = listNodes(scope);
  for (const { service, deployment, template, verdict } of listDryRuns(scope, kinds)) {
    const isPending = verdict === undefined || scope.lookup.isLoading?.(allNodes) === true;
    if (isPending && passedEntry.read(scope.checkpoint) === undefined)
      return waitFor(scope, deployment, `The operator is checking that ${describeObject(deployment)} can start a Pod`);
    const causes = [
      ['scheduling', nodes.length === 0 ? undefined : findMisfit(template.spec ?? {}, nodes)?.message],
      ['scheduling', verdict?.obstacle],
      ['admission', verdict?.rejection && `the API server rejects it: ${truncateMessage(verdict.rejection, 400)}`],
    ] as const;
    const [check, cause] = causes.find(([name, text]) => text && !isCheckSkipped(scope, name, service)) ?? [];
    if (cause === undefined) continue;
    const override = `To restore anyway, set the annotation ${Annotation.skipChecks}=${check} on the control plane`;
    return reportUnsafe(
      scope,
      service,
      `A new Pod of ${describeObject(deployment)} cannot run, because ${cause}. ${override}`,
    );
  }
  return undefined;
}

/** Makes the task that calls `checkServicesCanRestart` request the Nodes, the files and the dry runs. */
export function withRestartCheck(task: ManagedResource<RestoreSpec>, kinds: DataKinds): ManagedResource<RestoreSpec> {
  return {
    ...withReport(task, (scope, { completed }) => ({
      pendingDiagnosis: listDryRuns(scope, kinds).map((each) => each.pendingDiagnosis),
      checkpointPatch: { entries: passedEntry.write(completed || undefined) },
    })),
    watches: (scope) => [allNodes, ...listFileCopies(scope, kinds).map(({ watch }) => watch)],
  };
}
