import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import {
  createStepStatus,
  type MachineInput,
  type LifecyclePhase,
  type StepProgress,
} from '../../src/machines/engine/machine/facts.ts';

/**
 * One hand-written expectation: the machine is stored in `at`; every step up to and including `upTo` is done ('' is
 * none); `but` says otherwise of one step. It comes to rest in `rests`.
 */
export interface TransitionTableRow {
  readonly storedState: string;
  readonly doneUpTo: string;
  readonly override?: readonly [step: string, is: StepProgress];
  /** What has been done does not work. */
  readonly isUnhealthy?: true;
  readonly lifecycle?: LifecyclePhase;
  /** The deletion steps that are done, in order. */
  readonly deletionDoneUpTo?: string;
  readonly expectedState: string;
  /** How many arrows lead there. */
  readonly transitionCount?: number;
}

const deletionStepNames = ['Unreferenced', 'Stopped', 'CleanedUp', 'Removed'];

export function machineInputForRow(
  kind: KindDefinition,
  row: Omit<TransitionTableRow, 'storedState' | 'expectedState'>,
): MachineInput {
  const statusesUpTo = (names: readonly string[], last: string) =>
    Object.fromEntries(
      names.map((name, index) => [
        name,
        row.override?.[0] === name
          ? createStepStatus(row.override[1])
          : createStepStatus(index <= names.indexOf(last) ? 'done' : 'todo'),
      ]),
    );
  const steps = statusesUpTo(kind.stepNames, row.doneUpTo);
  const first = steps[kind.stepNames[0] ?? ''];
  return {
    lifecycle: row.lifecycle ?? 'live',
    steps:
      row.isUnhealthy === true && first !== undefined
        ? { ...steps, [kind.stepNames[0] ?? '']: { ...first, healthy: false } }
        : steps,
    deletion: statusesUpTo(deletionStepNames, row.deletionDoneUpTo ?? '') as MachineInput['deletion'],
  };
}

/** Deletion and pausing are the same for every kind: written once, by hand, for one whose last step is `last`. */
export function pauseAndDeletionRows(states: readonly string[], last: string): TransitionTableRow[] {
  const lastDoneStep = (storedState: string) => (storedState === 'Ready' ? last : storedState);
  return [
    ...states.map((storedState): TransitionTableRow => ({
      storedState,
      doneUpTo: lastDoneStep(storedState),
      lifecycle: 'deleting',
      expectedState: 'Deleting.Requested',
      transitionCount: 1,
    })),
    ...states.map((storedState): TransitionTableRow => ({
      storedState,
      doneUpTo: lastDoneStep(storedState),
      lifecycle: 'paused',
      expectedState: 'Paused',
      transitionCount: 1,
    })),
    { storedState: 'Paused', doneUpTo: '', lifecycle: 'paused', expectedState: 'Paused' },
    { storedState: 'Paused', doneUpTo: '', expectedState: 'Pending' },
    { storedState: 'Paused', doneUpTo: last, expectedState: 'Ready' },
    { storedState: 'Paused', doneUpTo: last, lifecycle: 'deleting', expectedState: 'Deleting.Requested' },
    { storedState: 'Deleting.Requested', doneUpTo: last, lifecycle: 'deleting', expectedState: 'Deleting.Requested' },
    {
      storedState: 'Deleting.Requested',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Unreferenced',
      expectedState: 'Deleting.Unreferenced',
    },
    {
      storedState: 'Deleting.Unreferenced',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Unreferenced',
      expectedState: 'Deleting.Unreferenced',
    },
    {
      storedState: 'Deleting.Unreferenced',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Stopped',
      expectedState: 'Deleting.Stopped',
    },
    {
      storedState: 'Deleting.Stopped',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Stopped',
      expectedState: 'Deleting.Stopped',
    },
    {
      storedState: 'Deleting.Stopped',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'CleanedUp',
      expectedState: 'Deleting.CleanedUp',
    },
    {
      storedState: 'Deleting.CleanedUp',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'CleanedUp',
      expectedState: 'Deleting.CleanedUp',
    },
    {
      storedState: 'Deleting.CleanedUp',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Removed',
      expectedState: 'Deleting.Removed',
    },
    {
      storedState: 'Deleting.Removed',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Removed',
      expectedState: 'Deleting.Removed',
    },
    // Somebody refers to it again, or something comes back: it goes back as far as that.
    {
      storedState: 'Deleting.Unreferenced',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: '',
      expectedState: 'Deleting.Requested',
    },
    {
      storedState: 'Deleting.Stopped',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Stopped',
      override: ['Unreferenced', 'blocked'],
      expectedState: 'Deleting.Requested',
    },
    {
      storedState: 'Deleting.Stopped',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Unreferenced',
      expectedState: 'Deleting.Unreferenced',
    },
    {
      storedState: 'Deleting.CleanedUp',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'CleanedUp',
      override: ['Unreferenced', 'blocked'],
      expectedState: 'Deleting.Requested',
    },
    {
      storedState: 'Deleting.CleanedUp',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'CleanedUp',
      override: ['Stopped', 'working'],
      expectedState: 'Deleting.Unreferenced',
    },
    {
      storedState: 'Deleting.CleanedUp',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Stopped',
      expectedState: 'Deleting.Stopped',
    },
    {
      storedState: 'Deleting.Removed',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Removed',
      override: ['Unreferenced', 'blocked'],
      expectedState: 'Deleting.Requested',
    },
    {
      storedState: 'Deleting.Removed',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Removed',
      override: ['Stopped', 'working'],
      expectedState: 'Deleting.Unreferenced',
    },
    {
      storedState: 'Deleting.Removed',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'Removed',
      override: ['CleanedUp', 'failed'],
      expectedState: 'Deleting.Stopped',
    },
    {
      storedState: 'Deleting.Removed',
      doneUpTo: '',
      lifecycle: 'deleting',
      deletionDoneUpTo: 'CleanedUp',
      expectedState: 'Deleting.CleanedUp',
    },
    // A status of another life, on a resource that is not being deleted.
    { storedState: 'Deleting.Requested', doneUpTo: '', expectedState: 'Pending' },
    { storedState: 'Deleting.Removed', doneUpTo: last, expectedState: 'Ready' },
  ];
}
