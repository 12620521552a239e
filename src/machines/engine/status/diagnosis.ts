/** Builds `status.diagnosis` for tools that read only one object, such as the health check of Argo CD. */
import type { KubeObject } from '../../../kube/object.ts';
import type { ConditionInput } from '../kind.ts';
import { classifyBlocker } from './blocker-category.ts';
import type { Runbook } from './runbook-entry.ts';
import { readStoredStatus } from './stored-status.ts';
import { truncateMessage } from './truncate.ts';

/**
 * Returns the cause of a resource's own fault and the suggested action. Returns undefined if the resource has no fault
 * or only waits for another custom resource.
 */
export function diagnoseOwnFault(runbook: Runbook, conditions: readonly ConditionInput[]): string | undefined {
  const fault = ['Stalled', 'Degraded']
    .flatMap((name) => conditions.filter(({ type, status }) => type === name && status === 'True'))
    .find((condition) => classifyBlocker(runbook, condition) !== 'Dependency');
  if (fault === undefined) return undefined;
  const [cause, action] = [truncateMessage(fault.message), runbook[fault.reason]?.description];
  return action === undefined ? cause : `${cause.replace(/\.$/, '')}. Suggested action: ${action}`;
}

/**
 * Returns the diagnosis of the first unavailable component, or else of the first one with a fault. `components` must
 * be in dependency order, so that a failed database takes precedence over the services that fail because of it.
 */
export function diagnoseComponents(components: readonly KubeObject[]): string | undefined {
  const faults = components.flatMap((component) => {
    const { diagnosis, conditions = [] } = readStoredStatus(component) ?? {};
    if (diagnosis === undefined) return [];
    const isUnavailable = conditions.some(({ type, status }) => type === 'Available' && status === 'False');
    return [{ isUnavailable, text: `${component.kind}/${component.metadata.name}: ${diagnosis}` }];
  });
  return (faults.find(({ isUnavailable }) => isUnavailable) ?? faults[0])?.text;
}
