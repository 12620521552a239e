import type { Request } from 'express';
import type { LogReader } from '../../kube/pod-log.ts';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { OperatorView } from '../../runtime/server/operator-view.ts';
import { findForbiddenKinds, type RequestAuthenticator, type DryRunPatch, type Authorizer } from './access/access.ts';
import type { ConcurrencyLimiter } from './access/concurrency-limiter.ts';
import { findVisibleResource, selectVisibleProblems } from './access/visibility.ts';
import { HttpProblemError } from './api/problem.ts';
import type { DiagramLayout } from '../diagram/geometry.ts';
import { getDiagram } from '../diagram/layout.ts';
import {
  matchesFilter,
  sortSummaries,
  summarizeCurrent,
  type ResourceFilter,
  type ResourceSummary,
} from '../diagnosis/summary.ts';
import { isControlledBy, type ResourceWithSummary } from '../diagnosis/owned.ts';
import type { Planner } from './preview.ts';
import type { ResourceChangeStream } from './stream.ts';

/** Dependencies shared by all page and API handlers. */
export interface WebContext {
  readonly view: OperatorView;
  readonly stream: ResourceChangeStream;
  readonly authenticate: RequestAuthenticator;
  readonly limiter: ConcurrencyLimiter;
  readonly planner: Planner;
  readonly dryRunFor: (request: Request) => DryRunPatch;
  readonly logReaderFor: (request: Request) => LogReader;
}

export interface KindWithDiagram {
  readonly kind: KindDefinition;
  readonly geometry: DiagramLayout;
}

/**
 * Returns a resource kind and its state diagram. `name` is the kind's name or plural, in any letter case.
 * @throws A 404 `HttpProblemError` if the kind is unknown.
 */
export function requireStateMachine({ view }: WebContext, name: string): KindWithDiagram {
  const lowercaseName = name.toLowerCase();
  const kind = view.kinds.find(({ declaration }) =>
    [declaration.kind.toLowerCase(), declaration.plural].includes(lowercaseName),
  );
  if (kind === undefined) {
    const known = view.kinds.map(({ declaration }) => declaration.kind).join(', ');
    throw new HttpProblemError(404, 'State machine not found', `Unknown kind '${name}'. Valid kinds: ${known}.`);
  }
  return { kind, geometry: getDiagram(kind) };
}

/**
 * Looks up a custom resource with its kind, diagram and summary.
 * @throws A 404 `HttpProblemError` if the resource does not exist or the user may not list it. The two cases are
 * indistinguishable on purpose.
 */
export function requireVisibleResource(
  context: WebContext,
  authorizer: Authorizer,
  { kind: name, namespace, name: resourceName }: { kind: string; namespace: string; name: string },
): KindWithDiagram & { cr: StoredResource; summary: ResourceSummary } {
  const machine = requireStateMachine(context, name);
  const cr = authorizer.canView(machine.kind.declaration.kind, namespace)
    ? context.view.find(machine.kind, { namespace, name: resourceName })
    : undefined;
  if (cr === undefined)
    throw new HttpProblemError(
      404,
      'Resource not found',
      `${machine.kind.declaration.kind} ${namespace}/${resourceName} does not exist, or you do not have permission to list it.`,
    );
  return { ...machine, cr, summary: summarizeVisible(context.view, authorizer, machine.kind, cr) };
}

/** Summarizes a custom resource with all problems that concern it and that the user may read. */
export function summarizeVisible(view: OperatorView, authorizer: Authorizer, kind: KindDefinition, cr: KubeObject) {
  return selectVisibleProblems(view, authorizer, summarizeCurrent(kind, cr, view));
}

/** Returns the custom resources that `cr` controls and that the user may list. */
export function listVisibleComponents(
  view: OperatorView,
  authorizer: Authorizer,
  kind: KindDefinition,
  cr: KubeObject,
): (ResourceWithSummary & { readonly kind: KindDefinition })[] {
  return view.managedResources(kind, cr).flatMap((child) => {
    const ref = { kind: child.kind, name: child.metadata.name };
    const found = isControlledBy(child, cr) && findVisibleResource(view, authorizer, cr.metadata.namespace, ref);
    return found ? { ...found, summary: summarizeVisible(view, authorizer, found.kind, child) } : [];
  });
}

/** Returns sorted summaries of the resources that match the filter and that the user may list. */
export function listVisibleSummaries(
  { view }: Pick<WebContext, 'view'>,
  authorizer: Authorizer,
  filter: ResourceFilter = {},
): ResourceSummary[] {
  const kinds = view.kinds.filter(({ type }) => type.kind.toLowerCase() === (filter.kind ?? type.kind).toLowerCase());
  const found = kinds
    .flatMap((kind) =>
      listVisibleOfKind(view, authorizer, kind, filter.namespace).map((cr) =>
        summarizeVisible(view, authorizer, kind, cr),
      ),
    )
    .filter((summary) => matchesFilter(summary, filter));
  return sortSummaries(view.kinds, found);
}

/**
 * Returns a resource's owned objects, limited to those that the user may list. `hidden` names the omitted built-in
 * kinds. It does not name omitted custom resource kinds.
 */
export async function listVisibleChildren(
  { view }: WebContext,
  authorizer: Authorizer,
  kind: KindDefinition,
  cr: KubeObject,
): Promise<{ readonly shown: readonly KubeObject[]; readonly hidden: readonly string[] }> {
  const { namespace = '' } = cr.metadata;
  const isCustomKind = (name: string): boolean => view.kinds.some(({ declaration }) => declaration.kind === name);
  const children = view
    .managedResources(kind, cr)
    .filter((child) => !isCustomKind(child.kind) || authorizer.canView(child.kind, namespace));
  const builtinKinds = children.map((child) => child.kind).filter((name) => !isCustomKind(name));
  const hidden = await findForbiddenKinds(authorizer, builtinKinds, namespace);
  return { shown: children.filter((child) => !hidden.includes(child.kind)), hidden };
}

/** Returns a signal that aborts when the client disconnects, so the handler can stop its work. */
export function abortSignalForRequest(request: Request): AbortSignal {
  const controller = new AbortController();
  request.on('close', () => {
    if (!request.complete || request.destroyed) controller.abort();
  });
  return controller.signal;
}

/** Returns the custom resources that the user may list, in one namespace or in all namespaces. */
export function listVisibleResources(
  { view }: Pick<WebContext, 'view'>,
  authorizer: Authorizer,
  namespace?: string,
): KubeObject[] {
  return view.kinds.flatMap((kind) => listVisibleOfKind(view, authorizer, kind, namespace));
}

export function listVisibleOfKind(
  view: OperatorView,
  authorizer: Authorizer,
  kind: KindDefinition,
  namespace?: string,
): KubeObject[] {
  const isVisible = (own = ''): boolean => own === (namespace ?? own) && authorizer.canView(kind.type.kind, own);
  return view.all(kind).filter(({ metadata }) => isVisible(metadata.namespace));
}

/** Returns the sorted names of the namespaces in which the user may list at least one existing custom resource. */
export function listVisibleNamespaces(context: WebContext, authorizer: Authorizer): string[] {
  return [...new Set(listVisibleResources(context, authorizer).map(({ metadata }) => metadata.namespace ?? ''))].sort();
}
