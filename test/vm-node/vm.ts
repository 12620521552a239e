/** Controls the VM node of `cluster/vm/node.sh`. All waits use the node's clock. */
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { V1Pod, V1PodList } from '@kubernetes/client-node';
import { writeStaticPods } from './static-pods.ts';

const nodeScript = 'cluster/vm/node.sh';

/** The name of a workload, without the name of the control plane. */
type PodName = `${'ovn' | 'nova' | 'cinder'}-${string}`;

const control = (command: 'start' | 'stop'): void => void execFileSync(nodeScript, [command], { stdio: 'inherit' });

/** Stops the VM, unless `KEEP_NODE` is 1. */
export function stopNode(): void {
  if (process.env['KEEP_NODE'] !== '1') control('stop');
}

/** Boots the VM, and copies the rendered Pods and the folder `files` to its `/srv`. `spec` extends the control plane. */
export async function startNode(spec: object = {}): Promise<void> {
  stopNode();
  control('start');
  const directory = mkdtempSync(join(tmpdir(), 'vm-node-'));
  try {
    await writeStaticPods(directory, spec);
    cpSync(join(import.meta.dirname, 'files'), directory, { recursive: true });
    const input = execFileSync('tar', ['-cC', directory, '.'], { maxBuffer: 2 ** 26 });
    execFileSync(nodeScript, ['ssh', 'tar -xmC /srv'], { input });
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Reboots the node, and waits until its kubelet runs again. */
export async function rebootNode(): Promise<void> {
  const bootId = await run('cat /proc/sys/kernel/random/boot_id');
  // The command fails when the node closes the connection.
  await run('systemctl reboot; sleep 300').catch(() => undefined);
  control('start');
  await run(`[ "$(</proc/sys/kernel/random/boot_id)" != ${bootId} ]`);
}

/** Runs Bash code on the node, with the functions of `files/functions.sh`. Returns its trimmed output, or rejects. */
export async function run(script: string): Promise<string> {
  const { stdout } = await promisify(execFile)(nodeScript, ['ssh', `. /srv/functions.sh; ${script}`]);
  return stdout.trim();
}

export async function getPod(name: PodName): Promise<V1Pod | undefined> {
  const { items } = JSON.parse(await run('list_pods')) as Partial<V1PodList>;
  return items?.find(({ metadata }) => metadata?.name === `${name}-vm1`);
}

/** Returns the Ready condition that the kubelet reports. A DaemonSet's rolling update waits for it. */
export async function isPodReady(name: PodName): Promise<boolean> {
  const pod = await getPod(name);
  return pod?.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true;
}

/** Rejects if the Pod is not Ready after three minutes. */
export async function waitUntilReady(name: PodName): Promise<void> {
  for (let seconds = 0; !(await isPodReady(name)); seconds += 2) {
    if (seconds > 180) throw new Error(`${name} is not Ready: ${JSON.stringify((await getPod(name))?.status)}`);
    await run('sleep 2');
  }
}

/** Deletes the Pod if it exists, runs `whileAbsent` on the node, and waits until a new Pod is Ready. */
export async function replacePod(name: PodName, whileAbsent = ':'): Promise<void> {
  await run(`delete_pod ${name}; ${whileAbsent}; create_pod ${name}`);
  await waitUntilReady(name);
}
