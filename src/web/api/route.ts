import type { Request, Response } from 'express';
import type { z } from 'zod';
import type { Authorizer } from '../access/access.ts';
import type { WebContext } from '../context.ts';

/** One thing that can be asked: the OpenAPI document and the checks of what comes in are made of it. */
export interface ApiRoute {
  readonly method: 'get' | 'post';
  /** With `{name}` for its parts. */
  readonly path: string;
  readonly description: string;
  readonly query?: z.ZodObject;
  readonly body?: z.ZodObject;
  /** JSON of this shape, or the media types of something else. */
  readonly responseSchema: z.ZodType | readonly string[];
  readonly handle: (apiRequest: ApiRequest) => unknown;
  /** The caches alone are read for it, so that it is the same until something changes. */
  readonly readsOnlyCache?: boolean;
}

export interface ApiRequest {
  readonly context: WebContext;
  readonly authorizer: Authorizer;
  readonly params: Readonly<Record<string, string>>;
  readonly query: never;
  readonly body: never;
  readonly request: Request;
  readonly response: Response;
}
