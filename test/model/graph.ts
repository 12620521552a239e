import { getShortestPaths } from 'xstate/graph';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { getCompiledMachine, nextStateFrom } from '../../src/machines/engine/machine/next-state.ts';
import {
  type DeletionStep,
  deletionSteps,
  createStepStatus,
  type MachineInput,
  firstUnhealthyStep,
  type LifecyclePhase,
  lifecyclePhases,
  type StepProgress,
  stepProgressValues,
} from '../../src/machines/engine/machine/machine-input.ts';
import type { TakenTransition, KindMachine } from '../../src/machines/engine/machine/machine.ts';
import { formatGuardClause, type GuardClause } from '../../src/machines/engine/machine/guards.ts';

/**
 * A change to one field of the machine input. `stored` is the exception: it replaces the status with one that names the
 * given state.
 */
export type InputChange =
  | { readonly field: 'step'; readonly step: string; readonly value: StepProgress }
  | { readonly field: 'lifecycle'; readonly value: LifecyclePhase }
  | { readonly field: 'health'; readonly value: 'unhealthy' | 'healthy' }
  | { readonly field: 'deletion'; readonly step: DeletionStep; readonly value: StepProgress }
  | { readonly field: 'stored'; readonly value: string };

/** A change to the progress of a regular step or a deletion step. */
export type StepChange = Extract<InputChange, { readonly step: string }>;

/**
 * Whether a fault occurs `before` a step first completes or `after`. Blocking a step and reverting it require different
 * faults.
 */
export type FaultTiming = 'before' | 'after';

/** One event of a path, with the transitions that it triggers and the state in which the machine settles. */
export interface PathSegment {
  readonly change: InputChange;
  readonly timing: FaultTiming;
  readonly expectedState: string;
  readonly transitions: readonly TakenTransition[];
}

/** A sequence of input changes through a kind's state machine. */
export interface ModelPath {
  /** The state and the input of the machine before the first event. */
  readonly start: { readonly state: string; readonly input: MachineInput };
  readonly segments: readonly PathSegment[];
}

/** Describes which step changes the test cluster can produce. */
export interface FaultCapabilities {
  /** Returns the progress of a step while its blocker is active, or `done` if the step has no blocker. */
  initialProgress(step: string): StepProgress;
  /** Returns the reason why no fault can cause this change, or undefined if one can. */
  unsupportedReason(change: StepChange, timing: FaultTiming): string | undefined;
}

/** A transition that input changes alone cannot trigger, and the reason. */
export interface UncoveredTransition {
  readonly transition: TakenTransition;
  readonly reason: string;
}

/** The transitions of a kind's state machine and the paths that cover them. */
export interface PathModel {
  readonly transitions: readonly TakenTransition[];
  /** Paths that together cover every transition and every change that the fault capabilities allow. */
  readonly paths: readonly ModelPath[];
  /** Paths that end by restoring an old status. They cover transitions that input changes alone cannot trigger. */
  readonly restorePaths: readonly ModelPath[];
  /** Transitions that input changes alone cannot trigger, including those that `restorePaths` covers. */
  readonly uncovered: readonly UncoveredTransition[];
  /** Returns the shortest path whose last event is this change. */
  pathTo(change: StepChange, timing: FaultTiming): ModelPath | undefined;
}

/** Explores the state machine of `kind` and selects the paths to replay. */
export function buildPathModel(kind: KindDefinition, capabilities: FaultCapabilities): PathModel {
  const transitions = listTransitions(getCompiledMachine(kind));
  const reachable = findReachableStates(kind, capabilities);
  const edges = reachable.flatMap((origin) => edgesFrom(kind, capabilities, origin));
  const paths = selectCoveringPaths(edges);
  const covered = new Set(
    paths.flatMap((path) => path.segments.flatMap((segment) => segment.transitions.map(transitionName))),
  );
  const uncovered = transitions.filter((transition) => !covered.has(transitionName(transition)));
  return {
    transitions,
    paths,
    restorePaths: selectCoveringPaths(
      uncovered.flatMap((transition) => findRestorePath(kind, transition, reachable) ?? []),
    ),
    uncovered: uncovered.map((transition) => ({
      transition,
      reason: explainUncovered(kind, transition, transitions, reachable, capabilities),
    })),
    pathTo: (change, timing) => {
      const targetName = changeName(change, timing);
      return edges.find((path) =>
        path.segments.slice(-1).some((segment) => changeName(segment.change, segment.timing) === targetName),
      );
    },
  };
}

export function transitionName(transition: { readonly from: string; readonly to: string }): string {
  return `${transition.from} → ${transition.to}`;
}

export function describeModelTransition(transition: TakenTransition): string {
  return `${transitionName(transition)}${transition.clauses.length === 0 ? '' : ` [${transition.clauses.map(formatGuardClause).join(' and ')}]`}`;
}

interface AnnotatedTransition {
  readonly actions: readonly { readonly type?: string; readonly params?: unknown }[];
}

/** Lists all transitions of a machine. It walks the state nodes, because `toJSON()` omits `always` transitions. */
export function listTransitions(machine: KindMachine): TakenTransition[] {
  const found: TakenTransition[] = [];
  const visit = (node: KindMachine['root']): void => {
    for (const definition of [...[...node.transitions.values()].flat(), ...(node.always ?? [])]) {
      if (definition.target === undefined) continue;
      const params = (definition as unknown as AnnotatedTransition).actions.find(
        (action) => action.type === 'crossed',
      )?.params;
      const [from, to] = [node.path.join('.'), (definition.target[0]?.path ?? []).join('.')];
      const annotation = params as TakenTransition | undefined;
      if (annotation?.from !== from || annotation.to !== to)
        throw new Error(`the transition ${from} → ${to} has no matching history action`);
      // The status history identifies a transition by its source and target, so that pair must be unique.
      if (found.some((other) => transitionName(other) === transitionName(annotation)))
        throw new Error(`two transitions lead from ${from} to ${to}`);
      found.push(annotation);
    }
    for (const child of Object.values(node.states)) visit(child as KindMachine['root']);
  };
  visit(machine.root);
  return found;
}

/** A stable state of the machine, with its input and the shortest path to it. */
interface ReachableState {
  readonly state: string;
  readonly input: MachineInput;
  readonly path: ModelPath;
}

interface ObservedEvent {
  readonly type: 'OBSERVED';
  readonly facts: MachineInput;
  readonly change: InputChange;
  readonly timing: FaultTiming;
}

interface Snapshot {
  readonly value: unknown;
  readonly context: { readonly facts: MachineInput };
}

/**
 * Finds all reachable states with `xstate/graph`. Each event changes one input field in a way that the test cluster can
 * reproduce.
 */
function findReachableStates(kind: KindDefinition, capabilities: FaultCapabilities): ReachableState[] {
  const machine = getCompiledMachine(kind);
  const input = initialInput(kind, capabilities);
  const state = nextStateFrom(machine, 'Pending', input).state;
  const start = { state, input };
  const paths = getShortestPaths(machine, {
    fromState: machine.resolveState({ value: state, context: { facts: input } }),
    events: (snapshot: Snapshot) => eventsFrom(kind, capabilities, snapshot.context.facts),
    serializeState: (snapshot: Snapshot) => JSON.stringify([snapshot.value, stateKey(snapshot.context.facts)]),
    serializeEvent: (event: ObservedEvent) => changeName(event.change, event.timing),
  } as never) as unknown as { state: Snapshot; steps: { event: Partial<ObservedEvent> }[] }[];
  return paths.map(({ state: reached, steps }) => {
    let current = state;
    const segments = steps.flatMap(({ event }): PathSegment[] => {
      if (event.facts === undefined || event.change === undefined || event.timing === undefined) return [];
      const decision = nextStateFrom(machine, current, event.facts);
      current = decision.state;
      return [
        { change: event.change, timing: event.timing, expectedState: current, transitions: decision.transitions },
      ];
    });
    return { state: current, input: reached.context.facts, path: { start, segments } };
  });
}

function edgesFrom(
  kind: KindDefinition,
  capabilities: FaultCapabilities,
  { state, input, path }: ReachableState,
): ModelPath[] {
  return eventsFrom(kind, capabilities, input).map(({ change, timing, facts: next }) => {
    const { state: expectedState, transitions } = nextStateFrom(getCompiledMachine(kind), state, next);
    return { start: path.start, segments: [...path.segments, { change, timing, expectedState, transitions }] };
  });
}

function initialInput(kind: KindDefinition, capabilities: FaultCapabilities): MachineInput {
  const statusesFor = (names: readonly string[]) =>
    Object.fromEntries(names.map((name) => [name, createStepStatus(capabilities.initialProgress(name))]));
  return {
    lifecycle: 'live',
    steps: statusesFor(kind.stepNames),
    deletion: statusesFor(deletionSteps) as MachineInput['deletion'],
  };
}

function stateKey({ lifecycle, steps, deletion, failure }: MachineInput): unknown {
  return [
    lifecycle,
    failure !== undefined,
    ...[...Object.values(steps), ...Object.values(deletion)].map(({ progress, message }) => [progress, message]),
  ];
}

/**
 * Returns the events that can occur next.
 *
 * Steps complete in order, and each one is blocked until the path releases it. Any supported fault can hit the first
 * incomplete step, and a completed step can be reverted. A revert ends the path, because only the repair follows.
 * Deletion steps work the same way, and are explored only if all regular steps are done.
 */
function eventsFrom(kind: KindDefinition, capabilities: FaultCapabilities, input: MachineInput): ObservedEvent[] {
  const toEvent = (change: InputChange, timing: FaultTiming = 'before'): ObservedEvent => ({
    type: 'OBSERVED',
    facts: applyChange(input, change, timing),
    change,
    timing,
  });
  const stepEvents = (
    names: readonly string[],
    revertibleCount: number,
    toChange: (step: string, progress: StepProgress) => StepChange,
  ): ObservedEvent[] => {
    const currentProgress = (name: string): StepProgress => progressOf(input, name);
    const firstIncomplete = names.findIndex((name) => currentProgress(name) !== 'done');
    if (names.some((name) => isReverted(input, name))) return [];
    const currentSteps = firstIncomplete < 0 ? [] : names.slice(firstIncomplete, firstIncomplete + 1);
    const isAtBlocker = currentSteps.every((name) => currentProgress(name) === capabilities.initialProgress(name));
    return [
      ...currentSteps.flatMap((name) => [
        toEvent(toChange(name, 'done')),
        ...(isAtBlocker ? stepProgressValues : [])
          .filter((next) => next !== 'done' && next !== currentProgress(name))
          .map((next) => toChange(name, next))
          .filter((change) => capabilities.unsupportedReason(change, 'before') === undefined)
          .map((change) => toEvent(change)),
      ]),
      ...(isAtBlocker ? names.slice(0, firstIncomplete < 0 ? revertibleCount : firstIncomplete) : []).flatMap((name) =>
        stepProgressValues
          .filter((next) => next !== 'done')
          .map((next) => toChange(name, next))
          .filter((change) => capabilities.unsupportedReason(change, 'after') === undefined)
          .map((change) => toEvent(change, 'after')),
      ),
    ];
  };
  const allStepsDone = kind.stepNames.every((name) => progressOf(input, name) === 'done');
  const isUnhealthy = firstUnhealthyStep(input) !== undefined;
  const hasNoStepFault = kind.stepNames.every((name) =>
    ['done', capabilities.initialProgress(name)].includes(progressOf(input, name)),
  );
  switch (input.lifecycle) {
    case 'live':
      if (isUnhealthy && !kind.stepNames.some((name) => isReverted(input, name)))
        return [
          toEvent({ field: 'health', value: 'healthy' }),
          ...stepEvents(kind.stepNames, kind.stepNames.length, (step, progress) => ({
            field: 'step',
            step,
            value: progress,
          })),
          ...lifecycleChanges(input).map((to) => toEvent(to)),
        ];
      return [
        ...(allStepsDone ? [toEvent({ field: 'health', value: 'unhealthy' })] : []),
        ...stepEvents(kind.stepNames, kind.stepNames.length, (step, progress) => ({
          field: 'step',
          step,
          value: progress,
        })),
        ...(hasNoStepFault && !kind.stepNames.some((name) => isReverted(input, name))
          ? lifecycleChanges(input)
          : []
        ).map((change) => toEvent(change)),
      ];
    case 'paused':
      return lifecycleChanges(input).map((change) => toEvent(change));
    case 'deleting':
      // The custom resource disappears with the last deletion step, so a finished deletion cannot be reverted.
      return allStepsDone
        ? stepEvents(deletionSteps, 0, (step, progress) => ({
            field: 'deletion',
            step: step as DeletionStep,
            value: progress,
          }))
        : [];
  }
}

function lifecycleChanges(input: MachineInput): InputChange[] {
  return lifecyclePhases
    .filter((lifecycle) => lifecycle !== input.lifecycle)
    .map((lifecycle) => ({ field: 'lifecycle', value: lifecycle }));
}

function progressOf(input: MachineInput, step: string): StepProgress {
  return (input.steps[step] ?? input.deletion[step as DeletionStep]).progress;
}

const revertedMarker = 'reverted after completion';

function isReverted(input: MachineInput, step: string): boolean {
  return (input.steps[step] ?? input.deletion[step as DeletionStep]).message === revertedMarker;
}

function applyChange(input: MachineInput, change: InputChange, timing: FaultTiming): MachineInput {
  switch (change.field) {
    case 'lifecycle':
      return { ...input, lifecycle: change.value };
    case 'step':
      return {
        ...input,
        steps: {
          ...input.steps,
          [change.step]: createStepStatus(change.value, timing === 'after' ? revertedMarker : change.value),
        },
      };
    case 'deletion':
      return {
        ...input,
        deletion: {
          ...input.deletion,
          [change.step]: createStepStatus(change.value, timing === 'after' ? revertedMarker : change.value),
        },
      };
    case 'health': {
      const failure = { ...createStepStatus('done', 'unhealthy'), healthy: false };
      return { ...input, failure: change.value === 'unhealthy' ? failure : undefined };
    }
    case 'stored':
      return input;
  }
}

/**
 * Selects a small set of paths with the same coverage as `candidates`. Each round greedily picks the path that adds the
 * most coverage, and prefers the shorter path on a tie.
 */
function selectCoveringPaths(candidates: readonly ModelPath[]): ModelPath[] {
  const remaining = candidates.map((path) => ({ path, uncoveredItems: new Set(path.segments.flatMap(coverageItems)) }));
  const chosen: ModelPath[] = [];
  for (;;) {
    const [best] = remaining.sort(
      (a, b) => b.uncoveredItems.size - a.uncoveredItems.size || a.path.segments.length - b.path.segments.length,
    );
    if (best === undefined || best.uncoveredItems.size === 0) return chosen;
    const coveredItems = [...best.uncoveredItems];
    chosen.push(best.path);
    for (const { uncoveredItems } of remaining) for (const name of coveredItems) uncoveredItems.delete(name);
  }
}

function coverageItems({ change, timing, transitions }: PathSegment): string[] {
  return [
    changeName(change, timing),
    ...transitions.filter((transition) => alternativeTransition(change, transition) === undefined).map(transitionName),
  ];
}

/**
 * Returns the name of a transition that is accepted in place of the given one, if any. A resource that a dependency
 * blocks usually passes through `Degraded` first.
 */
export function alternativeTransition(change: InputChange, { from, to }: TakenTransition): string | undefined {
  return change.value === 'blocked' && from === 'Ready' ? transitionName({ from: 'Degraded', to }) : undefined;
}

function changeName(change: InputChange, timing: FaultTiming): string {
  return `${'step' in change ? `${timing}: ${change.step}` : change.field} becomes ${change.value}`;
}

/**
 * Returns the shortest path after which restoring a status with the transition's source state triggers that transition
 * first.
 */
function findRestorePath(
  kind: KindDefinition,
  transition: TakenTransition,
  reachable: readonly ReachableState[],
): ModelPath | undefined {
  const machine = getCompiledMachine(kind);
  const from = initialLeafOf(machine, transition.from);
  for (const origin of reachable.toSorted((a, b) => a.path.segments.length - b.path.segments.length)) {
    const { state, transitions } = nextStateFrom(machine, from, origin.input);
    if (transitions[0] === undefined || transitionName(transitions[0]) !== transitionName(transition)) continue;
    const last: PathSegment = {
      change: { field: 'stored', value: from },
      timing: 'after',
      expectedState: state,
      transitions,
    };
    return { start: origin.path.start, segments: [...origin.path.segments, last] };
  }
  return undefined;
}

function initialLeafOf(machine: KindMachine, path: string): string {
  let node = machine.root;
  for (const name of path.split('.')) node = (node.states as Record<string, KindMachine['root']>)[name] ?? node;
  while (node.type === 'compound') node = (node.initial.target[0] ?? node) as typeof node;
  return node.path.join('.');
}

function explainUncovered(
  kind: KindDefinition,
  transition: TakenTransition,
  transitions: readonly TakenTransition[],
  reachable: readonly ReachableState[],
  capabilities: FaultCapabilities,
): string {
  const isStableState = reachable.some(
    ({ state, input }) =>
      (state === transition.from || state.startsWith(`${transition.from}.`)) &&
      eventsFrom(kind, capabilities, input).length > 0,
  );
  const explainClauses = (clauses: readonly GuardClause[], timing: FaultTiming): string =>
    clauses
      .map((clause) =>
        'step' in clause ? explainStepClause(capabilities, clause.step, timing) : explainLifecycleClause(clause),
      )
      .join('; ');
  if (isStableState || findRestorePath(kind, transition, reachable) === undefined)
    return explainClauses(transition.clauses, 'after');
  const forwardTransition = transitions.find(
    ({ from, clauses }) => from === transition.from && clauses.every(({ name }) => name === 'done'),
  );
  if (forwardTransition === undefined)
    return `the machine never stays in ${transition.from}: the resource is deleted on entry`;
  if (forwardTransition.clauses.length === 0)
    return `the machine never stays in ${transition.from}: there is nothing to wait for`;
  return `the machine never stays in ${transition.from}: ${explainClauses(forwardTransition.clauses, 'before')}`;
}

function explainLifecycleClause(clause: Exclude<GuardClause, { readonly step: string }>): string {
  return clause.name === 'not' && clause.is === 'deleting'
    ? 'a deletion cannot be canceled'
    : `no event satisfies ${formatGuardClause(clause)}`;
}

function explainStepClause(capabilities: FaultCapabilities, step: string, timing: FaultTiming): string {
  const isDeletion = (deletionSteps as readonly string[]).includes(step);
  if (!isDeletion && timing === 'before') return `${step} cannot be blocked`;
  const reasons = stepProgressValues
    .filter((progress) => progress !== 'done')
    .map((progress) => ({ field: isDeletion ? 'deletion' : 'step', step, value: progress }) as StepChange)
    .map((change) => capabilities.unsupportedReason(change, timing));
  const [reason = `${step} can be reverted, but not from this state`] = reasons.includes(undefined) ? [] : reasons;
  return reason;
}
