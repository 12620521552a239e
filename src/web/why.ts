import { z } from 'zod';
import type { KubeObject } from '../kube/object.ts';
import type { Kind } from '../machines/engine/kind.ts';
import type { Outlook } from '../machines/engine/machine/decide.ts';
import type { StepFact } from '../machines/engine/machine/facts.ts';
import { storedStatus } from '../machines/engine/status/stored.ts';
import type { Look, OperatorView } from '../runtime/serving/view.ts';
import type { Reader } from './access/access.ts';
import { Advice, adviceFor } from './advice.ts';
import { Cause, causeOf, objectOf, Ref, wayFrom } from './cause.ts';
import { troubledContainer } from './children.ts';
import { messageOf, summaryOf, waitsFor, type Summary } from './instances.ts';

export const Term = z.object({
  term: z.string(),
  holds: z.boolean(),
  read: z.object({
    path: z.string().describe('Name of the observed value that the guard reads'),
    value: z.string(),
    wanted: z.string(),
    object: z.string().optional().describe('Object that determines the value, as Kind/name'),
  }),
  because: z.string(),
});

export const Way = z.object({
  to: z.string(),
  leads: z.enum(['on', 'back', 'aside']),
  holds: z.boolean(),
  terms: z.array(Term),
});
export type Way = z.infer<typeof Way>;

export const Step = z.object({
  name: z.string(),
  is: z.string(),
  healthy: z.boolean(),
  reason: z.string(),
  message: z.string(),
  by: Ref.optional(),
});

/** Why a resource is where it is: by the very evaluation that decides. */
export const Why = z.object({
  message: z.string().describe('Value of status.waitingFor, or a fixed message if the resource is Ready'),
  state: z.string(),
  transitions: z.array(Way).describe('Outgoing transitions of the current state, with their guards'),
  steps: z.array(Step),
  blockedBy: z.array(Ref).describe('Object that blocks the resource'),
  cause: Cause.optional().describe('Root cause. Present only if the resource is waiting for another resource.'),
  blocks: z.array(Ref).describe('Resources in the same namespace that are waiting for this one'),
  attempts: z.record(z.string(), z.int()).describe('Number of failed attempts for each owned object'),
  retryAt: z.string().optional(),
  advice: Advice.optional().describe('Suggested action for the root cause'),
  commands: z.array(z.string()).describe('Commands of the suggested action'),
});
export type Why = z.infer<typeof Why>;

export function whyOf(view: OperatorView, reader: Reader, kind: Kind, cr: KubeObject, look: Look | string): Why {
  const status = storedStatus(cr);
  const summary = summaryOf(kind, cr, view.now());
  const attempts = Object.fromEntries(
    Object.entries(status?.machine.attempts ?? {}).map(([child, { failures }]) => [child, failures]),
  );
  const find = (ref: Ref) => {
    const found = seenAs(view, reader, cr.metadata.namespace, ref);
    return found === undefined ? undefined : summaryOf(found.kind, found.cr);
  };
  const cause = causeOf(summary, find);
  const advice = adviceOn(view, reader, wayFrom(summary, find).at(-1) ?? summary);
  const common = {
    message: messageOf(summary),
    attempts,
    blocks: blockedOn(view, reader, kind, cr),
    ...(cause === undefined ? {} : { cause }),
    ...(advice === undefined ? {} : { advice }),
    commands: advice?.commands ?? [],
    ...(summary.retryAt === undefined ? {} : { retryAt: summary.retryAt }),
  };
  if (typeof look === 'string') {
    return { ...common, state: summary.state, transitions: [], steps: [], blockedBy: [] };
  }
  const { decision } = look;
  const steps = stepsOf(kind, look);
  const open = steps.find((step) => step.is !== 'done') ?? steps.find((step) => !step.healthy);
  const { namespace = '' } = cr.metadata;
  const isTold = ({ kind: of }: Ref): boolean =>
    reader.sees(of, namespace) || !view.kinds.some(({ declaration }) => declaration.kind === of);
  const blockedBy = open?.by !== undefined && isTold(open.by) ? [open.by] : [];
  return {
    ...common,
    state: decision.state,
    transitions: waysOf(kind, look),
    steps,
    blockedBy,
  };
}

/** What to do about a resource; with the container that is in trouble, where its Pod is known. */
export function adviceOn(view: OperatorView, reader: Reader, summary: Summary): Advice | undefined {
  const object = objectOf(summary);
  const found = object === undefined ? undefined : seenAs(view, reader, summary.namespace, summary);
  const pod =
    found &&
    view
      .children(found.kind, found.cr)
      .find((child) => child.kind === object?.kind && child.metadata.name === object.name);
  return adviceFor(summary, { container: pod && troubledContainer(pod) });
}

/** The steps that matter now: of its life, or of its deletion. */
export function stepsOf(kind: Kind, { facts }: Pick<Look, 'facts'>): z.infer<typeof Step>[] {
  const named: [string, StepFact | undefined][] =
    facts.lifecycle === 'deleting'
      ? Object.entries(facts.deletion)
      : kind.stepNames.map((name) => [name, facts.steps[name]]);
  return named.flatMap(([name, fact]) => {
    if (fact === undefined) return [];
    const { is, healthy, reason, message, by } = fact;
    return [{ name, is, healthy, reason, message, ...(by === undefined ? {} : { by }) }];
  });
}

/** Every arrow out of the state; none where nobody can look. */
export function waysOf(kind: Kind, look: Look | string): Way[] {
  if (typeof look === 'string') return [];
  const { state, why } = look.decision;
  return why.map((way) => wayOf(kind, state, way));
}

function wayOf(kind: Kind, state: string, { to, answers }: Outlook): Way {
  const order = ['Pending', ...kind.stepNames, 'Ready'];
  const inner = (path: string): boolean => path.startsWith('Deleting.');
  const [from, at] = [order.indexOf(state), order.indexOf(to)];
  const isBack = answers.some(({ term }) => term.startsWith('stepIncomplete('));
  const isAside = !inner(state) && (from < 0 || at < 0);
  return {
    to,
    leads: isAside ? 'aside' : isBack ? 'back' : 'on',
    holds: answers.every(({ holds }) => holds),
    terms: answers.map((answer) => ({ ...answer, read: { ...answer.read } })),
  };
}

function blockedOn(view: OperatorView, reader: Reader, kind: Kind, cr: KubeObject): Ref[] {
  const me = { kind: kind.declaration.kind, name: cr.metadata.name };
  return view.kinds.flatMap((other) =>
    view.all(other).flatMap((user) => {
      const { namespace } = user.metadata;
      if (namespace !== cr.metadata.namespace || !reader.sees(other.declaration.kind, namespace ?? '')) return [];
      return waitsFor(summaryOf(other, user), me) ? [{ kind: other.declaration.kind, name: user.metadata.name }] : [];
    }),
  );
}

/** The resource of that name, where there is one that the reader may see. */
export function seenAs(
  view: OperatorView,
  reader: Reader,
  namespace = '',
  ref: Ref,
): { readonly kind: Kind; readonly cr: KubeObject } | undefined {
  const kind = view.kinds.find(({ declaration }) => declaration.kind === ref.kind);
  if (kind === undefined || !reader.sees(ref.kind, namespace)) return undefined;
  const cr = view.find(kind, { namespace, name: ref.name });
  return cr === undefined ? undefined : { kind, cr };
}
