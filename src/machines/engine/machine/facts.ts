import type { Finding } from '../child.ts';

/** How far a step is. The one word a guard may look at. */
export type Progress = 'todo' | 'working' | 'done' | 'failed' | 'lost' | 'blocked';

export const progresses = ['todo', 'working', 'done', 'failed', 'lost', 'blocked'] as const satisfies Progress[];

/** All children of a step as one fact, with the object that decides it. */
export interface StepFact {
  readonly is: Progress;
  /** False where the step is done but something of it does not work right now. */
  readonly healthy: boolean;
  readonly reason: string;
  readonly message: string;
  readonly by?: { readonly kind: string; readonly name: string };
  readonly stalled?: boolean;
  /** As in the finding that decides. */
  readonly troubled?: boolean;
  readonly since?: number;
  readonly rolling?: boolean;
  readonly lost?: boolean;
}

export type Lifecycle = 'live' | 'paused' | 'deleting';

export const lifecycles = ['live', 'paused', 'deleting'] as const satisfies Lifecycle[];

/** What deletion goes through; the names say what is true. */
export const deletionSteps = ['Unreferenced', 'Stopped', 'CleanedUp', 'Removed'] as const;
export type DeletionStep = (typeof deletionSteps)[number];

/** Everything a machine may know about the cluster, read once per decision. */
export interface Facts {
  readonly lifecycle: Lifecycle;
  readonly steps: Readonly<Record<string, StepFact>>;
  readonly deletion: Readonly<Record<DeletionStep, StepFact>>;
  /** What went wrong as something was done for it just now. */
  readonly failure?: StepFact | undefined;
}

/** What keeps a resource whose steps are all done from being well: the name of a step or `failure`, and its fact. */
export function illness({ steps, failure }: Facts): readonly [string, StepFact] | undefined {
  if (failure !== undefined) return ['failure', failure];
  return Object.entries(steps).find(([, step]) => step.is === 'done' && !step.healthy);
}

const gravity = ['failed', 'lost', 'blocked', 'progressing', 'absent', 'ready'] as const;

/**
 * One fact from the findings of a step's children. `need` is the first unmet need, if any: it blocks a step that is
 * not done, and makes a done one unhealthy. A step is done when every child is settled; the gravest child decides
 * what is said.
 */
export function fold(findings: readonly Finding[], need: StepFact | undefined): StepFact {
  const counted = findings.filter((finding) => finding.beside !== true);
  const open = gravest(counted.filter((finding) => !finding.settled));
  if (open === undefined) {
    const ill = gravest(counted.filter((finding) => finding.is !== 'ready' || finding.due !== undefined));
    if (ill !== undefined && ill.is !== 'ready') return { ...said(ill), is: 'done', healthy: false };
    if (need !== undefined) return { ...need, is: 'done', healthy: false };
    if (ill !== undefined) {
      const why = ill.due !== undefined && 'why' in ill.due ? `; ${ill.due.why}` : '';
      return { ...said(ill), is: 'done', healthy: false, reason: 'Drifted', message: `${ill.message}${why}` };
    }
    const messages = findings.filter((finding) => finding.reason !== 'NotNeeded').map((finding) => finding.message);
    return {
      is: 'done',
      healthy: true,
      reason: 'Done',
      message: messages.join('; ') || 'This step has nothing to create for the current spec',
    };
  }
  if (open.is === 'failed' || open.is === 'lost') return { ...said(open), is: open.is, healthy: false };
  // What only a person can mend is said before what may mend itself.
  if (need !== undefined && open.stalled !== true) return need;
  if (open.is === 'blocked') return { ...said(open), is: 'blocked', healthy: false };
  // A terminating PVC blocks the rollout. The status must show it, because deleting the Pod would delete the data.
  const cause = counted.find(({ reason }) => reason === 'VolumeTerminating') ?? open;
  return { ...said(cause), is: open.is === 'absent' ? 'todo' : 'working', healthy: false };
}

/** The first of the gravest; of those, one that needs a person, or with which something went wrong. */
function gravest(findings: readonly Finding[]): Finding | undefined {
  for (const is of gravity) {
    const found = findings.filter((finding) => finding.is === is);
    if (found.length > 0) return found.find((each) => each.stalled) ?? found.find((each) => each.troubled) ?? found[0];
  }
  return undefined;
}

function said(finding: Finding): Omit<StepFact, 'is' | 'healthy'> {
  const { reason, message, by, since } = finding;
  return {
    reason,
    message,
    by,
    // Of what serves all the same it is since when it does.
    ...(since === undefined || finding.serves === true ? {} : { since }),
    ...(finding.stalled === true ? { stalled: true } : {}),
    ...(finding.troubled === true || finding.is === 'failed' ? { troubled: true } : {}),
    ...(finding.rolling === true ? { rolling: true } : {}),
    ...(finding.lost === true ? { lost: true } : {}),
  };
}

/** A fact for tests and for steps that need no work. */
export function fact(is: Progress, message = is as string): StepFact {
  return { is, healthy: is === 'done', reason: is === 'done' ? 'Done' : 'Waiting', message };
}
