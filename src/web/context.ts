import type { Request } from 'express';
import type { KubeObject } from '../kube/object.ts';
import type { Kind } from '../machines/engine/kind.ts';
import type { OperatorView } from '../runtime/serving/view.ts';
import { hiddenFrom, type Access, type DryRun, type Reader } from './access/access.ts';
import type { Turns } from './access/turns.ts';
import { Problem } from './api/problem.ts';
import type { Geometry } from './diagram/geometry.ts';
import type { Coverage } from './diagrams.ts';
import { matches, sorted, summaryOf, type Filter, type Summary } from './instances.ts';
import type { Stream } from './stream.ts';

/** What pages and API answer from. */
export interface WebContext {
  readonly view: OperatorView;
  readonly diagrams: ReadonlyMap<string, Geometry>;
  readonly coverage: ReadonlyMap<string, Coverage>;
  readonly stream: Stream;
  readonly access: Access;
  readonly turns: Turns;
  readonly dryRunFor: (request: Request) => DryRun;
}

export interface Machine {
  readonly kind: Kind;
  readonly geometry: Geometry;
}

/** The machine of a kind by its name or plural, in any case. */
export function machineIn({ view, diagrams }: WebContext, name: string): Machine {
  const wanted = name.toLowerCase();
  const kind = view.kinds.find(({ declaration }) =>
    [declaration.kind.toLowerCase(), declaration.plural].includes(wanted),
  );
  const geometry = kind && diagrams.get(kind.declaration.kind);
  if (kind === undefined || geometry === undefined) {
    const known = view.kinds.map(({ declaration }) => declaration.kind).join(', ');
    throw new Problem(404, 'State machine not found', `Unknown kind '${name}'. Valid kinds: ${known}.`);
  }
  return { kind, geometry };
}

export function instanceIn(
  context: WebContext,
  reader: Reader,
  { kind: name, namespace, name: instance }: { kind: string; namespace: string; name: string },
): Machine & { cr: KubeObject; summary: Summary } {
  const machine = machineIn(context, name);
  const cr = reader.sees(machine.kind.declaration.kind, namespace)
    ? context.view.find(machine.kind, { namespace, name: instance })
    : undefined;
  if (cr === undefined)
    throw new Problem(
      404,
      'Resource not found',
      `${machine.kind.declaration.kind} ${namespace}/${instance} does not exist, or you do not have permission to list it.`,
    );
  return { ...machine, cr, summary: summaryOf(machine.kind, cr, context.view.now()) };
}

/** All that the reader may see and the filter lets through, in order. */
export function summaries({ view }: WebContext, reader: Reader, filter: Filter = {}): Summary[] {
  const found = view.kinds
    .filter(
      ({ declaration: { kind } }) => filter.kind === undefined || kind.toLowerCase() === filter.kind.toLowerCase(),
    )
    .flatMap((kind) =>
      view
        .all(kind)
        .filter(({ metadata }) => reader.sees(kind.declaration.kind, metadata.namespace ?? ''))
        .map((cr) => summaryOf(kind, cr, view.now())),
    );
  return sorted(
    view.kinds,
    found.filter((summary) => matches(summary, filter)),
  );
}

/** What belongs to a resource, without what the reader may not list; of what is not ours it is told what that is. */
export async function childrenOf(
  { view }: WebContext,
  reader: Reader,
  kind: Kind,
  cr: KubeObject,
): Promise<{ readonly shown: readonly KubeObject[]; readonly hidden: readonly string[] }> {
  const { namespace = '' } = cr.metadata;
  const isOurs = (name: string): boolean => view.kinds.some(({ declaration }) => declaration.kind === name);
  const children = view.children(kind, cr).filter((child) => !isOurs(child.kind) || reader.sees(child.kind, namespace));
  const others = children.map((child) => child.kind).filter((name) => !isOurs(name));
  const hidden = await hiddenFrom(reader, others, namespace);
  return { shown: children.filter((child) => !hidden.includes(child.kind)), hidden };
}

/** Ends with the connection, so that nobody works for who has gone. */
export function signalOf(request: Request): AbortSignal {
  const controller = new AbortController();
  request.on('close', () => {
    if (!request.complete || request.destroyed) controller.abort();
  });
  return controller.signal;
}
