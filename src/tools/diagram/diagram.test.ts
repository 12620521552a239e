import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { listTransitions } from '../../testing/model/graph.ts';
import { descendantStates, transitionsOf } from '../../machines/engine/machine/machine.ts';
import { getCompiledMachine } from '../../machines/engine/machine/next-state.ts';
import type { Workflow } from '../../machines/engine/workflow.ts';
import { cloudKinds, kinds, openStackControlPlane } from '../../machines/index.ts';
import { findTransitionCoverage } from '../web/coverage.ts';
import {
  type BoundingBox,
  type DiagramLayout,
  type Point,
  type PositionedNode,
  shortStateName,
  fontSizesPx,
  inspectedCanvasWidth,
  estimateTextWidth,
} from './geometry.ts';
import { buildStateMachineGraph } from './graph.ts';
import { getDiagram, layoutStateMachine } from './layout.ts';
import { renderMermaid } from './mermaid.ts';
import { buildDisplayGraph, omitStates } from './simplify.ts';
import { listChoices, traceWalk } from './walk.ts';
import { renderSvg } from './svg.ts';
import { selectVisibleNodes } from './visible-nodes.ts';
import { optionalServices } from '../../../test/support/services.ts';

describe.each(kinds.map((kind) => ({ name: kind.declaration.kind, kind })))('the diagram of $name', ({ kind }) => {
  const graph = buildStateMachineGraph(kind);
  const geometry = getDiagram(kind);
  const states = geometry.nodes.filter(({ type }) => type === 'state');
  const frames = geometry.nodes.filter(({ type }) => type !== 'state');

  it('is computed only once', () => expect(getDiagram(kind)).toBe(geometry));

  // The generated tests of the backup kinds record no transition coverage.
  it.runIf(cloudKinds.includes(kind))(
    'has current model test coverage (update with: npx node test/model/run.ts --transitions --write)',
    () => {
      const { transitions, byClusterChange, byStatusRestore } = findTransitionCoverage(kind) ?? {
        transitions: 0,
        byClusterChange: [],
        byStatusRestore: [],
      };
      const drawn = listTransitions(getCompiledMachine(kind)).map(({ from, to }) => `${from}>${to}`);
      expect(drawn).toHaveLength(transitions);
      expect([...byClusterChange, ...byStatusRestore].filter((transition) => !drawn.includes(transition))).toEqual([]);
      expect(byClusterChange.length).toBeGreaterThan(transitions / 2);
    },
  );

  it('contains each transition of the state machine exactly once', () => {
    interface Node {
      path: readonly string[];
      tags: readonly string[];
      states: Record<string, Node>;
      transitions: Map<string, readonly { target?: readonly { path: readonly string[] }[] }[]>;
    }
    const actual: string[] = [];
    const walk = (node: Node): void => {
      if (node.tags.includes('internal')) return;
      for (const transition of [...node.transitions.values()].flat().filter(({ target }) => target))
        actual.push(`${node.path.join('.')}>${transition.target?.[0]?.path.join('.')}`.replaceAll('Provisioning.', ''));
      Object.values(node.states).forEach(walk);
    };
    walk(getCompiledMachine(kind).root as unknown as Node);
    const drawn = graph.edges.flatMap(({ transitions }) => transitions.map(({ from, to }) => `${from}>${to}`));
    expect(drawn.sort()).toEqual(actual.sort());
    expect(new Set(drawn).size).toBe(drawn.length);
  });

  it('is exported as a complete XState configuration that createMachine accepts', () => {
    const machine = getCompiledMachine(kind);
    const config = JSON.parse(JSON.stringify(machine.config)) as object;
    // The `input` of an invocation is the only function, and therefore the only field that the export omits.
    JSON.stringify(machine.config, (key, value: unknown) => {
      if (typeof value === 'function') expect(key).toBe('input');
      return value;
    });
    expect(descendantStates(createMachine(config).root).flatMap(transitionsOf)).toEqual(
      descendantStates(machine.root).flatMap(transitionsOf),
    );
  });

  it('draws only transitions that the machine can take in normal operation', () => {
    const listIds = ({ transitions }: (typeof graph.edges)[number]) =>
      transitions.map(({ from, to }) => `${from}>${to}`);
    const possible = graph.edges.filter(({ label }) => !['not being deleted', 'never provisioned'].includes(label));
    expect(possible.flatMap(listIds)).toEqual(expect.arrayContaining(geometry.edges.flatMap(listIds)));
  });

  it('lets a reader step to every state', () => {
    const starts = states.filter(({ isInitial, parent }) => isInitial && parent !== 'Deleting');
    const walks = new Map(starts.map(({ id }) => [id, [id]]));
    for (const walk of walks.values())
      for (const { to } of listChoices(geometry, walk)) if (!walks.has(to)) walks.set(to, [...walk, to]);
    expect([...walks.keys()].sort()).toEqual(states.map(({ id }) => id).sort());
    expect(traceWalk(geometry, ['Pending', 'Deleting.Removed'])).toBeUndefined();
  });

  it('has a readable layout', () => expect(findLayoutProblems(geometry)).toEqual([]));

  it.each(['wide', 'narrow'])('has a readable %s layout of the visible states in every state', (screen) => {
    for (const { id } of states) {
      const layout = layoutStateMachine(
        geometry,
        selectVisibleNodes(geometry, [id], id, []),
        screen === 'narrow',
        inspectedCanvasWidth,
      );
      expect(layout.nodes.map((node) => node.id)).toContain(id);
      expect(findLayoutProblems(layout), id).toEqual([]);
    }
  });

  it('renders SVG without inline styles or scripts, as a strict CSP requires', () => {
    const svg = renderSvg(geometry);
    expect(svg).not.toMatch(/style=|<style|<script|on\w+=/);
    for (const { id } of states) expect(svg.split(`data-state="${id}"`)).toHaveLength(2);
    for (const { id } of frames) expect(svg).toContain(`data-frame="${id}"`);
    expect(renderSvg(geometry, { isStandalone: true })).toContain('<style>');
  });

  it('escapes all overlay text', () => {
    const svg = renderSvg(
      geometry,
      {
        title: '<img src=x>',
        states: { Ready: { health: 'failed', note: '"><script>' } },
      },
      { href: () => '" onclick="x' },
    );
    expect(svg).not.toMatch(/<img|<script|" onclick/);
  });

  it('renders a Mermaid diagram with every state and edge', () => {
    const lines = renderMermaid(geometry, ['Ready']).split('\n');
    expect(lines[0]).toBe('stateDiagram-v2');
    expect(lines.filter((line) => line.includes(' --> ') && !line.includes('[*]'))).toHaveLength(geometry.edges.length);
    for (const { id } of states) expect(lines.join('\n'), 'an exit').toContain(` ${id.replaceAll('.', '_')} --> `);
    for (const { id } of states)
      expect(
        lines.some((line) => line.includes(`as ${id.replaceAll('.', '_')}`)),
        id,
      ).toBe(true);
    expect(lines).toContain('  class Ready here');
  });
});

it('lays out any workflow readably', async () => {
  const [kind] = kinds;
  const word = fc.stringMatching(/^[a-z]{2,14}$/);
  const state = fc.record({
    name: fc.stringMatching(/^[A-Z][a-z]{2,24}$/),
    skips: fc.uniqueArray(fc.constantFrom(1, 1, 1, 2, 3, 7, 12), { maxLength: 3 }),
    guard: fc.array(word, { minLength: 1, maxLength: 5 }),
  });
  await fc.assert(
    fc.property(fc.uniqueArray(state, { minLength: 2, maxLength: 20, selector: ({ name }) => name }), (declared) => {
      const entries = declared.map(({ name, skips, guard }, index) => {
        const targets = skips.flatMap((skip) => declared[index + skip]?.name ?? []);
        return [
          name,
          { description: '', transitions: targets.map((target) => ({ target, guard: guard.join(' ') })) },
        ] as const;
      });
      const guards = Object.fromEntries(declared.map(({ guard }) => [guard.join(' '), () => true]));
      const workflow: Workflow<unknown> = {
        name: 'Random',
        description: '',
        activity: 'Progressing',
        guards,
        states: Object.fromEntries(entries),
      };
      const graph = buildDisplayGraph({ ...kind!, plan: { ...kind!.plan, workflows: [workflow] } });
      expect(findLayoutProblems(layoutStateMachine(graph))).toEqual([]);
    }),
    { numRuns: 50, seed: 1 },
  );
});

it('shows only the current branch of an active workflow, above the provisioning lane', () => {
  const current = ['Ready', 'Upgrade.UpgradingGlance', 'HARollout.Idle'];
  const visibleIds = (expanded: string[]) =>
    selectVisibleNodes(getDiagram(openStackControlPlane), current, 'Ready', expanded).nodes.map(({ id }) => id);
  expect(visibleIds([]).filter((id) => ['Upgrade', 'live', 'HARollout', 'Deleting'].includes(id))).toEqual([
    'Upgrade',
    'live',
  ]);
  expect(visibleIds([])).toEqual(expect.arrayContaining(['Upgrade.Idle', 'Upgrade.UpgradingNova']));
  expect(visibleIds([])).not.toContain('Upgrade.RollingBackNova');
  expect(visibleIds(['Upgrade'])).toContain('Upgrade.RollingBackNova');
});

it.each([
  ['UpgradingGlance', 'UpgradingPlacement', 'Glance upgraded and Ready'],
  ['PointOfNoReturn', 'Completed', 'Nova upgraded and Ready'],
  ['RollingBackKeystone', 'RolledBack', 'step done'],
  ['RollbackRejected', 'Idle', 'release corrected'],
])('without optional services, %s leads to %s', (from, to, text) => {
  const omitted = optionalServices.map(({ type }) => `Upgrade.Upgrading${type.kind}`);
  const { edges } = omitStates(getDiagram(openStackControlPlane), omitted);
  expect(edges.filter((edge) => edge.from === `Upgrade.${from}`)).toMatchObject([{ to: `Upgrade.${to}`, text }]);
});

function findLayoutProblems({ nodes, edges, width, height }: DiagramLayout): string[] {
  const states = nodes.filter(({ type }) => type === 'state');
  const boxes = [
    ...states,
    ...edges.flatMap(({ id, labelBox }) => (labelBox === undefined ? [] : { id, ...labelBox })),
  ];
  const frameOf = (parent?: string) => nodes.find(({ id }) => id === parent) ?? { x: 0, y: 0, width, height };
  const touchesStateOrFrame = (point: Point | undefined, id: string): boolean =>
    nodes.some(
      (node) => [id, id.split('.')[0], 'live'].includes(node.id) && point !== undefined && touches(point, node),
    );
  // The return of a workflow to its initial state can end at a label that names the state.
  const endsAtLabel = ({ to, direction, points, labelBox }: DiagramLayout['edges'][number]): boolean =>
    direction === 'backward' &&
    nodes.some(({ id, category }) => id === to && category !== undefined) &&
    labelBox !== undefined &&
    labelBox.lines.join(' ').endsWith(shortStateName(to)) &&
    isInside({ ...points.at(-1)!, width: 0, height: 0 }, labelBox);
  const segmentsOf = (points: readonly Point[]): BoundingBox[] =>
    points.slice(1).map(({ x, y }, index) => {
      const before = points[index]!;
      return {
        x: Math.min(x, before.x),
        y: Math.min(y, before.y),
        width: Math.abs(x - before.x),
        height: Math.abs(y - before.y),
      };
    });
  return [
    ...nodes.filter((node) => !isInside(node, frameOf(node.parent))).map(({ id }) => `${id} is outside its frame`),
    ...boxes.flatMap((box, index) =>
      boxes.slice(index + 1).flatMap((other) => (overlaps(box, other) ? `${box.id} overlaps ${other.id}` : [])),
    ),
    ...states
      .filter((node) => estimateTextWidth(shortStateName(node.id), fontSizesPx.title, 'bold') > node.width - 16)
      .map(({ id }) => `${id} is too narrow`),
    ...edges
      .filter(
        (edge) =>
          !touchesStateOrFrame(edge.points[0], edge.from) ||
          !(endsAtLabel(edge) || touchesStateOrFrame(edge.points.at(-1), edge.to)),
      )
      .map(({ id }) => `${id} is not connected`),
    ...edges
      .filter(({ points }) => segmentsOf(points).some((segment) => states.some((node) => overlaps(segment, node))))
      .map(({ id }) => `${id} crosses a state`),
  ];
}

function isInside(inner: BoundingBox, outer: BoundingBox): boolean {
  return (
    inner.x >= outer.x &&
    inner.y >= outer.y &&
    inner.x + inner.width <= outer.x + outer.width &&
    inner.y + inner.height <= outer.y + outer.height
  );
}

function overlaps(a: BoundingBox, b: BoundingBox): boolean {
  return a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
}

function touches({ x, y }: { x: number; y: number }, node: PositionedNode): boolean {
  const near = (value: number, edge: number): boolean => Math.abs(value - edge) <= 1.5;
  const within = (value: number, from: number, size: number): boolean =>
    value >= from - 1.5 && value <= from + size + 1.5;
  const onSide = (near(x, node.x) || near(x, node.x + node.width)) && within(y, node.y, node.height);
  const onEnd = (near(y, node.y) || near(y, node.y + node.height)) && within(x, node.x, node.width);
  return onSide || onEnd;
}
