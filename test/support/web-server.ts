import { get } from 'node:http';
import { Registry } from '@prometheus-io/client';
import { fakeLogReader } from './pod-log.ts';
import { startHealthAndMetricsServer } from '../../src/runtime/server/http.ts';
import type { OperatorView } from '../../src/runtime/server/operator-view.ts';
import type { RequestFailure } from '../../src/runtime/server/request-failure.ts';
import { systemClock } from '../../src/runtime/system.ts';
import { createDryRunPatch, type RequestAuthenticator } from '../../src/tools/web/access/access.ts';
import { createPlan } from '../../src/tools/plan/plan.ts';
import { mountWebUiAndApi, type WebUiExtension } from '../../src/tools/web/web.ts';
import type { TestCluster } from '../../src/testing/test-cluster.ts';
import { visibleText } from './messages.ts';

/** An HTTP server that serves the web UI and its API for a simulated cluster. */
export interface TestWebServer {
  readonly url: string;
  /** The unexpected errors that the operator would log. */
  readonly failures: readonly RequestFailure[];
  request(path: string, init?: RequestInit): Promise<TestHttpResponse>;
  /** Stops the server and the simulated cluster. */
  close(): Promise<void>;
}

export interface TestHttpResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  readonly body: Record<string, unknown>;
}

export async function startTestWebServer(
  cluster: TestCluster,
  view: OperatorView,
  access: RequestAuthenticator,
  dryRun = createDryRunPatch(cluster.admin),
  extension?: WebUiExtension,
): Promise<TestWebServer> {
  let mounted = { close: (): void => {} };
  const failures: RequestFailure[] = [];
  const server = await startHealthAndMetricsServer({
    clock: systemClock,
    port: 0,
    onError: (failure) => void failures.push(failure),
    health: {},
    readiness: {},
    metrics: new Registry(),
    mount: (app) =>
      (mounted = mountWebUiAndApi(app, {
        view,
        clock: cluster.clock,
        authenticate: access,
        planner: createPlan,
        logReaderFor: () => fakeLogReader(({ pod }) => `<b>log of ${pod}\nsecond line`),
        dryRunFor: () => dryRun,
        epoch: 'e',
        extension,
      })),
  });
  return {
    url: server.url,
    failures,
    request: async (path, init = {}) => {
      const response = await fetch(server.url + path, init);
      const text = await response.text();
      const isJson = response.headers.get('content-type')?.includes('json') === true;
      return {
        status: response.status,
        headers: response.headers,
        text,
        body: (isJson ? JSON.parse(text) : {}) as Record<string, unknown>,
      };
    },
    close: async () => {
      mounted.close();
      await server.close(0);
      cluster.world.stop();
    },
  };
}

/**
 * Sends a GET request with `If-None-Match` and returns the status code. It avoids `fetch`, which would add
 * `Cache-Control: no-cache` to the request.
 */
export function conditionalGetStatus(url: string, etag: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    get(url, { headers: { 'If-None-Match': etag } }, (response) => {
      response.resume();
      resolve(response.statusCode);
    }).on('error', reject);
  });
}

/**
 * Returns the text of the message paragraph in an HTML page. `type` selects the error message (`failed`) or the result
 * of a what-if preview (`active`).
 */
export function pageMessageText(page: string, type: 'failed' | 'active'): string {
  return visibleText(new RegExp(`<p class="message ${type}">(.*?)</p>`, 's').exec(page)?.[1] ?? '');
}
