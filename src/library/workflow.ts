import type { ManagedResource } from '../machines/engine/managed-resource.ts';
import * as engine from '../machines/engine/workflow.ts';
import type { Hold } from './hold.ts';
import { withRunOrder } from '../machines/engine/workflow-gates.ts';

interface StateDeclaration<Spec, State extends string, GuardName extends string> extends Pick<
  engine.WorkflowState<State, GuardName, Spec>,
  'description' | 'category' | 'lock' | 'transitions'
> {
  /**
   * The managed resources that this state creates, changes or deletes. Until the workflow is back in its first state, no
   * other state acts on them, not even to repair them. The order of the steps still applies.
   */
  readonly runs?: readonly ManagedResource<Spec>[];
  /** The gates of all managed resources in this state, keyed by a name for what they hold back. */
  readonly holds?: Readonly<Record<string, Hold<Spec>>>;
}

interface WorkflowDeclaration<Spec, State extends string, GuardName extends string> extends Pick<
  engine.Workflow<Spec, State, GuardName>,
  'name' | 'description' | 'activity' | 'guards' | 'targetVersion'
> {
  /** The states, by name. The first one is the initial state, in which the workflow holds back nothing. */
  readonly states: Readonly<Record<State, StateDeclaration<Spec, NoInfer<State>, NoInfer<GuardName>>>>;
}

/**
 * Defines a multi-stage change of a running resource, such as an upgrade. Each reconcile starts in the first state and
 * follows the transitions whose guards are true, so the current state depends only on the cluster.
 *
 * @throws Error if a transition does not target a later state.
 */
export function defineWorkflow<Spec, State extends string, GuardName extends string>(
  declaration: WorkflowDeclaration<Spec, State, GuardName>,
): engine.Workflow<Spec, State, GuardName> {
  const entries = Object.entries<StateDeclaration<Spec, State, GuardName>>(declaration.states);
  const states = Object.fromEntries(
    entries.map(([name, { runs, holds = {}, ...state }]) => {
      const gates = Object.entries(holds).map(([delays, until]) => ({ name: delays, delays, until }));
      return [name, { ...state, gates, ...(runs && { runs: runs.map(({ id }) => id) }) }];
    }),
  );
  const workflow: engine.Workflow<Spec, State, GuardName> = engine.defineWorkflow({
    ...declaration,
    states: states as never,
  });
  return withRunOrder(workflow, {
    name: 'workflow-order',
    until: ({ scope, declarationId, observation: { involvedObject } }) => {
      if (scope.workflowState(workflow) === entries[0]?.[0]) return undefined;
      const names = entries.flatMap(([name, { runs }]) => (runs?.some(({ id }) => id === declarationId) ? name : []));
      const message = `${involvedObject.kind}/${involvedObject.name} changes only in the state ${names.join(' or ')} of the workflow ${workflow.name}`;
      return { reason: 'Waiting', message };
    },
  });
}
