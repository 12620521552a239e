import { randomBytes } from 'node:crypto';
import { withTestCrds } from './crds.ts';
import { diffResponses, type ResponseDifference } from './diff.ts';
import type { ApiServerTarget } from './http.ts';
import { runConformanceScenario, type HttpExchange } from './run-scenario.ts';
import type { ConformanceScenario, ConformanceSuite } from './step.ts';
import type { ConformanceTranscript } from './transcript.ts';

/** A request whose response differs from the recorded one. */
export interface ConformanceFailure {
  readonly scenario: string;
  readonly step: number;
  readonly request: string;
  readonly differences: readonly ResponseDifference[];
}

export interface ConformanceResult {
  readonly suite: string;
  readonly requests: number;
  readonly failures: readonly ConformanceFailure[];
  /** Requests that the sandbox intentionally rejects, each with the reason. */
  readonly unsupported: readonly string[];
}

/** Runs every scenario of a suite and returns the responses of the server. */
export async function recordTranscript(
  target: ApiServerTarget,
  suite: ConformanceSuite,
): Promise<ConformanceTranscript> {
  const exchanges = await mapConcurrently(suite.scenarios, (scenario) => runInNewNamespace(target, suite, scenario));
  return Object.fromEntries(suite.scenarios.map(({ name }, index) => [name, exchanges[index]!]));
}

/**
 * Runs a suite and compares the responses with the recorded ones. If `expectRejections` is true, the server must
 * instead reject each step that has an `unsupportedReason`.
 */
export async function checkConformance(
  target: ApiServerTarget,
  suite: ConformanceSuite,
  transcript: ConformanceTranscript,
  expectRejections: boolean,
): Promise<ConformanceResult> {
  const actualTranscript = await recordTranscript(target, suite);
  const failures: ConformanceFailure[] = [];
  const unsupported: string[] = [];
  let requests = 0;
  for (const { name } of suite.scenarios) {
    const expected = transcript[name] ?? [];
    const actual = actualTranscript[name] ?? [];
    for (let step = 0; step < Math.max(expected.length, actual.length); step++) {
      requests++;
      const [expectedExchange, actualExchange] = [expected[step], actual[step]];
      const request = (actualExchange ?? expectedExchange)!.request;
      if (expectRejections && actualExchange?.unsupportedReason !== undefined)
        unsupported.push(`${request}: ${actualExchange.unsupportedReason}`);
      const differences =
        expectRejections && actualExchange?.unsupportedReason !== undefined
          ? checkRejected(actualExchange)
          : diffExchanges(expectedExchange, actualExchange);
      if (differences.length > 0) failures.push({ scenario: name, step: step + 1, request, differences });
    }
  }
  return { suite: suite.name, requests, failures, unsupported };
}

/** Calls `run` while the CRDs that the scenarios need are installed. */
export async function withConformanceSetup<T>(target: ApiServerTarget, run: () => Promise<T>): Promise<T> {
  return withTestCrds(target, run);
}

const UNSUPPORTED_STATUS_CODES = new Set([406, 415, 501]);

function checkRejected({ response: { status } }: HttpExchange): ResponseDifference[] {
  return UNSUPPORTED_STATUS_CODES.has(status) ? [] : [{ path: 'status', expected: 'a rejection', got: status }];
}

function diffExchanges(
  expectedExchange: HttpExchange | undefined,
  actualExchange: HttpExchange | undefined,
): ResponseDifference[] {
  if (expectedExchange !== undefined && actualExchange !== undefined) {
    if (serializeRequest(expectedExchange) === serializeRequest(actualExchange))
      return diffResponses(expectedExchange, actualExchange);
    return [
      { path: 'request', expected: 'the request in the transcript (record it again)', got: actualExchange.request },
    ];
  }
  return [{ path: 'exchange', expected: expectedExchange?.response.status, got: actualExchange?.response.status }];
}

function serializeRequest({ response: _response, unsupportedReason: _reason, ...request }: HttpExchange): string {
  return JSON.stringify(request);
}

const MAX_CONCURRENCY = 6;

/** Maps the items with at most `MAX_CONCURRENCY` concurrent calls. The results keep the input order. */
async function mapConcurrently<T, R>(items: readonly T[], run: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < items.length) {
      const index = next++;
      results[index] = await run(items[index]!);
    }
  };
  await Promise.all(Array.from({ length: MAX_CONCURRENCY }, worker));
  return results;
}

async function runInNewNamespace(
  target: ApiServerTarget,
  suite: ConformanceSuite,
  scenario: ConformanceScenario,
): Promise<HttpExchange[]> {
  try {
    return await runConformanceScenario(target, scenario, `contract-${suite.name}-${randomBytes(4).toString('hex')}`);
  } catch (error) {
    throw new Error(`${suite.name} › ${scenario.name}, on ${target.name}`, { cause: error });
  }
}
