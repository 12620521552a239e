// @module-tag gate
// @module-tag data-safety
import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { allowedUpgradeTargets, defaultRelease } from '../../../src/machines/openstack/upgrade/releases.ts';
import type { Plan } from '../../../src/tools/plan/schema.ts';
import { expectPlanToComeTrue } from '../../support/plan-oracle.ts';
import { spawnKubectlPlugin, spawnKubectlPluginWithInput } from '../../support/plugin.ts';
import { readReferenceCloud } from '../../support/reference-cloud.ts';
import { isGate, isInNightlySample, isOnDemand } from '../../support/tier.ts';
import { openPage, submitPassword } from '../services/browser.ts';
import { waitForReadyReason } from '../support/ceph.ts';
import { listStartedJobNames } from '../support/cluster.ts';
import { patchControlPlaneSpec, showOvnNorthbound } from '../support/control-plane.ts';
import { expectRecoveryFrom, rotateSecretAndWait, waitForJobRerun, waitForStableReady } from '../support/disruption.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { requestThroughGateway, type OpenStackResource } from '../support/gateway.ts';
import {
  applyObject,
  getObject,
  kubectl,
  kubectlTimeoutFlag,
  listObjects,
  readClusterInfo,
  waitFor,
} from '../support/kubectl.ts';
import {
  controlPlaneName,
  controlPlaneNamespace as namespace,
  expectedJobNames,
  fakeComputeHostName,
  listRestartedPods,
  rerunJobPod,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';
import {
  dailyScheduleAt,
  deployReferenceCloud,
  referenceDomain,
  referenceVerifyResults,
  type ReferenceCloud,
} from '../support/reference-cloud.ts';
import { planControlPlaneChange } from '../support/plan.ts';
import {
  findApiOutages,
  readApiCheckResults,
  waitForApisResponding,
  startTrafficGenerator,
  stopTrafficGenerator,
} from '../support/requests.ts';
import { runTempest } from '../support/tempest.ts';
import { registerInventoryTests } from './inventory.ts';
import {
  expectCloudMetrics,
  expectFaultsReported,
  expectNoFalseAlarmDuring,
  expectPassingChecks,
  expectReadOnlyMetricsCredential,
  silentFaults,
} from './monitor.ts';
import { expectOverridesInContainers, expectSiteCAAndJsonLogs, withOverrides } from './overrides.ts';
import { expectOnlyDeclaredConnections } from './port-scan.ts';
import { expectAuditedShares, expectNoStuckShareAfterRollout, expectWorkingShare } from './shares.ts';
import { expectRequestInLogs, expectShellCleanupAfter, expectSignedInUi, expectWorkingShell } from './tools.ts';
import { createImage, createServer, createWorkload, readSecret } from './workloads.ts';
import { expectNoPlaintextCredentials } from './plaintext.ts';
import { recordBackupArgs } from '../../support/upgrade-backup.ts';

let cloud: ReferenceCloud;
/** The sample has no Manila, because the tutorial does not require a CephFS file system. */
const hasManila = !isGate;
/** Each takes about 12 minutes. With both, the file would exceed the time limit of a nightly step. */
const [restartsAllPods, injectsSilentFaults] = [0, 1].map(
  (index) => !isGate && isInNightlySample('slow tests', index, 2),
);
async function prepare() {
  const spec = await withOverrides.prepare();
  // With the default requests of Manila, no Job would fit on a host with two CPUs.
  const small = { targets: ['manila'], resources: { requests: { cpu: '10m' } } };
  return hasManila ? { ...spec, manila: {}, overrides: [...spec.overrides, small] } : spec;
}
useDeploymentFixture([namespace], async () => (cloud = await deployReferenceCloud({ ...withOverrides, prepare })));

const servicesByType = {
  'block-storage': 'cinder',
  cloudformation: 'heat',
  compute: 'nova',
  identity: 'keystone',
  image: 'glance',
  'key-manager': 'barbican',
  network: 'neutron',
  orchestration: 'heat',
  placement: 'placement',
  ...(hasManila && { sharev2: 'manila' }),
  volumev3: 'cinder',
};
const services = [...new Set(Object.values(servicesByType))];

describe('A new reference cloud', () => {
  it('becomes Ready with no failed Job attempt, rejected Pod or restarted container', async () => {
    await expectNoPodFailures();
  });

  it('rolls out each Deployment once, and repeats only the registration in Keystone, at most once', async () => {
    const jobs = await listStartedJobNames(namespace);
    expect(jobs).toEqual(expect.arrayContaining(expectedJobNames));
    // A catalog Job that starts before the Gateway has accepted the routes runs again to publish its endpoint. The
    // operator checks the application credential after each registration.
    const repeated = jobs.filter((job, index) => jobs.indexOf(job) !== index);
    expect(repeated.filter((job) => !/-(bootstrap|endpoint-create|(app-credential|node-user)-\w+)$/.test(job))).toEqual(
      [],
    );
    expect(repeated).toEqual([...new Set(repeated)]);
    const replicaSets = await listObjects(namespace, 'replicasets');
    const deployments = replicaSets.map(({ metadata }) => metadata.ownerReferences?.[0]?.name);
    expect(deployments).toEqual([...new Set(deployments)]);
  });

  it('gives containers the files, the variable and the limit of their overrides', expectOverridesInContainers);

  it('trusts the CA of the site and logs JSON in each service', expectSiteCAAndJsonLogs);

  it('finds no earlier credential to revoke', async () => {
    const selector = 'app.kubernetes.io/component in (app-credential-grant, broker-user-grant, node-user-grant)';
    const format = 'jsonpath={range .items[*]}{.status.containerStatuses[0].state.terminated.message},{end}';
    expect(await kubectl(['get', 'pods', '-n', namespace, '-l', selector, '-o', format])).toMatch(
      /^(\{"outcome":"passed","params":\{"isOnlyCredential":true\}\},)+$/,
    );
  });

  it('probes the liveness of RabbitMQ with its CLI only if the broker does not respond or was not pinged lately', async () => {
    const pod = `${controlPlaneName}-rabbitmq-0`;
    const format = 'jsonpath={.spec.containers[0].livenessProbe.exec.command[6]}';
    const probe = await kubectl(['get', 'pod', '-n', namespace, pod, '-o', format]);
    const exec = (script: string) => kubectl(['exec', '-n', namespace, pod, '--', 'bash', '-c', script]);
    // The substitute for the CLI exits the script, so that only a real ping is recorded.
    const run = (script: string) => exec(`rabbitmq-diagnostics() { echo "$@"; exit; }\n${script}`);
    await waitFor('the broker to respond in time', 60, async () => (await run(probe)) === '');
    for (const port of ['4369', '15692']) expect(await run(probe.replace(port, '1'))).toContain('ping');
    expect(await run(probe.replace('< 300', '< 0'))).toContain('ping');
  });

  it('registers one internal and one public TLS endpoint for each service', () => {
    const endpoints = cloud.member.token.catalog.map(({ type, endpoints }) => [
      type,
      endpoints.map((endpoint) => `${endpoint.interface} ${new URL(endpoint.url).origin}`).toSorted(),
    ]);
    const expected = Object.entries(servicesByType).map(([type, service]) => [
      type,
      [
        expect.stringMatching(`^internal https://${controlPlaneName}-${service}-\\w+\\.${namespace}\\.svc:13\\d{3}$`),
        `public https://${service}.${referenceDomain}`,
      ],
    ]);
    expect(Object.fromEntries(endpoints)).toEqual(Object.fromEntries(expected));
  });

  it('changes nothing when the catalog Jobs run again', async () => {
    for (const service of services.filter((name) => name !== 'keystone'))
      expect(await rerunJobPod(`${controlPlaneName}-${service}-endpoint-create`), service).toEqual({
        ok: true,
        text: '',
      });
  });

  it('passes the preflight checks, which inspect the node with a Pod', async () => {
    const args = ['preflight', '-n', namespace, '-f', '-', '--nodes', '--timeout=2m'];
    const manifests = Object.values(readReferenceCloud()).map((object) => JSON.stringify(object));
    const run = spawnKubectlPluginWithInput(readClusterInfo().kubeconfig, args, manifests.join('\n---\n'));
    const { code, stdout, stderr } = await run.exited;
    expect(code, stdout + stderr).toBe(0);
    for (const check of ['StorageClass', 'Capacity', 'Pod Security', 'Gateway', 'Host paths'])
      expect(stdout).toContain(`✓ ${check}`);
    expect(stdout).toMatch(/The interface \S+ has the MTU \d+/);
  });

  it('lets unrelated Pods reach only the APIs, and each service only its dependencies', expectOnlyDeclaredConnections);

  it('keeps Heat and Horizon from reaching the Kubernetes API, which other Pods can reach', async () => {
    const script =
      "timeout 5 bash -c ': <>/dev/tcp/kubernetes.default.svc/443' 2>/dev/null && printf open || printf closed";
    const results = ['heat-api', 'horizon-web', 'placement-api'].map((name) =>
      kubectl(['exec', '-n', namespace, `deployment/${controlPlaneName}-${name}`, '--', 'bash', '-c', script]),
    );
    expect(await Promise.all(results)).toEqual(['closed', 'closed', 'open']);
  });

  it('passes all checks of the monitor, which exports metrics of the cloud', async () => {
    await expectPassingChecks();
    await expectCloudMetrics();
  });

  it('rejects every write with the metrics credential of the monitor', expectReadOnlyMetricsCredential);

  it('registers the compute node in Placement and reports all Nova services as up', async () => {
    const providers = await cloud.admin.json('GET', 'placement/resource_providers');
    expect(providers).toMatchObject([{ name: fakeComputeHostName(0) }]);
    const nova = await cloud.admin.json<{ binary: string; state: string }[]>('GET', 'compute/os-services');
    const states = nova.map(({ binary, state }) => `${binary} ${state}`).toSorted();
    expect(states).toEqual(['nova-compute up', 'nova-conductor up', 'nova-scheduler up']);
  });
});

describe('A project member', () => {
  it('has no administrative access', async () => {
    expect(cloud.member.token.roles.map(({ name }) => name).toSorted()).toEqual(['member', 'reader']);
    for (const path of ['identity/users', 'compute/os-services', 'key-manager/v1/project-quotas'])
      await expect(cloud.member.request('GET', path)).rejects.toThrow('HTTP 403');
  });

  it.each(services)('receives only public URLs in the version document of %s', async (service) => {
    const origin = `https://${service}.${referenceDomain}`;
    const { content } = await requestThroughGateway('GET', origin, { headers: { Accept: 'application/json' } });
    const origins = String(content).match(/https?:\/\/(?!docs\.openstack\.org)[^"/]+/g);
    expect(new Set(origins)).toEqual(new Set(service === 'placement' ? [] : [origin]));
  });

  it('runs an instance whose image is in Ceph, whose port is in OVN and whose allocation is in Placement', async () => {
    const { admin, ceph, member } = cloud;
    const image = await createImage(cloud);
    expect(image.data.equals(ceph.read('images', image.id, image.data.length))).toBe(true);
    const { id, networkID } = await createServer(cloud, image.id);
    const [port] = await member.json<OpenStackResource[]>('GET', `network/v2.0/ports?device_id=${id}`);
    const northbound = await showOvnNorthbound();
    expect(northbound).toContain(`(neutron-${networkID})`);
    expect(northbound).toContain(`port ${port?.id}`);
    const listAllocations = async () => Object.values(await admin.json('GET', `placement/allocations/${id}`));
    expect(await listAllocations()).toMatchObject([{ resources: { VCPU: 1, MEMORY_MB: 64, DISK_GB: 1 } }]);
    const [creation] = await member.json<{ request_id: string }[]>('GET', `compute/servers/${id}/os-instance-actions`);
    await expectRequestInLogs(creation?.request_id ?? '');
    await member.request('DELETE', `compute/servers/${id}`);
    await waitFor('the allocation to be released', 60, async () => (await listAllocations()).length === 0, 1000);
  });

  it('restores an encrypted volume from its backup after the volume and its key were deleted', async () => {
    const { admin, ceph, member } = cloud;
    const type = await admin.json('POST', 'block-storage/types', { volume_type: { name: `luks-${randomUUID()}` } });
    const encryption = { provider: 'luks', cipher: 'aes-xts-plain64', key_size: 256, control_location: 'front-end' };
    await admin.json('POST', `block-storage/types/${type.id}/encryption`, { encryption });
    const createVolume = async () => {
      const { id } = await member.json('POST', 'block-storage/volumes', { volume: { size: 1, volume_type: type.id } });
      await member.waitForStatus(`block-storage/volumes/${id}`, 'available');
      return { id, path: `block-storage/volumes/${id}`, rbdImage: `volume-${id}` };
    };
    const readKey = async (path: string) => {
      const id = String((await member.json('GET', `${path}/encryption`))['encryption_key_id']);
      return { id, value: (await readSecret(cloud, id, 'application/octet-stream')).toString('hex') };
    };

    const original = await createVolume();
    const key = await readKey(original.path);
    ceph.runOnEncryptedVolume(original.rbdImage, key.value, 'write -P 0x5a 0 64k');
    const stored = ceph.read('volumes', original.rbdImage, 4 << 20);
    expect(stored.toString('latin1', 0, 4)).toBe('LUKS');
    expect(stored.includes(Buffer.alloc(64, 0x5a))).toBe(false);

    const backup = await member.json('POST', 'block-storage/backups', { backup: { volume_id: original.id } });
    await member.waitForStatus(`block-storage/backups/${backup.id}`, 'available');
    await member.request('DELETE', original.path);
    await member.waitForDeletion(original.path);
    await member.waitForDeletion(`key-manager/v1/secrets/${key.id}`);

    const restored = await createVolume();
    await member.json('POST', `block-storage/backups/${backup.id}/restore`, { restore: { volume_id: restored.id } });
    await member.waitForStatus(restored.path, 'available');
    ceph.runOnEncryptedVolume(restored.rbdImage, (await readKey(restored.path)).value, 'read -P 0x5a 0 64k');
  });

  it.runIf(hasManila)('creates a share, grants access, and writes and reads a file with a Ceph client', () =>
    expectWorkingShare(cloud),
  );

  it('creates and deletes a stack that uses Barbican, Cinder, Glance and Neutron', async () => {
    const { ceph, member } = cloud;
    const image = await createImage(cloud);
    const resources = {
      secret: { type: 'OS::Barbican::Secret', properties: { payload: 'stack', payload_content_type: 'text/plain' } },
      volume: { type: 'OS::Cinder::Volume', properties: { size: 1, image: image.id } },
      network: { type: 'OS::Neutron::Net' },
    };
    const stack = { stack_name: `stack-${image.id}`, template: { heat_template_version: '2021-04-16', resources } };
    const { id } = await member.json('POST', 'orchestration/stacks', stack);
    const path = `orchestration/stacks/${stack.stack_name}/${id}`;
    await member.waitForStatus(path, 'CREATE_COMPLETE');
    const idOf = async (name: string) =>
      String((await member.json('GET', `${path}/resources/${name}`))['physical_resource_id']);
    expect(String(await readSecret(cloud, await idOf('secret')))).toBe('stack');
    const rbdImage = `volume-${await idOf('volume')}`;
    expect(image.data.equals(ceph.read('volumes', rbdImage, image.data.length))).toBe(true);
    await member.request('DELETE', path);
    await member.waitForStatus(path, 'DELETE_COMPLETE');
    expect(ceph.listImages('volumes')).not.toContain(rbdImage);
  });

  it('signs in to Horizon and sees a network of the project', async () => {
    const name = randomUUID();
    await cloud.member.json('POST', 'network/v2.0/networks', { network: { name } });
    const url = `https://horizon.${referenceDomain}`;
    const page = await openPage();
    await page.goto(`${url}/project/networks/`);
    await submitPassword(page, cloud.memberLogin.name, cloud.memberLogin.password);
    expect(await page.locator('#networks').innerText()).toContain(name);
    if (!hasManila) return;
    await page.goto(`${url}/project/shares/`);
    expect(await page.locator('#shares').innerText()).toContain('Create Share');
  });
});

describe('The reference cloud', () => {
  it('stores a scheduled backup in one attempt, with keys that decrypt its data', async () => {
    const name = (await runScheduledBackup()).slice(0, -9);
    expect(await kubectl(['logs', '-n', namespace, `job/${name}-upload`, '-c', 'dump'])).not.toContain('Cannot check');
    expect(await getObject(namespace, 'osbackup', name)).not.toHaveProperty('status.missingKeys');
    await expectNoPodFailures();
  });

  it.skipIf(isGate)('passes the Tempest smoke tests', async () => {
    const { passed, failed } = await runTempest(namespace, 'smoke');
    expect(failed).toEqual([]);
    expect(passed.length).toBeGreaterThanOrEqual(85);
  });

  it.skipIf(isGate)('creates all shares that are requested during a restart or a rollout of Manila', () =>
    expectNoStuckShareAfterRollout(cloud),
  );

  it.runIf(isOnDemand)('passes the API tests of manila-tempest-plugin', { timeout: 7_200_000 }, async () => {
    expect((await runTempest(namespace, 'manila')).failed).toEqual([]);
  });

  it('has no pending change in the plan of its manifest', async () => {
    expect((await planControlPlaneChange({})).plan).toMatchObject({ result: 'NoChange', warnings: [] });
  });

  it.skipIf(isGate).each([
    [{ nodeSelector: { role: 'contrl' } }, { nodeSelector: null }],
    [{ mariadb: { resources: { requests: { cpu: '500' } } } }, { mariadb: null }],
    [{ availability: 'HA' }, { availability: null }],
  ])('holds the mistake %j as planned, and fails no request', async (mistake, revert) => {
    expect(await applyAsPlanned(mistake)).toMatchObject({ result: 'Held', workloads: [], downtime: [] });
    expect(await applyAsPlanned(revert)).toMatchObject({ result: 'Change', workloads: [] });
  });

  it
    .skipIf(isGate)
    .each([
      { nova: { extraConfig: [{ file: 'nova.conf', section: 'scheduler', key: 'max_attempts', value: '5' }] } },
      { placement: { policyOverrides: { 'placement:resource_classes:delete': '!' } } },
      { rabbitmq: { release: '2026.2' } },
      ...(restartsAllPods ? [{ podLabels: { team: 'a' } }] : []),
    ])('applies %j as planned', async (spec) => {
    if ('rabbitmq' in spec) await kubectl(recordBackupArgs(namespace));
    expect((await applyAsPlanned(spec)).workloads).not.toEqual([]);
  });

  it.skipIf(isGate)('upgrades to the next release while all APIs keep serving', async () => {
    const [next = ''] = allowedUpgradeTargets(defaultRelease);
    const expectIntactWorkload = await createWorkload(cloud);
    await runScheduledBackup();
    await startTraffic();
    const upgrade = {
      description: `upgrade from ${defaultRelease} to ${next}`,
      change: () => applyAsPlanned({ release: next }),
      reruns: [
        ...services.map((service) => `${service}-db-sync`),
        'cinder-db-clean-up',
        // The earlier tests have set an option and a policy.
        'nova-config-check',
        'placement-policy-check',
        'nova-compute-versions',
        'nova-online-migrations',
      ],
      timeoutSeconds: 400,
    };
    await expectNoFalseAlarmDuring(() => expectRecoveryFrom(upgrade));
    await stopTrafficGenerator(namespace);
    await expectIntactWorkload();
    await expectNoPodFailures();
  });

  it.skipIf(isGate)('restores a backup from before a rotation of credentials and keys', async () => {
    const expectIntactWorkload = await createWorkload(cloud);
    const backupID = await runScheduledBackup();
    const later = await cloud.member.json('POST', 'network/v2.0/networks', { network: {} });
    const targets = { barbican: 'kek', glance: 'app-credential', heat: 'broker-user' };
    await expectNoFalseAlarmDuring(async () => {
      for (const [service, target] of Object.entries(targets))
        await rotateSecretAndWait(service, service, target, `${service}-${target}`);
      await rotateMonitorPassword();
      await waitForStableReady(300);
    });
    await expectIntactWorkload();
    await restoreAndLogIn(backupID);
    await expectPassingChecks();
    expect(await getObject(namespace, 'oscp', controlPlaneName)).toMatchObject({
      status: {
        conditions: expect.arrayContaining([expect.objectContaining({ type: 'DataConsistent', status: 'True' })]),
      },
    });
    await waitForStableReady(180);
    await expectIntactWorkload();
    await expect(cloud.member.request('GET', `network/v2.0/networks/${later.id}`)).rejects.toThrow('HTTP 404');
    await expectNoPodFailures();
  });

  it.skipIf(isGate)('is backed up and restored while a mistyped selector is held', async () => {
    const waitForHold = () => waitForReadyReason(namespace, `keystone/${controlPlaneName}-keystone`, 'ChangeHeld', 60);
    const expectIntactWorkload = await createWorkload(cloud);
    await patchControlPlaneSpec({ keystone: { nodeSelector: { role: 'contrl' } } });
    expect(await waitForHold()).toContain('role=contrl');
    const backupID = await runScheduledBackup();
    const later = await cloud.member.json('POST', 'network/v2.0/networks', { network: {} });
    await restoreAndLogIn(backupID);
    await expectIntactWorkload();
    await expect(cloud.member.request('GET', `network/v2.0/networks/${later.id}`)).rejects.toThrow('HTTP 404');
    await createServer(cloud, (await createImage(cloud)).id);
    await waitForHold();

    await patchControlPlaneSpec({ keystone: { nodeSelector: null } });
    await waitForStableReady(180);
    await expectNoPodFailures();
  });

  // In the nightly tier, this test follows the upgrade, so that a member also uses each service on the new release.
  it('passes verify, which sends no plaintext credential and leaves no project, user, volume or share behind', async () => {
    const listResources = async () => [
      await cloud.admin.json('GET', 'identity/projects'),
      await cloud.admin.json('GET', 'identity/users'),
      cloud.ceph.listImages('volumes'),
      hasManila && cloud.ceph.run('ceph', 'fs', 'subvolume', 'ls', 'cephfs'),
    ];
    const before = await listResources();
    await expectNoPlaintextCredentials(async () => {
      expect(await runVerifyCommand()).toEqual(
        referenceVerifyResults.flatMap((step) => (hasManila && step === 'volume ok' ? [step, 'share ok'] : step)),
      );
    });
    expect(await listResources()).toEqual(before);
  });

  it('runs the OpenStack client in a shell with standard input and an exit code', expectWorkingShell);

  it.skipIf(isGate).each(['SIGINT', 'SIGKILL'] as const)('deletes the shell after %s', expectShellCleanupAfter);

  it('shows logs in the web UI that the plugin has signed in to', expectSignedInUi);

  it.runIf(injectsSilentFaults).each(Object.entries(silentFaults))('reports %s until the repair', (_, faults) =>
    expectFaultsReported(cloud, faults),
  );
});

// A difference stays in the status until the next audit, so this test follows the restores.
describe('The audit', () => {
  it.skipIf(isGate)('finds missing, orphaned and resized shares, and rules that differ from the access', () =>
    expectAuditedShares(cloud),
  );
});

// These tests make Jobs fail, so they follow the last call of `expectNoPodFailures`.
describe('An inventory', () => {
  registerInventoryTests(() => cloud, { backUp: runScheduledBackup, restore: restoreAndLogIn });
});

describe('The reference cloud', () => {
  it.skipIf(isGate)('does not block the deletion of its namespace', async () => {
    await kubectl(['delete', 'namespace', namespace, kubectlTimeoutFlag(180)]);
  });
});

async function rotateMonitorPassword(): Promise<void> {
  const job = `${controlPlaneName}-monitor-account`;
  const previous = (await getObject(namespace, 'job', job))?.metadata.uid;
  const request = `openstack.k8s.io/rotate=monitor-password=${Date.now()}`;
  await kubectl(['annotate', '-n', namespace, 'oscp', controlPlaneName, '--overwrite', request]);
  await waitForJobRerun(job, previous);
}

async function startTraffic(): Promise<void> {
  // The traffic generator downloads an image of the admin project, in which its user is a member.
  await createImage({ ...cloud, member: cloud.admin });
  await startTrafficGenerator(namespace, `${controlPlaneName}-keystone`, { publicDomain: referenceDomain });
}

/** Plans and applies a change under continuous requests. Only an API whose downtime the plan names may fail. */
async function applyAsPlanned(spec: object): Promise<Plan> {
  if ((await getObject(namespace, 'pod', 'requests')) === undefined) await startTraffic();
  const { manifest, plan } = await planControlPlaneChange(spec);
  const start = Date.now();
  await expectPlanToComeTrue(readClusterInfo().kubeconfig, plan, () => applyObject(manifest), 1500);
  console.log(`${JSON.stringify(spec)}: ${(Date.now() - start) / 1000} s, estimated ${plan.estimatedSeconds} s`);
  await waitForApisResponding(namespace, Date.now(), 180);
  const failed = Array.from(findApiOutages(await readApiCheckResults(namespace, start)).keys(), (check) =>
    check.replace('login', 'keystone').replace('image download', 'glance'),
  );
  expect(failed.filter((service) => !plan.downtime.some(({ resource }) => resource.endsWith(service)))).toEqual([]);
  return plan;
}

/** The operator deletes a failed Job before it retries, so only the Events show every failed attempt. */
async function expectNoPodFailures(): Promise<void> {
  const reasons = ['BackoffLimitExceeded', 'DeadlineExceeded', 'JobFailed', 'FailedCreate', 'BackOff'];
  const events = await listObjects(namespace, 'events', '--field-selector=type=Warning');
  const failures = events.filter((event) => reasons.includes(String(event['reason'])));
  expect(failures.map((event) => `${event.metadata.name}: ${String(event['message'])}`)).toEqual([]);
  expect(await listRestartedPods()).toEqual([]);
}

/** Restores a backup with the plugin, and replaces the tokens that the restore has invalidated. */
async function restoreAndLogIn(backupID: string): Promise<void> {
  const restore = ['restore', '-n', namespace, '--yes', backupID];
  const { code, stdout, stderr } = await spawnKubectlPlugin(readClusterInfo().kubeconfig, ...restore).exited;
  expect(code, stdout + stderr).toBe(0);
  await expect(cloud.member.request('GET', 'network/v2.0/networks')).rejects.toThrow('HTTP 401');
  await Promise.all([cloud.admin.logInAgain(), cloud.member.logInAgain()]);
}

/** Makes the backup schedule due now, and waits until its backup is verified. */
async function runScheduledBackup(): Promise<string> {
  const getSchedule = async () =>
    (await getObject(namespace, 'osbackupschedule', 'nightly')) as unknown as {
      status: { lastBackupID?: string };
    };
  const before = await getSchedule();
  const patch = JSON.stringify({ spec: { schedule: dailyScheduleAt(Date.now()) } });
  await kubectl(['patch', '-n', namespace, 'osbackupschedule/nightly', '--type=merge', '-p', patch]);
  const findNewBackup = async () => {
    const { lastBackupID } = (await getSchedule()).status;
    return lastBackupID !== before.status.lastBackupID && lastBackupID;
  };
  return waitFor('the scheduled backup', 120, findNewBackup, 2000);
}
