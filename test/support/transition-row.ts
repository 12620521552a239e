import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import {
  createStepStatus,
  type MachineInput,
  type LifecyclePhase,
  type StepProgress,
} from '../../src/machines/engine/machine/machine-input.ts';

/**
 * One hand-written test case for a state machine. The machine starts in `storedState` and must settle in
 * `expectedState`. All provisioning steps up to and including `doneUpTo` are done. If `doneUpTo` is empty, no step is
 * done. `override` sets the progress of one step.
 */
export interface TransitionTableRow {
  readonly storedState: string;
  readonly doneUpTo: string;
  readonly override?: readonly [step: string, is: StepProgress];
  /** Marks the first step as unhealthy. */
  readonly isUnhealthy?: true;
  /** Marks every step that is not healthy as part of a planned change. Otherwise, such a step has a fault. */
  readonly isPlanned?: true;
  /** Set if the first deployment has finished. */
  readonly isProvisioned?: true;
  readonly hasFailed?: true;
  readonly lifecycle?: LifecyclePhase;
  /** The last deletion step that is done. */
  readonly deletionDoneUpTo?: string;
  readonly expectedState: string;
  /** The expected number of transitions. Not checked if omitted. */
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
        {
          ...createStepStatus(
            row.override?.[0] === name ? row.override[1] : index <= names.indexOf(last) ? 'done' : 'todo',
          ),
          isPlanned: row.isPlanned === true,
        },
      ]),
    );
  const steps = statusesUpTo(kind.stepNames, row.doneUpTo);
  const first = steps[kind.stepNames[0] ?? ''];
  return {
    lifecycle: row.lifecycle ?? 'live',
    isProvisioned: row.isProvisioned === true,
    hasFailed: row.hasFailed === true,
    steps:
      row.isUnhealthy === true && first !== undefined
        ? { ...steps, [kind.stepNames[0] ?? '']: { ...first, healthy: false } }
        : steps,
    deletion: statusesUpTo(deletionStepNames, row.deletionDoneUpTo ?? '') as MachineInput['deletion'],
  };
}

/**
 * Returns the state machine test cases for pausing and deletion, which are the same for every kind. `last` is the name
 * of the kind's last provisioning step.
 */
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
    // The deletion returns to an earlier state if a completed step is undone. For example, a deleted object reappears,
    // or another resource starts to refer to the terminating resource.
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
    // The status has a stale `Deleting` state, but the resource is not being deleted. The machine must leave that state
    // and resume provisioning.
    { storedState: 'Deleting.Requested', doneUpTo: '', expectedState: 'Pending' },
    { storedState: 'Deleting.Removed', doneUpTo: last, expectedState: 'Ready' },
  ];
}
