import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { guestbook } from '../../../examples/guestbook.ts';
import { defineKind } from '../../../src/machines/engine/kind.ts';
import { getCompiledMachine } from '../../../src/machines/engine/machine/next-state.ts';
import { defineWorkflow, type Workflow } from '../../../src/machines/engine/workflow.ts';
import { kinds } from '../../../src/machines/index.ts';
import { generateMachineMutants } from '../../support/mutants.ts';
import { checkWorkflow, guardsOfPaths } from './graph.ts';
import { everyNthInGate } from '../../support/tier.ts';
import { openStackOperator } from '../../../src/machines/openstack/operator.ts';

const kindWith = (...workflows: Workflow<unknown>[]) =>
  defineKind(
    {
      operator: openStackOperator,
      kind: 'Sample',
      plural: 'samples',
      description: 'A kind with workflows.',
      spec: z.strictObject({}),
    },
    { version: 1, workflows, steps: { Deployed: { description: 'The Pods run.', resources: [] } } },
  );

/** A test workflow with a branch. Two of its paths lead to the same state. */
const branching = defineWorkflow({
  name: 'Upgrade',
  description: 'An upgrade with a rollback.',
  activity: 'Upgrading',
  guards: { requested: () => false, migrated: () => false, reverted: () => false },
  states: {
    Idle: {
      description: '',
      transitions: [
        { guard: 'requested', target: 'Migrating' },
        { guard: 'reverted', target: 'RollingBack' },
      ],
    },
    Migrating: {
      description: '',
      transitions: [
        { guard: 'migrated', target: 'RollingOut' },
        { guard: 'reverted', target: 'RollingBack' },
      ],
    },
    RollingOut: { description: '' },
    RollingBack: { description: '' },
  },
});

describe.each(
  [...kinds, guestbook, kindWith(branching)].flatMap((kind) =>
    (kind.plan.workflows ?? []).map((workflow) => ({ title: `${kind.type.kind} ${workflow.name}`, kind, workflow })),
  ),
)('the workflow $title', ({ kind, workflow }) => {
  it('converges from every state, and uses every state and transition', () => {
    expect(checkWorkflow(kind, workflow)).toEqual([]);
  });

  it('fails that check if a transition is removed, or if a guard is removed or negated', () => {
    const mutants = generateMachineMutants(kind, workflow.name);
    const isDetected = ({ build }: (typeof mutants)[number]): boolean => {
      try {
        return checkWorkflow(kind, workflow, build(), guardsOfPaths(workflow)).length > 0;
      } catch (error) {
        if (!/Infinite loop/.test(String(error))) throw error;
        return true;
      }
    };
    expect(mutants).not.toHaveLength(0);
    const survivors = everyNthInGate(10, mutants).filter((mutant) => !isDetected(mutant));
    expect(survivors.map(({ mutation }) => mutation)).toEqual([]);
  });
});

describe('an invalid workflow', () => {
  const withTransitions = (...targets: ('A' | 'B' | 'C')[]) =>
    defineWorkflow({
      name: 'Sample',
      description: '',
      activity: 'Progressing',
      guards: { start: () => true, next: () => true },
      states: {
        A: { description: '', transitions: [{ guard: 'start', target: 'B' }] },
        B: { description: '', transitions: targets.map((target) => ({ guard: 'start' as const, target })) },
        C: { description: '' },
      },
    });

  it.each([[['A']], [['B']], [['C', 'C']]] as const)('is rejected if B has transitions to %j', (targets) => {
    expect(() => withTransitions(...targets)).toThrow('later state');
  });

  it('is reported if it cannot stop in a state', () => {
    const workflow = withTransitions('C');
    expect(checkWorkflow(kindWith(workflow), workflow)).toContain('it never stops in B');
  });

  it('is rejected if its name or the name of a guard is already in use', () => {
    expect(() => kindWith({ ...branching, name: 'Deployed' })).toThrow('Deployed');
    expect(() => getCompiledMachine(kindWith(branching, { ...branching, name: 'Other' }))).toThrow('two guards');
  });
});
