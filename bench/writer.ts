/**
 * `node bench/writer.ts KUBECONFIG PROFILE NAMESPACE all|watched|unwatched` writes a load profile from bench/load-profiles.ts into a
 * namespace. It runs as a separate process, with a lower priority than the measured processes.
 *
 * - `all` creates all objects as fast as the API server accepts them, and exits.
 * - `watched` creates objects at the rate of the profile until the parent process disconnects.
 * - `unwatched` does the same with equivalent objects that the operator does not watch.
 */
import { setPriority } from 'node:os';
import { HttpKubeClient } from '../src/runtime/client/client.ts';
import { loadKubeConfig } from '../src/runtime/client/kubeconfig.ts';
import { systemClock as clock } from '../src/runtime/system.ts';
import { loadProfiles, toUnwatchedObject } from './load-profiles.ts';
import { MANAGED_BY } from '../src/machines/openstack/operator.ts';

const [kubeconfig = '', name = '', namespace = '', mode = ''] = process.argv.slice(2);
const { count, objectsPerSecond, build } = loadProfiles[name]!;
const client = new HttpKubeClient(await loadKubeConfig({ clock, kubeconfig }), { fieldManager: MANAGED_BY, clock });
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
    const { type, object } = mode === 'unwatched' ? toUnwatchedObject(loadObject) : loadObject;
    if (mode !== 'all') await sleepUntil(startedAt + (index * 1000) / objectsPerSecond);
    if (!process.connected) return;
    await client.create(type, object);
    // Report the object count to the parent process, unless the parent disconnected during the API request.
    if (process.connected) process.send?.(++written, undefined, undefined, () => {});
  }
}

function sleepUntil(timeMs: number): Promise<void> {
  return new Promise((resolve) => void clock.after(timeMs - clock.monotonic(), resolve));
}
