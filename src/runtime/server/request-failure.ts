import type { IncomingMessage } from 'node:http';
import { redactSecrets } from '../controller/redact-secrets.ts';

/** The log fields of an unexpected error in an HTTP request. */
export interface RequestFailure {
  /** The method and the path. The query is omitted, because it can contain a spec. */
  readonly request: string;
  readonly err: Error;
}

/** Copies only the message and the stack of an error, because its other properties can hold a request body. */
export function describeRequestFailure(error: unknown, { method, url = '', headers }: IncomingMessage): RequestFailure {
  const { name, message, stack = '' } = error instanceof Error ? error : new Error('A non-error value was thrown');
  const token = headers.authorization?.split(' ').slice(1) ?? [];
  // A parser quotes its input, which can be a Secret.
  const isParserError = error instanceof SyntaxError || name.startsWith('YAML');
  const err = new Error(isParserError ? `${name} in parsed text` : redactSecrets(`${name}: ${message}`, token));
  const frames = stack.replace(message, '').match(/^ {4}at .*/gm) ?? [];
  err.stack = [err.message, ...frames].join('\n');
  return { request: `${method} ${url.split('?')[0]}`, err };
}
