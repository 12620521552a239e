import { hostname } from 'node:os';
import type { Express } from 'express';
import type { Clock } from '../kube/clock.ts';
import { omitUndefined, Builtin } from '../kube/object.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import { HttpKubeClient } from './client/client.ts';
import { detectIPFamily, loadKubeConfig } from './client/kubeconfig.ts';
import { withWriteFence } from './client/fence.ts';
import { findUnavailableCrds, logUnavailableCrds } from './crd-check.ts';
import { watchAndRestoreDigestKey } from './digest.ts';
import { findRecentBoot } from './host-boot.ts';
import { LeaderElector } from './leader-election.ts';
import { leaderInfoAnnotation, readLeaderInfo } from './leader-info.ts';
import { createOperator, errorLogFields, type Operator, type OperatorHooks, type OperatorOptions } from './operator.ts';
import {
  cacheSyncCheck,
  eventLoopLagCheck,
  leaseRenewalCheck,
  etcdRestoreCheck,
  watchActivityCheck,
  startEventLoopMonitor,
} from './server/health-checks.ts';
import { startHealthAndMetricsServer, startWebServer } from './server/http.ts';
import type { RequestFailure } from './server/request-failure.ts';
import { createLogger } from './server/log.ts';
import { createMetrics, type Metrics } from './server/metrics.ts';
import { renderResourceMetrics } from './server/resource-metrics.ts';
import type { OperatorView } from './server/operator-view.ts';
import { warnIfSvcNamespaceExists } from './svc-namespace.ts';
import { systemClock, systemRandom } from './system.ts';
import { type OperatorConfig, getOperatorOf } from '../machines/engine/operator-definition.ts';
import { detectArchitecture, ownNodeArchitecture } from './node-architecture.ts';

/** Options for running the operator as a process against a Kubernetes API server. */
export interface RunOperatorOptions extends Pick<OperatorOptions, 'inspect'> {
  readonly kinds: readonly KindDefinition[];
  readonly settings: OperatorConfig;
  readonly identity: string;
  readonly kubeconfig?: string | undefined;
  readonly context?: string | undefined;
  readonly namespace?: string | undefined;
  readonly ownNamespace?: string | undefined;
  readonly workers: number;
  readonly leaderElect: boolean;
  readonly httpHost: string;
  readonly httpPort: number;
  readonly logLevel: string;
  readonly logFormat: 'text' | 'json';
  /** Called for every state transition of a custom resource. By default, the transition is logged. */
  readonly onTransition?: OperatorOptions['onTransition'];
  readonly webUi?: WebUiOptions;
  /** Defaults to the clock of the host. Request timeouts and the event loop check always use real time. */
  readonly clock: Clock;
  /** Called with the base URL that serves /healthz, /readyz and /metrics. */
  readonly onListening?: (url: string) => void;
  /** Aborting this signal triggers the same graceful shutdown as SIGTERM. */
  readonly signal?: AbortSignal;
}

/** Configures how the web UI is served. */
export interface WebUiOptions {
  /** Adds the routes of the web UI to an Express app. Returns a handle that shuts the UI down. */
  readonly mount: (app: Express, view: OperatorView, client: HttpKubeClient) => MountedWebUi | Promise<MountedWebUi>;
  /**
   * The address of a separate HTTP server for the web UI. If omitted, the UI is served by the same server as /healthz.
   */
  readonly address?: { readonly host: string; readonly port: number };
}

interface MountedWebUi {
  readonly close: () => void;
}

/** Runs the operator until SIGTERM, SIGINT or the loss of leadership. Resolves to the process exit code. */
export function runOperator(
  overrides: Pick<RunOperatorOptions, 'kinds'> & Partial<RunOperatorOptions>,
): Promise<number> {
  return runProcess({
    settings: getOperatorOf(overrides.kinds).settings,
    identity: `${hostname()}_${process.pid}_${systemClock.now().toString(36)}`,
    clock: systemClock,
    workers: 16,
    leaderElect: true,
    httpHost: '127.0.0.1',
    httpPort: 8080,
    logLevel: 'info',
    logFormat: process.stdout.isTTY ? 'text' : 'json',
    ...overrides,
  });
}

async function runProcess(options: RunOperatorOptions): Promise<number> {
  const definition = getOperatorOf(options.kinds);
  const { name } = definition;
  const { clock } = options;
  const log = createLogger({ clock, level: options.logLevel, format: options.logFormat });
  const access = await loadKubeConfig({
    clock,
    kubeconfig: options.kubeconfig,
    context: options.context,
    isOperator: true,
  });
  const ownNamespace =
    options.ownNamespace ?? (process.env['KUBERNETES_SERVICE_HOST'] === undefined ? name : (access.namespace ?? name));
  const metrics = createMetrics({ operator: definition, clock });
  const client = new HttpKubeClient(access, {
    clock: systemClock,
    fieldManager: name,
    userAgent: `${name}/${options.identity}`,
    onRequest: metrics.onRequest,
  });
  const architecture = await detectArchitecture(client, definition, ownNodeArchitecture());
  const settings = { ipFamily: detectIPFamily(access), architecture, ...options.settings };
  const stopped = new AbortController();
  const election = new AbortController();
  let exitCode = 0;
  const { promise: leadership, resolve: resolveLeadership } = Promise.withResolvers<void>();
  const elector = new LeaderElector({
    client,
    clock,
    random: systemRandom,
    namespace: ownNamespace,
    name,
    identity: options.identity,
    annotations: () => leaderInfoAnnotation(definition, { ...options, settings, firstPass: operator.firstPass() }),
    onStandby: (lease) => operator.followLeader(lease && (readLeaderInfo(definition, lease) ?? {})),
    onStartedLeading: () => {
      log.info({ identity: options.identity }, 'Acquired the leader lease');
      operator.followLeader({ firstPass: operator.firstPass() });
      resolveLeadership();
    },
    onStoppedLeading: () => {
      log.error('This operator replica lost the leader lease and is exiting');
      exitCode = 1;
      stopped.abort();
    },
    onVersionRegression: (reason, ref) =>
      operator.restoreDetector.reportRegression(reason, { type: Builtin.Lease, ref }),
    onError: (error) => log.warn(errorLogFields(error), 'Failed to read or renew the leader lease'),
  });
  const isLeader = (): boolean => !options.leaderElect || elector.isLeader();
  const operator: Operator = await createOperator({
    client,
    fencedClient: withWriteFence(client, isLeader),
    clock,
    random: systemRandom,
    kinds: options.kinds,
    settings,
    identity: options.identity,
    ownNamespace,
    ...omitUndefined({ namespace: options.namespace, onTransition: options.onTransition }),
    workers: options.workers,
    resyncPeriodMs: 600_000,
    recentBoot: await findRecentBoot(client, clock, ownNamespace),
    log,
    hooks: createMetricsHooks(metrics),
    inspect: options.inspect,
  });
  void watchAndRestoreDigestKey({
    operator: definition,
    client,
    clock,
    random: systemRandom,
    namespace: ownNamespace,
    signal: stopped.signal,
    onWarning: (message) => log.warn(message),
    onError: (error) =>
      log.warn(
        errorLogFields(error),
        `Failed to watch or restore Secret/${definition.digestKeySecret}, which contains the signing key of the operator`,
      ),
  });
  metrics.watchQueue('operator', operator.queue);
  operator.caches.reflectors.forEach((reflector) => metrics.watchReflector(reflector));
  metrics.watchLeader(name, isLeader);
  const eventLoopMonitor = startEventLoopMonitor(systemClock);
  metrics.watchEventLoop(() => eventLoopMonitor.lagMs());
  const reflectors = () => operator.caches.reflectors;
  let mountedUi: MountedWebUi | undefined;
  const mount = async (app: Express): Promise<void> => {
    mountedUi = await options.webUi?.mount(app, operator.view, client);
  };
  const onError = (failure: RequestFailure): void => log.error(failure, 'Failed to handle an HTTP request');
  const webAddress = options.webUi?.address;
  const shutDownAndRethrow = async (error: unknown): Promise<never> => {
    // Stop all background work. It would otherwise keep the process alive without a health endpoint.
    stopped.abort();
    operator.kill();
    eventLoopMonitor.stop();
    await client.close();
    throw error;
  };
  const http = await startHealthAndMetricsServer({
    clock,
    host: options.httpHost,
    port: options.httpPort,
    onError,
    metrics: {
      contentType: metrics.registry.contentType,
      metrics: () => {
        updateWorkerMetrics(metrics, options, operator);
        const resourceMetricsText = renderResourceMetrics(
          options.kinds,
          (kind) => operator.caches.all(kind.type),
          operator.caches.all(Builtin.PersistentVolumeClaim),
          clock.now(),
        );
        return metrics.registry.metrics().then((text) => text + resourceMetricsText);
      },
    },
    health: {
      loop: eventLoopLagCheck(eventLoopMonitor),
      watches: watchActivityCheck(reflectors),
      lease: leaseRenewalCheck(elector),
      'etcd-restore': etcdRestoreCheck(operator),
    },
    readiness: { caches: cacheSyncCheck(definition, reflectors) },
    ...(options.webUi !== undefined && webAddress === undefined ? { mount } : {}),
  }).catch(shutDownAndRethrow);
  const webServer =
    webAddress === undefined
      ? undefined
      : await startWebServer({ clock, ...webAddress, mount, onError }).catch(async (error) => {
          await http.close(0);
          return shutDownAndRethrow(error);
        });
  log.info(
    { server: access.server, http: http.url, web: webServer?.url, namespace: options.namespace ?? 'all' },
    'Started the operator',
  );
  options.onListening?.(http.url);
  options.signal?.addEventListener('abort', () => stopped.abort(), { once: true });
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.once(signal, () => {
      log.info(`Received ${signal}. Shutting down after the running reconciles finish`);
      stopped.abort();
    });
  }
  const electionDone = options.leaderElect ? elector.run(election.signal) : Promise.resolve();
  if (!options.leaderElect) resolveLeadership();
  void leadership
    .then(() => findUnavailableCrds(client, options.kinds))
    .then((unavailableCrds) => {
      logUnavailableCrds(log, definition, unavailableCrds);
      return operator.runAsLeader();
    });
  void leadership.then(() => warnIfSvcNamespaceExists(client, log));
  await new Promise<void>((resolve) => stopped.signal.addEventListener('abort', () => resolve(), { once: true }));
  // Release the Lease last, so that no other replica starts reconciling before the last reconcile has finished.
  await (exitCode === 0 ? operator.stop() : operator.kill());
  election.abort();
  await electionDone;
  eventLoopMonitor.stop();
  mountedUi?.close();
  await webServer?.close();
  await http.close();
  await client.close();
  log.info('Stopped the operator');
  return exitCode;
}

/** Updates the worker gauges, which are computed only at scrape time. */
function updateWorkerMetrics(metrics: Metrics, { kinds, workers }: RunOperatorOptions, { queue }: Operator): void {
  const processingKeys = [...queue.processing.keys()];
  for (const kind of kinds) {
    const controller = kind.declaration.kind;
    metrics.maxConcurrentReconciles.set({ controller }, workers);
    metrics.activeWorkers.set({ controller }, processingKeys.filter((key) => key.startsWith(`${controller}/`)).length);
  }
}

/** Returns the operator callbacks that record work queue and reconcile statistics in `metrics`. */
export function createMetricsHooks(metrics: Metrics): OperatorHooks {
  return {
    queue: metrics.queueHooks('operator'),
    onReconcile: (controller, outcome, ms) => {
      const result = outcome.result === 'failed' ? 'error' : outcome.result === 'requeue' ? 'requeue' : 'success';
      metrics.reconciles.inc({ controller, result });
      metrics.reconcileTime.observe({ controller }, ms / 1000);
      if (outcome.result !== 'failed') return;
      metrics.reconcileErrors.inc({ controller });
      if (outcome.terminal) metrics.terminalReconcileErrors.inc({ controller });
    },
    onEtcdRestore: () => metrics.etcdRestores.inc(),
    onTransition: (kind, from, to) => metrics.transitions.inc({ kind, from, to }),
  };
}
