/**
 * A sequence of HTTP requests that runs in a dedicated namespace. `{ns}` expands to that namespace. `{uid:x}`,
 * `{rv:x}`, `{name:x}` and `{continue:x}` expand to metadata fields of the saved response `x`.
 */
export interface ConformanceScenario {
  readonly name: string;
  readonly steps: readonly ScenarioStep[];
}

/** A named group of scenarios that share one transcript file. */
export interface ConformanceSuite {
  readonly name: string;
  readonly scenarios: readonly ConformanceScenario[];
}

export type ScenarioStep = RequestStep | OpenWatchStep | CollectWatchStep;

export interface RequestStep {
  readonly step: 'call';
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE' | 'HEAD' | 'OPTIONS';
  /** The path including the query string, not URL-encoded. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** The request body. A string is sent unchanged, and any other value is sent as JSON. */
  readonly body?: unknown;
  /** The name under which later steps refer to the response. */
  readonly as?: string;
  /** Repeats the request until the response meets this condition. Only the last response is compared. */
  readonly until?: PollCondition;
  /**
   * Selects the part of the response to compare. Use it to exclude fields that differ between the simulated and the
   * real API server.
   */
  readonly projection?: ResponseProjection;
  /**
   * The reason why the sandbox (the simulated API server) intentionally rejects this request. Omit it for supported
   * requests.
   */
  readonly unsupportedReason?: string;
}

/**
 * The condition that ends polling. It tests the response's status code, one value in its body, or its number of list
 * items.
 */
export type PollCondition =
  | { readonly status: number }
  | { readonly at: readonly (string | number)[]; readonly is: unknown }
  | { readonly items: number };

/** Selects the part of a response body to compare. `name` labels the selection in the file of recorded responses. */
export interface ResponseProjection {
  readonly name: string;
  readonly select: (body: never) => unknown;
}

/** Opens a watch that stays open during the following steps. The step completes once the watch is established. */
export interface OpenWatchStep {
  readonly step: 'watch';
  readonly watch: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * Collects the events of a watch for comparison. The step waits until the given number of events has arrived or the
 * server closes the watch.
 */
export interface CollectWatchStep {
  readonly step: 'collect';
  readonly watch: string;
  readonly events: number | 'all';
}

export type RequestStepOptions = Partial<
  Pick<RequestStep, 'headers' | 'as' | 'until' | 'projection' | 'unsupportedReason'>
>;

export const JSON_CONTENT_TYPE = 'application/json';
export const APPLY_PATCH = 'application/apply-patch+yaml';
export const MERGE_PATCH = 'application/merge-patch+json';
export const STRATEGIC_MERGE_PATCH = 'application/strategic-merge-patch+json';
export const JSON_PATCH = 'application/json-patch+json';

export function get(path: string, options: RequestStepOptions = {}): RequestStep {
  return requestStep('GET', path, undefined, options);
}

export function post(path: string, body: unknown, options: RequestStepOptions = {}): RequestStep {
  return requestStep('POST', path, body, options);
}

export function put(path: string, body: unknown, options: RequestStepOptions = {}): RequestStep {
  return requestStep('PUT', path, body, options);
}

export function remove(path: string, body?: unknown, options: RequestStepOptions = {}): RequestStep {
  return requestStep('DELETE', path, body, options);
}

export function patch(type: string, path: string, body: unknown, options: RequestStepOptions = {}): RequestStep {
  return requestStep('PATCH', path, body, { ...options, headers: { 'Content-Type': type, ...options.headers } });
}

/** Returns a server-side apply request. `query` adds parameters after `fieldManager`, such as `force=true`. */
export function apply(
  manager: string,
  path: string,
  body: unknown,
  query = '',
  options: RequestStepOptions = {},
): RequestStep {
  const extraQuery = query === '' ? '' : `&${query}`;
  return patch(APPLY_PATCH, `${path}?fieldManager=${manager}${extraQuery}`, body, options);
}

export function requestStep(
  method: RequestStep['method'],
  path: string,
  body: unknown,
  options: RequestStepOptions = {},
): RequestStep {
  const headers = { ...(body === undefined ? {} : { 'Content-Type': JSON_CONTENT_TYPE }), ...options.headers };
  return { step: 'call', method, path, ...options, headers, ...(body === undefined ? {} : { body }) };
}

export function openWatch(name: string, path: string, headers: Readonly<Record<string, string>> = {}): OpenWatchStep {
  return { step: 'watch', watch: name, path, headers };
}

export function collectWatchEvents(name: string, events: number | 'all'): CollectWatchStep {
  return { step: 'collect', watch: name, events };
}
