import { Counter, Gauge, Histogram, Registry } from '@prometheus-io/client';
import { qualifiedResourceName, type ResourceType } from '../../kube/object.ts';
import type { Clock } from '../../kube/clock.ts';
import type { ReflectorStats } from '../cache/reflector.ts';
import type { ApiRequestInfo } from '../client/client.ts';
import { version } from '../version.ts';
import type { WorkQueueHooks } from '../queue/work-queue.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';

/**
 * Creates a new registry with the operator's metrics. It uses the names and labels of controller-runtime where
 * possible, so that existing dashboards and alerts work.
 */
export function createMetrics(options: { readonly operator: OperatorDefinition; readonly clock: Clock }) {
  const prefix = metricPrefix(options.operator);
  const registry = new Registry();
  const registers = [registry];
  const buildLabels = ['version', 'node_version'];
  gauge(
    registers,
    `${prefix}build_info`,
    'Version of the operator and of Node.js. The value is always 1.',
    buildLabels,
    (info) => info.set({ version, node_version: process.version }, 1),
  );
  return {
    registry,
    ...controllerMetrics(registers),
    ...machineMetrics(registers, prefix),
    /** Pass this to the Kubernetes client as its `onRequest` option. */
    onRequest: requestMetrics(registers),
    /** Pass `queueHooks` to the work queue, and register the same queue with `watchQueue`. */
    ...queueMetrics(registers, options.clock),
    /** Registers a reflector whose counters are read at each scrape. */
    watchReflector: reflectorMetrics(registers, prefix),
    /** Registers the leader election gauge, which is labeled with the Lease name and read at each scrape. */
    watchLeader: (name: string, isLeader: () => boolean) => {
      const collect = (gauge: Gauge<string>): void => gauge.set({ name }, isLeader() ? 1 : 0);
      gauge(
        registers,
        'leader_election_master_status',
        'Whether this operator replica is the leader (1) or a standby (0).',
        ['name'],
        collect,
      );
    },
    /** Registers the event loop lag gauge, which is read at each scrape. */
    watchEventLoop: (lagMs: () => number) => {
      const collect = (lag: Gauge<string>): void => lag.set(lagMs() / 1_000);
      gauge(
        registers,
        `${prefix}event_loop_lag_seconds`,
        'Longest recent delay of the Node.js event loop, in seconds.',
        [],
        collect,
      );
    },
  };
}

export type Metrics = ReturnType<typeof createMetrics>;

/** Returns the prefix of the operator's own metrics, such as `guestbook_operator_`. */
export function metricPrefix({ name }: OperatorDefinition): string {
  return `${name.replaceAll(/\W/g, '_')}_`;
}

type Registers = Registry[];

function controllerMetrics(registers: Registers) {
  const [controller, result] = ['controller', 'result'];
  return {
    reconciles: counter(registers, 'controller_runtime_reconcile_total', 'Total number of reconciles.', [
      controller,
      result,
    ]),
    reconcileErrors: counter(
      registers,
      'controller_runtime_reconcile_errors_total',
      'Total number of failed reconciles.',
      [controller],
    ),
    terminalReconcileErrors: counter(
      registers,
      'controller_runtime_terminal_reconcile_errors_total',
      'Total number of reconciles that failed with an error that a retry cannot fix.',
      [controller],
    ),
    reconcileTime: new Histogram<string>({
      name: 'controller_runtime_reconcile_time_seconds',
      help: 'Duration of a reconcile, in seconds.',
      labelNames: [controller],
      buckets: RECONCILE_BUCKETS,
      registers,
    }),
    activeWorkers: gauge(
      registers,
      'controller_runtime_active_workers',
      'Number of workers that are currently reconciling a custom resource.',
      [controller],
    ),
    maxConcurrentReconciles: gauge(
      registers,
      'controller_runtime_max_concurrent_reconciles',
      'Maximum number of concurrent reconciles.',
      [controller],
    ),
  };
}

function machineMetrics(registers: Registers, prefix: string) {
  return {
    transitions: counter(
      registers,
      `${prefix}resource_transitions_total`,
      'Total number of times that a custom resource changed state, for example from Ready to Degraded.',
      ['kind', 'from', 'to'],
    ),
    etcdRestores: counter(
      registers,
      `${prefix}etcd_restores_total`,
      'Total number of times that the operator detected an etcd restore.',
      [],
    ),
  };
}

function requestMetrics(registers: Registers): (request: ApiRequestInfo) => void {
  const requests = counter(
    registers,
    'rest_client_requests_total',
    'Total number of requests to the Kubernetes API server.',
    ['code', 'method', 'host'],
  );
  // client-go uses the code `<error>` for a request without a response.
  return ({ code, method, host }) => requests.inc({ code: code === 0 ? '<error>' : code, method, host });
}

/** The work queue properties that each metrics scrape reads. */
interface QueueState {
  readonly length: number;
  readonly processing: ReadonlyMap<string, number>;
}

function queueMetrics(registers: Registers, clock: Clock) {
  const name = ['name'];
  const queues = new Map<string, QueueState>();
  const adds = counter(registers, 'workqueue_adds_total', 'Total number of items added to the work queue.', name);
  const retries = counter(
    registers,
    'workqueue_retries_total',
    'Total number of items that were added to the work queue again after a failure.',
    name,
  );
  const queueDuration = histogram(
    'workqueue_queue_duration_seconds',
    'Time that an item waits in the work queue, in seconds.',
  );
  const workDuration = histogram(
    'workqueue_work_duration_seconds',
    'Time taken to process an item from the work queue, in seconds.',
  );
  queueGauge('workqueue_depth', 'Number of items waiting in the work queue.', (queue) => queue.length);
  queueGauge(
    'workqueue_unfinished_work_seconds',
    'Combined running time of all reconciles in progress, in seconds.',
    (queue) => secondsOfWork(queue).reduce((sum, seconds) => sum + seconds, 0),
  );
  queueGauge(
    'workqueue_longest_running_processor_seconds',
    'Running time of the oldest reconcile in progress, in seconds.',
    (queue) => Math.max(0, ...secondsOfWork(queue)),
  );
  return {
    queueHooks: (queue: string): WorkQueueHooks => ({
      added: () => adds.inc({ name: queue }),
      retried: () => retries.inc({ name: queue }),
      started: (ms) => queueDuration.observe({ name: queue }, ms / 1_000),
      done: (ms) => workDuration.observe({ name: queue }, ms / 1_000),
    }),
    watchQueue: (queue: string, state: QueueState) => void queues.set(queue, state),
  };

  function histogram(metric: string, help: string): Histogram<string> {
    return new Histogram({ name: metric, help, labelNames: name, buckets: QUEUE_BUCKETS, registers });
  }

  function queueGauge(metric: string, help: string, read: (queue: QueueState) => number): void {
    gauge(registers, metric, help, name, (target) => {
      for (const [queue, state] of queues) target.set({ name: queue }, read(state));
    });
  }

  function secondsOfWork({ processing }: QueueState): number[] {
    return Array.from(processing.values(), (since) => (clock.monotonic() - since) / 1_000);
  }
}

interface ReflectorState {
  readonly type: ResourceType;
  readonly stats: Readonly<ReflectorStats>;
}

const reflectorStatDescriptions = {
  lists: 'Total number of list operations, by resource type.',
  watches: 'Total number of watches started, by resource type.',
  events: 'Total number of watch events received, by resource type.',
  errors: 'Total number of failed lists and watches, by resource type.',
} as const;

function reflectorMetrics(registers: Registers, prefix: string): (reflector: ReflectorState) => void {
  const reflectors: ReflectorState[] = [];
  for (const stat of ['lists', 'watches', 'events', 'errors'] as const) {
    const name = `${prefix}reflector_${stat}_total`;
    counter(registers, name, reflectorStatDescriptions[stat], ['resource'], (target) => {
      target.reset();
      for (const { type, stats } of reflectors) target.inc({ resource: qualifiedResourceName(type) }, stats[stat]);
    });
  }
  return (reflector) => void reflectors.push(reflector);
}

function counter(
  registers: Registers,
  name: string,
  help: string,
  labelNames: string[],
  collect: (counter: Counter<string>) => void = () => {},
): Counter<string> {
  return new Counter({ name, help, labelNames, registers, collect: read });
  function read(this: Counter<string>): void {
    collect(this);
  }
}

function gauge(
  registers: Registers,
  name: string,
  help: string,
  labelNames: string[],
  collect: (gauge: Gauge<string>) => void = () => {},
): Gauge<string> {
  return new Gauge({ name, help, labelNames, registers, collect: read });
  function read(this: Gauge<string>): void {
    collect(this);
  }
}

/** The buckets that controller-runtime uses for the reconcile duration, in seconds. */
const RECONCILE_BUCKETS = [
  0.005, 0.01, 0.025, 0.05, 0.1, 0.15, 0.2, 0.25, 0.3, 0.35, 0.4, 0.45, 0.5, 0.6, 0.7, 0.8, 0.9, 1, 1.25, 1.5, 1.75, 2,
  2.5, 3, 3.5, 4, 4.5, 5, 6, 7, 8, 9, 10, 15, 20, 25, 30, 40, 50, 60,
];

/** The buckets that controller-runtime uses for work queues: powers of ten from 10 ns to 1,000 s. */
const QUEUE_BUCKETS = Array.from({ length: 12 }, (_, index) => Number(`1e${index - 8}`));
