/**
 * `node bench/growth.ts REV…`: how much memory the operator has for each resource, of several commits: Memcacheds on a real
 * API server, a few and then many, after a collection of garbage; and how it starts again over them. `--counts 200,2000`,
 * `--replicas 0`. Printed, never asserted.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { memcached } from '../src/machines/memcached.ts';
import { OperatorProcess } from '../test/api-server/operator.ts';
import { cpuSeconds } from './cpu.ts';
import { versionOf } from '../test/operator-upgrade/version.ts';
import { asInstalled, bringUp, build, idle, makeNamespace, onCluster, synced, wait, type Place } from './place.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { counts: { type: 'string', default: '200,2000' }, replicas: { type: 'string', default: '0' } },
});
const counts = values.counts.split(',').map(Number);
const replicas = Number(values.replicas);
/** Kubernetes' controllers compare each Pod with each Service of its namespace. */
const inNamespace = 100;
const podsOnNode = 1000;
/** As plain JavaScript: what reads TypeScript would be in the memory that is measured. */
const probe = `data:text/javascript,${encodeURIComponent(readFileSync(join(import.meta.dirname, 'probe.ts'), 'utf8'))}`;

for (const rev of positionals.length === 0 ? ['HEAD'] : positionals) {
  const commit = execFileSync('git', ['rev-parse', `${rev}^{commit}`], { encoding: 'utf8' }).trim();
  const { folder } = versionOf(commit, rev);
  build(folder);
  const operator = new OperatorProcess(asInstalled(folder, '--expose-gc', '--import', probe));
  const nodes = 1 + Math.ceil((Math.max(...counts) * replicas) / podsOnNode);
  const tell = (text: string): void => console.log(`${rev}: ${text}`);
  await onCluster(
    async (place) => {
      try {
        await grow(place, operator, tell);
      } finally {
        await operator.stop();
      }
    },
    { nodes, of: folder },
  );
}

async function grow(place: Place, operator: OperatorProcess, tell: (text: string) => void): Promise<void> {
  await operator.start();
  let [made, before] = [0, await settled(operator)];
  tell(`none: ${before.text}`);
  for (const count of counts) {
    const begun = performance.now();
    await make(place, made, count);
    const [took, now] = [since(begun), await settled(operator)];
    const each = (of: 'resident' | 'heap'): string => (((now[of] - before[of]) * 1024) / (count - made)).toFixed(1);
    tell(
      `${count} after ${took} s: ${now.text}; ${each('resident')} KiB for each new one, ${each('heap')} of the heap`,
    );
    [made, before] = [count, now];
  }
  for (let round = 0; round < 3; round++) {
    await operator.stop();
    await operator.start();
    const begun = performance.now();
    await synced(operator);
    const listed = `listed in ${since(begun)} s, ${cpuSeconds(operator.pid)} CPU-s`;
    await idle(operator);
    tell(`started again: ${listed}; looked at all after ${since(begun)} s: ${(await settled(operator)).text}`);
  }
}

async function make(place: Place, from: number, to: number): Promise<void> {
  const resources = [];
  for (let index = from; index < to; index++) {
    const namespace = `many-${Math.floor(index / inNamespace)}`;
    if (index % inNamespace === 0) await makeNamespace(place, namespace);
    resources.push({ metadata: { namespace, name: `m${index}` }, spec: { replicas } });
  }
  await bringUp(place, memcached.type, resources, 50);
}

/** MiB once nothing is to be done any more. */
async function settled(operator: OperatorProcess): Promise<{ resident: number; heap: number; text: string }> {
  await idle(operator);
  process.kill(operator.pid, 'SIGUSR2');
  await idle(operator);
  await wait(1000);
  const [, bytes, lag] = [...operator.output.matchAll(/^probe: (\d+) (.*)$/gm)].at(-1) ?? [];
  const [resident, heap] = [operator.residentMiB(), Number(bytes) / 2 ** 20];
  const text = `${resident.toFixed(1)} MiB (at most ${operator.mostMiB().toFixed(0)}), heap ${heap.toFixed(1)}, ${lag}`;
  return { resident, heap, text };
}

function since(begun: number): string {
  return ((performance.now() - begun) / 1000).toFixed(1);
}
