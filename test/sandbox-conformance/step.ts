/**
 * What a scenario says: HTTP requests, one after another, in a namespace of its own. `{ns}` stands for that namespace,
 * `{uid:x}`, `{rv:x}`, `{name:x}` and `{continue:x}` for what the answer kept as `x` had in its metadata.
 */
export interface ConformanceScenario {
  readonly name: string;
  readonly steps: readonly ScenarioStep[];
}

export interface ConformanceSuite {
  readonly name: string;
  readonly scenarios: readonly ConformanceScenario[];
}

export type ScenarioStep = RequestStep | OpenWatchStep | CollectWatchStep;

export interface RequestStep {
  readonly step: 'call';
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE' | 'HEAD' | 'OPTIONS';
  /** With its query, not yet escaped. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** A string is sent as it is, anything else as JSON. */
  readonly body?: unknown;
  /** Under which name later steps refer to the answer. */
  readonly as?: string;
  /** Asked again and again until the answer is so; only the last one counts. */
  readonly until?: PollCondition;
  /** What of the answer is compared, where the whole cannot be equal. */
  readonly projection?: ResponseProjection;
  /** Why the sandbox refuses this rather than doing something almost right. */
  readonly refused?: string;
}

export type PollCondition =
  | { readonly status: number }
  | { readonly at: readonly (string | number)[]; readonly is: unknown }
  | { readonly items: number };

export interface ResponseProjection {
  readonly name: string;
  readonly select: (body: never) => unknown;
}

/** Opens a watch beside the following steps. It is open when this step is over. */
export interface OpenWatchStep {
  readonly step: 'watch';
  readonly watch: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** Waits until an open watch has delivered so many events, or until the server has ended it, and compares them all. */
export interface CollectWatchStep {
  readonly step: 'collect';
  readonly watch: string;
  readonly events: number | 'all';
}

export type RequestStepOptions = Partial<Pick<RequestStep, 'headers' | 'as' | 'until' | 'projection' | 'refused'>>;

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

/** Server-side apply by a manager. `query` follows the manager: `force=true`. */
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
