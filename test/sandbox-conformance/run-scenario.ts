import { setTimeout as sleep } from 'node:timers/promises';
import type { HttpResponseHead, HttpRequest, HttpStream, ApiServerTarget } from './http.ts';
import { ResponseNormalizer } from './normalize.ts';
import type { RequestStep, CollectWatchStep, OpenWatchStep, ConformanceScenario, PollCondition } from './step.ts';

/** A request and its normalized response, as stored in a transcript. */
export interface HttpExchange {
  readonly request: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly compared?: string;
  readonly unsupportedReason?: string;
  readonly response: RecordedResponse;
}

export interface RecordedResponse {
  readonly status: number;
  readonly contentType: string;
  readonly warnings?: readonly string[];
  readonly body?: unknown;
  readonly events?: readonly unknown[];
}

/** Runs a scenario against a server in a dedicated namespace. Error responses are recorded, not thrown. */
export async function runConformanceScenario(
  target: ApiServerTarget,
  scenario: ConformanceScenario,
  namespace: string,
): Promise<HttpExchange[]> {
  const savedResponses = new Map<string, Body>();
  const streams = new Map<string, { readonly opened: OpenWatchStep; readonly stream: HttpStream }>();
  const normalizer = new ResponseNormalizer(namespace, Date.now());
  const exchanges: HttpExchange[] = [];
  await createNamespace(target, namespace);
  try {
    for (const step of scenario.steps) {
      if (step.step === 'call') exchanges.push(await runRequestStep(step));
      else if (step.step === 'watch') {
        const stream = await target.open({
          method: 'GET',
          path: expandPlaceholders(step.path),
          headers: requestHeaders(step),
        });
        streams.set(step.watch, { opened: step, stream });
      } else exchanges.push(await runCollectStep(step));
    }
  } finally {
    for (const { stream } of streams.values()) stream.close();
    await target.send({ method: 'DELETE', path: `/api/v1/namespaces/${namespace}`, headers: {} }).catch(() => {});
  }
  return exchanges;

  async function runRequestStep(call: RequestStep): Promise<HttpExchange> {
    const text = typeof call.body === 'string' ? call.body : JSON.stringify(call.body);
    const body = text === undefined ? undefined : expandPlaceholders(text);
    const request = { method: call.method, path: expandPlaceholders(call.path), headers: requestHeaders(call), body };
    const { response, parsed } = await sendUntil(target, request, call.until);
    if (call.as !== undefined) savedResponses.set(call.as, (parsed ?? {}) as Body);
    const comparedBody =
      call.projection === undefined || response.status >= 400 ? parsed : call.projection.select(parsed as never);
    return {
      request: `${call.method} ${call.path}`,
      ...(Object.keys(call.headers).length === 0 ? {} : { headers: call.headers }),
      ...(call.body === undefined ? {} : { body: call.body }),
      ...(call.projection === undefined ? {} : { compared: call.projection.name }),
      ...(call.unsupportedReason === undefined ? {} : { unsupportedReason: call.unsupportedReason }),
      response: {
        ...recordHead(response),
        ...(comparedBody === undefined ? {} : { body: normalizer.normalize(comparedBody) }),
      },
    };
  }

  async function runCollectStep({ watch, events }: CollectWatchStep): Promise<HttpExchange> {
    const { opened, stream } = streams.get(watch)!;
    const readsToEnd = events === 'all' || stream.status >= 400;
    const isComplete = (): boolean => stream.ended || (!readsToEnd && stream.lines.length >= events);
    await waitFor(isComplete, target.waitTimeoutMs);
    if (!isComplete())
      throw new Error(`${opened.path} sent ${stream.lines.length} events, but the scenario waits for ${events}`);
    const lines = readsToEnd ? stream.lines : stream.lines.slice(0, events);
    stream.close();
    return {
      request: `WATCH ${opened.path}`,
      ...(Object.keys(opened.headers).length === 0 ? {} : { headers: opened.headers }),
      response: {
        ...recordHead(stream),
        events: dedupeBookmarks(lines.map((line) => normalizer.normalize(parseJsonOrText(line)))),
      },
    };
  }

  function recordHead({ status, contentType, warnings }: HttpResponseHead): RecordedResponse {
    const warningsField =
      warnings.length === 0 ? {} : { warnings: warnings.map((warning) => String(normalizer.normalize(warning))) };
    return { status, contentType, ...warningsField };
  }

  function expandPlaceholders(text: string): string {
    return text.replaceAll('{ns}', namespace).replaceAll(REFERENCE, (_, field: string, name: string) => {
      const metadata = savedResponses.get(name)?.metadata ?? {};
      return metadata[FIELDS[field] ?? field] ?? `no-${field}-of-${name}`;
    });
  }
}

interface Body {
  readonly metadata?: Readonly<Record<string, string | undefined>>;
}

const REFERENCE = /\{(uid|rv|name|continue):([\w-]+)\}/g;
const FIELDS: Readonly<Record<string, string>> = { rv: 'resourceVersion' };
const POLL_MS = 40;

function requestHeaders({ headers }: { readonly headers: Readonly<Record<string, string>> }): Record<string, string> {
  return { Accept: 'application/json', 'User-Agent': 'contract/1 (suite)', ...headers };
}

/** Creates the namespace and waits for its default ServiceAccount and root CA ConfigMap. */
async function createNamespace(target: ApiServerTarget, name: string): Promise<void> {
  const object = { apiVersion: 'v1', kind: 'Namespace', metadata: { name } };
  const headers = { 'Content-Type': 'application/json' };
  await target.send({ method: 'POST', path: '/api/v1/namespaces', headers, body: JSON.stringify(object) });
  for (const path of ['serviceaccounts/default', 'configmaps/kube-root-ca.crt']) {
    const request = { method: 'GET', path: `/api/v1/namespaces/${name}/${path}`, headers: {} };
    await sendUntil(target, request, { status: 200 });
  }
}

async function sendUntil(target: ApiServerTarget, request: HttpRequest, until: PollCondition | undefined) {
  const deadline = Date.now() + target.waitTimeoutMs;
  for (;;) {
    const response = await target.send(request);
    const parsed = response.text === '' ? undefined : parseJsonOrText(response.text);
    if (until === undefined || isConditionMet(until, response.status, parsed) || Date.now() > deadline)
      return { response, parsed };
    await sleep(POLL_MS);
  }
}

function isConditionMet(until: PollCondition, status: number, body: unknown): boolean {
  if ('status' in until) return until.status === status;
  if ('items' in until) return (body as { items?: unknown[] }).items?.length === until.items;
  let value = body;
  for (const key of until.at) value = (value as Record<string | number, unknown> | undefined)?.[key];
  return JSON.stringify(value) === JSON.stringify(until.is);
}

async function waitFor(isTrue: () => boolean, timeoutMs: number): Promise<void> {
  const deadline = Date.now() + timeoutMs;
  while (!isTrue() && Date.now() < deadline) await sleep(10);
}

function parseJsonOrText(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return text;
  }
}

/** Collapses consecutive identical bookmarks, because their number depends on timing. */
function dedupeBookmarks(events: readonly unknown[]): unknown[] {
  const texts = events.map((event) => JSON.stringify(event));
  return events.filter((_, index) => !(texts[index]!.includes('"BOOKMARK"') && texts[index] === texts[index - 1]));
}
