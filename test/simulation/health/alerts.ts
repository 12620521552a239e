/** Evaluates the shipped alert rules with promtool. */

import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Builtin } from '../../../src/kube/object.ts';
import { kinds } from '../../../src/machines/index.ts';
import { renderResourceMetrics } from '../../../src/runtime/server/resource-metrics.ts';
import { prometheusTool } from '../../monitoring/prometheus.ts';
import type { Cloud } from './cloud.ts';

export interface Alert {
  readonly name: string;
  readonly severity: string;
}

const rulePath = resolve(import.meta.dirname, '../../../config/monitoring/rules.yaml');
const ruleWords = new Set(readFileSync(rulePath, 'utf8').match(/\w+/g));
let promtool: string | undefined;

/** Holds one scrape of the operator per virtual minute. */
export class Scrapes {
  /** The number of scrapes. */
  count = 0;
  readonly #series = new Map<string, string[]>();

  scrape({ operator: { current }, clock }: Cloud): void {
    const minute = this.count++;
    if (current === undefined) return;
    const { caches } = current;
    const claims = caches.all(Builtin.PersistentVolumeClaim);
    const resources = renderResourceMetrics(kinds, ({ type }) => caches.all(type), claims, clock.now());
    const text = `leader_election_master_status 1\n${resources}`;
    for (const [, metric = '', labels = '', value = ''] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
      const series = `${metric}{job="openstack-operator/openstack-operator",${labels}}`;
      if (ruleWords.has(metric)) this.#series.getOrInsert(series, [])[minute] = value;
    }
  }

  /** Returns the alerts that fire at each of the given minutes. */
  listAlerts(minutes: readonly number[]): Alert[][] {
    const test = {
      interval: '1m',
      input_series: Array.from(this.#series, ([series, values]) => ({
        series,
        values: Array.from({ length: this.count }, (_, minute) => values[minute] ?? 'stale').join(' '),
      })),
      // promtool prints the result of a query only if it is unexpected, so each query has a result and expects none.
      promql_expr_test: minutes.map((minute) => ({
        expr: 'ALERTS{alertstate="firing"} or vector(0)',
        eval_time: `${minute}m`,
        exp_samples: [],
      })),
    };
    using directory = mkdtempDisposableSync(join(tmpdir(), 'health-'));
    const file = join(directory.path, 'test.json');
    writeFileSync(file, JSON.stringify({ rule_files: [rulePath], tests: [test] }));
    promtool ??= prometheusTool('promtool');
    const { stdout, stderr } = spawnSync(promtool, ['test', 'rules', file], { encoding: 'utf8' });
    const results = (stdout + stderr).match(/^ *got: .*/gm) ?? [];
    if (results.length !== minutes.length) throw new Error(`promtool has failed: ${stdout}${stderr}`);
    return results.map((result) =>
      Array.from(result.matchAll(/alertname="(\w+)".*?severity="(\w+)"/g), ([, name = '', severity = '']) => ({
        name,
        severity,
      })),
    );
  }
}
