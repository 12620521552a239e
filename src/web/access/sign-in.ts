import { urlencoded, type Express, type NextFunction, type Request, type Response } from 'express';
import type { Clock } from '../../kube/ports.ts';
import { Problem } from '../api/problem.ts';
import { html } from '../html.ts';
import type { Page } from '../pages/page.ts';
import type { Access } from './access.ts';
import { sessionMs, Sessions } from './session.ts';

type Send = (request: Request, response: Response, page: Page) => Promise<void>;

/**
 * A page to sign in with a token, which stays here: the browser gets a cookie that no script can read and no other site can
 * send, and that is of no use anywhere else. The token is never in an address. From then on a request with the cookie is
 * one with the token.
 */
export function mountSignIn(app: Express, clock: Clock, access: Access, send: Send): void {
  const sessions = new Sessions(clock);
  app.use((request: Request, response: Response, next: NextFunction) => {
    const token = sessions.tokenOf(cookieIn(request, nameFor(request)));
    if (token !== undefined) request.headers.authorization ??= `Bearer ${token}`;
    response.locals['hasSession'] = token !== undefined;
    next();
  });
  app.get('/sign-in', async (request: Request, response: Response) => {
    const isOver = cookieIn(request, nameFor(request)) !== undefined && (await isRefused(access, request));
    await send(request, response, signIn(isOver ? over : undefined));
  });
  app.post(
    '/sign-in',
    sameOrigin,
    urlencoded({ extended: false, limit: '64kb' }),
    async (request: Request, response: Response) => {
      const { token } = (request.body ?? {}) as { token?: unknown };
      const given = typeof token === 'string' ? token.trim() : '';
      if (!/^[\w.~+/=-]{1,16384}$/.test(given)) {
        response.status(400);
        await send(request, response, signIn('The token format is invalid. Paste the complete token, without spaces.'));
        return;
      }
      request.headers.authorization = `Bearer ${given}`;
      try {
        const { name = '' } = await access(request);
        sessions.end(cookieIn(request, nameFor(request)));
        response.cookie(nameFor(request), sessions.begin(name, given), { ...options(request), maxAge: sessionMs });
      } catch (error) {
        if (!(error instanceof Problem) || error.status !== 401) throw error;
        response.status(401);
        await send(request, response, signIn(`Sign-in failed. ${error.message}`));
        return;
      }
      response.redirect(303, '/');
    },
  );
  app.post('/sign-out', sameOrigin, (request: Request, response: Response) => {
    sessions.end(cookieIn(request, nameFor(request)));
    response.clearCookie(nameFor(request), options(request)).redirect(303, '/sign-in');
  });
}

const over =
  'Your session is no longer valid. The session or its token expired, or you are connected to a different operator ' +
  'process. Sign in again.';

async function isRefused(access: Access, request: Request): Promise<boolean> {
  try {
    await access(request);
    return false;
  } catch (error) {
    return error instanceof Problem && error.status === 401;
  }
}

/** With the port, of which cookies know nothing: pages of two clouds on one machine would sign each other out. */
function nameFor(request: Request): string {
  const [, port = ''] = /:([0-9]+)$/.exec(request.get('Host') ?? '') ?? [];
  return `${request.secure ? '__Host-' : ''}openstack-operator-session${port}`;
}

function cookieIn(request: Request, name: string): string | undefined {
  const cookies = (request.get('Cookie') ?? '').split(/; */);
  return cookies.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1);
}

function options(request: Request) {
  return { httpOnly: true, sameSite: 'strict', path: '/', secure: request.secure } as const;
}

/** A form of another site must not sign anybody in or out. */
function sameOrigin(request: Request, _response: Response, next: NextFunction): void {
  const origin = request.get('Origin');
  const isSame = origin !== undefined && URL.canParse(origin) && new URL(origin).host === request.get('Host');
  next(
    isSame
      ? undefined
      : new Problem(403, 'Forbidden', 'Cross-origin requests are not allowed. Use the form in the web UI.'),
  );
}

function signIn(trouble?: string): Page {
  const body = html`<h1>Sign in</h1>
    ${trouble === undefined ? '' : html`<p class="message failed">${trouble}</p>`}
    <form method="post" action="/sign-in">
      <label>Token<input type="password" name="token" autocomplete="off" required size="60" /></label>
      <p><button>Sign in</button></p>
    </form>
    <p class="note">
      The web UI shows only the resources that your token has permission to list. To create a token for a
      ServiceAccount, run:
    </p>
    <pre>kubectl create token SERVICEACCOUNT -n NAMESPACE</pre>`;
  return { title: 'Sign in', path: '/sign-in', body };
}
