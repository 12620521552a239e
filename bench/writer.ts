/**
 * `node bench/writer.ts KUBECONFIG INPUT NAMESPACE all|ours|others`: writes one of `inputs.ts` as somebody in a namespace
 * of his own would. `all` as quickly as the server takes them, and ends; `ours` and what is the same to the server but
 * nothing to the operator, `others`, at the input's pace until its parent lets go. Behind all who are measured, and a
 * process of its own.
 */
import { setPriority } from 'node:os';
import { HttpKubeClient } from '../src/runtime/client/client.ts';
import { loadKubeConfig } from '../src/runtime/client/config.ts';
import { systemClock as clock } from '../src/runtime/system.ts';
import { loadProfiles, toUnwatchedObject } from './inputs.ts';

const [kubeconfig = '', name = '', namespace = '', mode = ''] = process.argv.slice(2);
const { count, objectsPerSecond, build } = loadProfiles[name]!;
const client = new HttpKubeClient(await loadKubeConfig({ clock, kubeconfig }), { clock });
const startedAt = clock.monotonic();
const limit = mode === 'all' ? count : Number.POSITIVE_INFINITY;
let next = 0;
let written = 0;
setPriority(10);

await Promise.all([runWorker(), runWorker(), runWorker(), runWorker()]);
await client.close();
if (process.connected) process.disconnect();

async function runWorker(): Promise<void> {
  while (process.connected && next < limit) {
    const index = next++;
    const loadObject = build(index, namespace);
    const { type, object } = mode === 'others' ? toUnwatchedObject(loadObject) : loadObject;
    if (mode !== 'all') await sleepUntil(startedAt + (index * 1000) / objectsPerSecond);
    if (!process.connected) return;
    await client.create(type, object);
    // Who has let go meanwhile is told nothing.
    if (process.connected) process.send?.(++written, undefined, undefined, () => {});
  }
}

function sleepUntil(timeMs: number): Promise<void> {
  return new Promise((resolve) => void clock.after(timeMs - clock.monotonic(), resolve));
}
