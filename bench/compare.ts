/**
 * `npm run bench:compare -- REV…`: the figures of `bench:cloud` for several commits, in turns on one machine, as ratios to
 * the first, all by the bench of this tree. What the machine does besides falls on all alike. `--rounds 3`, `--clouds 20`.
 */
import { execFileSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { versionOf } from '../test/versions/version.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { clouds: { type: 'string', default: '20' }, rounds: { type: 'string', default: '3' } },
});
if (positionals.length < 2) throw new Error('name two commits at least, the one to compare with first');

/** Figure → what `bench:cloud` prints it in. */
const figures: Readonly<Record<string, RegExp>> = {
  'one cloud, instant: s': /^instant Jobs and Pods: ([\d.]+) s/m,
  'one cloud: requests': /^instant Jobs and Pods: .*?; (\d+) requests/m,
  'one cloud, instant: CPU-s': /^instant Jobs and Pods: .*?([\d.]+) CPU-s of the operator/m,
  'one cloud, Jobs 4 s: CPU-s': /^Jobs of 4 s.*?([\d.]+) CPU-s of the operator/m,
  'many clouds: s until all are Ready': /all Ready after ([\d.]+) s/,
  'many clouds: CPU-s each': /all Ready after [\d.]+ s, ([\d.]+) CPU-s each/,
  'many clouds: resident MiB': /resident (\d+) MiB/,
  'many clouds: API server, CPU-s each': /kube-apiserver ([\d.]+)/,
  'requests dispatched': /(\d+) dispatched/,
  'requests rejected': /(\d+) rejected/,
};

const versions = positionals.map((rev) => {
  const commit = execFileSync('git', ['rev-parse', `${rev}^{commit}`], { encoding: 'utf8' }).trim();
  return { rev, ...versionOf(commit, rev), seen: new Map<string, number[]>() };
});
for (let round = 1; round <= Number(values.rounds); round++) {
  for (const { rev, folder, seen } of versions) {
    const args = ['bench/cloud.ts', '--runs', '1', '--clouds', values.clouds, '--of', folder];
    const said = execFileSync(process.execPath, args, { encoding: 'utf8', maxBuffer: 2 ** 26 });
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
