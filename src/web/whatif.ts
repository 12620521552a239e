import { z } from 'zod';
import { patchBetween } from '../kube/additions.ts';
import { isApiError } from '../kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../kube/object.ts';
import type { Kind } from '../machines/engine/kind.ts';
import { decide } from '../machines/engine/machine/decide.ts';
import { lifecycles, progresses, type Facts, type StepFact } from '../machines/engine/machine/facts.ts';
import { storedStatus } from '../machines/engine/status/stored.ts';
import { parse } from '../runtime/loop/world.ts';
import type { Look, OperatorView } from '../runtime/serving/view.ts';
import type { DryRun, Reader } from './access/access.ts';
import { Problem } from './api/problem.ts';
import { Step, stepsOf, Way, waysOf } from './why.ts';

/** A question: what would happen with this spec, or if these facts were so? */
export const Question = z.strictObject({
  spec: z.record(z.string(), z.unknown()).optional().describe('Top-level spec fields that replace the current values'),
  lifecycle: z
    .enum(lifecycles)
    .optional()
    .describe('Lifecycle to assume. live means neither paused nor being deleted.'),
  steps: z.record(z.string(), z.enum(progresses)).optional().describe('Progress to assume for each step, by step name'),
});
export type Question = z.infer<typeof Question>;

export const Prediction = z.object({
  from: z.string(),
  to: z.string(),
  path: z
    .array(z.object({ from: z.string(), to: z.string() }))
    .describe('Transitions that the resource would take, in order'),
  transitions: z.array(Way).describe('Outgoing transitions of the predicted state'),
  steps: z.array(Step.extend({ before: z.string() })).describe('Steps whose progress or message would change'),
  requests: z
    .array(z.object({ verb: z.string(), object: z.string(), why: z.string().optional() }))
    .describe('First requests that the operator would send to the Kubernetes API'),
});
export type Prediction = z.infer<typeof Prediction>;

/** Thrown where the question makes no sense; says what to ask instead. */
export class BadQuestion extends Error {}

/**
 * Decides on a copy; nothing is written, nothing is kept. Another spec is one that the API server would take from who asks:
 * it knows rules that the machine does not, such as what can never be changed.
 */
export async function predict(
  { view, reader, dryRun }: { readonly view: OperatorView; readonly reader: Reader; readonly dryRun: DryRun },
  kind: Kind,
  cr: KubeObject,
  question: Question,
  signal: AbortSignal,
): Promise<Prediction> {
  const changed = question.spec === undefined ? cr : await taken(dryRun, kind, cr, question.spec, signal);
  const now = await looked(view, kind, cr, signal);
  const then = changed === cr ? now : await looked(view, kind, changed, signal);
  await refuseToTell(reader, cr, now, then);
  const facts = supposed(kind, then.facts, question);
  const decision = decide(kind, storedStatus(cr)?.machine, facts);
  const look: Look = { ...then, facts, decision };
  const before = new Map(stepsOf(kind, now).map((step) => [step.name, step]));
  return {
    from: now.decision.state,
    to: decision.state,
    path: decision.crossed.map(({ from, to }) => ({ from, to })),
    transitions: waysOf(kind, look),
    steps: stepsOf(kind, look).flatMap((step) => {
      const old = before.get(step.name);
      return old?.is === step.is && old.message === step.message ? [] : [{ ...step, before: old?.is ?? 'todo' }];
    }),
    requests: then.dues.map((due) => ({
      verb: due.verb,
      object: `${due.type.kind}/${'ref' in due ? due.ref.name : due.object.metadata.name}`,
      ...('why' in due ? { why: due.why } : {}),
    })),
  };
}

/** The resource with these fields in its spec, as the API server would store it. */
async function taken(
  dryRun: DryRun,
  kind: Kind,
  cr: KubeObject,
  fields: Readonly<Record<string, unknown>>,
  signal: AbortSignal,
): Promise<KubeObject> {
  const before = cr['spec'] ?? {};
  const wanted = { ...before, ...fields };
  // A field that there is not would be dropped by the server without a word.
  const parsed = parse(kind, { ...cr, spec: wanted });
  if (typeof parsed === 'string') throw new BadQuestion(parsed);
  const patch = { metadata: { uid: cr.metadata.uid }, spec: patchBetween(before, wanted) };
  try {
    const { spec } = await dryRun(kind.type, refOf(cr), patch, signal);
    return { ...cr, spec, metadata: { ...cr.metadata, generation: (cr.metadata.generation ?? 0) + 1 } };
  } catch (error) {
    if (!isApiError(error)) throw error;
    if (!isApiError(error, 'Invalid', 'BadRequest', 'Forbidden', 'Conflict', 'NotFound'))
      throw new Problem(
        503,
        'Service unavailable',
        'The dry-run request to the Kubernetes API server failed, so the spec could not be validated. Try again.',
      );
    const causes = error.causes.map(({ field, message }) => [field, message].filter((part) => part !== '').join(': '));
    throw new BadQuestion(
      `The Kubernetes API server rejected the change in a dry run: ${causes.length > 0 ? causes.join('; ') : error.message}`,
    );
  }
}

/**
 * With another Secret the answer tells whether it is there, which keys it has, and whether they are as in the one before;
 * with another resource how that one does. Only who may list them is told.
 */
async function refuseToTell(reader: Reader, cr: KubeObject, now: Look, then: Look): Promise<void> {
  const { namespace = '' } = cr.metadata;
  const others = then.reads.filter(
    ({ kind, name }) => !now.reads.some((one) => one.kind === kind && one.name === name),
  );
  for (const { kind } of others) {
    const isSeen = kind === 'Secret' ? await reader.lists(Builtin.Secret, namespace) : reader.sees(kind, namespace);
    if (!isSeen)
      throw new BadQuestion(
        `The new spec references a different ${kind}. To preview it, you need permission to list ${kind} objects in namespace ${namespace}.`,
      );
  }
}

async function looked(view: OperatorView, kind: Kind, cr: KubeObject, signal: AbortSignal): Promise<Look> {
  const look = await view.look(kind, cr, signal);
  if (typeof look === 'string') throw new BadQuestion(look);
  return look;
}

function supposed(kind: Kind, facts: Facts, { lifecycle, steps = {} }: Question): Facts {
  for (const name of Object.keys(steps)) {
    if (facts.steps[name] === undefined && !Object.hasOwn(facts.deletion, name))
      throw new BadQuestion(
        `${kind.declaration.kind} has no step '${name}'. Valid steps: ${[...kind.stepNames, ...Object.keys(facts.deletion)].join(', ')}`,
      );
  }
  const over = <T extends Readonly<Record<string, StepFact>>>(known: T): T =>
    Object.fromEntries(
      Object.entries(known).map(([name, fact]) => {
        const is = steps[name];
        return [
          name,
          is === undefined
            ? fact
            : {
                is,
                healthy: is === 'done',
                reason: 'Assumed',
                message: `The preview assumes the progress '${is}' for this step`,
              },
        ];
      }),
    ) as T;
  return { lifecycle: lifecycle ?? facts.lifecycle, steps: over(facts.steps), deletion: over(facts.deletion) };
}
