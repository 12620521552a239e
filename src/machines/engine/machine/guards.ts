import {
  firstUnhealthyStep,
  type DeletionStep,
  type MachineInput,
  type LifecyclePhase,
  type StepStatus,
} from './machine-input.ts';

/** One named predicate on the machine input. A guard is a list of clauses that must all be true. */
export type GuardClause =
  | { readonly name: 'lifecycle'; readonly is: LifecyclePhase }
  | { readonly name: 'not'; readonly is: LifecyclePhase }
  | { readonly name: 'done'; readonly step: string }
  | { readonly name: 'lost'; readonly step: string }
  | { readonly name: 'well' }
  | { readonly name: 'ill' };

/**
 * The result of a guard clause and the value that it read. Transitions and their explanations use the same evaluation.
 */
export interface GuardResult {
  readonly term: string;
  readonly holds: boolean;
  readonly read: { readonly path: string; readonly value: string; readonly wanted: string; readonly object?: string };
  readonly because: string;
}

const lifecycleMessages: Readonly<Record<LifecyclePhase, string>> = {
  live: 'The resource is neither paused nor being deleted',
  paused: 'The resource is paused',
  deleting: 'The resource is being deleted',
};

/** Evaluates a guard clause against the machine input. Throws if the clause names an unknown step. */
export function evaluateGuardClause(clause: GuardClause, input: MachineInput): GuardResult {
  switch (clause.name) {
    case 'lifecycle':
    case 'not': {
      const holds = (input.lifecycle === clause.is) === (clause.name === 'lifecycle');
      return {
        term: formatGuardClause(clause),
        holds,
        read: {
          path: 'lifecycle',
          value: input.lifecycle,
          wanted: clause.name === 'not' ? `not ${clause.is}` : clause.is,
        },
        because: lifecycleMessages[input.lifecycle],
      };
    }
    case 'well':
    case 'ill': {
      const [step, status] = firstUnhealthyStep(input) ?? ['steps'];
      return {
        term: formatGuardClause(clause),
        holds: (status === undefined) === (clause.name === 'well'),
        read: {
          path: `${step}.healthy`,
          value: String(status === undefined),
          wanted: String(clause.name === 'well'),
          ...involvedObjectField(status),
        },
        because: status?.message ?? 'All steps are complete and healthy',
      };
    }
    case 'done':
    case 'lost': {
      const status = getStepStatus(clause.step, input);
      return {
        term: formatGuardClause(clause),
        holds: (status.progress === 'done') === (clause.name === 'done'),
        read: {
          path: `${clause.step}.progress`,
          value: status.progress,
          wanted: clause.name === 'done' ? 'done' : 'not done',
          ...involvedObjectField(status),
        },
        because: status.message,
      };
    }
  }
}

function involvedObjectField(status: StepStatus | undefined): { readonly object?: string } {
  return status?.involvedObject === undefined
    ? {}
    : { object: `${status.involvedObject.kind}/${status.involvedObject.name}` };
}

/** Returns the label of a clause in a state diagram, such as `done(DBSynced)`. */
export function formatGuardClause(clause: GuardClause): string {
  switch (clause.name) {
    case 'lifecycle':
      return clause.is === 'live' ? 'resumed' : clause.is;
    case 'not':
      return `not ${clause.is}`;
    case 'done':
      return `done(${clause.step})`;
    case 'lost':
      return `stepIncomplete(${clause.step})`;
    case 'well':
      return 'healthy';
    case 'ill':
      return 'unhealthy';
  }
}

function getStepStatus(step: string, input: MachineInput): StepStatus {
  const status = input.steps[step] ?? input.deletion[step as DeletionStep];
  if (status === undefined) throw new Error(`Step '${step}' has no observed state`);
  return status;
}
