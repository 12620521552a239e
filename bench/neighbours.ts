/**
 * `node bench/neighbours.ts`: how much longer a cloud takes while somebody in another namespace writes what is large or
 * plentiful, because the operator looks at it. On a machine where all share the processors most of it is the API server's
 * own work, which anybody would feel. So in turns, at the same pace, the same is written that is nothing to the operator
 * (`unseen` in `inputs.ts`), and what is told is the ratio. Printed, never asserted; `--only NAME`, `--pairs N`.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { systemClock as clock } from '../src/runtime/system.ts';
import { cpuSeconds } from './cpu.ts';
import { shareOf } from './share.ts';
import { inputs, othersGroup } from './inputs.ts';
import { makeNamespace, onCluster, readyIn, removeNamespace, wait, Watched, write, type Place } from './place.ts';

const { values } = parseArgs({ options: { only: { type: 'string' }, pairs: { type: 'string', default: '3' } } });
const folder = join(import.meta.dirname, '..');
execFileSync(process.execPath, ['scripts/build.ts'], { cwd: folder, stdio: 'ignore' });

for (const name of Object.keys(inputs)) {
  if (values.only !== undefined && !values.only.split(',').includes(name)) continue;
  console.log(`\n${inputs[name]!.what}, ${inputs[name]!.pace} in a second`);
  await onCluster(async (place) => {
    defineOthers(place);
    const operator = new Watched(folder);
    await operator.start();
    // The first one finds an operator whose code is not compiled yet.
    await readyIn(place, operator, 'first');
    console.log(`  a cloud with nobody beside it: ${(await readyIn(place, operator, 'alone')).toFixed(1)} s`);
    const ratios: number[] = [];
    for (let pair = 1; pair <= Number(values.pairs); pair++) {
      const others = await beside(place, operator, name, 'others', pair);
      const ours = await beside(place, operator, name, 'ours', pair);
      ratios.push(ours / others);
    }
    ratios.sort((a, b) => a - b);
    const [least, median, most] = [0, (ratios.length - 1) / 2, ratios.length - 1].map((at) =>
      ((ratios[Math.floor(at)]! + ratios[Math.ceil(at)]!) / 2).toFixed(2),
    );
    console.log(`  ours / others: ${median} (${least}–${most}, ${ratios.length} pairs); ${operator.told()}`);
    await operator.stop();
  });
}

/** The seconds that a cloud takes beside such a writer. */
async function beside(
  place: Place,
  operator: Watched,
  input: string,
  which: 'ours' | 'others',
  pair: number,
): Promise<number> {
  const namespace = `load-${which}-${pair}`;
  await makeNamespace(place, namespace);
  const load = write(place, input, namespace, which);
  while (load.written < 2 * inputs[input]!.pace) await Promise.race([wait(50), load.ended]);
  const server = Number(readFileSync(join(place.cluster.dir, 'run/kube-apiserver.pid'), 'utf8').split(' ')[0]);
  const used = (): number[] => [operator.pid, server].map(cpuSeconds);
  const [before, writtenBefore, begun] = [used(), load.written, clock.monotonic()];
  const cloud = `cloud-${which}-${pair}`;
  const seconds = await readyIn(place, operator, cloud);
  const [after, lasted] = [used(), (clock.monotonic() - begun) / 1000];
  const pace = (load.written - writtenBefore) / lasted;
  const [own, servers] = after.map((cpu, index) => ((cpu - before[index]!) / lasted).toFixed(2));
  const share = Number.isFinite(seconds) ? shareOf(place.cluster.auditLog, cloud).seconds.toFixed(1) : '?';
  console.log(
    `  ${which}: ${seconds.toFixed(1)} s, the operator's own share ${share} s; ${pace.toFixed(1)} written in a second; processors: operator ${own}, ` +
      `API server ${servers}; load average ${loadavg()[0]!.toFixed(1)}`,
  );
  await load.end();
  await removeNamespace(place, namespace);
  return seconds;
}

/** Our kinds once more, as those of somebody else. */
function defineOthers({ cluster }: Place): void {
  const kubectl = (args: string[], input = ''): void =>
    void execFileSync(cluster.kubectl, ['--kubeconfig', cluster.kubeconfig, ...args], { input });
  for (const plural of ['keystones', 'memcacheds']) {
    const ours = readFileSync(join(folder, 'crds', `${plural}.yaml`), 'utf8');
    kubectl(['apply', '-f', '-'], ours.replaceAll('openstack.k8s.io', othersGroup));
    kubectl(['wait', '--for=condition=Established', `crd/${plural}.${othersGroup}`, '--timeout=60s']);
  }
}
