import type { KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../annotations.ts';
import type { Kind, Told } from '../kind.ts';
import { type Ledger } from '../ledger.ts';
import type { Decision } from '../machine/decide.ts';
import type { StepFact } from '../machine/facts.ts';
import type { View } from '../observe.ts';
import { notedAt, outagesAfter, type Moment } from './outages.ts';
import { needsOf } from './needs.ts';
import { short } from './short.ts';
import { type Cause, type Passage, type Status, storedStatus } from './stored.ts';

/** Something that went wrong while acting, in words for the status. */
export interface Failure {
  readonly reason: string;
  readonly message: string;
  readonly terminal: boolean;
}

/** The same as a fact: what cannot be brought back is not well. */
export function failureFact({ reason, message, terminal }: Failure): StepFact {
  return { is: 'failed', healthy: false, reason, message, troubled: true, ...(terminal ? { stalled: true } : {}) };
}

const historyLength = 20;

const lifecycleMessages = {
  live: 'Reconciliation is active',
  paused: 'Reconciliation is paused',
  deleting: 'The resource is being deleted',
} as const;

/**
 * The whole status, from the view and the decision. Times of what did not change are taken over from `before`, so that
 * an equal world gives an equal status and nothing is written.
 */
export function statusFor(
  kind: Kind,
  cr: KubeObject,
  view: View,
  decision: Decision,
  now: number,
  passed: readonly Passage[],
  failure?: Failure,
  prove?: (settled: Ledger['completed']) => string,
): Status {
  const before = storedStatus(cr);
  const generation = cr.metadata.generation ?? 0;
  const at = new Date(now).toISOString();
  const obstacle = obstacleIn(kind, view, failure);
  const wanted = conditionsFor(kind, view, obstacle, failure);
  const moved = before?.machine.state !== decision.state || passed.length > 0;
  const since = moved ? at : (before?.machine.since ?? at);
  const cause = obstacle === undefined ? undefined : causeFor(cr, obstacle, before?.cause, now);
  const moment = momentOf(cr, view, decision, now, since, obstacle);
  const outages = outagesAfter(before?.outages ?? [], moment);
  const { since: servingSince } = view.serving;
  return {
    conditions: wanted.map(({ wakeAt: _, ...condition }) => {
      const old = before?.conditions.find((candidate) => candidate.type === condition.type);
      const lastTransitionTime = old?.status === condition.status ? old.lastTransitionTime : secondOf(now);
      return { ...condition, message: short(condition.message), observedGeneration: generation, lastTransitionTime };
    }),
    observedGeneration: generation,
    state: decision.state.split('.')[0] ?? decision.state,
    ...(obstacle === undefined ? {} : { waitingFor: short(obstacle.message) }),
    ...(cause === undefined ? {} : { cause }),
    ...(outages.length === 0 ? {} : { outages }),
    ...view.kindStatus,
    machine: {
      version: kind.plan.version,
      state: decision.state,
      since,
      ...(!view.serving.is || servingSince === undefined ? {} : { servingSince: new Date(servingSince).toISOString() }),
      ...(Object.keys(view.attempts).length === 0 ? {} : { attempts: view.attempts }),
      ...(view.wakeAt === undefined || Object.keys(view.attempts).length === 0
        ? {}
        : { retryAt: new Date(view.wakeAt).toISOString() }),
      checkpoint: view.ledger,
      ...(prove === undefined || Object.keys(view.ledger.completed).length === 0
        ? {}
        : { signature: prove(view.ledger.completed) }),
      history: [...(before?.machine.history ?? []), ...passed.filter((passage) => !isOfOutage(passage))].slice(
        -historyLength,
      ),
    },
  };
}

/** What is told of in the list of outages, if it lasts. */
export function isOfOutage({ from, to }: Pick<Passage, 'from' | 'to'>): boolean {
  return (from === 'Ready' && to === 'Degraded') || (from === 'Degraded' && to === 'Ready');
}

/** When what goes on becomes an outage, which is to be noted then; undefined where it is none, or noted already. */
export function outageAt(
  kind: Kind,
  cr: KubeObject,
  view: View,
  decision: Decision,
  status: Status,
  now: number,
  failure?: Failure,
): number | undefined {
  const moment = momentOf(cr, view, decision, now, status.machine.since, obstacleIn(kind, view, failure));
  return notedAt(status.outages ?? [], moment);
}

function momentOf(
  cr: KubeObject,
  view: View,
  decision: Decision,
  now: number,
  since: string,
  fact: Obstacle | undefined,
): Moment {
  const before = storedStatus(cr)?.machine;
  const servedSince = Date.parse(before?.servingSince ?? '');
  return {
    isDegraded: decision.state === 'Degraded',
    wasReady: before?.state === 'Ready',
    since,
    now,
    fact,
    self: { kind: cr.kind, name: cr.metadata.name },
    serving: view.serving,
    servedSince: Number.isNaN(servedSince) ? undefined : servedSince,
  };
}

/** Since when it is so is taken over while the same object decides by the same reason. */
function causeFor(cr: KubeObject, obstacle: Obstacle, before: Cause | undefined, now: number): Cause {
  const { kind, name } = obstacle.by ?? { kind: cr.kind, name: cr.metadata.name };
  const { reason } = obstacle;
  const isSame = before?.kind === kind && before.name === name && before.reason === reason;
  const since = isSame ? before.since : secondOf(obstacle.since ?? now);
  return { kind, name, reason, since, needs: needsOf(obstacle) };
}

/** What stands between a resource and Ready: the fact of a step, or a failure. */
type Obstacle = Pick<StepFact, 'reason' | 'message'> & Partial<StepFact>;

/** The first thing that stands between the resource and Ready. */
export function obstacleIn(kind: Kind, view: View, failure?: Failure): Obstacle | undefined {
  if (view.facts.lifecycle === 'deleting') {
    const open = Object.values(view.facts.deletion).find((step) => step.is !== 'done');
    return failure === undefined ? open : failureFact(failure);
  }
  const facts = kind.stepNames.map((name) => view.facts.steps[name]);
  const open =
    facts.find((step) => step !== undefined && step.is !== 'done') ?? facts.find((step) => step?.healthy === false);
  if (view.facts.lifecycle === 'paused' && open !== undefined) {
    return { reason: 'Paused', message: `Reconciliation is paused; ${open.message}` };
  }
  return failure === undefined ? open : failureFact(failure);
}

function conditionsFor(kind: Kind, view: View, obstacle: Obstacle | undefined, failure: Failure | undefined): Told[] {
  const { lifecycle, steps } = view.facts;
  const stalledBy = Object.values(lifecycle === 'deleting' ? view.facts.deletion : steps).find(
    (step) => step.stalled === true,
  );
  const ready: Told =
    lifecycle === 'deleting'
      ? {
          type: 'Ready',
          status: 'False',
          reason: obstacle?.reason ?? 'Deleting',
          message: obstacle?.message ?? 'The resource is being deleted',
        }
      : obstacle === undefined
        ? { type: 'Ready', status: 'True', reason: 'Ready', message: 'All steps are complete and healthy' }
        : { type: 'Ready', status: 'False', reason: obstacle.reason, message: obstacle.message };
  const stalled: Told =
    stalledBy !== undefined
      ? { type: 'Stalled', status: 'True', reason: stalledBy.reason, message: stalledBy.message }
      : failure?.terminal === true
        ? { type: 'Stalled', status: 'True', reason: failure.reason, message: failure.message }
        : { type: 'Stalled', status: 'False', reason: 'NotStalled', message: 'No user action is required' };
  // As kstatus has it: there only while it is true.
  const isAtWork = obstacle !== undefined && lifecycle === 'live' && stalled.status === 'False';
  const reconciling: Told[] = isAtWork
    ? [{ type: 'Reconciling', status: 'True', reason: obstacle.reason, message: obstacle.message }]
    : [];
  const paused: Told[] =
    lifecycle === 'paused'
      ? [
          {
            type: 'Paused',
            status: 'True',
            reason: 'PauseRequested',
            message: `Reconciliation is paused. To resume it, remove the annotation ${Annotation.paused}`,
          },
        ]
      : [];
  const tolerated: Told[] =
    view.tolerated === undefined
      ? []
      : [{ type: 'ImagesAllowed', status: 'False', reason: 'ImageNotAllowed', message: view.tolerated }];
  const { is, reason, message } = view.serving;
  const available: Told = { type: 'Available', status: is ? 'True' : 'False', reason, message };
  return [
    ready,
    available,
    ...reconciling,
    stalled,
    ...paused,
    ...tolerated,
    ...(view.conditions ?? []),
    ...kind.stepNames.map((name) => stepCondition(kind, name, view)),
  ];
}

/** The first step that is not done says why; those after it say what they wait for. */
function stepCondition(kind: Kind, name: string, view: View): Told {
  const step = view.facts.steps[name];
  if (step === undefined)
    return { type: name, status: 'Unknown', reason: 'Unknown', message: 'This step has not been evaluated yet' };
  if (step.is === 'done' && step.healthy) return { type: name, status: 'True', reason: 'Done', message: step.message };
  const open = kind.stepNames.find((other) => view.facts.steps[other]?.is !== 'done');
  if (step.is === 'todo' && open !== undefined && open !== name) {
    return { type: name, status: 'False', reason: 'Waiting', message: `Waiting for step ${open} to complete` };
  }
  return { type: name, status: 'False', reason: step.reason, message: step.message };
}

/** The causes of the arrows followed, from the facts that their terms read. */
export function passages(decision: Decision, view: View, now: number): Passage[] {
  const at = new Date(now).toISOString();
  return decision.crossed.map(({ from, to, terms }) => ({
    at,
    from,
    to,
    why: short(
      terms.length === 0
        ? 'All steps are complete'
        : terms
            .map((term) =>
              'step' in term ? causeOf(term.step, factFor(view, term.step)) : lifecycleMessages[view.facts.lifecycle],
            )
            .join('; '),
      200,
    ),
  }));
}

/** A step that was done before and is not well now lets pass all the same; its message is of what is not well. */
function causeOf(step: string, fact: StepFact | undefined): string {
  if (fact === undefined) return step;
  return fact.is === 'done' && !fact.healthy
    ? `Step ${step} completed earlier but is unhealthy now (${fact.message})`
    : fact.message;
}

function factFor(view: View, step: string): StepFact | undefined {
  return view.facts.steps[step] ?? view.facts.deletion[step as keyof View['facts']['deletion']];
}

/** As metav1.Time has it. */
function secondOf(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}
