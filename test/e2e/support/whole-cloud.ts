import type { KubeObject } from '../../../src/kube/object.ts';
import { runKubectlPlugin } from '../../support/plugin.ts';
import { getSecondsToEachState } from './cloud.ts';
import { applyObject, readClusterInfo, getObject, kubectl, listObjects } from './kubectl.ts';
import { runOpenStackScript, runPodToCompletion, type PodRunResult } from './openstack.ts';

/** The namespace of the cloud, and the name of its control plane. */
export const controlPlaneNamespace = 'whole-cloud';
export const controlPlaneName = 'cloud';
export const controlPlaneRef = `openstackcontrolplane/${controlPlaneName}`;

/** Every service of the control plane, in the order of its phases: its kind, and the end of its name. */
export const controlPlaneServices = [
  ['mariadbs', 'mariadb'],
  ['rabbitmqs', 'rabbitmq'],
  ['memcacheds', 'memcached'],
  ['ovnnetworks', 'ovn'],
  ['keystones', 'keystone'],
  ['glances', 'glance'],
  ['placements', 'placement'],
  ['neutrons', 'neutron'],
  ['novas', 'nova'],
] as const;

export const expectedJobNames = [
  ...['glance', 'neutron', 'nova', 'placement'].flatMap((service) => [
    `${service}-db-create`,
    `${service}-db-sync`,
    `${service}-endpoint-create`,
  ]),
  'keystone-bootstrap',
  'keystone-db-create',
  'keystone-db-sync',
  'nova-cell-setup',
  'nova-discover-hosts',
  'nova-online-migrations',
]
  .map((suffix) => `${controlPlaneName}-${suffix}`)
  .toSorted();

/** The smallest control plane, with computes that pretend. Where it is there already, nothing happens. */
export function applyControlPlane(spec: object = { ovnNetwork: {}, nova: { virtType: 'fake' } }): Promise<string> {
  return applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'OpenStackControlPlane',
    metadata: { name: controlPlaneName, namespace: controlPlaneNamespace },
    spec,
  });
}

/** How Nova and Placement call a compute that pretends. */
export function fakeComputeHostName(ordinal: number): string {
  return `${controlPlaneName}-nova-compute-${ordinal}`;
}

/** What the script writes, line by line; it has to end well. */
export async function runAdminScript(script: string, tls?: { readonly mode: 'Required' }): Promise<string[]> {
  const { ok, text } = await runOpenStackScript(controlPlaneNamespace, script, {
    keystone: `${controlPlaneName}-keystone`,
    ...(tls && { tls }),
  });
  if (!ok) throw new Error(`a script of the client failed: ${text}`);
  return text.trim().split('\n');
}

/** How each step of `kubectl openstack verify` has to end. */
export const expectedVerifyResults = ['token', 'image', 'network', 'server', 'clean'].map((step) => `${step} ok`);

/** How each has ended in a cloud. */
export async function runVerifyCommand(namespace = controlPlaneNamespace): Promise<string[]> {
  const output = await runKubectlPlugin(readClusterInfo().kubeconfig, 'verify', '-n', namespace, '-o', 'json');
  console.log(output);
  return parseVerifySteps(output).map(({ step, ok }) => `${step} ${ok ? 'ok' : 'failed'}`);
}

/** Parses the output of `kubectl openstack verify -o json`. */
export function parseVerifySteps(output: string): readonly { step: string; ok: boolean; message: string }[] {
  return (JSON.parse(output) as { items: ReturnType<typeof parseVerifySteps> }).items;
}

/** What `nova-manage` says. */
export function runNovaManage(...args: string[]): Promise<string> {
  const command = ['/var/lib/kolla/venv/bin/nova-manage', '--config-file', '/etc/nova/nova.conf', ...args];
  return kubectl([
    'exec',
    '-n',
    controlPlaneNamespace,
    `deployment/${controlPlaneName}-nova-conductor`,
    '--',
    ...command,
  ]);
}

/** Containers that were started more than once. */
export async function listRestartedPods(): Promise<string[]> {
  return (await listObjects(controlPlaneNamespace, 'pods')).flatMap((pod) => {
    const { containerStatuses = [] } = pod['status'] as { containerStatuses?: { restartCount: number }[] };
    return containerStatuses.some(({ restartCount }) => restartCount > 0) ? [pod.metadata.name] : [];
  });
}

/** Runs the Pod of a Job once more, by another name. */
export async function rerunJobPod(job: string): Promise<PodRunResult> {
  const spec = (await getObject(controlPlaneNamespace, 'job', job))?.['spec'] as
    { template: { spec: object } } | undefined;
  const metadata = { name: `${job}-again`, namespace: controlPlaneNamespace };
  return runPodToCompletion({ apiVersion: 'v1', kind: 'Pod', metadata, spec: spec?.template.spec ?? {} } as KubeObject);
}

/** One line for each service: after how many seconds it came to each of its states. */
export async function formatStateTimeline(start: number): Promise<string> {
  const rows = await Promise.all(
    controlPlaneServices.map(async ([type, suffix]) => {
      const states = Object.entries(
        await getSecondsToEachState(controlPlaneNamespace, type, `${controlPlaneName}-${suffix}`, start),
      );
      return `${suffix.padEnd(10)} ${states.map(([state, at]) => `${state} ${at.toFixed(1)}`).join(', ')}`;
    }),
  );
  const phases = Object.entries(
    await getSecondsToEachState(controlPlaneNamespace, 'openstackcontrolplanes', controlPlaneName, start),
  );
  return [
    ...rows,
    `${'the cloud'.padEnd(10)} ${phases.map(([state, at]) => `${state} ${at.toFixed(1)}`).join(', ')}`,
  ].join('\n');
}
