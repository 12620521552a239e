/**
 * `node bench/node.ts` measures a minimal control plane on a real node. It requires root and exclusive use of the node,
 * and it asserts nothing. It always measures the time from `kubectl apply` until the control plane is Ready.
 *
 * `--checkout` is the checkout of the operator version to measure. `--measure` is a comma-separated list of further
 * measurements: `idle` (CPU and memory), `load` (API throughput with two CPU cores) and `tls` (enabling TLS and
 * replacing the CA).
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { waitForCondition, installOperator, createRestrictedNamespace } from '../test/e2e/support/cluster.ts';
import { applyObject, readClusterInfo, listObjects, waitFor } from '../test/e2e/support/kubectl.ts';
import { getContainerMemoryUsage } from '../test/e2e/support/containers.ts';
import { patchControlPlaneSpec } from '../test/e2e/support/control-plane.ts';
import { buildOperatorImage, startNode, stopNode } from '../test/e2e/support/node.ts';
import {
  applyControlPlane,
  controlPlaneNamespace,
  controlPlaneRef,
  controlPlaneName,
  controlPlaneServices,
  formatStateTimeline,
} from '../test/e2e/support/minimal-control-plane.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { measureOperatorLatency, formatOperatorLatency } from './operator-latency.ts';

const { values } = parseScriptArgs({
  options: {
    checkout: { type: 'string', default: '.' },
    measure: { type: 'string', default: '' },
  },
});
const measurements = { idle: measureIdleUsage, load: measureLoad, tls: measureTlsChanges };
const release = '2026.1';
const requested = values.measure.split(',').filter((name) => name !== '');
if (!requested.every((name) => name in measurements))
  throw new Error(`--measure must list only these names: ${Object.keys(measurements).join(', ')}`);

const secondsSince = (start: number): string => ((Date.now() - start) / 1000).toFixed(1);

interface ObservedResource {
  readonly metadata: { readonly generation?: number };
  readonly spec?: { readonly tls?: { readonly mode?: string; readonly caBundle?: string } };
  readonly status?: { readonly conditions?: { type: string; status: string; observedGeneration?: number }[] };
}

buildOperatorImage(values.checkout);
startNode([release]);
try {
  await installOperator(values.checkout);
  await createRestrictedNamespace(controlPlaneNamespace);
  // This wait is also needed without the measurement. A kubelet that started less than a probe period ago delays the
  // first probe of a container by a random time.
  console.log(`idle CPU without a control plane: ${await measureHostMillicores()} millicores`);
  await measureDeployment();
  for (const [name, measure] of Object.entries(measurements)) if (requested.includes(name)) await measure();
} finally {
  stopNode();
}

async function measureDeployment(): Promise<void> {
  const startedAt = Date.now();
  await applyControlPlane({ release, ovnNetwork: {}, nova: { virtType: 'fake' } });
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 600);
  console.log(`the control plane is Ready after ${secondsSince(startedAt)} s`);
  console.log(await formatStateTimeline(startedAt));
  console.log(
    formatOperatorLatency(measureOperatorLatency(readClusterInfo().auditLog, controlPlaneNamespace, controlPlaneName)),
  );
}

/** Returns the CPU seconds that all cores of the host have spent on anything but waiting. See proc_stat(5). */
function readHostCpuSeconds(): number {
  const [user = 0, nice = 0, system = 0, , , irq = 0, softIrq = 0] =
    readFileSync('/proc/stat', 'utf8').match(/\d+/g)?.map(Number) ?? [];
  return (user + nice + system + irq + softIrq) / 100;
}

/**
 * Measures the CPU usage of the whole host for a minute, because the container runtime and the kubelet do most of the
 * work of a probe. The result therefore includes Kubernetes and the operator.
 */
async function measureHostMillicores(): Promise<number> {
  const before = readHostCpuSeconds();
  await pause(60_000);
  return Math.round(((readHostCpuSeconds() - before) / 60) * 1000);
}

async function measureIdleUsage(): Promise<void> {
  await pause(20_000);
  console.log(`idle CPU of the host: ${await measureHostMillicores()} millicores`);
  const containers = await getContainerMemoryUsage(controlPlaneNamespace);
  for (const { container, requestMiB, usedMiB } of containers)
    console.log(`${container}: ${usedMiB} MiB resident, ${requestMiB} MiB requested`);
  console.log(`idle memory: ${containers.reduce((sum, { usedMiB }) => sum + usedMiB, 0)} MiB`);
}

async function measureLoad(): Promise<void> {
  const service = { resources: { requests: { cpu: '50m' }, limits: { cpu: 2 } } };
  await changeSpec({ keystone: service, nova: service });
  // A Pod is ready when its first worker has loaded. Allow the other workers to load, and the old Pods to exit.
  await pause(15_000);
  const env = { ...process.env, KUBECONFIG: readClusterInfo().kubeconfig };
  execFileSync('python3', ['bench/api-load.py', controlPlaneNamespace, controlPlaneName], { env, stdio: 'inherit' });
  if (requested.includes('tls')) await changeSpec({ keystone: { resources: null }, nova: { resources: null } });
}

async function measureTlsChanges(): Promise<void> {
  await changeSpec({ tls: { enabled: false } }, ({ spec }) => spec?.tls === undefined);
  for (const [name, label] of [
    ['first', 'TLS is enabled'],
    ['second', 'the CA is replaced'],
  ] as const) {
    const certificate = await createCaSecret(name);
    const startedAt = Date.now();
    await changeSpec({ tls: { enabled: true, caSecretName: name } }, ({ spec }) => {
      const { mode, caBundle } = spec?.tls ?? {};
      return mode === 'Required' && caBundle?.trim() === certificate.trim();
    });
    console.log(`${label} after ${secondsSince(startedAt)} s`);
  }
}

/** Creates a Secret with a new CA, and returns the certificate in PEM format. */
async function createCaSecret(name: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'bench-ca-'));
  const request = `req -x509 -newkey rsa:2048 -nodes -days 3650 -subj /CN=${name} -keyout tls.key -out tls.crt`;
  execFileSync('openssl', [...request.split(' '), '-addext', 'keyUsage=critical,keyCertSign'], {
    cwd: folder,
    stdio: 'ignore',
  });
  const [crt = '', key = ''] = ['tls.crt', 'tls.key'].map((file) => readFileSync(join(folder, file), 'utf8'));
  rmSync(folder, { recursive: true });
  const metadata = { name, namespace: controlPlaneNamespace };
  await applyObject({ apiVersion: 'v1', kind: 'Secret', metadata, stringData: { 'tls.crt': crt, 'tls.key': key } });
  return crt;
}

/** Patches the control plane. Waits until each API satisfies `isUpdated` and every resource is Ready with its new spec. */
async function changeSpec(spec: object, isUpdated: (api: ObservedResource) => boolean = () => true): Promise<void> {
  await patchControlPlaneSpec(spec);
  const apis = controlPlaneServices.slice(controlPlaneServices.findIndex(([type]) => type === 'keystones'));
  const types = ['openstackcontrolplanes', ...apis.map(([type]) => type)].join(',');
  const isReady = ({ metadata, status }: ObservedResource): boolean =>
    status?.conditions?.some(
      (each) => each.type === 'Ready' && each.status === 'True' && each.observedGeneration === metadata.generation,
    ) === true;
  await waitFor('the change to complete', 1200, async () => {
    // Poll slowly, because each kubectl call takes CPU time from the Pods.
    await pause(2000);
    const resources = (await listObjects(controlPlaneNamespace, types)) as ObservedResource[];
    return resources.every(isReady) && resources.slice(1).every(isUpdated);
  });
}
