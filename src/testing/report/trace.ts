/** Divides the recording of a failed test into the steps that its report shows (ADR 26). */
import { listReplayFrames } from '../../tools/diagnosis/history/replay.ts';
import { summarizeResource } from '../../tools/diagnosis/summary.ts';
import type { StateMachineGraph } from '../../tools/diagram/graph.ts';
import { getDiagram } from '../../tools/diagram/layout.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { compareWrittenFields, describeObject, type FieldChange, type Redact } from './objects.ts';

/** The author of a change. `cluster` stands for Kubernetes itself, and for an author that is not known. */
export type Actor = 'test' | 'operator' | 'cluster';

/** One change of a stored object. `at` is in milliseconds since 1970. */
export interface ObjectChange {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly object: KubeObject;
  readonly actor: Actor;
  readonly at: number;
}

/** An action of the test, such as a fault. `position` is the number of changes that precede it. */
export interface TestAction {
  readonly text: string;
  readonly position: number;
}

/** The recording of one test run, from the empty cluster up to the failure. */
export interface Trace {
  readonly actions: readonly TestAction[];
  readonly changes: readonly ObjectChange[];
}

export interface StepWrite {
  readonly verb: 'creates' | 'updates' | 'deletes' | 'removes' | 'reports';
  /** The object, as `Kind/name`. */
  readonly object: string;
  /** The state of the object after the write. */
  readonly summary: string;
  readonly fields: readonly FieldChange[];
}

interface StepTransition {
  readonly from: string;
  readonly to: string;
  readonly reason?: string;
}

/** An action of the test, a reconcile, or consecutive changes by Kubernetes. */
export interface TraceStep {
  readonly actor: Actor;
  /** Set if the step starts with an action of the test. */
  readonly action?: string;
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly writes: StepWrite[];
  readonly transitions: StepTransition[];
  /** The last version of the custom resource under test that has a status. */
  cr: KubeObject | undefined;
  /** The summaries of the objects that exist after the step, by `Kind/name`. */
  objects: ReadonlyMap<string, string>;
}

/** These objects only repeat what their owners report, or belong to the setup of the test. */
const hiddenKinds = new Set([
  'ControllerRevision',
  'CustomResourceDefinition',
  'EndpointSlice',
  'Event',
  'Lease',
  'Namespace',
  'ReplicaSet',
]);

/**
 * Returns the steps of a trace. The first custom resource of `kind` is the one under test. Changes that precede the
 * first action or that resource only determine the initial objects.
 */
export function listSteps(kind: KindDefinition, { actions, changes }: Trace, redact: Redact): TraceStep[] {
  const created = changes.findIndex(({ object }) => object.kind === kind.type.kind);
  const firstShown = Math.max(created, actions[0]?.position ?? 0);
  const subject = changes[created]?.object.metadata;
  const isHidden = ({ kind, metadata: { name, namespace = subject?.namespace } }: KubeObject): boolean =>
    hiddenKinds.has(kind) || namespace !== subject?.namespace || (kind === 'ServiceAccount' && name === 'default');
  const builder = new StepBuilder(kind, subject?.name, redact);
  for (let position = 0; position <= changes.length; position++) {
    const at = (changes[Math.max(position, firstShown)] ?? changes.at(-1))?.at ?? 0;
    for (const action of actions) if (action.position === position) builder.addAction(action.text, at);
    const change = changes[position];
    if (change !== undefined && !isHidden(change.object)) builder.addChange(change, position >= firstShown);
  }
  return builder.finish();
}

class StepBuilder {
  readonly #steps: TraceStep[] = [];
  readonly #objects = new Map<string, KubeObject>();
  readonly #summaries = new Map<string, string>();
  readonly #kind: KindDefinition;
  readonly #name: string | undefined;
  readonly #redact: Redact;
  #cr: KubeObject | undefined;
  /** The step that later changes by the same actor can join. */
  #open: TraceStep | undefined;

  constructor(kind: KindDefinition, name: string | undefined, redact: Redact) {
    this.#kind = kind;
    this.#name = name;
    this.#redact = redact;
  }

  addAction(text: string, at: number): void {
    this.#startStep({ actor: 'test', action: this.#redact(text), at });
  }

  addChange(change: ObjectChange, isShown: boolean): void {
    const { type, object, at } = change;
    const id = `${object.kind}/${object.metadata.name}`;
    const isSubject = id === `${this.#kind.type.kind}/${this.#name}`;
    const hasStatus = isSubject && readStoredStatus(object) !== undefined;
    const summary = this.#redact(describeObject(object));
    const described = isShown ? this.#describeWrite(change, id, summary) : undefined;
    const write = isSubject && isBookkeeping(described, change.actor) ? undefined : described;
    const transitions = isShown && hasStatus ? this.#listTransitions(object) : [];
    if (write !== undefined || transitions.length > 0) {
      // The operator writes the status of every custom resource, even if the cluster does not report the author.
      const step = this.#joinOrStartStep(transitions.length > 0 ? 'operator' : change.actor, at);
      if (write !== undefined) addWrite(step.writes, write);
      step.transitions.push(...transitions);
    }
    if (hasStatus) this.#cr = object;
    if (type === 'DELETED') {
      this.#objects.delete(id);
      this.#summaries.delete(id);
    } else {
      this.#objects.set(id, object);
      if (!isSubject) this.#summaries.set(id, summary);
    }
    // A reconcile ends with the status update.
    if (transitions.length > 0) this.#open = undefined;
  }

  finish(): TraceStep[] {
    this.#recordState();
    return this.#steps;
  }

  #joinOrStartStep(actor: Actor, at: number): TraceStep {
    const open = this.#open;
    return open?.actor === actor && (actor === 'cluster' || open.at === at) ? open : this.#startStep({ actor, at });
  }

  #startStep(start: Pick<TraceStep, 'actor' | 'action' | 'at'>): TraceStep {
    this.#recordState();
    this.#open = { ...start, writes: [], transitions: [], cr: undefined, objects: new Map() };
    this.#steps.push(this.#open);
    return this.#open;
  }

  #recordState(): void {
    const last = this.#steps.at(-1);
    if (last !== undefined) Object.assign(last, { cr: this.#cr, objects: new Map(this.#summaries) });
  }

  /** Returns undefined for a change that has no visible effect. */
  #describeWrite({ type, object, actor }: ObjectChange, id: string, summary: string): StepWrite | undefined {
    const previous = this.#objects.get(id);
    const write = { object: id, summary, fields: [] };
    if (type === 'DELETED') return { ...write, summary: '', verb: actor === 'cluster' ? 'removes' : 'deletes' };
    if (previous === undefined) return { ...write, verb: 'creates' };
    if (object.metadata.deletionTimestamp !== previous.metadata.deletionTimestamp) return { ...write, verb: 'deletes' };
    const fields = actor === 'cluster' ? [] : compareWrittenFields(previous, object, this.#redact);
    if (fields.length > 0) return { ...write, verb: 'updates', fields };
    return describeObject(previous) === describeObject(object) ? undefined : { ...write, verb: 'reports' };
  }

  /** Returns the new entries of the history, and the state changes that the history omits. */
  #listTransitions(cr: KubeObject): StepTransition[] {
    const known = new Set(this.#cr && listReplayFrames(this.#cr).map(({ key, to }) => key + to));
    const recorded = listReplayFrames(cr)
      .filter(({ key, to }) => !known.has(key + to))
      .map(({ from, to, reason }) => ({ from, to, reason: this.#redact(reason) }));
    const listStates = (each: KubeObject): string[] => {
      const { state, workflowStates = [] } = summarizeResource(this.#kind, each);
      return [state, ...workflowStates];
    };
    const before = this.#cr === undefined ? [] : listStates(this.#cr);
    const omitted = listStates(cr).flatMap((to, region) => {
      const from = before[region] ?? to;
      return from === to || recorded.some((each) => to.startsWith(each.to)) ? [] : { from, to };
    });
    return [...recorded, ...omitted].flatMap((each) => expandTransition(getDiagram(this.#kind), each));
  }
}

/** Returns true for a write to the custom resource under test that only stores the state of the operator. */
function isBookkeeping(write: StepWrite | undefined, actor: Actor): boolean {
  const isAnnotation = ({ path }: FieldChange): boolean => path.startsWith('metadata.annotations.');
  return (
    write?.verb === 'reports' || (actor === 'operator' && write?.verb === 'updates' && write.fields.every(isAnnotation))
  );
}

/** Appends a write. A new status only updates the summary of an earlier write to the same object. */
function addWrite(writes: StepWrite[], write: StepWrite): void {
  const earlier = writes.findLast(({ object }) => object === write.object);
  if (earlier === undefined || write.verb !== 'reports') writes.push(write);
  else writes[writes.indexOf(earlier)] = { ...earlier, summary: write.summary };
}

/**
 * The history has one entry for a workflow that passes several states in one reconcile. Returns the transitions in
 * between, if only one path connects the two states.
 */
export function expandTransition<T extends StepTransition>({ nodes, edges }: StateMachineGraph, transition: T): T[] {
  const listPaths = (from: string): T[][] =>
    from === transition.to
      ? [[]]
      : edges
          .filter((edge) => edge.from === from && edge.direction === 'forward')
          .flatMap(({ to, text }) => listPaths(to).map((rest) => [{ ...transition, from, to, reason: text }, ...rest]));
  const isInWorkflow = nodes.some(({ id, category }) => id === transition.from && category !== undefined);
  const [path = [], ...others] = isInWorkflow ? listPaths(transition.from) : [];
  return path.length > 1 && others.length === 0 ? path : [transition];
}
