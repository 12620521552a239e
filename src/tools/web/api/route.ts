import type { Request, Response } from 'express';
import type { z } from 'zod';
import type { Authorizer } from '../access/access.ts';
import type { WebContext } from '../context.ts';

/** One endpoint of the HTTP API. The OpenAPI document and the request validation are derived from it. */
export interface ApiRoute {
  readonly method: 'get' | 'post';
  /** Path template with `{name}` placeholders for parameters. */
  readonly path: string;
  readonly description: string;
  readonly query?: z.ZodObject;
  readonly body?: z.ZodObject;
  /** The size limit of the body in bytes. Defaults to 64 KiB. */
  readonly maxBodyBytes?: number;
  /** Rejects if the user may not use the route. It runs before the body is read. */
  readonly authorize?: (caller: Pick<ApiRequest, 'context' | 'authorizer' | 'params'>) => Promise<void>;
  /** The schema of a JSON response, or the media types of any other response. */
  readonly responseSchema: z.ZodType | readonly string[];
  readonly handle: (apiRequest: ApiRequest) => unknown;
  /**
   * True if the response depends only on the operator's watch cache. Such a response gets an ETag, which changes
   * whenever a cached resource changes.
   */
  readonly readsOnlyCache?: boolean;
}

/** The input of a route handler. `query` and `body` have been validated against the route's schemas. */
export interface ApiRequest {
  readonly context: WebContext;
  readonly authorizer: Authorizer;
  readonly params: Readonly<Record<string, string>>;
  readonly query: unknown;
  readonly body: unknown;
  readonly request: Request;
  readonly response: Response;
}
