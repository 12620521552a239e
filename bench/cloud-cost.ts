/**
 * `node bench/cloud-cost.ts` deploys the reference cloud on a real node. It prints the Pods and the CPU time of the
 * deployment. It then prints the exec probes and the CPU usage of the idle cloud, with and without the monitor. It
 * requires root and exclusive use of the node.
 *
 * `--checkout DIR` measures another version, with the sample of that version. `--minutes 30` is the duration of the
 * idle measurement with the monitor, which must include its rare checks.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { patchControlPlaneSpec } from '../test/e2e/support/control-plane.ts';
import { kubectl, listObjects } from '../test/e2e/support/kubectl.ts';
import { controlPlaneName, controlPlaneNamespace as namespace } from '../test/e2e/support/minimal-control-plane.ts';
import { buildOperatorImage, startNode, stopNode } from '../test/e2e/support/node.ts';
import { deployReferenceCloud } from '../test/e2e/support/reference-cloud.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { readCgroupCpuSeconds, readCpuSeconds } from './cpu.ts';

const { values } = parseScriptArgs({
  options: { checkout: { type: 'string', default: '.' }, minutes: { type: 'string', default: '30' } },
});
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
  const programs = ['containerd-shim', 'containerd', 'kubelet', 'ceph-mon', 'ceph-osd'];
  return {
    seconds: performance.now() / 1000,
    execs: Number(/^kubelet_runtime_operations_total\{operation_type="exec_sync"\} (\d+)/m.exec(metrics)?.[1]),
    cpu: new Map([
      ['Pods', readPodCpuSeconds()],
      ...programs.map((name) => [name, readProgramCpuSeconds(name)] as const),
    ]),
  };
}

/** Prints the usage of the idle cloud, and returns the millicores of its Pods and of all measured processes. */
async function measureIdle(label: string, minutes: number): Promise<{ pods: number; total: number }> {
  const before = await readIdleCounters();
  await pause(minutes * 60_000);
  const after = await readIdleCounters();
  const rate = (difference: number, unit: number) => Math.round((difference * unit) / (after.seconds - before.seconds));
  const usage = Array.from(after.cpu, ([name, total]) => [name, rate(total - before.cpu.get(name)!, 1000)] as const);
  const total = sum(usage.map(([, millicores]) => millicores));
  console.log(
    `idle ${label}: ${rate(after.execs - before.execs, 60)} exec probes per minute, ` +
      `${total} millicores (${usage.map((pair) => pair.join(' ')).join(', ')})`,
  );
  return { pods: usage[0]![1], total };
}

/** Disables the monitor, and prints how much CPU it had added. */
async function compareWithoutMonitor(withMonitor: { pods: number; total: number }): Promise<void> {
  const monitor = ['-n', namespace, `deployment/${controlPlaneName}-monitor`];
  const log = await kubectl(['logs', ...monitor, `--since=${values.minutes}m`]);
  const failures = log.match(/^\w+ [\w-]+ (Failing|Failed|Unknown) .*/gm) ?? [];
  console.log([`checks that did not pass: ${failures.length}`, ...failures].join('\n'));
  await patchControlPlaneSpec({ monitor: { enabled: false } });
  await kubectl(['wait', ...monitor, '--for=delete', '--timeout=2m']);
  const without = await measureIdle('without the monitor', 5);
  const percent = (key: 'pods' | 'total') => `${((withMonitor[key] / without[key] - 1) * 100).toFixed(1)}%`;
  console.log(`the monitor adds ${percent('pods')} to the Pods, and ${percent('total')} to the total (budget 20%)`);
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

  const idle = await measureIdle('cloud', Number(values.minutes));
  if (pods.some((name) => name.startsWith(`${controlPlaneName}-monitor-`))) await compareWithoutMonitor(idle);
} finally {
  stopNode();
}
