/**
 * The expected transitions of one deployed kind and one operation. One function builds the machines of all kinds, and
 * the model tests derive their paths from its result. These rows are handwritten, so they do not share its mistakes.
 */

import type { Severity } from '../../src/machines/engine/status/problem.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import {
  createStepStatus,
  deletionSteps,
  type MachineInput,
  type StepStatus,
} from '../../src/machines/engine/machine/machine-input.ts';
import type { KindMachine } from '../../src/machines/engine/machine/machine.ts';
import { nextStateFrom } from '../../src/machines/engine/machine/next-state.ts';
import { toMachineValue } from '../../src/machines/engine/machine/state-value.ts';
import { getKindByName } from './suite.ts';

interface Input extends Partial<Pick<MachineInput, 'lifecycle' | 'isProvisioned' | 'hasFailed'>> {
  /** One character for each step: `x` is done, `!` is done but unhealthy, and `-` is not done. */
  readonly steps?: string;
  /** The deletion steps, in the same notation. */
  readonly deletion?: string;
  /** If true, a step that is not healthy belongs to a planned change. Otherwise, it has a fault. */
  readonly isPlanned?: boolean;
}

/** From each of the stored states, the input must lead through exactly these states. Spaces separate the names. */
type Row = readonly [storedStates: string, input: Input, path: string];

const deleting = (deletion: string): Input => ({ lifecycle: 'deleting', deletion });

const deletionRows: readonly Row[] = [
  ['Paused', deleting('----'), 'Deleting.Requested'],
  ['Deleting.Requested', deleting('-xxx'), ''],
  ['Deleting.Requested', deleting('x-xx'), 'Deleting.Unreferenced'],
  ['Deleting.Unreferenced', deleting('xx-x'), 'Deleting.Stopped'],
  ['Deleting.Stopped', deleting('xxx-'), 'Deleting.CleanedUp'],
  ['Deleting.CleanedUp', deleting('xxxx'), 'Deleting.Removed'],
  [
    'Deleting.Unreferenced Deleting.Stopped Deleting.CleanedUp Deleting.Removed',
    deleting('-xxx'),
    'Deleting.Requested',
  ],
  ['Deleting.Stopped Deleting.CleanedUp Deleting.Removed', deleting('x-xx'), 'Deleting.Unreferenced'],
  ['Deleting.CleanedUp Deleting.Removed', deleting('xx-x'), 'Deleting.Stopped'],
  ['Deleting.Removed', deleting('xxx-'), 'Deleting.CleanedUp'],
  // The status is stale, and the resource is not being deleted.
  ['Deleting.Requested', {}, 'Pending'],
  ['Deleting.Removed', {}, 'Deleting.Requested Pending'],
];

const pauseRows: readonly Row[] = [
  ['Paused', { lifecycle: 'paused' }, ''],
  ['Paused', {}, 'Pending'],
];

const [deploying, operating] = ['Pending SecretsReady Deployed', 'Ready Progressing Degraded'];

const deploymentRows: readonly Row[] = [
  ['Pending', { steps: '-x' }, ''],
  ['Pending', { steps: 'x-' }, 'SecretsReady'],
  ['Pending', { steps: 'xx' }, 'SecretsReady Deployed Ready'],
  ['SecretsReady Deployed', { steps: '-x' }, 'Pending'],
  ['Deployed', { steps: 'x-' }, 'SecretsReady'],
  // After the first deployment, a step that repeats has no state of its own.
  [`${deploying} Ready Degraded`, { isProvisioned: true, isPlanned: true }, 'Progressing'],
  ['Ready Progressing', { isProvisioned: true }, 'Degraded'],
  [operating, { steps: '-x' }, 'Pending'],
  ['Ready Degraded', { steps: '!x', isPlanned: true }, 'Progressing'],
  ['Ready Progressing', { steps: '!x' }, 'Degraded'],
  ['Progressing Degraded', { steps: 'xx' }, 'Ready'],
  [`${deploying} ${operating}`, { steps: 'xx', lifecycle: 'paused' }, 'Paused'],
  [`${deploying} ${operating}`, { steps: 'xx', lifecycle: 'deleting' }, 'Deleting.Requested'],
];

const running = 'Pending SecretsReady Uploaded Verified Pruned';

const operationRows: readonly Row[] = [
  ['Pending', { steps: 'xxxx' }, 'SecretsReady Uploaded Verified Pruned Succeeded'],
  ['SecretsReady Uploaded Verified Pruned', { steps: '-xxx' }, 'Pending'],
  ['Uploaded Verified Pruned', { steps: 'x-xx' }, 'SecretsReady'],
  ['Verified Pruned', { steps: 'xx-x' }, 'Uploaded'],
  ['Pruned', { steps: 'xxx-' }, 'Verified'],
  [running, { hasFailed: true }, 'Failed'],
  [running, { lifecycle: 'paused' }, 'Paused'],
  [`${running} Succeeded Failed`, { lifecycle: 'deleting' }, 'Deleting.Requested'],
  // A finished operation never runs again.
  ['Succeeded Failed', {}, ''],
  ['Succeeded Failed', { steps: 'xxxx' }, ''],
  ['Succeeded Failed', { steps: 'xxxx', lifecycle: 'paused' }, ''],
];

interface TransitionTable {
  readonly kind: KindDefinition;
  readonly rows: readonly Row[];
}

export const transitionTables: readonly TransitionTable[] = [
  { kind: getKindByName('MariaDB'), rows: [...deploymentRows, ...pauseRows, ...deletionRows] },
  { kind: getKindByName('OpenStackBackup'), rows: [...operationRows, ...pauseRows, ...deletionRows] },
];

function toMachineInput(kind: KindDefinition, { steps, deletion, isPlanned = false, ...rest }: Input): MachineInput {
  const severity: Severity = isPlanned ? 'Planned' : 'Disrupted';
  const parseSteps = (names: readonly string[], marks = ''): Record<string, StepStatus> =>
    Object.fromEntries(
      names.map((name, index) => {
        const mark = marks[index] ?? '-';
        const status = { ...createStepStatus(mark === '-' ? 'todo' : 'done'), severity };
        return [name, mark === '!' ? { ...status, healthy: false } : status];
      }),
    );
  return {
    lifecycle: 'live',
    ...rest,
    steps: parseSteps(kind.stepNames, steps),
    deletion: parseSteps(deletionSteps, deletion) as MachineInput['deletion'],
  };
}

/** Describes each row of the table that the machine does not follow. Throws if the machine loops. */
export function* findMismatches({ kind, rows }: TransitionTable, machine: KindMachine): Generator<string> {
  for (const [storedStates, input, expected] of rows)
    for (const stored of storedStates.split(' ')) {
      const { state, transitions } = nextStateFrom(machine, toMachineValue(stored), toMachineInput(kind, input));
      const path = transitions.map(({ to }, index) => (index === transitions.length - 1 ? state : to)).join(' ');
      if (path !== expected) yield `${stored} with ${JSON.stringify(input)} leads through '${path}', not '${expected}'`;
    }
}
