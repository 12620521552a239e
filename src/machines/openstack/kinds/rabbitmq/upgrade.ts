/** The `Upgrade` workflow of RabbitMQ. It runs once for each version on the path (ADR 11). */

import type { ManagedResource, ActionGate } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { defineWorkflow, type Workflow } from '../../../engine/workflow.ts';
import { rabbitmqAdminContainer } from '../../credentials/rabbitmq-user.ts';
import { preventDowngrade, readVersionHistory } from '../../upgrade/downgrade-guard.ts';
import { imageTag } from '../../upgrade/releases.ts';
import { releaseRejectedState, upgradeWorkflowName } from '../../upgrade/upgrade-workflow.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import { minimalResourceRequests, type PodScheduling } from '../../../resources/pods/pod-spec.ts';
import {
  flagsVersionEntry,
  getUpgradeStep,
  requestedImage,
  startedImageEntry,
  versionOf,
  type BrokerSpec,
} from './upgrade-path.ts';
import { withRunOrder } from '../../../engine/workflow-gates.ts';
import { observeResource } from '../../../engine/gate.ts';
import { withReport } from '../../../resources/refinement.ts';

type Scope = RenderContext<BrokerSpec>;

const jobId = 'feature-flags';

/** Returns the desired image of the members. During an upgrade, it can be older than the requested image. */
export const memberImage = (scope: Scope): string => getUpgradeStep(scope).image;
const memberVersion = (scope: Scope): string => versionOf(memberImage(scope)) ?? '';
const targetVersion = (scope: Scope): string | undefined => versionOf(requestedImage(scope));
const isRejected = (scope: Scope): boolean => getUpgradeStep(scope).rejection !== undefined;
const hasNewVersion = (scope: Scope): boolean => ['starting', 'finishing'].includes(getUpgradeStep(scope).phase ?? '');

/** Enables all stable feature flags. A new broker needs no Job, because it starts with them. */
export const featureFlagsJob = optionalResource(
  jobResource<BrokerSpec & PodScheduling>({
    id: jobId,
    inputs: (scope) => ({ version: memberVersion(scope) }),
    checkpointOnSuccess: (scope) => ({ entries: flagsVersionEntry.write(memberVersion(scope)) }),
    container: (scope) => {
      const { resources: _, ...scheduling } = scope.cr.spec;
      const container = rabbitmqAdminContainer(scope, scope.name, 'enable-feature-flags');
      return { ...container, image: memberImage(scope), requests: minimalResourceRequests, scheduling };
    },
  }),
  (scope) => (getUpgradeStep(scope).needsFlags === true ? undefined : 'No feature flags need to be enabled'),
);

/** Makes the StatefulSet refuse a version that it cannot reach, and record the image that its members run. */
export function withUpgradePath<Spec extends BrokerSpec>(statefulSet: ManagedResource<Spec>): ManagedResource<Spec> {
  const guarded = preventDowngrade(statefulSet, {
    image: memberImage,
    findRejection: (scope) => getUpgradeStep(scope).rejection,
  });
  const reported = withReport(guarded, (scope, { health }) => {
    const image = memberImage(scope);
    const { startedImages } = readVersionHistory(scope, statefulSet.id, scope.name);
    const hasStarted = !isRejected(scope) && startedImages.some((each) => imageTag(each) === imageTag(image));
    const checkpointPatch = { entries: hasStarted ? startedImageEntry.write(image) : {} };
    if (getUpgradeStep(scope).phase === undefined && !isRejected(scope)) return { checkpointPatch };
    // The `skip-checks` annotation of a control plane does not trigger a reconcile.
    const requeueAt = scope.now + 60_000;
    if (health !== 'ready') return { checkpointPatch, requeueAt };
    // Between two versions, the broker must not count as Ready, which would also start a waiting password rotation.
    const message = `StatefulSet/${scope.name} is being upgraded to RabbitMQ ${targetVersion(scope)}`;
    return { checkpointPatch, requeueAt, health: 'progressing', reason: 'Waiting', message };
  });
  // The image check also pulls the last image of the path before the first member stops.
  return { ...reported, podImages: (scope) => [memberImage(scope), requestedImage(scope)] };
}

/** Defines the workflow. The feature flags are enabled only while all members of `statefulSet` are ready and current. */
export function defineBrokerUpgrade<Spec extends BrokerSpec>(statefulSet: ManagedResource<Spec>): Workflow<Spec> {
  const canEnableFlags = (scope: RenderContext<Spec>): boolean => {
    if (getUpgradeStep(scope).needsFlags !== true) return false;
    const { health, action } = observeResource(scope, statefulSet);
    return health === 'ready' && action === undefined;
  };
  const report = (activity: string) => (scope: Scope) => {
    const [version, target] = [memberVersion(scope), targetVersion(scope)];
    const rest = version === target ? '' : `. The upgrade then continues to ${target}`;
    return { message: `The operator ${activity} RabbitMQ ${version}${rest}` };
  };
  const enablesFlags = { runs: [jobId], progress: report('enables the feature flags of') };
  const until: ActionGate<Spec>['until'] = ({ scope, managed, action }) => {
    if (managed.id !== jobId || action.verb !== 'create') return undefined;
    const message = `Job/${managed.name(scope)} is waiting until all members are ready and run RabbitMQ ${memberVersion(scope)}`;
    // Count the Job as complete, so that the status reports the members that it waits for.
    return { health: 'absent', reason: 'Waiting', message, impact: { completed: true } };
  };
  const workflow = defineWorkflow<Spec, string, string>({
    name: upgradeWorkflowName,
    description: 'Upgrades RabbitMQ and enables its feature flags. The states repeat for each required version.',
    activity: 'Upgrading',
    targetVersion,
    isRefused: isRejected,
    guards: {
      'incompatible release requested': isRejected,
      'newer version requested': (scope) => getUpgradeStep(scope).phase !== undefined,
      'members stable': (scope) => hasNewVersion(scope) || canEnableFlags(scope),
      'current flags enabled': (scope) =>
        hasNewVersion(scope) && { satisfied: true, message: `The next version is RabbitMQ ${memberVersion(scope)}` },
      'members upgraded': (scope) => hasNewVersion(scope) && canEnableFlags(scope),
    },
    states: {
      Idle: {
        description: 'No upgrade is in progress.',
        transitions: [
          { guard: 'incompatible release requested', target: releaseRejectedState },
          { guard: 'newer version requested', target: 'WaitingForMembers' },
        ],
      },
      WaitingForMembers: {
        description: 'The upgrade waits until all members are ready, and scaling and other rollouts have finished.',
        transitions: [{ guard: 'members stable', target: 'EnablingCurrentFlags' }],
      },
      EnablingCurrentFlags: {
        ...enablesFlags,
        description: 'A Job enables the feature flags of the current version, which the next version requires.',
        transitions: [{ guard: 'current flags enabled', target: 'UpgradingMembers' }],
      },
      UpgradingMembers: {
        description: 'The members restart with the next version, one at a time. This cannot be undone.',
        runs: [statefulSet.id],
        progress: report('upgrades the members to'),
        transitions: [{ guard: 'members upgraded', target: 'EnablingNewFlags' }],
      },
      EnablingNewFlags: { ...enablesFlags, description: 'A Job enables the feature flags of the new version.' },
      [releaseRejectedState]: {
        description: 'The requested version cannot run on the existing data. The Pods keep their current version.',
        category: 'fault',
        waitsUntil: 'release corrected',
      },
    },
  });
  return withRunOrder(workflow, { name: 'upgrade-order', until });
}
