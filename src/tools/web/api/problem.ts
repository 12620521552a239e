import type { Response } from 'express';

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
