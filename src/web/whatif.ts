import { z } from 'zod';
import { createMergePatch } from '../kube/additions.ts';
import { isApiError } from '../kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../kube/object.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import { nextState } from '../machines/engine/machine/decide.ts';
import {
  lifecyclePhases,
  stepProgressValues,
  type MachineInput,
  type StepStatus,
} from '../machines/engine/machine/facts.ts';
import { readStoredStatus } from '../machines/engine/status/stored.ts';
import { parseCustomResource } from '../runtime/loop/world.ts';
import type { ResourceEvaluation, OperatorView } from '../runtime/serving/view.ts';
import type { DryRunPatch, Authorizer } from './access/access.ts';
import { HttpProblemError } from './api/problem.ts';
import { StepDiagnosis, diagnoseSteps, TransitionDiagnosis, diagnoseTransitions } from './why.ts';

/** A question: what would happen with this spec, or if these facts were so? */
export const PreviewRequest = z.strictObject({
  spec: z.record(z.string(), z.unknown()).optional().describe('Top-level spec fields that replace the current values'),
  lifecycle: z
    .enum(lifecyclePhases)
    .optional()
    .describe('Lifecycle to assume. live means neither paused nor being deleted.'),
  steps: z
    .record(z.string(), z.enum(stepProgressValues))
    .optional()
    .describe('Progress to assume for each step, by step name'),
});
export type PreviewRequest = z.infer<typeof PreviewRequest>;

export const ChangePreview = z.object({
  from: z.string(),
  to: z.string(),
  path: z
    .array(z.object({ from: z.string(), to: z.string() }))
    .describe('Transitions that the resource would take, in order'),
  transitions: z.array(TransitionDiagnosis).describe('Outgoing transitions of the predicted state'),
  steps: z.array(StepDiagnosis.extend({ before: z.string() })).describe('Steps whose progress or message would change'),
  requests: z
    .array(z.object({ verb: z.string(), object: z.string(), why: z.string().optional() }))
    .describe('First requests that the operator would send to the Kubernetes API'),
});
export type ChangePreview = z.infer<typeof ChangePreview>;

/** Thrown where the question makes no sense; says what to ask instead. */
export class InvalidPreviewError extends Error {}

/**
 * Decides on a copy; nothing is written, nothing is kept. Another spec is one that the API server would take from who asks:
 * it knows rules that the machine does not, such as what can never be changed.
 */
export async function previewChange(
  {
    view,
    authorizer,
    dryRun,
  }: { readonly view: OperatorView; readonly authorizer: Authorizer; readonly dryRun: DryRunPatch },
  kind: KindDefinition,
  cr: KubeObject,
  previewRequest: PreviewRequest,
  signal: AbortSignal,
): Promise<ChangePreview> {
  const changed =
    previewRequest.spec === undefined ? cr : await dryRunSpecChange(dryRun, kind, cr, previewRequest.spec, signal);
  const current = await evaluateOrThrow(view, kind, cr, signal);
  const proposed = changed === cr ? current : await evaluateOrThrow(view, kind, changed, signal);
  await assertCanReadNewReferences(authorizer, cr, current, proposed);
  const facts = applyAssumptions(kind, proposed.machineInput, previewRequest);
  const decision = nextState(kind, readStoredStatus(cr)?.machine, facts);
  const evaluation: ResourceEvaluation = { ...proposed, machineInput: facts, decision };
  const before = new Map(diagnoseSteps(kind, current).map((step) => [step.name, step]));
  return {
    from: current.decision.state,
    to: decision.state,
    path: decision.transitions.map(({ from, to }) => ({ from, to })),
    transitions: diagnoseTransitions(kind, evaluation),
    steps: diagnoseSteps(kind, evaluation).flatMap((step) => {
      const old = before.get(step.name);
      return old?.is === step.is && old.message === step.message ? [] : [{ ...step, before: old?.is ?? 'todo' }];
    }),
    requests: proposed.actions.map((action) => ({
      verb: action.verb,
      object: `${action.type.kind}/${'ref' in action ? action.ref.name : action.object.metadata.name}`,
      ...('why' in action ? { why: action.why } : {}),
    })),
  };
}

/** The resource with these fields in its spec, as the API server would store it. */
async function dryRunSpecChange(
  dryRun: DryRunPatch,
  kind: KindDefinition,
  cr: KubeObject,
  fields: Readonly<Record<string, unknown>>,
  signal: AbortSignal,
): Promise<KubeObject> {
  const before = cr['spec'] ?? {};
  const desired = { ...before, ...fields };
  // A field that there is not would be dropped by the server without a word.
  const parsed = parseCustomResource(kind, { ...cr, spec: desired });
  if (typeof parsed === 'string') throw new InvalidPreviewError(parsed);
  const patch = { metadata: { uid: cr.metadata.uid }, spec: createMergePatch(before, desired) };
  try {
    const { spec } = await dryRun(kind.type, refOf(cr), patch, signal);
    return { ...cr, spec, metadata: { ...cr.metadata, generation: (cr.metadata.generation ?? 0) + 1 } };
  } catch (error) {
    if (!isApiError(error)) throw error;
    if (!isApiError(error, 'Invalid', 'BadRequest', 'Forbidden', 'Conflict', 'NotFound'))
      throw new HttpProblemError(
        503,
        'Service unavailable',
        'The dry-run request to the Kubernetes API server failed, so the spec could not be validated. Try again.',
      );
    const causes = error.causes.map(({ field, message }) => [field, message].filter((part) => part !== '').join(': '));
    throw new InvalidPreviewError(
      `The Kubernetes API server rejected the change in a dry run: ${causes.length > 0 ? causes.join('; ') : error.message}`,
    );
  }
}

/**
 * With another Secret the answer tells whether it is there, which keys it has, and whether they are as in the one before;
 * with another resource how that one does. Only who may list them is told.
 */
async function assertCanReadNewReferences(
  authorizer: Authorizer,
  cr: KubeObject,
  current: ResourceEvaluation,
  proposed: ResourceEvaluation,
): Promise<void> {
  const { namespace = '' } = cr.metadata;
  const newReads = proposed.dependencies.filter(
    ({ kind, name }) => !current.dependencies.some((read) => read.kind === kind && read.name === name),
  );
  for (const { kind } of newReads) {
    const isAllowed =
      kind === 'Secret' ? await authorizer.canList(Builtin.Secret, namespace) : authorizer.canView(kind, namespace);
    if (!isAllowed)
      throw new InvalidPreviewError(
        `The new spec references a different ${kind}. To preview it, you need permission to list ${kind} objects in namespace ${namespace}.`,
      );
  }
}

async function evaluateOrThrow(
  view: OperatorView,
  kind: KindDefinition,
  cr: KubeObject,
  signal: AbortSignal,
): Promise<ResourceEvaluation> {
  const evaluation = await view.evaluate(kind, cr, signal);
  if (typeof evaluation === 'string') throw new InvalidPreviewError(evaluation);
  return evaluation;
}

function applyAssumptions(
  kind: KindDefinition,
  facts: MachineInput,
  { lifecycle, steps = {} }: PreviewRequest,
): MachineInput {
  for (const name of Object.keys(steps)) {
    if (facts.steps[name] === undefined && !Object.hasOwn(facts.deletion, name))
      throw new InvalidPreviewError(
        `${kind.declaration.kind} has no step '${name}'. Valid steps: ${[...kind.stepNames, ...Object.keys(facts.deletion)].join(', ')}`,
      );
  }
  const overrideSteps = <T extends Readonly<Record<string, StepStatus>>>(stepStatuses: T): T =>
    Object.fromEntries(
      Object.entries(stepStatuses).map(([name, stepStatus]) => {
        const is = steps[name];
        return [
          name,
          is === undefined
            ? stepStatus
            : {
                health: is,
                healthy: is === 'done',
                reason: 'Assumed',
                message: `The preview assumes the progress '${is}' for this step`,
              },
        ];
      }),
    ) as T;
  return {
    lifecycle: lifecycle ?? facts.lifecycle,
    steps: overrideSteps(facts.steps),
    deletion: overrideSteps(facts.deletion),
  };
}
