import type { Observation } from '../child.ts';

/** How far a step is. The one word a guard may look at. */
export type StepProgress = 'todo' | 'working' | 'done' | 'failed' | 'lost' | 'blocked';

export const stepProgressValues = [
  'todo',
  'working',
  'done',
  'failed',
  'lost',
  'blocked',
] as const satisfies StepProgress[];

/** All children of a step as one fact, with the object that decides it. */
export interface StepStatus {
  readonly health: StepProgress;
  /** False where the step is done but something of it does not work right now. */
  readonly healthy: boolean;
  readonly reason: string;
  readonly message: string;
  readonly involvedObject?: { readonly kind: string; readonly name: string };
  readonly stalled?: boolean;
  /** As in the finding that decides. */
  readonly warning?: boolean;
  readonly since?: number;
  readonly rollingOut?: boolean;
  readonly podsLost?: boolean;
}

export type LifecyclePhase = 'live' | 'paused' | 'deleting';

export const lifecyclePhases = ['live', 'paused', 'deleting'] as const satisfies LifecyclePhase[];

/** What deletion goes through; the names say what is true. */
export const deletionSteps = ['Unreferenced', 'Stopped', 'CleanedUp', 'Removed'] as const;
export type DeletionStep = (typeof deletionSteps)[number];

/** Everything a machine may know about the cluster, read once per decision. */
export interface MachineInput {
  readonly lifecycle: LifecyclePhase;
  readonly steps: Readonly<Record<string, StepStatus>>;
  readonly deletion: Readonly<Record<DeletionStep, StepStatus>>;
  /** What went wrong as something was done for it just now. */
  readonly failure?: StepStatus | undefined;
}

/** What keeps a resource whose steps are all done from being well: the name of a step or `failure`, and its fact. */
export function firstUnhealthyStep({ steps, failure }: MachineInput): readonly [string, StepStatus] | undefined {
  if (failure !== undefined) return ['failure', failure];
  return Object.entries(steps).find(([, step]) => step.health === 'done' && !step.healthy);
}

const severityOrder = ['failed', 'lost', 'blocked', 'progressing', 'absent', 'ready'] as const;

/**
 * One fact from the findings of a step's children. `need` is the first unmet need, if any: it blocks a step that is
 * not done, and makes a done one unhealthy. A step is done when every child is settled; the gravest child decides
 * what is said.
 */
export function aggregateStep(
  observations: readonly Observation[],
  dependencyStatus: StepStatus | undefined,
): StepStatus {
  const blocking = observations.filter((observation) => observation.nonBlocking !== true);
  const incomplete = mostSevere(blocking.filter((observation) => !observation.completed));
  if (incomplete === undefined) {
    const unhealthy = mostSevere(
      blocking.filter((observation) => observation.health !== 'ready' || observation.action !== undefined),
    );
    if (unhealthy !== undefined && unhealthy.health !== 'ready')
      return { ...statusDetails(unhealthy), health: 'done', healthy: false };
    if (dependencyStatus !== undefined) return { ...dependencyStatus, health: 'done', healthy: false };
    if (unhealthy !== undefined) {
      const why = unhealthy.action !== undefined && 'why' in unhealthy.action ? `; ${unhealthy.action.why}` : '';
      return {
        ...statusDetails(unhealthy),
        health: 'done',
        healthy: false,
        reason: 'Drifted',
        message: `${unhealthy.message}${why}`,
      };
    }
    const messages = observations
      .filter((observation) => observation.reason !== 'NotNeeded')
      .map((observation) => observation.message);
    return {
      health: 'done',
      healthy: true,
      reason: 'Done',
      message: messages.join('; ') || 'This step has nothing to create for the current spec',
    };
  }
  if (incomplete.health === 'failed' || incomplete.health === 'lost')
    return { ...statusDetails(incomplete), health: incomplete.health, healthy: false };
  // What only a person can mend is said before what may mend itself.
  if (dependencyStatus !== undefined && incomplete.stalled !== true) return dependencyStatus;
  if (incomplete.health === 'blocked') return { ...statusDetails(incomplete), health: 'blocked', healthy: false };
  // A terminating PVC blocks the rollout. The status must show it, because deleting the Pod would delete the data.
  const cause = blocking.find(({ reason }) => reason === 'VolumeTerminating') ?? incomplete;
  return { ...statusDetails(cause), health: incomplete.health === 'absent' ? 'todo' : 'working', healthy: false };
}

/** The first of the gravest; of those, one that needs a person, or with which something went wrong. */
function mostSevere(observations: readonly Observation[]): Observation | undefined {
  for (const health of severityOrder) {
    const matching = observations.filter((observation) => observation.health === health);
    if (matching.length > 0)
      return matching.find((each) => each.stalled) ?? matching.find((each) => each.warning) ?? matching[0];
  }
  return undefined;
}

function statusDetails(observation: Observation): Omit<StepStatus, 'health' | 'healthy'> {
  const { reason, message, involvedObject, since } = observation;
  return {
    reason,
    message,
    involvedObject,
    // Of what serves all the same it is since when it does.
    ...(since === undefined || observation.available === true ? {} : { since }),
    ...(observation.stalled === true ? { stalled: true } : {}),
    ...(observation.warning === true || observation.health === 'failed' ? { warning: true } : {}),
    ...(observation.rollingOut === true ? { rollingOut: true } : {}),
    ...(observation.podsLost === true ? { podsLost: true } : {}),
  };
}

/** A fact for tests and for steps that need no work. */
export function createStepStatus(progress: StepProgress, message = progress as string): StepStatus {
  return { health: progress, healthy: progress === 'done', reason: progress === 'done' ? 'Done' : 'Waiting', message };
}
