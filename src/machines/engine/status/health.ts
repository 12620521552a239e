import type { KindOutline } from '../kind-outline.ts';
import { findLeadingWorkflow, type WorkflowActivity } from '../workflow.ts';
import type { CustomResourceStatus } from './stored-status.ts';

/**
 * The health values of a custom resource. The operator never reports `unknown`. A client uses that value if the status
 * is out of date.
 */
export const healthValues = ['active', 'done', 'waiting', 'failed', 'actionRequired', 'unknown', 'paused'] as const;
export type ResourceHealth = (typeof healthValues)[number];

/**
 * The input of `assessHealth`. `state` is the provisioning state of the machine, such as `Ready` or `Deleting.Stopped`.
 */
export interface HealthInput extends Partial<Pick<CustomResourceStatus, 'workflows' | 'cause'>> {
  readonly state: string;
  readonly isReady: boolean;
  readonly isStalled: boolean;
  readonly isPaused: boolean;
  /** True if a Job has failed and no retry has succeeded yet. */
  readonly isRetrying: boolean;
  /** The custom resources that are components of this one, from `status.services`. */
  readonly services?: readonly { kind: string; name: string; state: string; failing?: boolean }[];
}

export interface HealthAssessment {
  /** The state that users see in `status.state`, such as `Ready` or `Upgrading`. */
  readonly label: string;
  /** The type of the change in progress. Undefined if nothing is changing, or if something has failed. */
  readonly activity?: WorkflowActivity;
  readonly health: ResourceHealth;
}

/**
 * Returns the health of a custom resource. The status (and therefore `kubectl get`, the metrics and GitOps tools), the
 * CLI and the web UI all get it from this function.
 */
export function assessHealth({ plan }: KindOutline, input: HealthInput): HealthAssessment {
  const { state, workflows, isPaused } = input;
  if (state !== 'Progressing') return { label: state.split('.')[0] ?? state, health: healthWithoutChange(input) };
  const activity = findLeadingWorkflow(plan, workflows)?.activity ?? 'Progressing';
  return { label: activity, activity, health: isPaused ? 'paused' : input.isStalled ? 'actionRequired' : 'active' };
}

function healthWithoutChange(input: HealthInput): ResourceHealth {
  const { state, cause, isReady, isStalled, isPaused, isRetrying } = input;
  if (isPaused) return 'paused';
  if (isReady) return 'done';
  if (cause?.needs === 'Dependency') return healthOfComponents(input) ?? 'waiting';
  if (isStalled || cause?.needs === 'UserAction') return 'actionRequired';
  return state === 'Degraded' || isRetrying || cause?.needs === 'Retry' ? 'failed' : 'active';
}

/** A component is a part of its owner, not a dependency. The owner is therefore failing or in progress with it. */
function healthOfComponents({ state, cause, services, isStalled }: HealthInput): ResourceHealth | undefined {
  const components: HealthInput['services'] = Array.isArray(services) ? services : [];
  const awaited = components.find(({ kind, name }) => kind === cause?.kind && name === cause.name);
  if (awaited === undefined || awaited.state === 'Paused' || state.startsWith('Deleting')) return undefined;
  if (isStalled) return 'actionRequired';
  return state === 'Degraded' || components.some(({ failing }) => failing) ? 'failed' : 'active';
}
