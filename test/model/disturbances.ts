import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { deletionSteps, stepProgressValues, type StepProgress } from '../../src/machines/engine/machine/facts.ts';
import { deletionStepBlocker, deletionFaults, explainMissingDeletionFault } from './deletion-means.ts';
import type { FaultCapabilities, StepChange, FaultTiming } from './graph.ts';
import { describeManagedResource, type StepBlocker, type InjectableFault } from './means.ts';
import { faultsAfterCompletion, faultsBeforeCompletion, listStepFaultTargets, blockerForStep } from './step-means.ts';

/** Everything the world can do to a kind, read from its declaration. */
export interface FaultCatalog extends FaultCapabilities {
  readonly faults: readonly InjectableFault[];
  /** What it cannot do, and why. */
  readonly unsupportedFaults: readonly string[];
  blockerFor(step: string): StepBlocker | undefined;
}

export function buildFaultCatalog(kind: KindDefinition, kinds: readonly KindDefinition[]): FaultCatalog {
  const steps = listStepFaultTargets(kind, kinds);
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
    blockerFor: (step) => blockers.get(step),
    initialProgress,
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
            `${describeManagedResource(resource)} is not deleted: what follows the loss of data is a person's decision`,
        ),
    ],
  };
}

export function isSameStepChange(a: StepChange, b: StepChange): boolean {
  return a.field === b.field && a.step === b.step && a.value === b.value;
}

/** Why the world cannot do this, in words for the report. */
function explainUnsupported(kind: KindDefinition, { field, step, value }: StepChange, timing: FaultTiming): string {
  if (field === 'deletion') return explainMissingDeletionFault(kind, step, timing);
  return `${step} cannot be ${value} ${timing} it was done: ${unsupportedReasons[value][timing === 'before' ? 0 : 1]}`;
}

const noRemovableDependency = 'it needs nothing of others that can be taken away and given back';

const unsupportedReasons: Readonly<Record<StepProgress, readonly [before: string, after: string]>> = {
  todo: ['what is wanted is begun at once', 'what goes of it is lost, or on record'],
  working: ['nothing of it takes time', 'nothing of it takes time'],
  failed: ['nothing of it can fail', 'nothing of it can fail'],
  lost: ['what was never there cannot be lost', 'nothing of it is generated, and nothing run'],
  blocked: [noRemovableDependency, noRemovableDependency],
  done: ['', ''],
};
