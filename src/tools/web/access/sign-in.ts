import { urlencoded, type Express, type NextFunction, type Request, type Response } from 'express';
import type { Clock } from '../../../kube/clock.ts';
import type { OperatorDefinition } from '../../../machines/engine/operator-definition.ts';
import { HttpProblemError } from '../api/problem.ts';
import { html } from '../../markup/html.ts';
import { renderCommands } from '../pages/components.ts';
import type { WebPage } from '../pages/page.ts';
import type { RequestAuthenticator } from './access.ts';
import { sessionLifetimeMs, SessionStore } from './session.ts';

type SendPage = (request: Request, response: Response, page: WebPage) => Promise<void>;

/**
 * Mounts the sign-in and sign-out routes and the session middleware. The token stays on the server and never appears in
 * a URL. The browser receives an HttpOnly, SameSite session cookie. The middleware converts that cookie to an
 * Authorization header.
 */
export function mountSignIn(
  app: Express,
  { name, command }: OperatorDefinition,
  clock: Clock,
  authenticate: RequestAuthenticator,
  send: SendPage,
): void {
  // Behind a proxy that terminates TLS, X-Forwarded-Proto makes the cookie Secure. No access decision uses such headers.
  app.set('trust proxy', true);
  const sessionCookieName = (request: Request): string => getCookieName(name, request);
  const renderSignInPage = (errorMessage?: string): WebPage => renderSignInForm(command, errorMessage);
  const sessions = new SessionStore(clock);
  app.use((request: Request, response: Response, next: NextFunction) => {
    const token = sessions.getToken(readCookie(request, sessionCookieName(request)));
    if (token !== undefined) request.headers.authorization ??= `Bearer ${token}`;
    response.locals['hasSession'] = token !== undefined;
    next();
  });
  app.get('/sign-in', async (request: Request, response: Response) => {
    const isSessionExpired =
      readCookie(request, sessionCookieName(request)) !== undefined && (await isUnauthorized(authenticate, request));
    await send(request, response, renderSignInPage(isSessionExpired ? sessionExpiredMessage : undefined));
  });
  app.post(
    '/sign-in',
    requireSameOrigin,
    urlencoded({ extended: false, limit: '64kb' }),
    async (request: Request, response: Response) => {
      const { token } = (request.body ?? {}) as { token?: unknown };
      const submittedToken = typeof token === 'string' ? token.trim() : '';
      if (!/^[\w.~+/=-]{1,16384}$/.test(submittedToken)) {
        response.status(400);
        await send(
          request,
          response,
          renderSignInPage('The token format is invalid. Paste the complete token, without spaces.'),
        );
        return;
      }
      request.headers.authorization = `Bearer ${submittedToken}`;
      try {
        const { name = '' } = await authenticate(request);
        sessions.remove(readCookie(request, sessionCookieName(request)));
        response.cookie(sessionCookieName(request), sessions.create(name, submittedToken), {
          ...cookieOptions(request),
          maxAge: sessionLifetimeMs,
        });
      } catch (error) {
        if (!(error instanceof HttpProblemError) || error.status !== 401) throw error;
        response.status(401);
        await send(request, response, renderSignInPage(`Sign-in failed. ${error.message}`));
        return;
      }
      response.redirect(303, '/');
    },
  );
  app.post('/sign-out', requireSameOrigin, (request: Request, response: Response) => {
    sessions.remove(readCookie(request, sessionCookieName(request)));
    response.clearCookie(sessionCookieName(request), cookieOptions(request)).redirect(303, '/sign-in');
  });
}

const sessionExpiredMessage =
  'Your session is no longer valid. The session or its token expired, or you are connected to a different operator ' +
  'process. Sign in again.';

async function isUnauthorized(authenticate: RequestAuthenticator, request: Request): Promise<boolean> {
  try {
    await authenticate(request);
    return false;
  } catch (error) {
    return error instanceof HttpProblemError && error.status === 401;
  }
}

/**
 * Returns the name of the session cookie. The name includes the port, because browsers share cookies across ports.
 * Without the port, two web UIs on one host would overwrite each other's session.
 */
function getCookieName(operatorName: string, request: Request): string {
  const [, port = ''] = /:([0-9]+)$/.exec(request.get('Host') ?? '') ?? [];
  return `${request.secure ? '__Host-' : ''}${operatorName}-session${port}`;
}

function readCookie(request: Request, name: string): string | undefined {
  const cookies = (request.get('Cookie') ?? '').split(/; */);
  return cookies.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1);
}

function cookieOptions(request: Request) {
  return { httpOnly: true, sameSite: 'strict', path: '/', secure: request.secure } as const;
}

/** Rejects cross-origin form posts, so that another site cannot submit a form on behalf of a user. */
export function requireSameOrigin(request: Request, _response: Response, next: NextFunction): void {
  const origin = request.get('Origin');
  const isSameOrigin = origin !== undefined && URL.canParse(origin) && new URL(origin).host === request.get('Host');
  next(
    isSameOrigin
      ? undefined
      : new HttpProblemError(403, 'Forbidden', 'Cross-origin requests are not allowed. Use the form in the web UI.'),
  );
}

function renderSignInForm(command: string, errorMessage: string | undefined): WebPage {
  const body = html`<div class="card sign-in">
    <h1>Sign in</h1>
    <p class="note">The web UI shows only the resources that your Kubernetes token has permission to list.</p>
    ${errorMessage === undefined ? '' : html`<p class="message failed">${errorMessage}</p>`}
    <form method="post" action="/sign-in">
      <label>Token<input type="password" name="token" autocomplete="off" required autofocus /></label>
      <p><button class="button primary">Sign in</button></p>
    </form>
    <p class="note">To sign in without pasting a token, run:</p>
    ${renderCommands([`${command} ui -n NAMESPACE`])}
    <p class="note">To create a token for a ServiceAccount, run:</p>
    ${renderCommands(['kubectl create token SERVICEACCOUNT -n NAMESPACE'])}
  </div>`;
  return { title: 'Sign in', path: '/sign-in', body };
}
