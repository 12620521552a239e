import type { BoundingBox, Point } from './geometry.ts';

export interface DependencyEdge {
  readonly from: string;
  readonly to: string;
}

/**
 * A dependency edge with the points of its line. The line runs from the dependent to the dependency and avoids other
 * boxes.
 */
export interface RoutedDependencyEdge extends DependencyEdge {
  readonly points: readonly Point[];
}

const [width, height, gap, columnGap] = [228, 80, 20, 74];
/** The height in pixels that an edge occupies in each column that it crosses. */
const waypointHeight = 0;

export interface DependencyLayout {
  readonly width: number;
  readonly height: number;
  readonly boxes: ReadonlyMap<string, BoundingBox>;
  readonly edges: readonly RoutedDependencyEdge[];
}

/**
 * Arranges the nodes in one column, for narrow screens. Each node is placed below its dependencies. The edges run to
 * the left of the column, and all edges to the same dependency share one vertical line.
 */
export function layoutDependencyColumn(names: readonly string[], edges: readonly DependencyEdge[]): DependencyLayout {
  const order = [...layoutDependencyGraph(names, edges).boxes].sort(([, a], [, b]) => a.x - b.x).map(([name]) => name);
  const targets = order.filter((name) => edges.some(({ to }) => to === name));
  const [left, boxWidth, pitch] = [92, 256, height + 14];
  const topOf = (name: string): number => 4 + order.indexOf(name) * pitch;
  return {
    width: left + boxWidth + 8,
    height: order.length * pitch,
    boxes: new Map(order.map((name) => [name, { x: left, y: topOf(name), width: boxWidth, height }])),
    edges: edges.map((edge) => {
      const track = 6 + ((left - 22) * targets.indexOf(edge.to)) / targets.length;
      const [start, end] = [topOf(edge.from) + 26, topOf(edge.to) + height - 26];
      return {
        ...edge,
        points: [
          { x: left, y: start },
          { x: track, y: start },
          { x: track, y: end },
          { x: left, y: end },
        ],
      };
    }),
  };
}

/** Arranges the nodes in columns. Each node is placed to the right of its dependencies and close to them. */
export function layoutDependencyGraph(names: readonly string[], edges: readonly DependencyEdge[]): DependencyLayout {
  const levels = new Map<string, number>();
  const levelOf = (name: string): number => {
    const cached = levels.get(name);
    if (cached !== undefined) return cached;
    levels.set(name, 0);
    const level = Math.max(0, ...edges.filter(({ from }) => from === name).map(({ to }) => levelOf(to) + 1));
    levels.set(name, level);
    return level;
  };
  const columns: string[][] = [];
  for (const name of names) (columns[levelOf(name)] ??= []).push(name);
  // An edge that spans several columns gets a waypoint in each column that it crosses. The edges to one dependency
  // share their waypoints, so they merge into one line.
  const routes = edges.map((edge) => {
    const [start, end] = [levelOf(edge.from), levelOf(edge.to)];
    const route = [edge.from];
    for (let level = start - 1; level > end; level -= 1) {
      const waypoint = `${edge.to} ${level}`;
      if (columns[level]?.includes(waypoint) !== true) (columns[level] ??= []).push(waypoint);
      route.push(waypoint);
    }
    return { edge, route: [...route, edge.to] };
  });
  const segments = routes.flatMap(({ route }) => route.slice(1).map((to, index) => [route[index] ?? '', to] as const));
  for (const isLeftToRight of [true, false, true, false, true])
    sortColumnsByNeighbors(columns, segments, isLeftToRight);
  const nodeNames = new Set(names);
  const heightOf = (name: string): number => (nodeNames.has(name) ? height : waypointHeight);
  const columnHeights = columns.map((column) => column.reduce((sum, name) => sum + heightOf(name) + gap, -gap));
  const maxColumnHeight = Math.max(0, ...columnHeights);
  const boxes = new Map<string, BoundingBox>();
  for (const [level, column] of columns.entries()) {
    let y = 4 + (maxColumnHeight - (columnHeights[level] ?? 0)) / 2;
    for (const name of column) {
      boxes.set(name, { x: 4 + level * (width + columnGap), y, width, height: heightOf(name) });
      y += heightOf(name) + gap;
    }
  }
  const sides = (name: string): { left: Point; right: Point } => {
    const { x, y, height: boxHeight } = boxes.get(name) ?? { x: 0, y: 0, height: 0 };
    return { left: { x, y: y + boxHeight / 2 }, right: { x: x + width, y: y + boxHeight / 2 } };
  };
  return {
    width: columns.length * (width + columnGap) - columnGap + 8,
    height: maxColumnHeight + 8,
    boxes: new Map([...boxes].filter(([name]) => nodeNames.has(name))),
    edges: routes.map(({ edge, route }) => ({
      ...edge,
      points: route.flatMap((name, index) => {
        const { left, right } = sides(name);
        return index === 0 ? [left] : index === route.length - 1 ? [right] : [right, left];
      }),
    })),
  };
}

/**
 * Sorts the nodes in each column to reduce edge crossings. A node's sort key is the mean position of its neighbors in
 * the adjacent column.
 */
function sortColumnsByNeighbors(
  columns: string[][],
  segments: readonly (readonly [string, string])[],
  isLeftToRight: boolean,
): void {
  const positions = new Map(
    columns.flatMap((column) => column.map((name, index) => [name, index / column.length] as const)),
  );
  const levels = isLeftToRight ? columns.keys() : [...columns.keys()].reverse();
  for (const level of levels) {
    const column = columns[level] ?? [];
    const barycenters = new Map(
      column.map((name, index) => {
        const neighbors = segments.flatMap(([from, to]) =>
          isLeftToRight ? (from === name ? [to] : []) : to === name ? [from] : [],
        );
        const sum = neighbors.reduce((total, other) => total + (positions.get(other) ?? 0), 0);
        return [name, neighbors.length === 0 ? index / column.length : sum / neighbors.length];
      }),
    );
    column.sort((a, b) => (barycenters.get(a) ?? 0) - (barycenters.get(b) ?? 0));
    for (const [index, name] of column.entries()) positions.set(name, index / column.length);
  }
}

/**
 * Removes an edge if a longer path connects the same nodes (transitive reduction). Keeps every edge that `shouldKeep`
 * accepts.
 */
export function removeTransitiveEdges<T extends DependencyEdge>(
  edges: readonly T[],
  shouldKeep: (edge: T) => boolean,
): T[] {
  const edgesBySource = Map.groupBy(edges, ({ from }) => from);
  const reachableCache = new Map<string, Set<string>>();
  const reachableFrom = (name: string): Set<string> => {
    const cached = reachableCache.get(name);
    if (cached !== undefined) return cached;
    const found = new Set<string>();
    reachableCache.set(name, found);
    for (const { to } of edgesBySource.get(name) ?? [])
      for (const other of [to, ...reachableFrom(to)]) found.add(other);
    return found;
  };
  return edges.filter(
    (edge) =>
      shouldKeep(edge) ||
      !(edgesBySource.get(edge.from) ?? []).some(({ to }) => to !== edge.to && reachableFrom(to).has(edge.to)),
  );
}
