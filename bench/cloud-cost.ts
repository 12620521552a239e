/**
 * `node bench/cloud-cost.ts` deploys the reference cloud on a real node. It prints the Pods and the CPU time of the
 * deployment, and the exec probes and the CPU usage of the idle cloud. It requires root and exclusive use of the node.
 *
 * `--checkout DIR` measures another version, with the sample of that version.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { kubectl, listObjects } from '../test/e2e/support/kubectl.ts';
import { controlPlaneNamespace as namespace } from '../test/e2e/support/minimal-control-plane.ts';
import { buildOperatorImage, startNode, stopNode } from '../test/e2e/support/node.ts';
import { deployReferenceCloud } from '../test/e2e/support/reference-cloud.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { readCgroupCpuSeconds, readCpuSeconds } from './cpu.ts';

const { values } = parseScriptArgs({ options: { checkout: { type: 'string', default: '.' } } });
const checkout = resolve(values.checkout);
const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** Returns the CPU seconds of all Pods, including the operator and the Pods that have exited. */
const readPodCpuSeconds = (): number => readCgroupCpuSeconds('kubepods');

/**
 * Returns the CPU seconds of the processes with this name, and of their exited children. The children of a shim include
 * the commands of exec probes, which therefore count both here and for their Pods.
 */
function readProgramCpuSeconds(name: string): number {
  const seconds = readdirSync('/proc').map((pid) => {
    try {
      return readFileSync(`/proc/${pid}/comm`, 'utf8') === `${name}\n` ? readCpuSeconds(Number(pid), true) : 0;
    } catch {
      return 0; // The entry is not a process, or the process has exited.
    }
  });
  return sum(seconds);
}

async function readIdleCounters() {
  const [node] = await listObjects(namespace, 'nodes');
  const metrics = await kubectl(['get', '--raw', `/api/v1/nodes/${node?.metadata.name}/proxy/metrics`]);
  const programs = ['containerd-shim', 'containerd', 'kubelet'];
  return {
    seconds: performance.now() / 1000,
    execs: Number(/^kubelet_runtime_operations_total\{operation_type="exec_sync"\} (\d+)/m.exec(metrics)?.[1]),
    cpu: new Map([
      ['Pods', readPodCpuSeconds()],
      ...programs.map((name) => [name, readProgramCpuSeconds(name)] as const),
    ]),
  };
}

buildOperatorImage(checkout);
startNode(['2026.1']);
try {
  const cpuBefore = readPodCpuSeconds();
  await deployReferenceCloud({ checkout });
  // Some Jobs, such as the first audits, start after the cloud is Ready.
  await pause(30_000);
  const cpu = readPodCpuSeconds() - cpuBefore;
  const events = await listObjects(namespace, 'events');
  const pods = events.filter((event) => event['reason'] === 'Scheduled').map(({ metadata }) => metadata.name);
  console.log(`deployment: ${pods.length} Pods, ${cpu.toFixed(0)} CPU-s`);
  console.log(pods.map((name) => name.replace(/\.\w+$/, '')).join(' '));

  const before = await readIdleCounters();
  await pause(60_000);
  const after = await readIdleCounters();
  const rate = (difference: number, unit: number) => Math.round((difference * unit) / (after.seconds - before.seconds));
  const usage = Array.from(after.cpu, ([name, total]) => [name, rate(total - before.cpu.get(name)!, 1000)] as const);
  console.log(
    `idle: ${rate(after.execs - before.execs, 60)} exec probes per minute, ` +
      `${sum(usage.map(([, millicores]) => millicores))} millicores (${usage.map((pair) => pair.join(' ')).join(', ')})`,
  );
} finally {
  stopNode();
}
