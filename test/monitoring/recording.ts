import { Builtin } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import { createMetricsHooks } from '../../src/runtime/main.ts';
import type { Operator, OperatorOptions } from '../../src/runtime/operator.ts';
import { createMetrics } from '../../src/runtime/server/metrics.ts';
import { renderResourceMetrics } from '../../src/runtime/server/resource-metrics.ts';
import { namespace, type TestCluster } from '../support/test-cluster.ts';
import { kubeletVolumeMetrics, monitorMetrics } from './prometheus.ts';
import { openStackOperator } from '../../src/machines/openstack/operator.ts';

/**
 * Runs an operator in a simulated cluster, and records its metrics once per virtual minute. The recording imitates two
 * replicas, a leader and a standby, which report the same resource metrics.
 */
export class MetricsRecording {
  /** The names of the PVCs that the kubelet reports as nearly full. */
  nearlyFullClaims: readonly string[] = [];
  /** Replaces values in the imitated metrics of the monitor, by metric name. */
  monitorValues: Readonly<Record<string, number>> = {};
  /** The number of recorded minutes. */
  minutes = 0;
  readonly #series = new Map<string, string[]>();
  readonly #cluster: TestCluster;
  readonly #job: string;
  readonly #leaderMetrics;
  readonly #standbyMetrics;
  #operator: Operator | undefined;
  #isLeaderRunning = true;

  constructor(cluster: TestCluster, job: string) {
    this.#cluster = cluster;
    this.#job = job;
    this.#leaderMetrics = createMetrics({ operator: openStackOperator, clock: cluster.clock });
    this.#leaderMetrics.watchLeader('openstack-operator', () => true);
    this.#standbyMetrics = createMetrics({ operator: openStackOperator, clock: cluster.clock });
    this.#standbyMetrics.watchLeader('openstack-operator', () => false);
  }

  async startOperator(options: Partial<OperatorOptions>): Promise<void> {
    const hooks = createMetricsHooks(this.#leaderMetrics);
    this.#operator = await this.#cluster.start({ hooks, resyncPeriodMs: 600_000, ...options });
  }

  /** Stops the leader. The standby does not take over. */
  killLeader(): void {
    this.#operator?.kill();
    this.#isLeaderRunning = false;
  }

  async record(minutes: number): Promise<void> {
    for (const end = this.minutes + minutes; this.minutes < end; this.minutes++) {
      const { clock, world } = this.#cluster;
      await clock.advance(60_000);
      const { caches } = this.#operator!;
      const claims = caches.all(Builtin.PersistentVolumeClaim);
      const resources = renderResourceMetrics(kinds, (kind) => caches.all(kind.type), claims, clock.now());
      const target = `job="${this.#job}",instance=`;
      if (this.#isLeaderRunning) this.#add(`${target}"a"`, (await this.#leaderMetrics.registry.metrics()) + resources);
      this.#add(`${target}"b"`, (await this.#standbyMetrics.registry.metrics()) + resources);
      const allClaims = world.api.store.list(Builtin.PersistentVolumeClaim);
      this.#add('job="kubelet"', kubeletVolumeMetrics(allClaims, this.nearlyFullClaims));
      this.#add(`job="monitor",namespace="${namespace}",control_plane="c"`, monitorMetrics(this.monitorValues));
    }
  }

  /** Records until `condition` is true. Throws if that takes more than four hours. */
  async recordUntil(condition: () => boolean): Promise<void> {
    const end = this.minutes + 240;
    while (!condition()) {
      if (this.minutes >= end) throw new Error(`the condition did not become true: ${String(condition)}`);
      await this.record(1);
    }
  }

  /** Returns the `input_series` of a promtool test. A series that is missing from a scrape is stale, as in Prometheus. */
  toInputSeries(): { series: string; values: string }[] {
    return Array.from(this.#series, ([series, values]) => ({
      series,
      values: Array.from({ length: this.minutes }, (_, minute) => values[minute] ?? 'stale').join(' '),
    }));
  }

  #add(targetLabels: string, text: string): void {
    for (const [, metric = '', labels, value = ''] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
      // Histogram buckets are most of the series, and no alert reads them.
      if (metric.endsWith('_bucket')) continue;
      const series = `${metric}{${targetLabels},${labels ?? ''}}`;
      const values = this.#series.get(series) ?? [];
      values[this.minutes] = value;
      this.#series.set(series, values);
    }
  }
}
