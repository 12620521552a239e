import type { KindDefinition } from '../../machines/engine/kind.ts';
import { deletionSteps, stepProgressValues, type StepProgress } from '../../machines/engine/machine/machine-input.ts';
import { deletionStepBlocker, deletionFaults, explainMissingDeletionFault } from './deletion-faults.ts';
import type { FaultCapabilities, StepChange, FaultTiming } from './graph.ts';
import { describeManagedResource, hasPods, type StepBlocker, type InjectableFault } from './faults.ts';
import { faultsAfterCompletion, faultsBeforeCompletion, listStepFaultTargets, blockerForStep } from './step-faults.ts';

/** The faults of the catalog that the model tests inject into a kind, with their expected effects. */
export interface FaultSelection extends FaultCapabilities {
  readonly faults: readonly InjectableFault[];
  /** The step progress changes that no fault can cause. Each entry gives the reason. */
  readonly unsupportedFaults: readonly string[];
  blockerFor(step: string): StepBlocker | undefined;
}

/**
 * Derives the injectable faults from a kind's definition, including the faults that block each step. `kinds` must
 * include all dependencies of `kind`.
 */
export function selectFaults(kind: KindDefinition, kinds: readonly KindDefinition[]): FaultSelection {
  // An operation never repeats a step, so these faults do not apply to it. See `scenarios.ts`.
  const steps = kind.plan.operation ? [] : listStepFaultTargets(kind, kinds);
  const blockers = new Map<string, StepBlocker | undefined>([
    ...steps.map((info) => [info.step, blockerForStep(info)] as const),
    ...deletionSteps.map((step) => [step, deletionStepBlocker(kind, step)] as const),
  ]);
  const faults = [
    ...steps.flatMap((info) => [
      ...(blockers.get(info.step) === undefined ? [] : faultsBeforeCompletion(info)),
      ...faultsAfterCompletion(info),
    ]),
    ...deletionFaults(kind).filter(({ change }) => blockers.get(change.step) !== undefined),
  ];
  const initialProgress = (step: string): StepProgress => blockers.get(step)?.progress ?? 'done';
  const unsupportedReason = (change: StepChange, timing: FaultTiming): string | undefined =>
    faults.some((fault) => fault.timing === timing && isSameStepChange(fault.change, change))
      ? undefined
      : explainUnsupported(kind, change, timing);
  return {
    faults,
    hasPods: hasPods(kind),
    blockerFor: (step) => blockers.get(step),
    initialProgress,
    isPrerequisite: (name) => steps.some(({ step, isPrerequisite }) => step === name && isPrerequisite),
    unsupportedReason,
    unsupportedFaults: [
      ...kind.stepNames.flatMap((step) =>
        stepProgressValues
          .filter((progress) => progress !== 'done')
          .flatMap((progress) => [
            ...(progress === initialProgress(step)
              ? []
              : [unsupportedReason({ field: 'step', step, value: progress }, 'before')]),
            unsupportedReason({ field: 'step', step, value: progress }, 'after'),
          ])
          .filter((reason) => reason !== undefined),
      ),
      ...kind.managedResources
        .filter(({ verb }) => verb === 'claim')
        .map(
          (resource) =>
            `${describeManagedResource(resource)} is not deleted: recovery from data loss requires manual intervention`,
        ),
    ],
  };
}

export function isSameStepChange(a: StepChange, b: StepChange): boolean {
  return a.field === b.field && a.step === b.step && a.value === b.value;
}

/** Explains, for the report, why no fault can cause this change. */
function explainUnsupported(kind: KindDefinition, { field, step, value }: StepChange, timing: FaultTiming): string {
  if (field === 'deletion') return explainMissingDeletionFault(kind, step, timing);
  return `${step} cannot be ${value} ${timing} it was done: ${unsupportedReasons[value][timing === 'before' ? 0 : 1]}`;
}

const noRemovableDependency = 'the step has no dependency that can be removed temporarily';

const unsupportedReasons: Readonly<Record<StepProgress, readonly [before: string, after: string]>> = {
  todo: ['the operator starts the step immediately', 'a deleted object is either lost or recorded in the checkpoint'],
  working: ['the step completes immediately', 'the step completes immediately'],
  failed: ['the step has no object that can fail', 'the step has no object that can fail'],
  lost: ['an object that never existed cannot be lost', 'the step has no generated Secret and no Job'],
  blocked: [noRemovableDependency, noRemovableDependency],
  done: ['', ''],
};
