import * as z from 'zod';
import { createMergePatch } from '../kube/foreign-fields.ts';
import { isApiError } from '../kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../kube/object.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import { nextState } from '../machines/engine/machine/next-state.ts';
import {
  lifecyclePhases,
  stepProgressValues,
  type MachineInput,
  type StepStatus,
} from '../machines/engine/machine/machine-input.ts';
import { readStoredStatus } from '../machines/engine/status/stored-status.ts';
import { parseCustomResource } from '../runtime/controller/snapshot.ts';
import type { ResourceEvaluation, OperatorView } from '../runtime/server/operator-view.ts';
import type { DryRunPatch, Authorizer } from './access/access.ts';
import { HttpProblemError } from './api/problem.ts';
import { StepDiagnosis, diagnoseSteps, TransitionDiagnosis, diagnoseTransitions } from './diagnosis.ts';

/**
 * The input of a change preview. `spec` changes spec fields. `lifecycle` simulates a paused or terminating resource.
 * `steps` overrides the progress of provisioning steps.
 */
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

/**
 * The result of a change preview. It lists the state transitions, the changes in step progress, and the operator's
 * first API requests.
 */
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

/** Thrown if a preview request is invalid or not permitted. The message is shown to the user. */
export class InvalidPreviewError extends Error {}

/**
 * Evaluates the state machine on a copy of the resource without writing anything.
 *
 * A changed spec first goes to the API server as a dry run, with the user's permissions. The dry run is needed because
 * only the server enforces some rules, such as immutable fields.
 * @throws `InvalidPreviewError` if the request is invalid or not permitted.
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
  const input = applyAssumptions(kind, proposed.machineInput, previewRequest);
  const decision = nextState(kind, readStoredStatus(cr)?.machine, input);
  const evaluation: ResourceEvaluation = { ...proposed, machineInput: input, decision };
  const before = new Map(diagnoseSteps(kind, current).map((step) => [step.name, step]));
  return {
    from: current.decision.state,
    to: decision.state,
    path: decision.transitions.map(({ from, to }) => ({ from, to })),
    transitions: diagnoseTransitions(kind, evaluation),
    steps: diagnoseSteps(kind, evaluation).flatMap((step) => {
      const old = before.get(step.name);
      return old?.progress === step.progress && old.message === step.message
        ? []
        : [{ ...step, before: old?.progress ?? 'todo' }];
    }),
    requests: proposed.actions.map((action) => ({
      verb: action.verb,
      object: `${action.type.kind}/${'ref' in action ? action.ref.name : action.object.metadata.name}`,
      ...('why' in action ? { why: action.why } : {}),
    })),
  };
}

/** Returns the resource as the API server would store it with the given spec fields. */
async function dryRunSpecChange(
  dryRun: DryRunPatch,
  kind: KindDefinition,
  cr: KubeObject,
  fields: Readonly<Record<string, unknown>>,
  signal: AbortSignal,
): Promise<KubeObject> {
  const before = cr['spec'] ?? {};
  const desired = { ...before, ...fields };
  // Validate the spec locally before the dry run, because the API server would silently drop unknown fields instead of
  // reporting them.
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
 * Throws if the previewed spec adds a reference to an object that the user may not list. Without this check, a preview
 * could reveal a custom resource's status. It could also reveal a Secret's existence and keys, and whether its values
 * match the current Secret.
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
  input: MachineInput,
  { lifecycle, steps = {} }: PreviewRequest,
): MachineInput {
  for (const name of Object.keys(steps)) {
    if (input.steps[name] === undefined && !Object.hasOwn(input.deletion, name))
      throw new InvalidPreviewError(
        `${kind.declaration.kind} has no step '${name}'. Valid steps: ${[...kind.stepNames, ...Object.keys(input.deletion)].join(', ')}`,
      );
  }
  const overrideSteps = <T extends Readonly<Record<string, StepStatus>>>(stepStatuses: T): T =>
    Object.fromEntries(
      Object.entries(stepStatuses).map(([name, stepStatus]) => {
        const progress = steps[name];
        return [
          name,
          progress === undefined
            ? stepStatus
            : ({
                progress,
                healthy: progress === 'done',
                isPlanned: progress === 'todo' || progress === 'working',
                reason: 'Assumed',
                message: `The preview assumes the progress '${progress}' for this step`,
              } satisfies StepStatus),
        ];
      }),
    ) as T;
  return {
    ...input,
    lifecycle: lifecycle ?? input.lifecycle,
    steps: overrideSteps(input.steps),
    deletion: overrideSteps(input.deletion),
  };
}
