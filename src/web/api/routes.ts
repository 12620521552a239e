import { json, type Express, type NextFunction, type Request, type Response } from 'express';
import { z } from 'zod';
import { hiddenFrom, type Reader } from '../access/access.ts';
import { Child, childOf } from '../children.ts';
import { childrenOf, instanceIn, machineIn, signalOf, summaries, type WebContext } from '../context.ts';
import { Dependencies, dependenciesOf } from '../dependencies.ts';
import { mermaidOf } from '../diagram/mermaid.ts';
import { renderSvg, type Overlay } from '../diagram/svg.ts';
import { Told, toldIn } from '../events.ts';
import { Filter, page } from '../instances.ts';
import { countsOf, countsOverlay, coverageOverlay, historyOf, liveOverlay } from '../overlay.ts';
import { sendText } from '../send.ts';
import { BadQuestion, predict, Prediction, Question } from '../whatif.ts';
import { Why, waysOf, whyOf } from '../why.ts';
import { openApi } from './openapi.ts';
import { Problem, sendProblem } from './problem.ts';
import type { Asked, Route } from './route.ts';
import { hidden, History, Instance, List, Machine } from './schemas.ts';

const ListQuery = Filter.extend({
  limit: z.coerce.number().int().min(1).max(10_000).default(100),
  continue: z.string().optional(),
});
const overlay = z.strictObject({ overlay: z.enum(['none', 'counts', 'coverage']).default('none') });
const picture = ['image/svg+xml', 'text/plain', 'application/json'];

export const routes: readonly Route[] = [
  {
    method: 'get',
    path: '/statemachines',
    about: 'List the state machines, with the number of resources in each state.',
    isOfCaches: true,
    answers: z.object({ items: z.array(Machine) }),
    run: ({ context, reader }) => ({
      items: context.view.kinds.map(({ declaration: { kind } }) => machineAnswer(context, reader, kind)),
    }),
  },
  {
    method: 'get',
    path: '/statemachines/{kind}',
    about: 'Get the state machine of a kind.',
    isOfCaches: true,
    answers: Machine,
    run: ({ context, reader, params }) => machineAnswer(context, reader, params['kind'] ?? ''),
  },
  {
    method: 'get',
    path: '/statemachines/{kind}/definitions/{hash}',
    about: 'Get the states, transitions and diagram layout of a state machine. The response for a hash never changes.',
    answers: z.unknown(),
    run: ({ context, params, response }) => {
      const { geometry } = machineIn(context, params['kind'] ?? '');
      if (geometry.hash !== params['hash'])
        throw new Problem(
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
    about: 'Get the diagram of a state machine as svg, mmd (Mermaid) or json (layout data).',
    query: overlay,
    answers: picture,
    run: ({ context, reader, params, query, response }) => {
      const { kind, geometry } = machineIn(context, params['kind'] ?? '');
      const { overlay: wanted } = query as z.infer<typeof overlay>;
      const walked = context.coverage.get(geometry.id);
      const covered = walked === undefined ? {} : coverageOverlay(geometry, walked);
      const counts = () =>
        countsOverlay(
          countsOf(context.view, kind, geometry, (cr) => reader.sees(cr.kind, cr.metadata.namespace ?? '')),
        );
      sendPicture(
        response,
        params['format'],
        geometry,
        wanted === 'counts' ? counts() : wanted === 'coverage' ? covered : {},
        [],
      );
    },
  },
  {
    method: 'get',
    path: '/resources',
    about: 'List resources, sorted by kind, namespace and name.',
    isOfCaches: true,
    query: ListQuery,
    answers: List,
    run: ({ context, reader, query }) => {
      const { limit, continue: token, ...filter } = query as z.infer<typeof ListQuery>;
      const found = summaries(context, reader, filter);
      const after = token === undefined ? undefined : Buffer.from(token, 'base64url').toString();
      const { items, next, remaining } = page(found, limit, after);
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
  instance('', 'Get the status summary and conditions of a resource.', Instance, ({ cr, summary }) => {
    const { conditions } = (cr['status'] ?? {}) as { conditions?: unknown };
    const value = summary.state
      .split('.')
      .reduceRight<unknown>((inner, name) => (inner === undefined ? name : { [name]: inner }), undefined);
    return {
      ...summary,
      conditions: Array.isArray(conditions) ? conditions : [],
      snapshot: { value, status: 'active', context: {} },
    };
  }),
  instance(
    '/why',
    'Explain the current state of a resource: each outgoing transition, its guards, and the values that they read.',
    Why,
    async ({ kind, cr }, asked) =>
      whyOf(
        asked.context.view,
        asked.reader,
        kind,
        cr,
        await asked.context.view.look(kind, cr, signalOf(asked.request)),
      ),
  ),
  instance(
    '/history',
    'List the recent transitions of a resource and their causes, oldest first.',
    History,
    ({ cr }) => ({
      items: historyOf(cr),
    }),
  ),
  instance(
    '/children',
    'List the objects that a resource owns.',
    z.object({ items: z.array(Child), hidden }),
    async ({ kind, cr }, { context, reader }) => {
      const children = await childrenOf(context, reader, kind, cr);
      return { items: children.shown.map((child) => childOf(child, context.view.kinds)), hidden: children.hidden };
    },
  ),
  instance(
    '/events',
    'List the Events of a resource and of the objects that it owns, newest first.',
    z.object({ items: z.array(Told), hidden }),
    async ({ kind, cr }, { context, reader, request }) => {
      const kinds = await hiddenFrom(reader, ['Event'], cr.metadata.namespace ?? '');
      const events = kinds.length > 0 ? [] : await context.view.events(kind, cr, signalOf(request));
      return { items: toldIn(events), hidden: kinds };
    },
  ),
  instance(
    '/graph.{format}',
    'Get the state diagram of a resource, with the current state highlighted, as svg, mmd (Mermaid) or json.',
    picture,
    async ({ kind, cr, summary, geometry }, asked) => {
      const look = await asked.context.view.look(kind, cr, signalOf(asked.request));
      const overlay = liveOverlay(geometry, summary, waysOf(kind, look), historyOf(cr));
      sendPicture(asked.response, asked.params['format'], geometry, overlay, [summary.state]);
    },
  ),
  {
    ...instance(
      '/whatif',
      'Preview the effect of a spec change or of assumed step results. The cluster is not modified.',
      Prediction,
      ({ kind, cr }, { context, reader, body, request }) =>
        predict({ view: context.view, reader, dryRun: context.dryRunFor(request) }, kind, cr, body, signalOf(request)),
    ),
    method: 'post',
    body: Question,
  },
  {
    method: 'get',
    path: '/dependencies',
    about: 'Get the dependency graph of the resources, including which dependencies are blocking.',
    query: z.strictObject({ namespace: z.string().optional() }),
    answers: Dependencies,
    run: ({ context, reader, query }) => dependenciesOf(context, reader, (query as { namespace?: string }).namespace),
  },
  {
    method: 'get',
    path: '/stream',
    about:
      'Stream server-sent events: `resource` for each change, and `reset` when the client must list the resources again.',
    query: Filter.extend({ name: z.string().optional() }),
    answers: ['text/event-stream'],
    run: ({ context, reader, query, request, response }) => {
      const isOpen = context.stream.open(response, reader, query, request.get('Last-Event-ID'));
      if (!isOpen)
        throw new Problem(
          503,
          'Too many streams',
          'The limit of open event streams is reached. Close a web UI tab and try again.',
        );
    },
  },
];

function machineAnswer(context: WebContext, reader: Reader, name: string): z.infer<typeof Machine> {
  const { kind, geometry } = machineIn(context, name);
  const counts = countsOf(context.view, kind, geometry, (cr) => reader.sees(cr.kind, cr.metadata.namespace ?? ''));
  const walked = context.coverage.get(geometry.id);
  const coverage = walked && {
    transitions: walked.arrows,
    byClusterChange: walked.byFacts.length,
    byStatusRestore: walked.restored.length,
  };
  const { id, version, hash } = geometry;
  return {
    kind: id,
    version,
    hash,
    states: Object.keys(counts),
    counts,
    ...(coverage === undefined ? {} : { coverage }),
  };
}

function instance(
  path: string,
  about: string,
  answers: Route['answers'],
  run: (found: ReturnType<typeof instanceIn>, asked: Asked) => unknown,
): Route {
  return {
    method: 'get',
    path: `/resources/{kind}/{namespace}/{name}${path}`,
    about,
    answers,
    run: (asked) => {
      const { kind = '', namespace = '', name = '' } = asked.params;
      return run(instanceIn(asked.context, asked.reader, { kind, namespace, name }), asked);
    },
  };
}

function sendPicture(
  response: Response,
  format: string | undefined,
  geometry: Parameters<typeof renderSvg>[0],
  overlay: Overlay,
  marked: readonly string[],
): void {
  switch (format) {
    case 'svg':
      // Alone it brings its colours along; as a document it may do nothing else.
      response
        .set('Content-Security-Policy', "default-src 'none'; style-src 'unsafe-inline'")
        .type('image/svg+xml')
        .send(renderSvg(geometry, { ...overlay, isAlone: true }));
      return;
    case 'mmd':
      response.type('text/plain').send(mermaidOf(geometry, marked));
      return;
    case 'json':
      response.json({ ...geometry, overlay });
      return;
    case undefined:
    default:
      throw new Problem(404, 'Unsupported format', 'The diagram format must be svg, mmd or json.');
  }
}

const prefix = '/api/v1';

/** Mounts the API. Whatever comes in is checked; whatever goes wrong is a problem that says so. */
export function mountApi(app: Express, context: WebContext): void {
  const document = openApi(prefix, routes);
  app.get(`${prefix}/openapi.json`, (_request, response) => void response.json(document));
  for (const route of routes) {
    const path = `${prefix}${route.path.replaceAll(/\{(\w+)\}/g, ':$1')}`;
    app[route.method](path, async (request: Request, response: Response) => {
      const reader = await context.access(request);
      await context.turns.take(reader, () => answer(route, context, reader, request, response));
    });
  }
  app.use(prefix, (request: Request) => {
    throw new Problem(
      404,
      'Not found',
      `The path ${request.originalUrl.split('?')[0]} does not exist. See ${prefix}/openapi.json for the available paths.`,
    );
  });
  app.use(prefix, (error: unknown, _request: Request, response: Response, next: NextFunction) => {
    if (response.headersSent) next(error);
    else sendProblem(response, problemOf(error));
  });
}

async function answer(
  route: Route,
  context: WebContext,
  reader: Reader,
  request: Request,
  response: Response,
): Promise<void> {
  const query = checked(route.query ?? z.strictObject({}), request.query, 'query');
  const body =
    route.body === undefined ? undefined : checked(route.body, await bodyOf(request, response), 'request body');
  const params = request.params as Record<string, string>;
  // What is read of the caches alone changes with the stream; anything else may at any time.
  if (route.isOfCaches === true) {
    response.set('Cache-Control', 'private, no-cache').set('ETag', `W/"${context.stream.version}"`);
    // Another reader sees other things.
    response.vary('Cookie').vary('Authorization');
    if (request.fresh) return void response.status(304).end();
  }
  const result = await route.run({
    context,
    reader,
    params,
    query: query as never,
    body: body as never,
    request,
    response,
  });
  if (response.headersSent) return;
  if (!response.hasHeader('Cache-Control')) response.set('Cache-Control', 'no-store');
  await sendText(request, response, 'json', JSON.stringify(result));
}

const readJson = json({ limit: '64kb' });

/** Read only when it is known who asks. */
async function bodyOf(request: Request, response: Response): Promise<unknown> {
  await new Promise<void>((resolve, reject) =>
    readJson(request, response, (error?: unknown) => (error === undefined ? resolve() : reject(error as Error))),
  );
  return request.body ?? {};
}

function checked(schema: z.ZodObject, value: unknown, where: string): unknown {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const issues = result.error.issues.map(({ path, message }) =>
    [path.join('.'), message].filter((part) => part !== '').join(': '),
  );
  throw new Problem(400, 'Bad request', `Invalid ${where}: ${issues.join('; ')}`);
}

/** Our own words for what we know; nothing of the inside for what we do not. */
export function problemOf(error: unknown): Problem {
  if (error instanceof Problem) return error;
  if (error instanceof BadQuestion) return new Problem(422, 'Preview failed', error.message);
  const { status, message } = error as { status?: unknown; message?: unknown };
  if (typeof status === 'number' && status < 500) return new Problem(status, 'Bad request', String(message));
  return new Problem(500, 'Internal server error', 'The request failed. Check the operator log for the cause.');
}
