import type { KubeObject } from '../../../src/kube/object.ts';
import { getSecondsToEachState } from './cluster.ts';
import { applyObject, getObject, kubectl, listObjects, runPluginIn } from './kubectl.ts';
import { runOpenStackScript, runPodToCompletion, type PodRunResult } from './openstack.ts';

/** The namespace of the control plane under test. */
export const controlPlaneNamespace = 'control-plane';
export const controlPlaneName = 'cloud';
export const controlPlaneRef = `openstackcontrolplane/${controlPlaneName}`;

/**
 * The services of the control plane, in deployment order. Each entry holds the plural resource type and the name
 * suffix.
 */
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

/** The sorted names of the Jobs that run during a new deployment. */
export const expectedJobNames = [
  ...['glance', 'neutron', 'nova', 'placement'].flatMap((service) => [
    `${service}-app-credential-grant`,
    `${service}-db-create`,
    `${service}-db-sync`,
    `${service}-endpoint-create`,
  ]),
  'keystone-bootstrap',
  'keystone-db-create',
  'keystone-db-sync',
  'monitor-account',
  'nova-cell-setup',
  'nova-discover-hosts',
]
  .map((suffix) => `${controlPlaneName}-${suffix}`)
  .toSorted();

/** Applies the control plane. The default spec is the minimal one, with Nova's fake driver. */
export function applyControlPlane(spec: object = { ovnNetwork: {}, nova: { virtType: 'fake' } }): Promise<string> {
  return applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'OpenStackControlPlane',
    metadata: { name: controlPlaneName, namespace: controlPlaneNamespace },
    spec,
  });
}

/** Returns the host name that Nova and Placement use for a compute Pod with the fake driver. */
export function fakeComputeHostName(ordinal: number): string {
  return `${controlPlaneName}-nova-compute-${ordinal}`;
}

/** Runs a script as the OpenStack admin user and returns its output lines. Throws if the script fails. */
export async function runAdminScript(script: string): Promise<string[]> {
  const { ok, text } = await runOpenStackScript(controlPlaneNamespace, script, {
    keystone: `${controlPlaneName}-keystone`,
  });
  if (!ok) throw new Error(`the client script failed: ${text}`);
  return text.trim().split('\n');
}

/** The expected results of a successful `kubectl openstack verify`, one per step. */
export const expectedVerifyResults = ['token', 'image', 'network', 'gateway', 'server', 'clean'].map(
  (step) => `${step} ok`,
);

/** The expected results of `kubectl openstack verify` for a cloud with Cinder. */
export const expectedVerifyResultsWithCinder = expectedVerifyResults.toSpliced(-1, 0, 'volume ok');

/** Runs `kubectl openstack verify` and returns `STEP ok` or `STEP failed: MESSAGE` for each step. */
export async function runVerifyCommand(namespace = controlPlaneNamespace): Promise<string[]> {
  const output = await runPluginIn(namespace, 'verify', '-o', 'json');
  return parseVerifySteps(output).map(({ step, ok, message }) => `${step} ${ok ? 'ok' : `failed: ${message}`}`);
}

/** Parses the output of `kubectl openstack verify -o json`. */
export function parseVerifySteps(output: string): readonly { step: string; ok: boolean; message: string }[] {
  return (JSON.parse(output) as { items: ReturnType<typeof parseVerifySteps> }).items;
}

/** Runs `nova-manage` in the conductor Pod and returns its output. */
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

/** Returns the names of the Pods that have a restarted container. */
export async function listRestartedPods(): Promise<string[]> {
  return (await listObjects(controlPlaneNamespace, 'pods')).flatMap((pod) => {
    const { containerStatuses = [] } = pod['status'] as { containerStatuses?: { restartCount: number }[] };
    return containerStatuses.some(({ restartCount }) => restartCount > 0) ? [pod.metadata.name] : [];
  });
}

/** Runs the Pod template of a Job again, as a standalone Pod. */
export async function rerunJobPod(job: string): Promise<PodRunResult> {
  const spec = (await getObject(controlPlaneNamespace, 'job', job))?.['spec'] as
    { template: { spec: object } } | undefined;
  const metadata = { name: `${job}-again`, namespace: controlPlaneNamespace };
  return runPodToCompletion({ apiVersion: 'v1', kind: 'Pod', metadata, spec: spec?.template.spec ?? {} } as KubeObject);
}

/** Returns one line per service. It shows how many seconds after `start` the service reached each state. */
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
