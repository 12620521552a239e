import type { ErrorRequestHandler, Response } from 'express';
import { isApiError } from '../../../kube/errors.ts';
import { PlanError } from '../../plan/schema.ts';

/** An error that is sent to the client in the problem details format of RFC 9457. */
export class HttpProblemError extends Error {
  readonly status: number;
  readonly title: string;

  constructor(status: number, title: string, detail: string) {
    super(detail);
    this.status = status;
    this.title = title;
  }
}

export function sendProblemDetails(response: Response, { status, title, message }: HttpProblemError): void {
  response
    .status(status)
    .set('Cache-Control', 'no-store')
    .type('application/problem+json')
    .send(JSON.stringify({ type: 'about:blank', title, status, detail: message }));
}

/** Returns an Express error handler that responds with `send`. It passes unexpected errors on, so the server logs them. */
export function handleErrorsWith(
  send: (response: Response, problem: HttpProblemError) => unknown,
): ErrorRequestHandler {
  return async (error: unknown, request, response, next) => {
    if (response.headersSent) return next(error);
    const problem = toHttpProblem(error);
    // A client that disconnects cancels the work for its request.
    const isCanceled = request.socket.destroyed && isCancellation(error);
    await send(response, problem);
    if (problem.status === 500 && !isCanceled) next(error);
  };
}

function isCancellation(error: unknown): boolean {
  return isApiError(error, 'Network') || (error instanceof Error && error.name === 'AbortError');
}

/** Converts any error to an HTTP problem. Unexpected errors become a generic 500 that reveals no internal details. */
function toHttpProblem(error: unknown): HttpProblemError {
  if (error instanceof HttpProblemError) return error;
  if (error instanceof PlanError) return new HttpProblemError(422, 'Preview failed', error.message);
  const { status, message } = error as { status?: unknown; message?: unknown };
  if (typeof status === 'number' && status < 500) return new HttpProblemError(status, 'Bad request', String(message));
  return new HttpProblemError(
    500,
    'Internal server error',
    'The request failed. Check the operator log for the cause.',
  );
}
