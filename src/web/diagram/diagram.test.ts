import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { listTransitions } from '../../../test/model/graph.ts';
import { descendantStates, transitionsOf } from '../../machines/engine/machine/machine.ts';
import { getCompiledMachine } from '../../machines/engine/machine/next-state.ts';
import { kinds } from '../../machines/index.ts';
import { findDiagramDirectory, loadTransitionCoverage, loadDiagrams } from '../diagrams.ts';
import {
  type BoundingBox,
  type DiagramLayout,
  type PositionedNode,
  fontSizesPx,
  estimateTextWidth,
} from './geometry.ts';
import { buildStateMachineGraph } from './graph.ts';
import { renderMermaid } from './mermaid.ts';
import { renderSvg } from './svg.ts';

const folder = findDiagramDirectory();
const diagrams = loadDiagrams(kinds, folder);

describe.each(kinds.map((kind) => ({ name: kind.declaration.kind, kind })))(
  'the diagram of $name',
  ({ name, kind }) => {
    const graph = buildStateMachineGraph(kind);
    const geometry = diagrams.get(name) as DiagramLayout;
    const states = geometry.nodes.filter(({ type }) => type === 'state');
    const frames = geometry.nodes.filter(({ type }) => type !== 'state');

    it('matches the current state machine', () => expect(geometry.hash).toBe(graph.hash));

    it('has current model test coverage (update with: npx node test/model/run.ts --transitions --write)', () => {
      const { transitions, byClusterChange, byStatusRestore } = loadTransitionCoverage(diagrams, folder).get(name) ?? {
        transitions: 0,
        byClusterChange: [],
        byStatusRestore: [],
      };
      const drawn = listTransitions(getCompiledMachine(kind)).map(({ from, to }) => `${from}>${to}`);
      expect(drawn).toHaveLength(transitions);
      expect([...byClusterChange, ...byStatusRestore].filter((transition) => !drawn.includes(transition))).toEqual([]);
      expect(byClusterChange.length).toBeGreaterThan(transitions / 2);
    });

    it('contains each transition of the state machine exactly once', () => {
      interface Node {
        path: readonly string[];
        states: Record<string, Node>;
        always?: readonly { target?: readonly { path: readonly string[] }[] }[];
      }
      const actual: string[] = [];
      const walk = (node: Node): void => {
        for (const transition of node.always ?? [])
          actual.push(
            `${node.path.join('.')}>${transition.target?.[0]?.path.join('.')}`.replaceAll('Provisioning.', ''),
          );
        Object.values(node.states).forEach(walk);
      };
      walk(getCompiledMachine(kind).root as unknown as Node);
      const drawn = graph.edges.flatMap(({ transitions }) => transitions.map(({ from, to }) => `${from}>${to}`));
      expect(drawn.sort()).toEqual(actual.sort());
      expect(new Set(drawn).size).toBe(drawn.length);
    });

    it('is exported as a complete XState configuration that createMachine accepts', () => {
      const config = JSON.parse(readFileSync(join(folder, `${name.toLowerCase()}.xstate.json`), 'utf8')) as object;
      const machine = getCompiledMachine(kind);
      expect(config).toEqual(machine.config);
      expect(descendantStates(createMachine(config).root).flatMap(transitionsOf)).toEqual(
        descendantStates(machine.root).flatMap(transitionsOf),
      );
    });

    it('keeps every node inside the canvas and inside its parent frame', () => {
      const canvas = { x: 0, y: 0, width: geometry.width, height: geometry.height };
      for (const node of geometry.nodes) {
        expect(isInside(node, canvas), node.id).toBe(true);
        const frame = geometry.nodes.find(({ id }) => id === node.parent);
        if (frame !== undefined) expect(isInside(node, frame), node.id).toBe(true);
      }
    });

    it('has no overlapping states or labels', () => {
      const texts = [
        ...states,
        ...geometry.edges.flatMap(({ id, labelBox }) => (labelBox === undefined ? [] : [{ id, ...labelBox }])),
      ];
      for (const [index, box] of texts.entries()) {
        for (const other of texts.slice(index + 1))
          expect(overlaps(box, other), `${box.id} and ${other.id}`).toBe(false);
      }
    });

    it('connects both ends of each edge to a node', () => {
      for (const { id, points, from } of geometry.edges) {
        expect(points.length, id).toBeGreaterThan(1);
        expect(
          touches(
            points[0]!,
            geometry.nodes.find((node) => node.id === from)!,
          ),
          id,
        ).toBe(true);
        // Check that the edge ends at a node. A node is a state, or a frame around several states.
        const targets = geometry.nodes.filter((node) => touches(points.at(-1)!, node));
        expect(targets.length, id).toBeGreaterThan(0);
      }
    });

    it('has state boxes that are wide enough for their names', () => {
      for (const node of states) {
        expect(estimateTextWidth(node.id.split('.').at(-1) ?? '', fontSizesPx.title)).toBeLessThanOrEqual(
          node.width - 16,
        );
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
      const svg = renderSvg(geometry, {
        title: '<img src=x>',
        states: { Ready: { health: 'failed', note: '"><script>', href: '" onclick="x' } },
      });
      expect(svg).not.toMatch(/<img|<script|" onclick/);
    });

    it('renders a Mermaid diagram with every state and edge', () => {
      const lines = renderMermaid(graph, ['Ready']).split('\n');
      expect(lines[0]).toBe('stateDiagram-v2');
      expect(lines.filter((line) => line.includes(' --> ') && !line.includes('[*]'))).toHaveLength(graph.edges.length);
      for (const { id } of states)
        expect(
          lines.some((line) => line.includes(`as ${id.replaceAll('.', '_')}`)),
          id,
        ).toBe(true);
      expect(lines).toContain('  class Ready here');
    });
  },
);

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
