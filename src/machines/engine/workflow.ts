import type { WorkflowGuardResults } from './machine/machine-input.ts';
import type { RenderContext } from './render-context.ts';

/**
 * A multi-stage operation on a running resource, such as an upgrade. It is a parallel region of the kind's state
 * machine. Managed resources read its state with `scope.workflowState(workflow)`. See docs/contributing/workflows.md.
 *
 * Each reconcile starts at the first state and follows the transitions whose guards pass. The current state therefore
 * depends only on the cluster, never on the stored status.
 */
export interface Workflow<Spec, State extends string = string, GuardName extends string = string> {
  /** The CamelCase name of the workflow, which is also the name of its parallel region in the state machine. */
  readonly name: string;
  readonly description: string;
  /**
   * The workflow's guards, keyed by their label in the state diagram, such as `migration Job succeeded`. Labels must be
   * unique within the kind.
   */
  readonly guards: Readonly<Record<GuardName, WorkflowGuard<Spec>>>;
  /** The workflow's states, by name. The first one is the initial state. */
  readonly states: Readonly<Record<State, WorkflowState<NoInfer<State>, NoInfer<GuardName>>>>;
}

/**
 * A pure predicate on the observed cluster. All guards are evaluated in every state, so a guard must not throw if an
 * object is missing. The optional message appears in the history and the HTTP API, so it must not contain Secret data.
 */
export type WorkflowGuard<Spec> = (
  scope: RenderContext<Spec>,
) => boolean | { readonly satisfied: boolean; readonly message: string };

export interface WorkflowState<State extends string, GuardName extends string> {
  /** Describes what the operator does in this state. It is shown in the state diagram. */
  readonly description: string;
  /**
   * The first transition whose guard is satisfied is taken. Each target must be declared after this state. The engine
   * adds the transition back to the initial state.
   */
  readonly transitions?: readonly { readonly guard: GuardName; readonly target: State }[];
}

/**
 * Defines a workflow. The names of states and guards are inferred, so a misspelled name is a type error.
 *
 * @throws Error if a transition does not target a later state, because the machine could then loop.
 */
export function defineWorkflow<Spec, State extends string, GuardName extends string>(
  workflow: Workflow<Spec, State, GuardName>,
): Workflow<Spec, State, GuardName> {
  const states = Object.entries<WorkflowState<string, string>>(workflow.states);
  states.forEach(([name, { transitions = [] }], index) => {
    const targets = transitions.map(({ target }) => target);
    const laterStates = states.slice(index + 1).map(([later]) => later);
    if (new Set(targets).size < targets.length || targets.some((target) => !laterStates.includes(target)))
      throw new Error(
        `Invalid kind definition in the operator's source code: in the ${workflow.name} workflow, each transition from ${name} must target a different, later state`,
      );
  });
  return workflow;
}

/** Evaluates all guards of a workflow. */
export function evaluateWorkflowGuards<Spec>(
  { guards }: Workflow<Spec>,
  scope: RenderContext<Spec>,
): WorkflowGuardResults {
  return Object.fromEntries(
    Object.entries(guards).map(([name, guard]) => {
      const result = guard(scope);
      return [name, typeof result === 'boolean' ? { satisfied: result } : result];
    }),
  );
}
