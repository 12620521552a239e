import * as z from 'zod';
import type { ApiRoute } from './route.ts';

/** Generates the OpenAPI 3.1 document from the route definitions. */
export function buildOpenApiDocument(title: string, prefix: string, routes: readonly ApiRoute[]): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const { method, path, description, query, body, responseSchema } of routes) {
    const pathParams = [...path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => name);
    const { properties = {} } =
      query === undefined ? {} : (toJsonSchema(query, 'input') as { properties?: Record<string, object> });
    const content: Record<string, object> = isMediaTypes(responseSchema)
      ? Object.fromEntries(responseSchema.map((type) => [type, {}]))
      : { 'application/json': { schema: toJsonSchema(responseSchema, 'output') } };
    paths[prefix + path] = {
      ...paths[prefix + path],
      [method]: {
        summary: description,
        parameters: [
          ...pathParams.map((name) => ({ name, in: 'path', required: true, schema: { type: 'string' } })),
          ...Object.entries(properties).map(([name, schema]) => ({ name, in: 'query', schema })),
        ],
        ...(body === undefined
          ? {}
          : { requestBody: { content: { 'application/json': { schema: toJsonSchema(body, 'input') } } } }),
        responses: {
          200: { description, content },
          default: {
            description: 'Error, in the problem details format of RFC 9457',
            content: { 'application/problem+json': {} },
          },
        },
      },
    };
  }
  return { openapi: '3.1.0', info: { title, version: 'v1' }, paths };
}

function isMediaTypes(responseSchema: ApiRoute['responseSchema']): responseSchema is readonly string[] {
  return Array.isArray(responseSchema);
}

function toJsonSchema(schema: z.ZodType, io: 'input' | 'output'): object {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, { io });
  return rest;
}
