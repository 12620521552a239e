import type { Express } from 'express';
import { Builtin } from '../kube/object.ts';
import type { Kind } from '../machines/engine/kind.ts';
import type { Settings } from '../machines/engine/scope.ts';
import { HttpKubeClient } from './client/client.ts';
import { loadKubeConfig } from './client/config.ts';
import { fenced } from './client/fence.ts';
import { definitionsOf, tellOfDefinitions } from './definitions.ts';
import { keepDigestKey } from './digest.ts';
import { LeaderElector } from './lease.ts';
import { createOperator, saidOf, type Operator, type OperatorHooks, type OperatorOptions } from './operator.ts';
import {
  cachesAreSynced,
  eventLoopTurns,
  leaseIsSane,
  nothingIsUndone,
  watchesAreAlive,
  watchEventLoop,
} from './serving/checks.ts';
import { serveHttp, servePages } from './serving/http.ts';
import { createLog } from './serving/log.ts';
import { createMetrics, type Metrics } from './serving/metrics.ts';
import { standingMetrics } from './serving/standing-metrics.ts';
import type { OperatorView } from './serving/view.ts';
import { tellOfSvcNamespace } from './svc-namespace.ts';
import { systemClock, systemRandom } from './system.ts';

export interface ClusterOptions {
  readonly kinds: readonly Kind[];
  readonly settings: Settings;
  readonly identity: string;
  readonly kubeconfig: string | undefined;
  readonly namespace: string | undefined;
  readonly ownNamespace: string | undefined;
  readonly workers: number;
  readonly leaderElect: boolean;
  readonly httpHost: string;
  readonly httpPort: number;
  readonly logLevel: string;
  readonly logFormat: 'text' | 'json';
  /** Told of every arrow that a resource followed; by default it is logged. */
  readonly onPassage?: OperatorOptions['onPassage'];
  readonly pages?: Pages;
  /** Told where /healthz, /readyz and /metrics are. */
  readonly onUp?: (url: string) => void;
  /** Ends it as SIGTERM does. */
  readonly signal?: AbortSignal;
}

/** What people look at. */
export interface Pages {
  /** Adds them to a server; what it returns ends them. */
  readonly mount: (app: Express, view: OperatorView, client: HttpKubeClient) => { close: () => void };
  /** A server of their own; without it, that of /healthz. */
  readonly at?: { readonly host: string; readonly port: number };
}

const name = 'openstack-operator';

/** Runs until SIGTERM or SIGINT, or until the lead is lost; resolves to the exit code. */
export async function runInCluster(options: ClusterOptions): Promise<number> {
  const clock = systemClock;
  const log = createLog({ clock, level: options.logLevel, format: options.logFormat });
  const access = await loadKubeConfig({
    clock,
    ...(options.kubeconfig === undefined ? {} : { kubeconfig: options.kubeconfig }),
  });
  const ownNamespace =
    options.ownNamespace ?? (process.env['KUBERNETES_SERVICE_HOST'] === undefined ? name : (access.namespace ?? name));
  const metrics = createMetrics({ clock });
  const client = new HttpKubeClient(access, {
    clock,
    userAgent: `${name}/${options.identity}`,
    onRequest: metrics.onRequest,
  });
  const stopped = new AbortController();
  const campaign = new AbortController();
  let exitCode = 0;
  let gained = (): void => {};
  const lead = new Promise<void>((resolve) => (gained = resolve));
  const elector = new LeaderElector({
    client,
    clock,
    random: systemRandom,
    namespace: ownNamespace,
    name,
    identity: options.identity,
    onGained: () => {
      log.info({ identity: options.identity }, 'Acquired the leader lease');
      gained();
    },
    onLost: () => {
      log.error('Lost the leader lease. Exiting');
      exitCode = 1;
      stopped.abort();
    },
    onWentBack: (why, ref) => operator.rewind.notice(why, { type: Builtin.Lease, ref }),
    onError: (error) => log.warn(saidOf(error), 'Failed to read or renew the leader lease'),
  });
  const isLeader = (): boolean => !options.leaderElect || elector.isLeader();
  const operator: Operator = await createOperator({
    client,
    fenced: fenced(client, isLeader),
    clock,
    random: systemRandom,
    kinds: options.kinds,
    settings: options.settings,
    identity: options.identity,
    ownNamespace,
    ...(options.namespace === undefined ? {} : { namespace: options.namespace }),
    workers: options.workers,
    roundMs: 600_000,
    log,
    hooks: hooksFor(metrics),
    ...(options.onPassage === undefined ? {} : { onPassage: options.onPassage }),
  });
  void keepDigestKey({
    client,
    clock,
    random: systemRandom,
    namespace: ownNamespace,
    signal: stopped.signal,
    tell: (message) => log.warn(message),
    onError: (error) =>
      log.warn(
        saidOf(error),
        'Failed to watch or restore the Secret that holds the digest key, which the operator uses to sign its objects',
      ),
  });
  metrics.watchQueue('operator', operator.queue);
  operator.caches.reflectors.forEach((reflector) => metrics.watchReflector(reflector));
  metrics.watchLeader(name, isLeader);
  const loop = watchEventLoop(clock);
  metrics.watchEventLoop(() => loop.lagMs());
  const reflectors = () => operator.caches.reflectors;
  let shown: { close: () => void } | undefined;
  const mount = (app: Express): void => {
    shown = options.pages?.mount(app, operator.view, client);
  };
  const at = options.pages?.at;
  const giveUp = async (error: unknown): Promise<never> => {
    // Whatever goes on would keep a process alive that nobody can ask how it does.
    stopped.abort();
    operator.kill();
    loop.stop();
    await client.close();
    throw error;
  };
  const http = await serveHttp({
    clock,
    host: options.httpHost,
    port: options.httpPort,
    metrics: {
      contentType: metrics.registry.contentType,
      metrics: () => {
        countNow(metrics, options, operator);
        const standing = standingMetrics(options.kinds, (kind) => operator.caches.all(kind.type), clock.now());
        return metrics.registry.metrics().then((text) => text + standing);
      },
    },
    health: {
      loop: eventLoopTurns(loop),
      watches: watchesAreAlive(reflectors),
      lease: leaseIsSane(elector),
      'etcd-restore': nothingIsUndone(operator),
    },
    readiness: { caches: cachesAreSynced(reflectors) },
    ...(at === undefined ? { mount } : {}),
  }).catch(giveUp);
  const pages =
    at === undefined
      ? undefined
      : await servePages({ clock, ...at, mount }).catch(async (error) => {
          await http.close(0);
          return giveUp(error);
        });
  log.info(
    { server: access.server, http: http.url, web: pages?.url, namespace: options.namespace ?? 'all' },
    'Started the operator',
  );
  options.onUp?.(http.url);
  options.signal?.addEventListener('abort', () => stopped.abort(), { once: true });
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.once(signal, () => {
      log.info(`Received ${signal}. Shutting down after the running reconciles finish`);
      stopped.abort();
    });
  }
  const campaigning = options.leaderElect ? elector.run(campaign.signal) : Promise.resolve();
  if (!options.leaderElect) gained();
  void lead
    .then(() => definitionsOf(client, options.kinds))
    .then((definitions) => {
      tellOfDefinitions(log, definitions);
      return operator.lead();
    });
  void lead.then(() => tellOfSvcNamespace(client, log));
  await new Promise<void>((resolve) => stopped.signal.addEventListener('abort', () => resolve(), { once: true }));
  // The Lease is given back last: until the last reconcile has ended, nobody else may begin.
  await (exitCode === 0 ? operator.stop() : operator.kill());
  campaign.abort();
  await campaigning;
  loop.stop();
  shown?.close();
  await pages?.close();
  await http.close();
  await client.close();
  log.info('Stopped the operator');
  return exitCode;
}

/** What is counted only when somebody asks. */
function countNow(metrics: Metrics, { kinds, workers }: ClusterOptions, { queue }: Operator): void {
  const busy = [...queue.processing.keys()];
  for (const kind of kinds) {
    const controller = kind.declaration.kind;
    metrics.maxConcurrentReconciles.set({ controller }, workers);
    metrics.activeWorkers.set({ controller }, busy.filter((key) => key.startsWith(`${controller}/`)).length);
  }
}

function hooksFor(metrics: Metrics): OperatorHooks {
  return {
    queue: metrics.queueHooks('operator'),
    outcome: (controller, outcome, ms) => {
      const result = outcome.result === 'failed' ? 'error' : outcome.result === 'again' ? 'requeue' : 'success';
      metrics.reconciles.inc({ controller, result });
      metrics.reconcileTime.observe({ controller }, ms / 1000);
      if (outcome.result !== 'failed') return;
      metrics.reconcileErrors.inc({ controller });
      if (outcome.terminal) metrics.terminalReconcileErrors.inc({ controller });
    },
    wentBack: () => metrics.wentBack.inc(),
    passage: (kind, from, to) => metrics.transitions.inc({ kind, from, to }),
  };
}
