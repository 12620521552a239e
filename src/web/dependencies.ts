import { z } from 'zod';
import { parse } from '../runtime/loop/world.ts';
import type { Reader } from './access/access.ts';
import type { WebContext } from './context.ts';
import { Summary, summaryOf, waitsFor } from './instances.ts';
import { keyFor } from './keys.ts';
import { isMadeBy, kindsIn } from './made.ts';

/** Who uses whom, or is made of whom; `waits` where that is what it waits for right now. */
export const Dependencies = z.object({
  resources: z.array(
    Summary.extend({
      depth: z.int().describe('Depth in the dependency graph. 0 means that the kind has no dependencies.'),
    }),
  ),
  uses: z.array(
    z.object({
      from: z.string().describe('Dependent resource, as Kind/namespace/name'),
      to: z.string().describe('Dependency, as Kind/namespace/name'),
      waits: z.boolean().describe('Whether the dependent resource is currently waiting for the dependency'),
      exists: z.boolean().describe('Whether the dependency exists'),
      owned: z.boolean().describe('Whether the dependent resource created and owns the dependency'),
    }),
  ),
});
export type Dependencies = z.infer<typeof Dependencies>;

export function dependenciesOf({ view }: WebContext, reader: Reader, namespace?: string): Dependencies {
  const depths = new Map<string, number>();
  const depthOf = (kind: string): number => {
    const known = depths.get(kind);
    if (known !== undefined) return known;
    depths.set(kind, 0);
    const found = view.kinds.find(({ declaration }) => declaration.kind === kind);
    const below = [
      ...Object.values(found?.plan.uses ?? {}).map((use) => use.kind),
      ...(found === undefined ? [] : kindsIn(found)),
    ];
    const depth = Math.max(0, ...below.map((other) => depthOf(other) + 1));
    depths.set(kind, depth);
    return depth;
  };
  const instances: Dependencies['resources'] = [];
  const uses: Dependencies['uses'] = [];
  for (const kind of view.kinds) {
    for (const cr of view.all(kind)) {
      const at = cr.metadata.namespace ?? '';
      if (!reader.sees(kind.declaration.kind, at) || (namespace !== undefined && at !== namespace)) continue;
      const summary = summaryOf(kind, cr, view.now());
      instances.push({ ...summary, depth: depthOf(kind.declaration.kind) });
      for (const made of kindsIn(kind).length === 0 ? [] : view.children(kind, cr)) {
        const { kind: of, metadata } = made;
        if (!isMadeBy(made, cr) || !kindsIn(kind).includes(of) || !reader.sees(of, at)) continue;
        const to = keyFor({ kind: of, namespace: at, name: metadata.name });
        uses.push({
          from: keyFor(summary),
          to,
          waits: waitsFor(summary, { kind: of, name: metadata.name }),
          exists: true,
          owned: true,
        });
      }
      const parsed = parse(kind, cr);
      if (typeof parsed === 'string') continue;
      for (const use of Object.values(kind.plan.uses ?? {})) {
        if (!reader.sees(use.kind, at)) continue;
        const name = use.ref(parsed.spec);
        if (name === undefined) continue;
        const type = view.kinds.find(({ declaration }) => declaration.kind === use.kind);
        uses.push({
          from: keyFor(summary),
          to: keyFor({ kind: use.kind, namespace: at, name }),
          waits: waitsFor(summary, { kind: use.kind, name }),
          exists: type !== undefined && view.find(type, { namespace: at, name }) !== undefined,
          owned: false,
        });
      }
    }
  }
  return { resources: instances, uses };
}
