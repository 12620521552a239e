/**
 * `node bench/plan-scale.ts 10 100 1000` measures three plans for each number of compute nodes, with the built operator
 * and plugin on the simulated API server. Run `node scripts/build.ts` first. It asserts nothing.
 *
 * The operator gets the memory limit of the chart, or `--memory MIB`, without a cgroup that enforces it. The result is the
 * peak of the anonymous memory of the operator and its plan process, which the kernel cannot reclaim.
 *
 * `--state DIR` keeps the generated clouds for the next run. `--change NAME` and `--via NAME` select plans.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { request } from 'undici';
import { allowedUpgradeTargets, defaultRelease } from '../src/machines/openstack/upgrade/releases.ts';
import { Plan } from '../src/tools/plan/schema.ts';
import { OperatorProcess } from '../test/api-server/operator.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { readCpuSeconds } from './cpu.ts';
import { productionEnv, productionNodeArgs, waitForCacheSync, waitForOperatorIdle } from './harness.ts';
import { controlPlaneSpec, namespace, serveCloud } from './simulated-cloud.ts';

const { values, positionals } = parseScriptArgs({
  allowPositionals: true,
  options: {
    state: { type: 'string' },
    memory: { type: 'string', default: '768' },
    change: { type: 'string', multiple: true, default: ['small', 'restart', 'upgrade'] },
    via: { type: 'string', multiple: true, default: ['preview', 'remote', 'local'] },
    'web-port': { type: 'string', default: '18081' },
  },
});
const folder = mkdtempSync(join(tmpdir(), 'bench-plan-'));
const kubeconfig = join(folder, 'kubeconfig');
const token = 'simulated';

const changes: Readonly<Record<string, object>> = {
  small: { memcached: { replicas: 2 } },
  restart: { podLabels: { team: 'platform' } },
  upgrade: { release: allowedUpgradeTargets(defaultRelease)[0] },
};

function readProcessFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return ''; // The process has exited.
  }
}

/** Returns the anonymous memory of a process and its children. */
function readMemoryMiB(pid: number): number {
  const own = Number(/RssAnon:\s+(\d+)/.exec(readProcessFile(pid, 'status'))?.[1] ?? 0) / 1024;
  const children = readProcessFile(pid, `task/${pid}/children`).match(/\d+/g) ?? [];
  return children.reduce((sum, child) => sum + readMemoryMiB(Number(child)), own);
}

function startPlugin(spec: object, ...flags: string[]) {
  const args = ['dist/kubectl-openstack', 'plan', '-n', namespace, '-f', '-', '-o', 'json', ...flags];
  const plugin = spawn(process.execPath, args, { env: { ...process.env, KUBECONFIG: kubeconfig } });
  const type = { apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'OpenStackControlPlane' };
  plugin.stdin.end(JSON.stringify({ ...type, metadata: { name: 'cloud' }, spec: { ...controlPlaneSpec, ...spec } }));
  const exited = new Promise((resolve) => plugin.once('close', resolve));
  const output = Promise.all([text(plugin.stdout), text(plugin.stderr), exited]).then(([out, error]) => out || error);
  return { pid: plugin.pid!, output };
}

async function postPreview(spec: object): Promise<string> {
  const path = `/api/v1/resources/OpenStackControlPlane/${namespace}/cloud/whatif`;
  const { body } = await request(`http://127.0.0.1:${values['web-port']}${path}`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ spec }),
    headersTimeout: 0,
  });
  return body.text();
}

/** Starts a plan. Returns the process that computes it, and the output. */
function startPlan(via: string, spec: object, { pid }: OperatorProcess) {
  if (via === 'local') return startPlugin(spec, '--operator-flags=--allow-privileged');
  if (via === 'preview') return { pid, output: postPreview(spec) };
  return { ...startPlugin(spec, '--remote', '--own-token', `--operator-port=${values['web-port']}`), pid };
}

function summarize(output: string): string {
  const { data: plan } = Plan.safeParse(output.startsWith('{') && JSON.parse(output));
  if (plan === undefined) return output.trim();
  const pods = plan.workloads.reduce((sum, workload) => sum + workload.pods, 0);
  return `${plan.result}, ${pods} Pods, ${plan.jobs.length} Jobs, holds: [${plan.holds.map(({ reason }) => reason).join()}]`;
}

async function measure(via: string, spec: object, operator: OperatorProcess): Promise<string> {
  const readSeconds = (): number =>
    via === 'local'
      ? readCpuSeconds(process.pid, true) - readCpuSeconds(process.pid)
      : readCpuSeconds(operator.pid, true);
  const [cpuBefore, start] = [readSeconds(), performance.now()];
  const { pid, output } = startPlan(via, spec, operator);
  let peak = 0;
  const sampler = setInterval(() => (peak = Math.max(peak, readMemoryMiB(pid))), 50);
  const result = summarize(await output.finally(() => clearInterval(sampler)));
  const seconds = ((performance.now() - start) / 1000).toFixed(0);
  return `${(readSeconds() - cpuBefore).toFixed(1)} CPU-s in ${seconds} s, peak ${peak.toFixed(0)} MiB: ${result}`;
}

async function measureCloud(nodes: number): Promise<void> {
  const api = await serveCloud(nodes, join(values.state ?? folder, `cloud-${nodes}`));
  const config = {
    clusters: [{ name: 'bench', cluster: { server: api.url, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'bench', user: { token } }],
    contexts: [{ name: 'bench', context: { cluster: 'bench', user: 'bench' } }],
  };
  writeFileSync(
    kubeconfig,
    JSON.stringify({ apiVersion: 'v1', kind: 'Config', ...config, 'current-context': 'bench' }),
  );
  const limitMiB = Number(values.memory);
  const limit = `--import=data:text/javascript,process.constrainedMemory=()=>${limitMiB * 2 ** 20}`;
  const [, ...nodeArgs] = productionNodeArgs('.');
  const operator = new OperatorProcess([limit, `--max-old-space-size=${limitMiB / 2}`, ...nodeArgs], {
    kubeconfig,
    flags: ['--allow-privileged', `--web-port=${values['web-port']}`],
    env: productionEnv('.'),
  });
  try {
    await operator.start();
    await waitForCacheSync(operator);
    await waitForOperatorIdle(operator);
    console.log(`${nodes} nodes, before the plans: ${readMemoryMiB(operator.pid).toFixed(0)} MiB`);
    for (const via of values.via)
      for (const change of values.change)
        console.log(`${nodes} nodes, ${via}, ${change}: ${await measure(via, changes[change]!, operator)}`);
  } finally {
    await operator.stop();
    await api.close();
  }
}

try {
  for (const nodes of positionals.length === 0 ? [10, 100] : positionals.map(Number)) await measureCloud(nodes);
} finally {
  rmSync(folder, { recursive: true });
}
