import { existsSync } from 'node:fs';
import axeCore from 'axe-core';
import { chromium, type Browser, type BrowserContext, type Page } from 'playwright-core';
import { Registry } from '@prometheus-io/client';
import { fakeLogReader } from '../support/pod-log.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { buildCrd } from '../../src/tools/codegen/crd.ts';
import { toMachineValue } from '../../src/machines/engine/machine/state-value.ts';
import { readStoredStatus } from '../../src/machines/engine/status/stored-status.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { kinds } from '../../src/machines/index.ts';
import { createOperator, type Operator } from '../../src/runtime/operator.ts';
import { startHealthAndMetricsServer, type HttpServer } from '../../src/runtime/server/http.ts';
import type { OperatorView } from '../../src/runtime/server/operator-view.ts';
import { systemClock, systemRandom } from '../../src/runtime/system.ts';
import { startSimulatedCluster, type SimulatedCluster } from '../../src/tools/sandbox/cluster.ts';
import {
  createDryRunPatch,
  loopbackAuthenticator,
  type RequestAuthenticator,
  type DryRunPatch,
} from '../../src/tools/web/access/access.ts';
import { createPlan } from '../../src/tools/plan/plan.ts';
import { mountWebUiAndApi, type WebUiExtension } from '../../src/tools/web/web.ts';
import { createWorkbench } from '../../src/tools/playground/workbench.ts';
import { SkippableClock } from '../../src/tools/sandbox/skippable-clock.ts';
import { silentLogger } from '../support/test-cluster.ts';
import { API_GROUP, API_VERSION, defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';
import { backUpBeforeUpgrades } from '../support/upgrade-backup.ts';

const chromiumPath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';

/** The timeout of `waitUntil`. */
const waitLimitMs = 120_000;

export async function openBrowser(): Promise<Browser> {
  if (!existsSync(chromiumPath))
    throw new Error(`${chromiumPath} does not exist; run apt-get install chromium, or set CHROMIUM`);
  return chromium.launch({
    executablePath: chromiumPath,
    args: ['--no-sandbox', '--disable-gpu', '--disable-dev-shm-usage'],
  });
}

/** Opens a page and collects its console errors and warnings, uncaught exceptions and external requests. */
export async function openMonitoredPage(
  browser: Browser,
  options: Parameters<Browser['newContext']>[0] = {},
): Promise<{ page: Page; context: BrowserContext; pageErrors: string[] }> {
  const context = await browser.newContext({
    viewport: { width: 1280, height: 900 },
    acceptDownloads: true,
    ...options,
  });
  const page = await context.newPage();
  page.setDefaultTimeout(waitLimitMs);
  const pageErrors: string[] = [];
  page.on('console', (message) => {
    if (['error', 'warning'].includes(message.type())) pageErrors.push(message.text());
  });
  page.on('pageerror', (error) => pageErrors.push(error.message));
  page.on('request', (request) => {
    const url = new URL(request.url());
    if (url.hostname !== '127.0.0.1' && url.protocol !== 'data:') pageErrors.push(`a request to ${request.url()}`);
  });
  return { page, context, pageErrors };
}

/** Waits until the page is connected to the event stream. */
export function waitUntilLive(page: Page): Promise<void> {
  return page.locator('body[data-connection="live"]').waitFor();
}

/** Returns the integers in a text, in order. */
export function extractIntegers(text: string | null): number[] {
  return (text?.match(/\d+/g) ?? []).map(Number);
}

/** Runs axe-core on the page and returns one string per violation. */
export async function findAccessibilityViolations(page: Page): Promise<string[]> {
  // Loads axe-core with `evaluate`, because the page's Content Security Policy blocks injected script tags.
  await page.evaluate(axeCore.source);
  return page.evaluate(async () => {
    const { axe } = globalThis as unknown as {
      axe: { run: () => Promise<{ violations: { id: string; nodes: { html: string; failureSummary?: string }[] }[] }> };
    };
    const { violations } = await axe.run();
    return violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html.slice(0, 120)} ${failureSummary ?? ''}`),
    );
  });
}

/** Opens each URL in a narrow or zoomed window, and returns one string per page that needs horizontal scrolling. */
export async function findOverflowingPages(
  browser: Browser,
  options: Parameters<Browser['newContext']>[0],
  urls: readonly string[],
): Promise<string[]> {
  const { page, context } = await openMonitoredPage(browser, options);
  const overflowing: string[] = [];
  for (const url of urls) {
    await page.goto(url);
    const excess = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    if (excess > 0) overflowing.push(`${url} is ${excess} pixels too wide`);
  }
  await context.close();
  return overflowing;
}

/** Runs the real operator and its web UI against a simulated cluster, in this process. */
export class WebUiHarness {
  readonly world: SimulatedCluster;
  readonly operator: Operator;
  #http: HttpServer;
  #pages: { close: () => void };
  #epoch = 1;
  access: RequestAuthenticator = loopbackAuthenticator;

  private constructor(world: SimulatedCluster, operator: Operator, http: HttpServer, pages: { close: () => void }) {
    this.world = world;
    this.operator = operator;
    this.#http = http;
    this.#pages = pages;
  }

  static async open(nodeCount = 1): Promise<WebUiHarness> {
    const clock = new SkippableClock(systemClock);
    const world = startSimulatedCluster({
      clock,
      random: systemRandom,
      delays: 'realistic',
      nodes: Array.from({ length: nodeCount }, (_, index) => ({
        name: `sandbox-node${index === 0 ? '' : `-${index + 1}`}`,
      })),
      speed: () => 20,
    });
    backUpBeforeUpgrades(world);
    const admin = world.client({ manager: 'kubectl' });
    for (const name of ['openstack', 'operator'])
      await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
    for (const kind of kinds) await admin.create(Builtin.CustomResourceDefinition, buildCrd(kind));
    const operator = await createOperator({
      client: world.client(),
      clock,
      random: systemRandom,
      kinds,
      settings: defaultOperatorConfig,
      identity: 'stage',
      ownNamespace: 'operator',
      log: silentLogger,
    });
    void operator.runAsLeader();
    const served = await serveWebUi(
      operator.view,
      0,
      'e1',
      (request) => harness.access(request),
      createDryRunPatch(admin),
      false,
      createWorkbench(world, clock),
    );
    const harness: WebUiHarness = new WebUiHarness(world, operator, served.http, served.pages);
    return harness;
  }

  get url(): string {
    return this.#http.url;
  }

  apply(kind: string, name = kind.toLowerCase(), spec: object = {}, metadata: object = {}): Promise<KubeObject> {
    return this.world.client({ manager: 'kubectl' }).apply(typeOf(kind), {
      apiVersion: `${API_GROUP}/${API_VERSION}`,
      kind,
      metadata: { namespace: 'openstack', name, ...metadata },
      spec,
    });
  }

  cr(kind: string, name = kind.toLowerCase()): KubeObject | undefined {
    return this.world.api.find(typeOf(kind), { namespace: 'openstack', name });
  }

  async deployKeystone(): Promise<void> {
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await this.apply(kind);
    await waitUntil('all resources are Ready', () =>
      ['MariaDB', 'Memcached', 'Keystone'].every((kind) => getMachineState(this.cr(kind)) === 'Ready'),
    );
  }

  async json<T>(path: string): Promise<T> {
    const response = await fetch(`${this.url}/api/v1${path}`);
    return (await response.json()) as T;
  }

  /** Returns the status message that the HTTP API reports for the resource at `path`. */
  async message(path: string): Promise<string> {
    return (await this.json<{ message: string }>(`${path}/why`)).message;
  }

  /** Stops the HTTP server to simulate an operator exit. Returns its port. */
  async closeHttp(): Promise<number> {
    const { port } = this.#http;
    this.#pages.close();
    await this.#http.close(0);
    return port;
  }

  async openHttp(port: number, isNewProcess: boolean): Promise<void> {
    if (isNewProcess) this.#epoch += 1;
    const served = await serveWebUi(
      this.operator.view,
      port,
      `e${this.#epoch}`,
      (request) => this.access(request),
      createDryRunPatch(this.world.client()),
    );
    this.#http = served.http;
    this.#pages = served.pages;
  }

  /** Stops the operator and the controllers. The web UI keeps serving the last cached state. */
  freeze(): void {
    this.operator.kill();
    this.world.stop();
  }

  async close(): Promise<void> {
    await this.closeHttp();
    this.freeze();
  }
}

/** A dry-run function that always fails, for tests without an API server. */
export const unavailableDryRun: DryRunPatch = () => Promise.reject(new Error('there is no API server'));

/**
 * Serves the web UI on `port`. `view` is the read-only operator state that the pages display. Port 0 selects a free
 * port.
 */
export async function serveWebUi(
  view: OperatorView,
  port: number,
  epoch: string,
  access: RequestAuthenticator,
  dryRun = unavailableDryRun,
  requiresSignIn = false,
  extension?: WebUiExtension,
): Promise<{ http: HttpServer; pages: { close: () => void } }> {
  let pages = { close: (): void => {} };
  const http = await startHealthAndMetricsServer({
    clock: systemClock,
    port,
    health: {},
    readiness: {},
    metrics: new Registry(),
    mount: (app) =>
      (pages = mountWebUiAndApi(app, {
        view,
        clock: systemClock,
        authenticate: access,
        planner: createPlan,
        logReaderFor: () => fakeLogReader(({ pod }) => `INFO A line in the log of ${pod}\n`.repeat(100)),
        dryRunFor: () => dryRun,
        epoch,
        requiresSignIn,
        extension,
      })),
  });
  return { http, pages };
}

/** Returns fake operator state for the web UI, with `count` Memcached resources in different namespaces and states. */
export function fakeViewWithMemcacheds(count: number): OperatorView {
  const [memcachedKind] = kinds.filter(({ declaration }) => declaration.kind === 'Memcached') as [KindDefinition];
  const states = ['Ready', 'Deployed', 'Pending'];
  const crs = Array.from({ length: count }, (_, index): KubeObject => {
    const state = states[index % 7 === 0 ? 1 + (index % 2) : 0] ?? 'Ready';
    const isReady = state === 'Ready';
    const message = isReady
      ? 'All components are up to date and healthy'
      : `Deployment/cache-${index}: 0 of 1 replicas available`;
    return {
      apiVersion: `${API_GROUP}/${API_VERSION}`,
      kind: 'Memcached',
      metadata: {
        name: `cache-${String(index).padStart(5, '0')}`,
        namespace: `ns-${index % 20}`,
        uid: String(index),
        generation: 1,
      },
      spec: {},
      status: {
        observedGeneration: 1,
        state,
        ...(isReady ? {} : { waitingFor: message }),
        conditions: [
          {
            type: 'Ready',
            status: isReady ? 'True' : 'False',
            reason: isReady ? 'Ready' : 'RollingOut',
            message,
            lastTransitionTime: '2026-01-01T00:00:00Z',
          },
        ],
        machine: {
          stateVersion: 1,
          version: 1,
          value: toMachineValue(state),
          since: '2026-01-01T00:00:00.000Z',
          checkpoint: {},
        },
      },
    };
  });
  return {
    environment: {} as OperatorView['environment'],
    kinds,
    now: () => systemClock.now(),
    isSynced: () => true,
    staleness: () => undefined,
    all: (kind) => (kind === memcachedKind ? crs : []),
    find: (kind, { name }) => (kind === memcachedKind ? crs.find(({ metadata }) => metadata.name === name) : undefined),
    managedResources: () => [],
    events: () => Promise.resolve([]),
    evaluate: () => Promise.resolve('the fake view does not evaluate resources'),
    subscribe: () => () => {},
  };
}

function typeOf(name: string) {
  const kind = kinds.find(({ declaration }) => declaration.kind === name);
  if (kind === undefined) throw new Error(`no kind ${name}`);
  return kind.type;
}

export function getMachineState(cr: KubeObject | undefined): string | undefined {
  return cr && readStoredStatus(cr)?.state;
}

/** Polls until `predicate` returns true. Throws after `waitLimitMs`. */
export async function waitUntil(description: string, predicate: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = Date.now() + waitLimitMs;
  while (!(await predicate())) {
    if (Date.now() > deadline) throw new Error(`timed out waiting until ${description}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
