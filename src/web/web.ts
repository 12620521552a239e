import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Express, NextFunction, Request, Response } from 'express';
import { parse as parseYaml } from 'yaml';
import type { Clock } from '../kube/clock.ts';
import type { OperatorView } from '../runtime/server/operator-view.ts';
import type { RequestAuthenticator, DryRunPatch, Authorizer } from './access/access.ts';
import { mountSignIn } from './access/sign-in.ts';
import { ConcurrencyLimiter } from './access/concurrency-limiter.ts';
import { HttpProblemError } from './api/problem.ts';
import { toHttpProblem, mountHttpApi } from './api/routes.ts';
import { requireVisibleResource, abortSignalForRequest, type WebContext } from './context.ts';
import { loadTransitionCoverage, loadDiagrams } from './diagrams.ts';
import { html } from './html.ts';
import { ResourceFilter } from './summary.ts';
import { renderDependenciesPage } from './pages/dependencies.ts';
import { renderEventsPage } from './pages/events.ts';
import { renderHelpPage } from './pages/help.ts';
import { renderResourcePage, type ResourcePathParams } from './pages/resource.ts';
import { renderResourceListPage } from './pages/list.ts';
import { renderStateMachinePage, renderStateMachineListPage } from './pages/machine.ts';
import { renderOverviewPage } from './pages/overview.ts';
import { renderHtmlDocument, type AssetPaths, type WebPage } from './pages/page.ts';
import { webUiCss } from './pages/style.ts';
import { renderPreviewPage } from './pages/preview.ts';
import { sendTextResponse } from './send.ts';
import { ResourceChangeStream } from './stream.ts';
import { InvalidPreviewError, previewChange, type ChangePreview } from './preview.ts';

export interface WebUiOptions {
  readonly view: OperatorView;
  readonly clock: Clock;
  readonly authenticate: RequestAuthenticator;
  /** Returns a dry-run function that uses the permissions of the requesting user. */
  readonly dryRunFor: (request: Request) => DryRunPatch;
  /** Whether to mount the sign-in page and accept session cookies. */
  readonly requiresSignIn?: boolean;
  /** Unique ID of this process, used in event stream IDs and ETags. */
  readonly epoch: string;
  /** Directory with the generated diagrams and the browser script. */
  readonly folder: string;
}

/** Mounts the web UI and the HTTP API on an Express application. `close` closes all open event streams. */
export function mountWebUiAndApi(app: Express, options: WebUiOptions): { close: () => void } {
  const { view, clock, authenticate, dryRunFor, epoch, folder } = options;
  const stream = new ResourceChangeStream({ view, clock, epoch });
  const diagrams = loadDiagrams(view.kinds, folder);
  const coverage = loadTransitionCoverage(diagrams, folder);
  const limiter = new ConcurrencyLimiter();
  const context: WebContext = { view, authenticate, limiter, dryRunFor, stream, diagrams, coverage };
  const assets = mountAssets(app, folder);
  if (options.requiresSignIn === true)
    mountSignIn(app, clock, authenticate, (request, response, page) => sendPage(request, response, page, assets));
  mountHttpApi(app, context);
  const addPage = (
    path: string,
    render: (authorizer: Authorizer, request: Request) => WebPage | Promise<WebPage>,
  ): void => {
    app.get(path, async (request: Request, response: Response) => {
      const authorizer = await authenticate(request);
      await sendPage(request, response, await limiter.run(authorizer, () => render(authorizer, request)), assets);
    });
  };
  addPage('/', (authorizer) => renderOverviewPage(context, authorizer));
  addPage('/statemachines', () => renderStateMachineListPage(context));
  addPage('/statemachines/:kind', (authorizer, request) =>
    renderStateMachinePage(
      context,
      authorizer,
      String(request.params['kind']),
      getQueryParams(request)['overlay'] === 'coverage',
    ),
  );
  addPage('/resources', (authorizer, request) => {
    const { after, ...rest } = getQueryParams(request);
    const filter = ResourceFilter.safeParse(rest);
    if (!filter.success)
      throw new HttpProblemError(400, 'Invalid filter', filter.error.issues.map(({ message }) => message).join('; '));
    return renderResourceListPage(context, authorizer, filter.data, after);
  });
  addPage('/resources/:kind/:namespace/:name', (authorizer, request) => {
    const seq = getQueryParams(request)['seq'];
    return renderResourcePage(
      context,
      authorizer,
      request.params as unknown as ResourcePathParams,
      seq === undefined ? undefined : Number(seq),
      abortSignalForRequest(request),
    );
  });
  addPage('/resources/:kind/:namespace/:name/events', (authorizer, request) =>
    renderEventsPage(
      context,
      authorizer,
      request.params as unknown as ResourcePathParams,
      abortSignalForRequest(request),
    ),
  );
  addPage('/resources/:kind/:namespace/:name/whatif', async (authorizer, request) => {
    const params = request.params as unknown as ResourcePathParams;
    const { spec } = getQueryParams(request);
    const preview = spec === undefined ? undefined : await previewFromYaml(context, authorizer, params, spec, request);
    return renderPreviewPage(context, authorizer, params, spec, preview);
  });
  addPage('/dependencies', (authorizer, request) =>
    renderDependenciesPage(context, authorizer, getQueryParams(request)['namespace']),
  );
  addPage('/help', () => renderHelpPage());
  app.use((request: Request, _response: Response, next: NextFunction) => {
    next(new HttpProblemError(404, 'Not found', `The page ${request.path} does not exist.`));
  });
  app.use((error: unknown, request: Request, response: Response, next: NextFunction) => {
    if (response.headersSent) return next(error);
    const { status, title, message } = toHttpProblem(error);
    if (status === 401) return response.redirect(303, '/sign-in');
    const body = html`<h1>${title}</h1>
      <p>${message}</p>
      <p><a href="/">Go to the overview</a></p>`;
    response.status(status);
    return sendPage(request, response, { title, path: '', body }, assets);
  });
  return { close: () => stream.close() };
}

/** Returns the query parameters that have a value. An HTML form also submits its empty fields. */
function getQueryParams(request: Request): Record<string, string> {
  return Object.fromEntries(
    Object.entries(request.query).flatMap(([name, value]) =>
      typeof value === 'string' && value !== '' ? [[name, value]] : [],
    ),
  );
}

/** Previews a spec change given as YAML. Returns an error message if the input is invalid. */
async function previewFromYaml(
  context: WebContext,
  authorizer: Authorizer,
  params: ResourcePathParams,
  text: string,
  request: Request,
): Promise<ChangePreview | string> {
  // Check access first, so that input from an unauthorized user is never parsed.
  const { kind, cr } = requireVisibleResource(context, authorizer, params);
  try {
    const spec = parseSpecYaml(text);
    if (typeof spec !== 'object' || spec === null || Array.isArray(spec))
      return 'The input must be a YAML map of spec fields, such as `replicas: 3`.';
    return await previewChange(
      { view: context.view, authorizer, dryRun: context.dryRunFor(request) },
      kind,
      cr,
      { spec: spec as Record<string, unknown> },
      abortSignalForRequest(request),
    );
  } catch (error) {
    if (error instanceof HttpProblemError) throw error;
    if (error instanceof InvalidPreviewError) return error.message;
    throw error;
  }
}

/**
 * The maximum length of YAML input from a user. The limit is low because parsing time grows quadratically with the
 * length.
 */
const maxYamlLength = 2048;

/** Parses user input as YAML. Aliases are rejected because they can be circular or expand exponentially. */
function parseSpecYaml(text: string): unknown {
  if (text.length > maxYamlLength)
    throw new InvalidPreviewError(
      `The input must be at most ${maxYamlLength} characters. Enter only the fields to change, or send larger input as JSON to POST /api/v1/…/whatif.`,
    );
  try {
    return parseYaml(text, { maxAliasCount: 0, logLevel: 'error' });
  } catch (error) {
    if (error instanceof ReferenceError)
      throw new InvalidPreviewError('YAML aliases (*name) are not supported. Specify each value in full.');
    throw new InvalidPreviewError(error instanceof Error ? error.message : String(error));
  }
}

async function sendPage(request: Request, response: Response, page: WebPage, assets: AssetPaths): Promise<void> {
  response.set('Cache-Control', 'no-store');
  await sendTextResponse(
    request,
    response,
    'html',
    renderHtmlDocument(page, assets, response.locals['hasSession'] === true),
  );
}

/** Serves the style sheet and the script under content-hashed paths, so that browsers can cache them indefinitely. */
function mountAssets(app: Express, folder: string): AssetPaths {
  const serve = (name: string, type: string, text: string): string => {
    const path = `/assets/${createHash('sha256').update(text).digest('hex').slice(0, 12)}/${name}`;
    app.get(path, (request: Request, response: Response) => {
      response.set('Cache-Control', 'public, max-age=31536000, immutable');
      return sendTextResponse(request, response, type, text);
    });
    return path;
  };
  return {
    style: serve('style.css', 'text/css', webUiCss),
    script: serve('client.js', 'text/javascript', readFileSync(join(folder, 'client.js'), 'utf8')),
  };
}
