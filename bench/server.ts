/**
 * `node bench/server.ts` measures the time until a minimal control plane is Ready on a simulated server with real Pods:
 * after `kubectl apply`, and after a reboot. It prints the timeline and the CPU time of each Pod. It requires root.
 *
 * `--checkout DIR` measures another version. `--name NAME` selects the server, whose data is deleted first. `--measure`
 * is `deployment`, or by default `deployment,reboot`. The operator runs as a process, so that it needs no image.
 */
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import type { V1Pod } from '@kubernetes/client-node';
import { OperatorProcess } from '../test/api-server/operator.ts';
import { createRestrictedNamespace, operatorNamespace, waitForCondition } from '../test/e2e/support/cluster.ts';
import { kubectl, listObjects, waitFor } from '../test/e2e/support/kubectl.ts';
import {
  applyControlPlane,
  controlPlaneNamespace as namespace,
  controlPlaneRef,
  formatStateTimeline,
} from '../test/e2e/support/minimal-control-plane.ts';
import { runClusterScript } from '../test/e2e/support/node.ts';
import { createOperatorKubeconfig } from '../test/support/real-cluster.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { toolCacheDir } from '../test/support/tools.ts';
import { readCgroupCpuSeconds } from './cpu.ts';
import { buildOperatorBundle, productionEnv, productionNodeArgs, waitForCacheSync } from './harness.ts';

const { values } = parseScriptArgs({
  options: {
    checkout: { type: 'string', default: '.' },
    name: { type: 'string', default: 'bench' },
    measure: { type: 'string', default: 'deployment,reboot' },
    /** The measurement to take. The script sets it when it runs itself on the server. */
    inside: { type: 'string' },
  },
});
const checkout = resolve(values.checkout);
const listPods = async () => (await listObjects(namespace, 'pods')) as unknown as V1Pod[];

if (values.inside === undefined) measureOnServer();
else await (values.inside === 'reboot' ? measureReboot() : measureDeployment());

function measureOnServer(): void {
  const server = (...args: string[]) => runClusterScript('server.sh', '--name', values.name, ...args);
  buildOperatorBundle(checkout);
  server('wipe');
  for (const measurement of values.measure.split(',')) {
    try {
      server('start');
      const script = [process.execPath, import.meta.filename, '--checkout', checkout, '--inside', measurement];
      console.log(server('exec', ...script));
      // The measurement is about the start, so the databases lose no writes.
      execFileSync('sync');
    } finally {
      server('power-off');
    }
  }
}

async function withOperator(run: () => Promise<void>): Promise<void> {
  const kubeconfig = createOperatorKubeconfig('node', operatorNamespace);
  const operator = new OperatorProcess(productionNodeArgs(checkout), { kubeconfig, env: productionEnv(checkout) });
  await operator.start();
  try {
    await waitForCacheSync(operator);
    await run();
  } finally {
    await operator.stop();
  }
}

async function measureDeployment(): Promise<void> {
  await kubectl(['apply', '-f', `${checkout}/config/namespace.yaml`]);
  await kubectl(['apply', '--server-side', '-k', `${checkout}/crds/`]);
  await kubectl(['apply', '-k', `${checkout}/config/`]);
  await kubectl(['delete', '-n', operatorNamespace, 'deployment/openstack-operator']);
  await kubectl(['wait', '--for=condition=Established', 'crd', '--all']);
  await createRestrictedNamespace(namespace);
  await withOperator(async () => {
    const start = Date.now();
    await measure('deployment', start, async () => {
      await applyControlPlane({ release: '2026.1', ovnNetwork: {}, nova: { virtType: 'fake' } });
      await waitForCondition(namespace, controlPlaneRef, 'Ready', 300);
    });
    console.log(await formatStateTimeline(start));
  });
}

/** Measures from the start of the kubelet. The stored statuses still report Ready at that time. */
async function measureReboot(): Promise<void> {
  const start = statSync(join(toolCacheDir, 'clusters/node/run/kubelet.pid')).mtimeMs;
  const hasRestarted = ({ spec, status }: V1Pod) =>
    spec?.restartPolicy === 'Never' ||
    status?.containerStatuses?.every(({ ready, state }) => ready && toTime(state?.running?.startedAt) > start - 1000);
  await measure('reboot', start, () =>
    withOperator(async () => {
      await waitForCondition(namespace, controlPlaneRef, 'Ready=False', 300);
      await waitFor('all Pods to be ready', 300, async () => {
        await waitForCondition(namespace, controlPlaneRef, 'Ready', 300);
        return (await listPods()).every(hasRestarted);
      });
    }),
  );
}

function toTime(time: Date | string | undefined): number {
  return new Date(time ?? NaN).getTime();
}

/** Samples the CPU time of each Pod while `run` is pending, because the cgroup of a Job's Pod is deleted when it exits. */
async function measure(label: string, start: number, run: () => Promise<void>): Promise<void> {
  const cpuByUid = new Map<string, number>();
  const files = '/sys/fs/cgroup/{cpuacct/kubepods/*/pod*/cpuacct.usage,kubepods/*/pod*/cpu.stat}';
  const sampler = setInterval(() => {
    for (const folder of globSync(files).map((file) => dirname(file))) {
      try {
        cpuByUid.set(basename(folder).slice(3), readCgroupCpuSeconds(folder.slice(folder.indexOf('kubepods'))));
      } catch {
        // The Pod has just exited.
      }
    }
  }, 1000);
  await run().finally(() => clearInterval(sampler));
  const since = (time: number) => ((time - start) / 1000).toFixed(0);
  const [seconds, cpu] = [since(Date.now()), readCgroupCpuSeconds('kubepods').toFixed(0)];
  const load = readFileSync('/proc/loadavg', 'utf8').split(' ')[0];
  console.log(`${label}: Ready after ${seconds} s, ${cpu} CPU-s of the Pods, load ${load}`);
  const rows = (await listPods()).flatMap(({ metadata: { name = '', uid = '' } = {}, status }) => {
    const [{ state, restartCount } = { restartCount: 0 }] = status?.containerStatuses ?? [];
    const started = toTime((state?.running ?? state?.terminated)?.startedAt);
    const ready = status?.conditions?.find(({ type, status: value }) => type === 'Ready' && value === 'True');
    const done = toTime(state?.terminated?.finishedAt ?? ready?.lastTransitionTime);
    const usage = `${cpuByUid.get(uid)?.toFixed(1)} CPU-s, ${restartCount} restarts`;
    return started > start - 1000 ? { started, text: `${name}: ${since(started)} to ${since(done)} s, ${usage}` } : [];
  });
  for (const { text } of rows.toSorted((a, b) => a.started - b.started)) console.log(`  ${text}`);
}
