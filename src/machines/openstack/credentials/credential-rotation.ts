import { Builtin } from '../../../kube/object.ts';
import type { ManagedResource, ResourceObservation, ActionGate } from '../../engine/managed-resource.ts';
import { cachedPerContext, type RenderContext } from '../../engine/render-context.ts';
import { findUnreadyDependency } from '../../engine/status/dependencies.ts';
import { defineWorkflow, type Workflow } from '../../engine/workflow.ts';
import { findOutdated } from '../../resources/workloads/outdated.ts';
import { findUnsettled } from '../../resources/unsettled.ts';
import { FORCE_ROTATION_SUFFIX } from '../../engine/password-rotation.ts';
import { credentialJob, credentialSecret, type RotatableCredential } from './credential.ts';
import { waitingFor, observeResource } from '../../engine/gate.ts';
import { withRunOrder } from '../../engine/workflow-gates.ts';

/** The workflow that creates and rotates the credentials of a service, and the objects that it controls. */
export interface CredentialRotation<Spec> {
  /** Empty if the service has no rotatable credentials. */
  readonly workflows: readonly Workflow<Spec>[];
  readonly secrets: readonly ManagedResource<Spec>[];
  /** The Jobs that make new credentials valid. Add them to the first step whose workloads use the credentials. */
  readonly grantJobs: readonly ManagedResource<Spec>[];
  /** The Jobs that revoke old credentials. Add them to the last reconcile step whose workloads use the credentials. */
  readonly revokeJobs: readonly ManagedResource<Spec>[];
}

/** The dependencies that the grant Jobs need. */
const grantDependencies = ['database', 'cache', 'identity', 'messaging'];

type ObjectName = ResourceObservation['involvedObject'];

/**
 * Defines the `CredentialRotation` workflow. It makes a new credential valid before any Pod uses it, and revokes the
 * old one only after every reachable Pod has been replaced (ADR 19).
 *
 * @param users The managed resources whose Pods use the credentials. Resources other than workloads are ignored.
 */
export function defineCredentialRotation<Spec>(
  credentials: readonly RotatableCredential<Spec>[],
  users: readonly ManagedResource<Spec>[],
): CredentialRotation<Spec> {
  if (credentials.length === 0) return { workflows: [], secrets: [], grantJobs: [], revokeJobs: [] };
  const secrets = credentials.map((credential) => credentialSecret(credential));
  const grants = credentials.map((credential) => credentialJob(credential, 'grant'));
  const revokes = credentials.map((credential) => credentialJob(credential, 'revoke'));
  const workloads = users.filter(isWorkload);
  const findIncomplete = (scope: RenderContext<Spec>, resources: readonly ManagedResource<Spec>[]) =>
    resources.map((resource) => observeResource(scope, resource)).find(({ completed }) => !completed)?.involvedObject;

  const readProgress = cachedPerContext((scope: RenderContext<Spec>) => {
    const isDue = secrets.some((secret) => writesSecret(observeResource(scope, secret)));
    const [pendingGrant, pendingRevoke] = [findIncomplete(scope, grants), findIncomplete(scope, revokes)];
    const blocker = isDue ? findUnreadyDependency(undefined, scope, grantDependencies) : undefined;
    // Defer a blocked rotation request while the grant Job of the current credential is unfinished. The workflow then
    // stays in `Granting`, where workloads wait for that Job. A missing Secret has no current credential to grant, so
    // it defers nothing.
    const isDeferred =
      blocker !== undefined && pendingGrant !== undefined && findIncomplete(scope, secrets) === undefined;
    const isRequested = isDue && !isDeferred;
    const isRollingOut = pendingGrant === undefined && pendingRevoke !== undefined;
    const outdated = isRollingOut ? (findUnsettled(scope, grants) ?? findOutdated(scope, workloads)) : undefined;
    return { isRequested, blocker, pendingGrant, pendingRevoke, outdated };
  });
  const when = (holds: (facts: ReturnType<typeof readProgress>) => boolean) => (scope: RenderContext<Spec>) =>
    holds(readProgress(scope));

  // Every new Pod reads the latest value of the Secret, and could not authenticate with an invalid credential. A new
  // credential is therefore written only when the grant Job is able to make it valid.
  const untilGrantable: ActionGate<Spec>['until'] = ({ scope, observation }) => {
    if (!writesSecret(observation)) return undefined;
    const { reason, message, involvedObject = observation.involvedObject } = readProgress(scope).blocker ?? observation;
    return { health: 'blocked', reason, message, involvedObject };
  };
  const revocationGate = waitingFor<Spec>('credential-rollout', ({ scope, declarationId }) => {
    const secret = secrets[idsOf(revokes).indexOf(declarationId)];
    if (secret === undefined) return undefined;
    const { pendingGrant, outdated } = readProgress(scope);
    // A compromised node could stop the rollout, and thereby keep its credential valid.
    return outdated !== undefined && isForced(scope, secret) ? undefined : describeCause(pendingGrant ?? outdated);
  });
  const grantGate = waitingFor<Spec>('credential-grant', ({ scope, declarationId }) =>
    idsOf(workloads).includes(declarationId) ? describeCause(readProgress(scope).pendingGrant) : undefined,
  );

  const workflow = defineWorkflow({
    name: 'CredentialRotation',
    description:
      'Creates and rotates the dedicated credentials of the service. The old credential stays valid until all Pods have the new one.',
    activity: 'Progressing',
    runType: 'Rotation',
    guards: {
      'credential outdated': when(
        ({ isRequested, pendingGrant, pendingRevoke }) => isRequested || (pendingGrant ?? pendingRevoke) !== undefined,
      ),
      'dependencies Ready': when(({ isRequested, blocker }) => !isRequested || blocker === undefined),
      'credential generated': when(({ isRequested }) => !isRequested),
      'grant Job succeeded': when(({ pendingGrant }) => pendingGrant === undefined),
      'all reachable Pods replaced': when(({ outdated }) => outdated === undefined),
    },
    states: {
      Idle: {
        description: 'No credential rotation is in progress.',
        transitions: [{ guard: 'credential outdated', target: 'Pending' }],
      },
      Pending: {
        description: 'The Secret stays unchanged until MariaDB, Memcached, RabbitMQ and Keystone are Ready.',
        rollsBack: true,
        transitions: [{ guard: 'dependencies Ready', target: 'GeneratingCredential' }],
      },
      GeneratingCredential: {
        description: 'The operator writes a new credential to the Secret.',
        runs: idsOf(secrets),
        transitions: [{ guard: 'credential generated', target: 'Granting' }],
      },
      Granting: {
        description: 'The grant Job makes the new credential valid. No workload is updated yet.',
        runs: idsOf(grants),
        gates: [{ ...grantGate, delays: 'workloads' }],
        transitions: [{ guard: 'grant Job succeeded', target: 'ReplacingPods' }],
      },
      ReplacingPods: {
        description: 'The Pods restart with the new credential. The old credential is still valid.',
        runs: idsOf(workloads),
        transitions: [{ guard: 'all reachable Pods replaced', target: 'Revoking' }],
      },
      Revoking: { description: 'The revoke Job deletes the old credential.', runs: idsOf(revokes) },
    },
  });
  const ordered = withRunOrder(workflow, { name: 'dependencies', until: untilGrantable }, revocationGate);
  return { workflows: [ordered], secrets, grantJobs: grants, revokeJobs: revokes };
}

const idsOf = (resources: readonly { readonly id: string }[]): string[] => resources.map(({ id }) => id);

function writesSecret(observation: ResourceObservation | undefined): boolean {
  return observation?.action?.verb === 'generate' || observation?.action?.verb === 'rotate';
}

/** Returns true if the user has forced the rotation that generated the current credential. */
function isForced<Spec>(scope: RenderContext<Spec>, secret: ManagedResource<Spec>): boolean {
  const live = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: secret.name(scope) });
  return live?.metadata.annotations?.[scope.operator.annotations.rotatedFor]?.endsWith(FORCE_ROTATION_SUFFIX) === true;
}

function describeCause(cause: ObjectName | undefined): string {
  return cause === undefined ? 'a new credential' : `${cause.kind}/${cause.name}`;
}

function isWorkload<Spec>({ type }: ManagedResource<Spec>): boolean {
  return type === Builtin.Deployment || type === Builtin.StatefulSet || type === Builtin.DaemonSet;
}
