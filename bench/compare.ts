/**
 * `npm run bench:compare -- REV…` benchmarks several commits and prints each result as a ratio to the first commit. All
 * commits are measured with the benchmarks of this checkout. The runs are interleaved, so background load affects all
 * commits equally.
 *
 * Options: `--rounds 3`, `--clouds 20` and `--on`, which is `api` (a real API server with simulated nodes), `sandbox`
 * (as in `npm start`), `node` (a real node, which requires root), `nodes` (300 simulated compute nodes),
 * `server` (a deployment and a reboot on a simulated server, which requires root),
 * `growth` (the reconciles for 100 new nodes), `keystones` (the idle operator and 20 Keystones on a real API server),
 * `simulation` (a deployment and an upgrade on virtual time),
 * `cost` (the reference cloud on a real node), `supervision` (idle Galera, HAProxy and OVN database Pods),
 * `web` (the web UI in Chromium), `startup` (the start of the operator
 * and of the kubectl plugin) or `commands` (the CPU time of `npm start`, `status`, `plan`, `images` and `preflight`).
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkOutOperatorVersion } from '../test/operator-upgrade/version.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { median } from './median.ts';

const { values, positionals } = parseScriptArgs({
  allowPositionals: true,
  options: {
    on: { type: 'string', default: 'api' },
    clouds: { type: 'string', default: '20' },
    rounds: { type: 'string', default: '3' },
    measure: { type: 'string', default: '' },
  },
});
if (positionals.length < 2) throw new Error('specify at least two commits, starting with the baseline');

interface Benchmark {
  /** Returns the Node.js arguments that measure the checkout in `folder`. */
  readonly args: (folder: string) => string[];
  /** Maps each metric name to a pattern that captures its value from the output of the benchmark. */
  readonly metrics: Readonly<Record<string, RegExp>>;
}

const benchmarks: Readonly<Record<string, Benchmark>> = {
  api: {
    args: (folder) => ['bench/cloud.ts', '--runs', '1', '--clouds', values.clouds, '--checkout', folder],
    metrics: {
      '1 deployment, instant: s': /^instant Jobs and Pods: ([\d.]+) s/m,
      '1 deployment: requests': /^instant Jobs and Pods: .*?; (\d+) requests/m,
      '1 deployment, instant: CPU-s': /^instant Jobs and Pods: .*?([\d.]+) CPU-s of the operator/m,
      '1 deployment, Jobs 4 s: CPU-s': /^Jobs of 4 s.*?([\d.]+) CPU-s of the operator/m,
      'concurrent: s until all are Ready': /all Ready after ([\d.]+) s/,
      'concurrent: CPU-s each': /all Ready after [\d.]+ s, ([\d.]+) CPU-s each/,
      'concurrent: resident MiB': /resident (\d+) MiB/,
      'concurrent: API server, CPU-s each': /kube-apiserver ([\d.]+)/,
      'concurrent: Kubernetes, CPU-s each': /([\d.]+) together/,
      'requests dispatched': /(\d+) dispatched/,
      'requests rejected': /(\d+) rejected/,
    },
  },
  nodes: {
    args: (folder) => ['bench/node-scale.ts', '--checkout', folder, '100', '300'],
    metrics: {
      'grow from 100 to 300 nodes: CPU-s': /^300 nodes, join: ([\d.]+)/m,
      'add one node at 300: CPU-s': /^300 nodes, add one: ([\d.]+)/m,
      'peak MiB': /^300 nodes, add one: .*peak (\d+)/m,
    },
  },
  growth: {
    args: (folder) => ['bench/node-growth.ts', '--checkout', folder],
    metrics: { 'reconciles from 0 to 100 nodes': /^total: (\d+)/m },
  },
  keystones: {
    args: (folder) => ['bench/keystones.ts', '--checkout', folder],
    metrics: {
      'idle: resident MiB': /^idle: resident ([\d.]+)/m,
      '20 Keystones: CPU-s': /^20 Keystones: ([\d.]+)/m,
      '20 Keystones: requests': /^20 Keystones: .* (\d+) requests/m,
    },
  },
  simulation: {
    args: (folder) => ['bench/simulation.ts', '--checkout', folder],
    metrics: {
      'deployment and upgrade: CPU-s': /^upgrade: .* ([\d.]+) in total/m,
      'warm: CPU-s': /^mean of the warm runs: ([\d.]+)/m,
    },
  },
  cost: {
    args: (folder) => ['bench/cloud-cost.ts', '--checkout', folder],
    metrics: {
      'deployment: Pods': /^deployment: (\d+) Pods/m,
      'deployment: CPU-s of the Pods': /^deployment: .* (\d+) CPU-s/m,
      'exec probes per minute': /^idle: (\d+) exec/m,
      'idle: millicores with the runtime': /^idle: .* (\d+) millicores/m,
    },
  },
  supervision: {
    args: (folder) => ['bench/supervision.ts', '--checkout', folder],
    metrics: {
      'idle Galera: millicores': /^idle Galera: ([\d.]+)/m,
      'idle HAProxy: millicores': /^idle HAProxy: ([\d.]+)/m,
      'idle OVN databases: millicores': /^idle OVN: ([\d.]+)/m,
      'idle total: millicores': /^idle total: ([\d.]+)/m,
      's until a lost writer is replaced': /^lost writer: ([\d.]+)/m,
    },
  },
  sandbox: {
    args: (folder) => [join(folder, 'scripts/start-sandbox.ts'), '--once'],
    metrics: { 's until all is Ready': /([\d.]+) s {2}All \d+ resources are Ready/ },
  },
  commands: {
    args: (folder) => ['bench/commands.ts', '--checkout', folder],
    metrics: {
      'npm start, first run: CPU-s': /^first npm start: ([\d.]+)/m,
      'npm start: CPU-s': /^npm start: ([\d.]+)/m,
      'status: CPU-s': /^status: ([\d.]+)/m,
      'plan: CPU-s': /^plan: ([\d.]+)/m,
      'images: CPU-s': /^images: ([\d.]+)/m,
      'images, all services: CPU-s': /^images, all services: ([\d.]+)/m,
      'preflight: CPU-s': /^preflight: ([\d.]+)/m,
      'preflight, all services: CPU-s': /^preflight, all services: ([\d.]+)/m,
    },
  },
  startup: {
    args: (folder) => ['bench/startup.ts', '--checkout', folder],
    metrics: {
      'operator: CPU-s': /^operator: ([\d.]+) CPU-s/m,
      'operator: resident MiB': /^operator: .*resident ([\d.]+) MiB/m,
      'with a kubeconfig: CPU-s': /^operator with a kubeconfig: ([\d.]+) CPU-s/m,
      'with a kubeconfig: resident MiB': /^operator with a kubeconfig: .*resident ([\d.]+) MiB/m,
      'why, released plugin: s': /^why, released plugin: ([\d.]+) s/m,
      'why, from a checkout: s': /^why, from a checkout: ([\d.]+) s/m,
      'kubectl get: s': /^kubectl get: ([\d.]+) s/m,
    },
  },
  web: {
    args: (folder) => ['bench/web.ts', '--checkout', folder],
    metrics: {
      'overview: ms to first render': /^\/: ([\d.]+) ms/m,
      'resource list: ms to first render': /^\/resources: ([\d.]+) ms/m,
      'compressed assets: kB': /^compressed assets: ([\d.]+) kB/m,
    },
  },
  server: {
    args: (folder) => ['bench/server.ts', '--checkout', folder],
    metrics: {
      'deployment: s until Ready': /^deployment: Ready after (\d+)/m,
      'deployment: CPU-s of the Pods': /^deployment: .* (\d+) CPU-s/m,
      'reboot: s until Ready': /^reboot: Ready after (\d+)/m,
      'reboot: CPU-s of the Pods': /^reboot: .* (\d+) CPU-s/m,
    },
  },
  node: {
    args: (folder) => ['bench/node.ts', '--checkout', folder, '--measure', values.measure],
    metrics: {
      's until the infrastructure is Ready': /^the cloud .*?InfrastructureReady ([\d.]+)/m,
      's until Keystone is Ready': /^the cloud .*?IdentityReady ([\d.]+)/m,
      's until all is Ready': /is Ready after ([\d.]+) s/,
      ...(values.measure.includes('idle') && {
        'idle: millicores without a cloud': /^idle CPU without a control plane: (\d+)/m,
        'idle: millicores of the host': /^idle CPU of the host: (\d+)/m,
        'idle: resident MiB': /^idle memory: (\d+)/m,
      }),
      ...(values.measure.includes('load') && {
        'tokens/s at 8 clients': /^issue token, 8 clients +([\d.]+)/m,
        'server lists/s at 8 clients': /^list servers, 8 clients +([\d.]+)/m,
        'ms to validate a token during logins': /^validate token, while .* p50 +(\d+)/m,
        'ms to list networks during creation': /^list networks, while .* p50 +(\d+)/m,
      }),
      ...(values.measure.includes('tls') && {
        's to enable TLS': /^TLS is enabled after ([\d.]+)/m,
        's to replace the CA': /^the CA is replaced after ([\d.]+)/m,
      }),
    },
  },
};
const benchmark = benchmarks[values.on];
if (benchmark === undefined) throw new Error(`--on must be one of ${Object.keys(benchmarks).join(', ')}`);
const { metrics } = benchmark;

const versions = positionals.map((rev) => {
  const commit = execFileSync('git', ['rev-parse', `${rev}^{commit}`], { encoding: 'utf8' }).trim();
  return { rev, ...checkOutOperatorVersion(commit, rev), samples: new Map<string, number[]>() };
});
const logFolder = mkdtempSync(join(tmpdir(), 'bench-compare-'));
console.log(`the full output of each run is saved in ${logFolder}`);
for (let round = 1; round <= Number(values.rounds); round++) {
  for (const { rev, folder, samples } of versions) {
    const output = execFileSync(process.execPath, benchmark.args(folder), { encoding: 'utf8', maxBuffer: 2 ** 26 });
    writeFileSync(join(logFolder, `${encodeURIComponent(rev)}-${round}.log`), output);
    for (const [metric, pattern] of Object.entries(metrics)) {
      const value = Number(pattern.exec(output)?.[1]);
      if (Number.isNaN(value)) throw new Error(`${rev} did not print '${metric}':\n${output}`);
      samples.set(metric, [...(samples.get(metric) ?? []), value]);
    }
    console.log(
      `round ${round}, ${rev}: ${Object.keys(metrics)
        .map((name) => samples.get(name)?.at(-1))
        .join(', ')}`,
    );
  }
}

const [base] = versions;
console.log(`\nmedian (min–max) × ${base?.rev ?? ''}`);
for (const metric of Object.keys(metrics)) {
  const baseline = median(base?.samples.get(metric) ?? []);
  const cells = versions.map(({ rev, samples }) => {
    const measurements = samples.get(metric) ?? [];
    const ratio = baseline === 0 ? '–' : (median(measurements) / baseline).toFixed(2);
    return `${rev} ${Number(median(measurements).toFixed(3))} (${Math.min(...measurements)}–${Math.max(...measurements)}) × ${ratio}`;
  });
  console.log(`${metric.padEnd(36)} ${cells.join('   ')}`);
}
