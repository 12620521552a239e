/**
 * `node bench/restore.ts` backs up and restores the reference cloud, and prints the API downtime and the number of Jobs.
 * Before the restore, a key and two credentials are rotated. It requires root and exclusive use of the node, and it
 * asserts nothing.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { Annotation } from '../src/machines/openstack/operator.ts';
import { listStartedJobNames, waitForCondition } from '../test/e2e/support/cluster.ts';
import { rotateSecretAndWait, waitForStableReady } from '../test/e2e/support/disruption.ts';
import type { PublicClient } from '../test/e2e/support/gateway.ts';
import { applyObject, getObject, kubectl } from '../test/e2e/support/kubectl.ts';
import { controlPlaneName, controlPlaneNamespace as namespace } from '../test/e2e/support/minimal-control-plane.ts';
import { buildOperatorImage, startNode, stopNode } from '../test/e2e/support/node.ts';
import { deployReferenceCloud, logInAsAdmin } from '../test/e2e/support/reference-cloud.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';

/** One authenticated request for each API. The cloud is down while any of them fails. */
const probes = [
  'identity/projects',
  'compute/servers',
  'network/v2.0/networks',
  'image/v2/images',
  'block-storage/volumes',
  'placement/resource_providers',
  'key-manager/v1/secrets',
  'orchestration/stacks',
];

parseScriptArgs({ options: {} });
buildOperatorImage('.');
startNode(['2026.1']);
try {
  await deployReferenceCloud();
  await measureRestore('restore', await backUp('backup'));
} finally {
  stopNode();
}

function apply(kind: string, name: string, spec: object): Promise<string> {
  const metadata = { name, namespace };
  return applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind,
    metadata,
    spec: { controlPlaneRef: controlPlaneName, ...spec },
  });
}

/** Creates the backup `name`, and returns the fields of a restore that select it. */
async function backUp(name: string): Promise<object> {
  const { storage } = (await getObject(namespace, 'osbackupschedule', 'nightly'))!['spec'] as { storage: object };
  await apply('OpenStackBackup', name, { storage, publicKeySecretName: 'backup-public-key' });
  await waitForCondition(namespace, `osbackup/${name}`, 'Ready', 120);
  const { backupID } = (await getObject(namespace, 'osbackup', name))!['status'] as { backupID: string };
  return { storage, backupID };
}

async function measureRestore(name: string, source: object): Promise<void> {
  for (const [service, target] of Object.entries({ barbican: 'kek', glance: 'app-credential', heat: 'broker-user' }))
    await rotateSecretAndWait(service, service, target, `${service}-${target}`);
  await waitForStableReady(300);
  const jobsBefore = (await listStartedJobNames(namespace)).length;
  const start = Date.now();
  const stop = new AbortController();
  const downtime = measureDowntime(stop.signal);
  await apply('OpenStackRestore', name, { ...source, privateKeySecretName: 'backup-private-key' });
  const { uid } = (await getObject(namespace, 'osrestore', name))?.metadata ?? {};
  await kubectl(['annotate', '-n', namespace, `osrestore/${name}`, `${Annotation.confirmRestore}=${uid}`]);
  await waitForCondition(namespace, `osrestore/${name}`, 'Ready', 400);
  const seconds = Math.round((Date.now() - start) / 1000);
  stop.abort();
  const jobs = (await listStartedJobNames(namespace)).length - jobsBefore;
  console.log(`${name}: API downtime ${Math.round((await downtime) / 1000)} s, total ${seconds} s, ${jobs} Jobs`);
}

/** Returns the milliseconds from the first failed probe until the first success after the last failure. */
async function measureDowntime(signal: AbortSignal): Promise<number> {
  let client: PublicClient | undefined;
  let [firstFailure, recovery, isDown] = [0, 0, false];
  while (isDown || !signal.aborted) {
    try {
      client ??= await logInAsAdmin();
      for (const path of probes) await client.request('GET', path);
      if (isDown) [recovery, isDown] = [Date.now(), false];
    } catch (error) {
      if (String(error).includes('HTTP 401')) client = undefined;
      firstFailure ||= Date.now();
      isDown = true;
    }
    await pause(2000);
  }
  return recovery - firstFailure;
}
