// The tests need Prometheus.
/** Runs a real Prometheus with the chart's rules against a sandbox process. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { KubeObject, Pod, Service } from '../../src/kube/object.ts';
import { SandboxProcess } from '../kubectl/sandbox.ts';
import { releaseNamespace, renderMonitoring } from './chart-objects.ts';
import { kubeletVolumeMetrics, monitorMetrics, prometheusTool } from './prometheus.ts';
import { recordBackupArgs } from '../support/upgrade-backup.ts';

const { job, ruleFile, rules, dashboard, operatorMonitor, rabbitmqMonitor, podMonitor } = renderMonitoring();
const namespace = 'openstack';
const polling = { timeout: 120_000, interval: 500 };
const cleanups: (() => unknown)[] = [];
let sandbox: SandboxProcess;
let prometheusUrl: string;

beforeAll(async () => {
  sandbox = await SandboxProcess.startWithControlPlane('--release', '2025.2', '--allow-privileged');
  cleanups.push(() => sandbox.stop());
  // Some panels have data only with TLS, with compute nodes or during a workflow.
  await kubectl('label', 'namespace', namespace, 'pod-security.kubernetes.io/enforce=privileged');
  await kubectl('label', 'node', 'sandbox-node', `openstack.k8s.io/network=${namespace}.cloud-ovn`);
  await patchControlPlane({ tls: { enabled: true } });
  await sandbox.waitForAllReady();
  prometheusUrl = await startPrometheus();
  // The quantile of the reconcile time is undefined unless the operator reconciles after the first scrape.
  await vi.waitUntil(async () => (await queryValues(`up{job="${job}"}`)).includes(1), polling);
  await sandbox.sendFaultRequest('PUT', 'job-hang:cloud-glance-db-sync');
  await kubectl(...recordBackupArgs(namespace));
  await patchControlPlane({ release: '2026.1' });
});
afterAll(async () => {
  for (const cleanup of cleanups.toReversed()) await cleanup();
});

it.each(dashboard.panels.flatMap(({ targets }) => targets))('the panel query $expr returns data', async ({ expr }) => {
  await expect.poll(() => queryValues(expand(expr)), polling).not.toEqual([]);
});

it('offers the job and the namespace of the cloud in the dashboard variables', async () => {
  const variables = dashboard.templating.list.filter(({ type }) => type === 'query');
  const listValues = ({ query }: { query: string }): Promise<string[]> => {
    const [, series = '', label] = /^label_values\((.+), (\w+)\)$/.exec(expand(query)) ?? [];
    return request(`label/${label}/values`, { 'match[]': series });
  };
  await expect.poll(() => Promise.all(variables.map(listValues)), polling).toEqual([[job], [namespace]]);
});

it('evaluates all rules, and reports only the missing backup and the unfinished upgrade', async () => {
  const listRules = async () => {
    const { groups } = await request<{ groups: { rules: { name: string; health: string; state: string }[] }[] }>(
      'rules',
    );
    return groups.flatMap((group) => group.rules.map(({ name, health, state }) => ({ name, health, state })));
  };
  const pending = new Set(['OpenStackBackupTooOld', 'OpenStackChangeSlow']);
  await expect
    .poll(listRules, polling)
    .toEqual(
      rules.map(({ alert }) => ({ name: alert, health: 'ok', state: pending.has(alert) ? 'pending' : 'inactive' })),
    );
});

it('selects the metrics port of RabbitMQ with the RabbitMQ ServiceMonitor', async () => {
  const selector = Object.entries(rabbitmqMonitor.selector.matchLabels).map((label) => label.join('='));
  const services = await list<Service>('services', '-l', selector.join());
  const ports = services.flatMap(({ spec }) => spec?.ports ?? []);
  expect(ports.filter(({ name }) => name === rabbitmqMonitor.endpoints[0].port)).toMatchObject([{ port: 15692 }]);
});

it('selects the metrics port of the monitor with the PodMonitor', async () => {
  const selector = Object.entries(podMonitor.selector.matchLabels).map((label) => label.join('='));
  const listPorts = async () =>
    (await list<Pod>('pods', '-l', selector.join())).flatMap(({ spec }) => spec?.containers[0]?.ports ?? []);
  await expect.poll(listPorts, polling).toMatchObject([{ name: podMonitor.podMetricsEndpoints[0].port }]);
});

async function kubectl(...args: string[]): Promise<string> {
  const output = await sandbox.kubectl(...args);
  if (output.includes('error: ')) throw new Error(output);
  return output;
}

function patchControlPlane(spec: object): Promise<string> {
  return kubectl('patch', 'oscp/cloud', '--type=merge', '-p', JSON.stringify({ spec }));
}

async function list<T = KubeObject>(...args: string[]): Promise<T[]> {
  return (JSON.parse(await kubectl('get', ...args, '-o', 'json')) as { items: T[] }).items;
}

/** Replaces the dashboard variables, as Grafana does. */
function expand(query: string): string {
  return query.replaceAll('$job', job).replaceAll('$namespace', namespace).replaceAll('$__rate_interval', '5m');
}

async function queryValues(query: string): Promise<number[]> {
  const { result } = await request<{ result: { value: [number, string] }[] }>('query', { query });
  return result.map(({ value }) => Number(value[1])).filter(Number.isFinite);
}

async function request<T>(path: string, parameters: Record<string, string> = {}): Promise<T> {
  const response = await fetch(`${prometheusUrl}/api/v1/${path}?${new URLSearchParams(parameters).toString()}`);
  if (!response.ok) throw new Error(await response.text());
  return ((await response.json()) as { data: T }).data;
}

/** Serves imitated metrics. Returns the address of the server. */
async function serveMetrics(text: string): Promise<string> {
  const server = createServer((_, response) => response.setHeader('Content-Type', 'text/plain').end(text));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanups.push(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts Prometheus with the target labels that the Prometheus Operator derives from the ServiceMonitor. */
async function startPrometheus(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'prometheus-'));
  cleanups.push(() => rmSync(directory, { recursive: true }));
  const operatorAddress = /Web UI: http:\/\/([\d.:]+)/.exec(sandbox.output)?.[1];
  const config = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: ['rules.json'],
    scrape_configs: [
      {
        job_name: job,
        honor_labels: operatorMonitor.endpoints[0].honorLabels,
        static_configs: [{ targets: [operatorAddress], labels: { namespace: releaseNamespace } }],
      },
      {
        job_name: 'kubelet',
        static_configs: [{ targets: [await serveMetrics(kubeletVolumeMetrics(await list('pvc')))] }],
      },
      {
        job_name: 'monitor',
        static_configs: [
          { targets: [await serveMetrics(monitorMetrics())], labels: { namespace, control_plane: 'cloud' } },
        ],
      },
    ],
  };
  writeFileSync(join(directory, 'rules.json'), JSON.stringify(ruleFile));
  writeFileSync(join(directory, 'prometheus.yml'), JSON.stringify(config));
  const args = ['--config.file=prometheus.yml', '--storage.tsdb.path=data', '--web.listen-address=127.0.0.1:0'];
  const child = spawn(prometheusTool('prometheus'), args, { cwd: directory, stdio: ['ignore', 'ignore', 'pipe'] });
  const exited = once(child, 'exit');
  cleanups.push(() => {
    child.kill();
    return exited;
  });
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => void (log += chunk.toString()));
  await sandbox.waitFor('Prometheus is ready', () => {
    if (child.exitCode !== null) throw new Error(`Prometheus exited:\n${log}`);
    return log.includes('Server is ready');
  });
  return `http://${/msg="Listening on".* address=(\S+)/.exec(log)?.[1]}`;
}
