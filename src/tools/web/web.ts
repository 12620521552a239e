import type { Express, NextFunction, Request, Response } from 'express';
import type { LogReader } from '../../kube/pod-log.ts';
import type { Clock } from '../../kube/clock.ts';
import type { OperatorView } from '../../runtime/server/operator-view.ts';
import type { RequestAuthenticator, DryRunPatch, Authorizer } from './access/access.ts';
import { mountSignIn } from './access/sign-in.ts';
import { ConcurrencyLimiter } from './access/concurrency-limiter.ts';
import { handleErrorsWith, HttpProblemError } from './api/problem.ts';
import { mountHttpApi } from './api/routes.ts';
import { mountAssets } from './assets.ts';
import { listVisibleNamespaces, type WebContext } from './context.ts';
import { renderActivityPage } from './pages/activity.ts';
import { hasNarrowScreen } from './pages/canvas.ts';
import { renderBackupsPage } from './pages/backups.ts';
import { renderDependenciesPage } from './pages/dependencies.ts';
import { renderErrorPage } from './pages/error.ts';
import { renderHelpPage } from './pages/help.ts';
import { renderResourcePage } from './pages/resource.ts';
import { renderResourceListPage } from './pages/list.ts';
import { renderStateMachinePage, renderStateMachineListPage } from './pages/machine.ts';
import { renderOverviewPage } from './pages/overview.ts';
import { overviewPath, renderHtmlDocument, type NavLink, type PageQuery, type WebPage } from './pages/page.ts';
import type { Planner } from './preview.ts';
import { sendTextResponse } from './send.ts';
import { ResourceChangeStream } from './stream.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';

type PageRenderer = (authorizer: Authorizer, query: PageQuery, request: Request) => WebPage | Promise<WebPage>;

/** An additional page with its own navigation link and routes. The sandbox uses this to add its workbench. */
export interface WebUiExtension {
  readonly link: NavLink;
  /** Text that the navigation bar shows on every page. */
  readonly notice: string;
  /** Returns the number of milliseconds by which the clock of the operator is ahead of real time. */
  readonly getClockOffsetMs: () => number;
  readonly render: (context: WebContext, ...request: Parameters<PageRenderer>) => Promise<WebPage>;
  readonly mount: (app: Express, context: WebContext) => void;
  /** Stops the background work of the extension. */
  readonly close: () => void;
}

export interface WebUiOptions {
  readonly view: OperatorView;
  readonly clock: Clock;
  readonly authenticate: RequestAuthenticator;
  /** Returns a dry-run function that uses the permissions of the requesting user. */
  readonly dryRunFor: (request: Request) => DryRunPatch;
  /** Returns a log reader that uses the permissions of the requesting user. */
  readonly logReaderFor: (request: Request) => LogReader;
  readonly planner: Planner;
  /** Whether to mount the sign-in page and accept session cookies. */
  readonly requiresSignIn?: boolean;
  /** Unique ID of this process, used in event stream IDs and ETags. */
  readonly epoch: string;
  readonly extension?: WebUiExtension | undefined;
}

/** Mounts the web UI and the HTTP API on an Express application. `close` closes all open event streams. */
export function mountWebUiAndApi(app: Express, options: WebUiOptions): { close: () => void } {
  const { view, clock, authenticate, dryRunFor, logReaderFor, planner, epoch, extension } = options;
  const stream = new ResourceChangeStream({ view, clock, epoch });
  const limiter = new ConcurrencyLimiter();
  const context: WebContext = { view, authenticate, limiter, dryRunFor, logReaderFor, planner, stream };
  const assets = mountAssets(app);
  const operator = getOperatorOf(view.kinds);
  const hiddenPaths = listEmptyPages(view.kinds);
  const sendPage = (request: Request, response: Response, page: WebPage, namespaces: string[] = []): Promise<void> => {
    const document = renderHtmlDocument(page, {
      operator,
      hiddenPaths,
      assets,
      namespaces,
      extension,
      query: getQueryParams(request),
      hasSession: response.locals['hasSession'] === true,
      theme: /(?:^|; )theme=(light|dark)(?:;|$)/.exec(request.get('Cookie') ?? '')?.[1],
    });
    if (page.reloadAfterSeconds !== undefined) response.set('Refresh', String(page.reloadAfterSeconds));
    return sendTextResponse(request, response.set('Cache-Control', 'no-store'), 'html', document);
  };
  if (options.requiresSignIn === true) mountSignIn(app, operator, clock, authenticate, sendPage);
  mountHttpApi(app, context);
  const addPage = (path: string, render: PageRenderer): void => {
    if (hiddenPaths.includes(path)) return;
    app.get(path, async (request: Request, response: Response) => {
      const authorizer = await authenticate(request);
      const page = await limiter.run(authorizer, () => render(authorizer, getQueryParams(request), request));
      await sendPage(request, response, page, listVisibleNamespaces(context, authorizer));
    });
  };
  for (const path of ['/', overviewPath])
    addPage(path, (authorizer, query) => renderOverviewPage(context, authorizer, query['namespace']));
  addPage('/statemachines', () => renderStateMachineListPage(context));
  addPage('/statemachines/:kind', (authorizer, query, request) =>
    renderStateMachinePage(context, authorizer, String(request.params['kind']), query),
  );
  addPage('/resources', (authorizer, query) => renderResourceListPage(context, authorizer, query));
  addPage('/resources/:kind/:namespace/:name{/:tab}', (authorizer, query, request) =>
    renderResourcePage(context, authorizer, query, request),
  );
  addPage('/dependencies', (authorizer, query, request) =>
    renderDependenciesPage(context, authorizer, query['namespace'], hasNarrowScreen(request)),
  );
  addPage('/activity', (authorizer, query) => renderActivityPage(context, authorizer, query));
  addPage('/backups', (authorizer, query) => renderBackupsPage(context, authorizer, query['namespace']));
  addPage('/help', () => renderHelpPage(operator.command));
  if (extension !== undefined) {
    addPage(extension.link.href, (...request) => extension.render(context, ...request));
    extension.mount(app, context);
  }
  app.use((request: Request, _response: Response, next: NextFunction) => {
    next(new HttpProblemError(404, 'Not found', `The page ${request.path} does not exist.`));
  });
  app.use(
    handleErrorsWith((response, problem) =>
      problem.status === 401
        ? response.redirect(303, '/sign-in')
        : sendPage(response.req, response.status(problem.status), renderErrorPage(problem)),
    ),
  );
  return { close: () => [stream, extension].forEach((part) => part?.close()) };
}

/** Returns the paths of the pages that could never have content for these kinds. */
function listEmptyPages(kinds: readonly KindDefinition[]): string[] {
  return [
    ...(kinds.some(({ type }) => type.kind === 'OpenStackBackup') ? [] : ['/backups']),
    ...(kinds.some(({ plan }) => Object.keys(plan.dependencies ?? {}).length > 0) ? [] : ['/dependencies']),
  ];
}

/** Returns the query parameters that have a value. An HTML form also submits its empty fields. */
function getQueryParams(request: Request): PageQuery {
  return Object.fromEntries(
    Object.entries(request.query).flatMap(([name, value]) =>
      typeof value === 'string' && value !== '' ? [[name, value]] : [],
    ),
  );
}
