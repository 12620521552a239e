import { json, type Express, type Request, type Response } from 'express';
import * as z from 'zod';
import { escapeControlCharacters } from '../../../kube/sanitize.ts';
import { getCompiledMachine, toPersistedSnapshot } from '../../../machines/engine/machine/next-state.ts';
import { readStoredStatus } from '../../../machines/engine/status/stored-status.ts';
import { findForbiddenKinds, type Authorizer } from '../access/access.ts';
import { ChildSummary, summarizeChild } from '../../diagnosis/children.ts';
import {
  listVisibleChildren,
  requireVisibleResource,
  requireStateMachine,
  abortSignalForRequest,
  listVisibleSummaries,
  type WebContext,
  listVisibleOfKind,
} from '../context.ts';
import { buildCoverageOverlay } from '../../diagram/coverage.ts';
import { findCoveredTransitions, findTransitionCoverage } from '../coverage.ts';
import { DependencyGraph, buildDependencyGraph } from '../dependencies.ts';
import { getResourceDiagram } from '../../diagram/layout.ts';
import { renderMermaid } from '../../diagram/mermaid.ts';
import { renderSvg, type DiagramOverlay } from '../../diagram/svg.ts';
import { EventSummary, summarizeEvents } from '../../diagnosis/events.ts';
import { ResourceFilter, paginateSummaries } from '../../diagnosis/summary.ts';
import {
  countResourcesByState,
  buildStateCountOverlay,
  currentMoment,
  buildResourceOverlay,
} from '../../diagram/overlay.ts';
import { listRuns } from '../../../machines/engine/status/run.ts';
import { sendTextResponse } from '../send.ts';
import { isDeeperThan, maxDepth } from '../../manifests/limits.ts';
import { Plan } from '../../plan/schema.ts';
import { maxRequestBytes, RemotePlanRequest } from '../../plan/remote-request.ts';
import { previewChange, PreviewRequest } from '../preview.ts';
import { authorizePlan, planManifests } from '../remote-plan.ts';
import { listRootCauses } from '../../diagnosis/problems.ts';
import { RootCauseResponse, toRootCauseResponse } from '../problems.ts';
import { ResourceDiagnosis, diagnoseResource } from '../diagnosis.ts';
import { getOperatorOf } from '../../../machines/engine/operator-definition.ts';
import { buildOpenApiDocument } from './openapi.ts';
import { handleErrorsWith, HttpProblemError, sendProblemDetails } from './problem.ts';
import type { ApiRequest, ApiRoute } from './route.ts';
import {
  hiddenKindsSchema,
  HistoryResponse,
  ResourceResponse,
  ResourceListResponse,
  StateMachineResponse,
} from './schemas.ts';
import { omitUndefined } from '../../../kube/object.ts';

export const defaultMaxBodyBytes: number = 64 * 1024;

const ListQuery = ResourceFilter.extend({
  limit: z.coerce.number().int().min(1).max(10_000).default(100),
  continue: z.string().optional(),
});
const StreamQuery = ResourceFilter.extend({ name: z.string().optional() });
const NamespaceQuery = ResourceFilter.pick({ namespace: true });
const OverlayQuery = z.strictObject({ overlay: z.enum(['none', 'counts', 'coverage']).default('none') });
const diagramMediaTypes = ['image/svg+xml', 'text/plain', 'application/json'];

export const apiRoutes: readonly ApiRoute[] = [
  {
    method: 'get',
    path: '/statemachines',
    description: 'List the state machines, with the number of resources in each state.',
    readsOnlyCache: true,
    responseSchema: z.object({ items: z.array(StateMachineResponse) }),
    handle: ({ context, authorizer }) => ({
      items: context.view.kinds.map(({ declaration: { kind } }) => describeStateMachine(context, authorizer, kind)),
    }),
  },
  {
    method: 'get',
    path: '/statemachines/{kind}',
    description: 'Get the state machine of a kind.',
    readsOnlyCache: true,
    responseSchema: StateMachineResponse,
    handle: ({ context, authorizer, params }) => describeStateMachine(context, authorizer, params['kind'] ?? ''),
  },
  {
    method: 'get',
    path: '/statemachines/{kind}/config',
    description: 'Get the state machine of a kind as an XState configuration, for createMachine or the Stately editor.',
    responseSchema: z.looseObject({ id: z.string(), states: z.record(z.string(), z.unknown()) }),
    handle: ({ context, params }) => getCompiledMachine(requireStateMachine(context, params['kind'] ?? '').kind).config,
  },
  {
    method: 'get',
    path: '/statemachines/{kind}/definitions/{hash}',
    description:
      'Get the states, transitions and diagram layout of a state machine. The response for a hash never changes.',
    responseSchema: z.unknown(),
    handle: ({ context, params, response }) => {
      const { geometry } = requireStateMachine(context, params['kind'] ?? '');
      if (geometry.hash !== params['hash'])
        throw new HttpProblemError(
          404,
          'Definition not found',
          `The hash of the current ${geometry.id} state machine is ${geometry.hash}.`,
        );
      response.set('Cache-Control', 'public, max-age=31536000, immutable').set('ETag', `"${geometry.hash}"`);
      return geometry;
    },
  },
  {
    method: 'get',
    path: '/statemachines/{kind}/diagram.{format}',
    description: 'Get the diagram of a state machine as svg, mmd (Mermaid) or json (layout data).',
    query: OverlayQuery,
    responseSchema: diagramMediaTypes,
    handle: ({ context, authorizer, params, query, response }) => {
      const { kind, geometry } = requireStateMachine(context, params['kind'] ?? '');
      const { overlay: overlayName } = query as z.infer<typeof OverlayQuery>;
      const testCoverage = findCoveredTransitions(kind);
      const covered = testCoverage === undefined ? {} : buildCoverageOverlay(geometry, testCoverage);
      const counts = () =>
        buildStateCountOverlay(geometry, listVisibleSummaries(context, authorizer, { kind: geometry.id }));
      sendDiagram(
        response,
        params['format'],
        geometry,
        overlayName === 'counts' ? counts() : overlayName === 'coverage' ? covered : {},
        [],
      );
    },
  },
  {
    method: 'get',
    path: '/resources',
    description: 'List resources, sorted by kind, namespace and name.',
    readsOnlyCache: true,
    query: ListQuery,
    responseSchema: ResourceListResponse,
    handle: ({ context, authorizer, query }) => {
      const { limit, continue: token, ...filter } = query as z.infer<typeof ListQuery>;
      const found = listVisibleSummaries(context, authorizer, filter);
      const after = token === undefined ? undefined : Buffer.from(token, 'base64url').toString();
      const { items, next, remaining } = paginateSummaries(context.view.kinds, found, limit, after);
      return {
        items,
        metadata: {
          resourceVersion: context.stream.version,
          total: found.length,
          remainingItemCount: remaining,
          ...(next === undefined ? {} : { continue: Buffer.from(next).toString('base64url') }),
        },
      };
    },
  },
  resourceRoute(
    '',
    'Get the status summary and conditions of a resource.',
    ResourceResponse,
    ({ kind, cr, summary }) => {
      const { conditions } = cr.status ?? {};
      return {
        ...summary,
        conditions: Array.isArray(conditions) ? conditions : [],
        snapshot: toPersistedSnapshot(kind, readStoredStatus(cr)?.machine),
      };
    },
  ),
  resourceRoute(
    '/why',
    'Explain the current state of a resource: each outgoing transition, its guards, and the values that they read.',
    ResourceDiagnosis,
    async (found, { context: { view }, authorizer, request }) =>
      diagnoseResource(
        view,
        authorizer,
        found,
        await view.evaluate(found.kind, found.cr, abortSignalForRequest(request)),
      ),
  ),
  resourceRoute(
    '/history',
    'List the recorded runs of a resource, such as changes and outages, oldest first.',
    HistoryResponse,
    ({ cr }) => ({
      items: [...listRuns(cr)],
    }),
  ),
  resourceRoute(
    '/children',
    'List the objects that a resource owns.',
    z.object({ items: z.array(ChildSummary), hidden: hiddenKindsSchema }),
    async ({ kind, cr, summary }, { context, authorizer }) => {
      const children = await listVisibleChildren(context, authorizer, kind, cr);
      return {
        items: children.shown.map((child) => summarizeChild(child, context.view, summary.problems)),
        hidden: children.hidden,
      };
    },
  ),
  resourceRoute(
    '/events',
    'List the Events of a resource and of the objects that it owns, newest first.',
    z.object({ items: z.array(EventSummary), hidden: hiddenKindsSchema }),
    async ({ kind, cr }, { context, authorizer, request }) => {
      const kinds = await findForbiddenKinds(authorizer, ['Event'], cr.metadata.namespace ?? '');
      const events = kinds.length > 0 ? [] : await context.view.events(kind, cr, abortSignalForRequest(request));
      return { items: summarizeEvents(events), hidden: kinds };
    },
  ),
  resourceRoute(
    '/graph.{format}',
    'Get the state diagram of a resource, with the current state highlighted, as svg, mmd (Mermaid) or json.',
    diagramMediaTypes,
    async ({ kind, cr, summary }, { context, params, request, response }) => {
      const evaluation = await context.view.evaluate(kind, cr, abortSignalForRequest(request));
      const skipped = typeof evaluation === 'string' ? [] : evaluation.skippedStates;
      const geometry = getResourceDiagram(kind, skipped, summary.workflowStates);
      const overlay = buildResourceOverlay(geometry, currentMoment(kind, cr, summary));
      sendDiagram(response, params['format'], geometry, overlay, [summary.state, ...(summary.workflowStates ?? [])]);
    },
  ),
  {
    ...resourceRoute('/whatif', 'Plan a spec change. The cluster is not modified.', Plan, ({ kind, cr }, input) =>
      previewChange(input, kind, cr, input.body as PreviewRequest),
    ),
    method: 'post',
    body: PreviewRequest,
  },
  {
    method: 'post',
    path: '/plans/{namespace}',
    description: 'Plan manifests without access to Secrets. The cluster is not modified.',
    authorize: authorizePlan,
    body: RemotePlanRequest,
    maxBodyBytes: maxRequestBytes,
    responseSchema: Plan,
    handle: (input) => planManifests(input, input.body as RemotePlanRequest),
  },
  {
    method: 'get',
    path: '/root-causes',
    description: 'List each independent cause of a problem once, the most urgent first.',
    query: NamespaceQuery,
    responseSchema: z.object({ items: z.array(RootCauseResponse) }),
    handle: ({ context, authorizer, query }) => ({
      items: listRootCauses(listVisibleSummaries(context, authorizer, query as z.infer<typeof NamespaceQuery>)).map(
        (cause) => toRootCauseResponse(context.view, authorizer, cause),
      ),
    }),
  },
  {
    method: 'get',
    path: '/dependencies',
    description: 'Get the dependency graph of the resources, including which dependencies are blocking.',
    query: NamespaceQuery,
    responseSchema: DependencyGraph,
    handle: ({ context, authorizer, query }) =>
      buildDependencyGraph(context, authorizer, (query as { namespace?: string }).namespace),
  },
  {
    method: 'get',
    path: '/stream',
    description:
      'Stream server-sent events: `resource` for each change, and `reset` when the client must list the resources again.',
    query: StreamQuery,
    responseSchema: ['text/event-stream'],
    handle: ({ context, authorizer, query, request, response }) => {
      const isOpen = context.stream.open(
        response,
        authorizer,
        query as z.infer<typeof StreamQuery>,
        request.get('Last-Event-ID'),
      );
      if (!isOpen)
        throw new HttpProblemError(
          503,
          'Too many streams',
          'The limit of open event streams is reached. Close a web UI tab and try again.',
        );
    },
  },
];

function describeStateMachine(
  context: WebContext,
  authorizer: Authorizer,
  name: string,
): z.infer<typeof StateMachineResponse> {
  const { kind, geometry } = requireStateMachine(context, name);
  const visible = listVisibleOfKind(context.view, authorizer, kind);
  const counts = countResourcesByState(kind, geometry, visible);
  const testCoverage = findTransitionCoverage(kind);
  const coverage = testCoverage && {
    transitions: testCoverage.transitions,
    byClusterChange: testCoverage.byClusterChange.length,
    byStatusRestore: testCoverage.byStatusRestore.length,
  };
  const { id, version, hash } = geometry;
  return { kind: id, version, hash, states: Object.keys(counts), counts, ...omitUndefined({ coverage }) };
}

function resourceRoute(
  path: string,
  description: string,
  responseSchema: ApiRoute['responseSchema'],
  handle: (found: ReturnType<typeof requireVisibleResource>, apiRequest: ApiRequest) => unknown,
): ApiRoute {
  return {
    method: 'get',
    path: `/resources/{kind}/{namespace}/{name}${path}`,
    description,
    responseSchema,
    handle: (apiRequest) => {
      const { kind = '', namespace = '', name = '' } = apiRequest.params;
      return handle(
        requireVisibleResource(apiRequest.context, apiRequest.authorizer, { kind, namespace, name }),
        apiRequest,
      );
    },
  };
}

function sendDiagram(
  response: Response,
  format: string | undefined,
  geometry: Parameters<typeof renderSvg>[0],
  overlay: DiagramOverlay,
  highlightedStates: readonly string[],
): void {
  switch (format) {
    case 'svg':
      // Allow inline styles, because the downloaded SVG embeds its style sheet. The Content Security Policy blocks
      // everything else.
      response
        .set('Content-Security-Policy', "default-src 'none'; style-src 'unsafe-inline'")
        .type('image/svg+xml')
        .send(renderSvg(geometry, { ...overlay, isStandalone: true }));
      return;
    case 'mmd':
      response.type('text/plain').send(renderMermaid(geometry, highlightedStates));
      return;
    case 'json':
      response.json({ ...geometry, overlay });
      return;
    case undefined:
    default:
      throw new HttpProblemError(404, 'Unsupported format', 'The diagram format must be svg, mmd or json.');
  }
}

const prefix = '/api/v1';

/** Mounts the HTTP API. All input is validated, and all errors are returned as RFC 9457 problem details. */
export function mountHttpApi(app: Express, context: WebContext): void {
  const document = buildOpenApiDocument(getOperatorOf(context.view.kinds).name, prefix, apiRoutes);
  app.get(`${prefix}/openapi.json`, (_request, response) => void response.json(document));
  for (const route of apiRoutes) {
    const path = `${prefix}${route.path.replaceAll(/\{(\w+)\}/g, ':$1')}`;
    app[route.method](path, async (request: Request, response: Response) => {
      const authorizer = await context.authenticate(request);
      await context.limiter.run(authorizer, () => handleRoute(route, context, authorizer, request, response));
    });
  }
  app.use(prefix, (request: Request) => {
    throw new HttpProblemError(
      404,
      'Not found',
      `The path ${request.originalUrl.split('?')[0]} does not exist. See ${prefix}/openapi.json for the available paths.`,
    );
  });
  app.use(prefix, handleErrorsWith(sendProblemDetails));
}

async function handleRoute(
  route: ApiRoute,
  context: WebContext,
  authorizer: Authorizer,
  request: Request,
  response: Response,
): Promise<void> {
  const params = request.params as Record<string, string>;
  await route.authorize?.({ context, authorizer, params });
  const query = validateInput(route.query ?? z.strictObject({}), request.query, 'query');
  const body =
    route.body === undefined
      ? undefined
      : validateInput(route.body, await readJsonBody(request, response, route.maxBodyBytes), 'request body');
  // Use the change stream's version as the ETag if the route reads only the watch cache. Other routes get no such ETag,
  // because their responses can change while the version stays the same.
  if (route.readsOnlyCache === true) {
    response.set('Cache-Control', 'private, no-cache').set('ETag', `W/"${context.stream.version}"`);
    // Make caches keep one response per credential, because the content depends on the user's permissions.
    response.vary('Cookie').vary('Authorization');
    if (request.fresh) return void response.status(304).end();
  }
  const result = await route.handle({ context, authorizer, params, query, body, request, response });
  if (response.headersSent) return;
  if (!response.hasHeader('Cache-Control')) response.set('Cache-Control', 'no-store');
  await sendTextResponse(request, response, 'json', escapeControlCharacters(JSON.stringify(result)));
}

/**
 * Reads and parses the JSON request body. This function is not Express middleware, because the body must be read only
 * after authentication.
 */
async function readJsonBody(request: Request, response: Response, limit = defaultMaxBodyBytes): Promise<unknown> {
  const readJson = json({ limit });
  await new Promise<void>((resolve, reject) =>
    readJson(request, response, (error?: unknown) => (error === undefined ? resolve() : reject(error as Error))),
  );
  if (isDeeperThan(maxDepth, request.body))
    throw new HttpProblemError(400, 'Bad request', `Invalid request body: more than ${maxDepth} levels of nesting`);
  return request.body ?? {};
}

function validateInput(schema: z.ZodObject, value: unknown, inputName: string): unknown {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const issues = result.error.issues.map(({ path, message }) =>
    [path.join('.'), message].filter((part) => part !== '').join(': '),
  );
  throw new HttpProblemError(400, 'Bad request', `Invalid ${inputName}: ${issues.join('; ')}`);
}
