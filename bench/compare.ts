/**
 * `npm run bench:compare -- REV…`: what several commits cost, in turns on one machine, as ratios to the first, all by the
 * benches of this tree. What the machine does besides falls on all alike. `--rounds 3`, `--clouds 20`, and where:
 * `--on api` (a real API server with simulated nodes), `sandbox` (as `npm start` has it), or `node` (the real one; needs root).
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { versionOf } from '../test/operator-upgrade/version.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    on: { type: 'string', default: 'api' },
    clouds: { type: 'string', default: '20' },
    rounds: { type: 'string', default: '3' },
  },
});
if (positionals.length < 2) throw new Error('name two commits at least, the one to compare with first');

interface Bench {
  /** For Node, to measure the tree in this folder. */
  readonly args: (folder: string) => string[];
  /** Figure → what it is printed in. */
  readonly figures: Readonly<Record<string, RegExp>>;
}

const benches: Readonly<Record<string, Bench>> = {
  api: {
    args: (folder) => ['bench/cloud.ts', '--runs', '1', '--clouds', values.clouds, '--of', folder],
    figures: {
      'one cloud, instant: s': /^instant Jobs and Pods: ([\d.]+) s/m,
      'one cloud: requests': /^instant Jobs and Pods: .*?; (\d+) requests/m,
      'one cloud, instant: CPU-s': /^instant Jobs and Pods: .*?([\d.]+) CPU-s of the operator/m,
      'one cloud, Jobs 4 s: CPU-s': /^Jobs of 4 s.*?([\d.]+) CPU-s of the operator/m,
      'many clouds: s until all are Ready': /all Ready after ([\d.]+) s/,
      'many clouds: CPU-s each': /all Ready after [\d.]+ s, ([\d.]+) CPU-s each/,
      'many clouds: resident MiB': /resident (\d+) MiB/,
      'many clouds: API server, CPU-s each': /kube-apiserver ([\d.]+)/,
      'many clouds: Kubernetes, CPU-s each': /([\d.]+) together/,
      'requests dispatched': /(\d+) dispatched/,
      'requests rejected': /(\d+) rejected/,
    },
  },
  sandbox: {
    args: (folder) => [join(folder, 'src/main.ts'), '--sandbox', '--once'],
    figures: { 's until all is Ready': /([\d.]+) s {2}all \d+ resources are Ready/ },
  },
  node: {
    args: (folder) => ['bench/node.ts', '--of', folder],
    figures: {
      's until the infrastructure is Ready': /^the cloud .*?InfrastructureReady ([\d.]+)/m,
      's until Keystone is': /^the cloud .*?IdentityReady ([\d.]+)/m,
      's until all is': /is Ready after ([\d.]+) s/,
    },
  },
};
const bench = benches[values.on];
if (bench === undefined) throw new Error(`--on is one of ${Object.keys(benches).join(', ')}`);
const { figures } = bench;

const versions = positionals.map((rev) => {
  const commit = execFileSync('git', ['rev-parse', `${rev}^{commit}`], { encoding: 'utf8' }).trim();
  return { rev, ...versionOf(commit, rev), seen: new Map<string, number[]>() };
});
for (let round = 1; round <= Number(values.rounds); round++) {
  for (const { rev, folder, seen } of versions) {
    const said = execFileSync(process.execPath, bench.args(folder), { encoding: 'utf8', maxBuffer: 2 ** 26 });
    for (const [figure, form] of Object.entries(figures)) {
      const found = Number(form.exec(said)?.[1]);
      if (Number.isNaN(found)) throw new Error(`${rev} does not say '${figure}':\n${said}`);
      seen.set(figure, [...(seen.get(figure) ?? []), found]);
    }
    console.log(
      `round ${round}, ${rev}: ${Object.keys(figures)
        .map((name) => seen.get(name)?.at(-1))
        .join(', ')}`,
    );
  }
}

const middle = (all: readonly number[]): number => all.toSorted((a, b) => a - b)[Math.floor(all.length / 2)] ?? NaN;
const [base] = versions;
console.log(`\nmiddle (least–most) × ${base?.rev ?? ''}`);
for (const figure of Object.keys(figures)) {
  const first = middle(base?.seen.get(figure) ?? []);
  const cells = versions.map(({ rev, seen }) => {
    const all = seen.get(figure) ?? [];
    const ratio = first === 0 ? '–' : (middle(all) / first).toFixed(2);
    return `${rev} ${middle(all)} (${Math.min(...all)}–${Math.max(...all)}) × ${ratio}`;
  });
  console.log(`${figure.padEnd(36)} ${cells.join('   ')}`);
}
