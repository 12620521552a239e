import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { V1PodSpec } from '@kubernetes/client-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { mentioning } from '../../../../../test/support/messages.ts';
import {
  digest,
  buildLiveObject,
  createRenderContext,
  privilegedNamespace,
} from '../../../../../test/support/render-context.ts';
import { ShellScriptRunner } from '../../../../../test/support/shell.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import type { ResourceObservation } from '../../../engine/managed-resource.ts';
import { ovnNetwork } from './index.ts';
import { renderTemplate } from '../../../../../test/support/secret-template.ts';

const southbound = buildLiveObject(Builtin.Service, 'a-sb-db-0', {
  metadata: {
    ownerReferences: [{ apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'OVNNetwork', name: 'a', uid: 'uid-of-a' }],
  },
  spec: { clusterIP: '10.96.0.7' },
});
const certificates = ['a-transport', 'a-chassis'].map((name) =>
  buildLiveObject(Builtin.Secret, name, {
    digests: Object.fromEntries(['tls.key', 'tls.crt', 'ca.crt'].map((key) => [key, digest(key)])),
  }),
);

function observeResource(
  id: string,
  spec: object = {},
  objects: readonly KubeObject[] = [privilegedNamespace, southbound, ...certificates],
): ResourceObservation {
  const resource = ovnNetwork.managedResources.find((candidate) => candidate.id === id);
  if (resource === undefined) throw new Error(`no managed resource ${id}`);
  const parsed = ovnNetwork.declaration.spec.parse(spec);
  return resource.observe(
    createRenderContext<unknown>({ kind: 'OVNNetwork', spec: parsed, objects, settings: { allowPrivileged: true } }),
  );
}

function renderPodSpec(id: string, spec: object = {}): V1PodSpec {
  const { action } = observeResource(id, spec);
  if (action?.verb !== 'create') throw new Error('not created');
  return (action.object['spec'] as { template: { spec: V1PodSpec } }).template.spec;
}

/**
 * Runs the datapath script with stub commands that exit with the given codes. Returns its output and the datapath type
 * that it saved.
 */
function runDatapathScript(exitCodes: Record<string, number>): { output: string; savedDatapath: string } {
  const dir = mkdtempSync(join(tmpdir(), 'datapath-'));
  try {
    for (const [name, code] of Object.entries(exitCodes)) {
      writeFileSync(join(dir, name), `#!/bin/sh\nexit ${code}\n`, { mode: 0o755 });
    }
    const script = renderPodSpec('ovs').initContainers?.[1]?.command?.at(-1)?.replaceAll('/run/openvswitch', dir) ?? '';
    const env = { ...process.env, PATH: `${dir}:${process.env['PATH'] ?? ''}` };
    const output = execFileSync('sh', ['-ec', script], { encoding: 'utf8', env });
    return { output, savedDatapath: readFileSync(join(dir, 'datapath'), 'utf8') };
  } finally {
    rmSync(dir, { recursive: true });
  }
}

function kollaCommand(containerName: string): string {
  const { action } = observeResource('config');
  if (action?.verb !== 'create') throw new Error('not written');
  const text = renderTemplate(action.files?.[`${containerName}.json`] ?? [], () => '');
  return (JSON.parse(text) as { command: string }).command;
}

it('an OVNNetwork deploys Open vSwitch and ovn-controller to the nodes, in addition to the databases', () => {
  const daemonSets = ovnNetwork.managedResources.filter(({ type }) => type === Builtin.DaemonSet);
  expect(daemonSets.map(({ id }) => id)).toEqual(['ovs', 'controller']);
});

describe('Open vSwitch on a node', () => {
  it('runs two containers in one Pod, of which only ovs-vswitchd is privileged', () => {
    const { containers, volumes = [] } = renderPodSpec('ovs');
    expect(containers.map(({ name, image, securityContext }) => [name, image, securityContext?.privileged])).toEqual([
      ['openvswitch-db-server', 'quay.io/openstack.kolla/openvswitch-db-server:2026.1-ubuntu-noble', undefined],
      ['openvswitch-vswitchd', 'quay.io/openstack.kolla/openvswitch-vswitchd:2026.1-ubuntu-noble', true],
    ]);
    expect(volumes.flatMap(({ hostPath }) => hostPath?.path ?? []).sort()).toEqual([
      '/lib/modules',
      '/run/openvswitch',
      '/var/lib/openvswitch',
    ]);
  });

  it('accepts only local connections', () => {
    const remotes = kollaCommand('openvswitch-db-server').match(/--remote=p\S+/g);
    expect(remotes).toEqual(['--remote=punix:/run/openvswitch/db.sock', '--remote=ptcp:6640:127.0.0.1']);
  });

  it('does not start if another Open vSwitch is running', () => {
    const [exclusivityCheck] = renderPodSpec('ovs').initContainers ?? [];
    const shell = new ShellScriptRunner({ 'ovsdb-client': 'exit "$CLIENT_STATUS"' });
    const run = (CLIENT_STATUS: string) => shell.run(exclusivityCheck?.command?.at(-1) ?? '', {}, { CLIENT_STATUS });
    const [withOtherSwitch, withoutOtherSwitch] = [run('0'), run('1')];
    shell.dispose();
    expect(withOtherSwitch).toEqual({ status: 1, stdout: mentioning('Open vSwitch') });
    expect(withoutOtherSwitch).toEqual({ status: 0, stdout: '' });
    expect(exclusivityCheck?.securityContext).toMatchObject({ allowPrivilegeEscalation: false });
  });

  it('loads the kernel module in an init container, and not again in the main container', () => {
    const { initContainers, containers } = renderPodSpec('ovs');
    expect(initContainers?.map(({ name, securityContext }) => [name, securityContext?.privileged])).toEqual([
      ['check-no-other-ovs', undefined],
      ['datapath', true],
    ]);
    expect(initContainers?.[1]?.volumeMounts).toContainEqual({
      name: 'lib-modules',
      mountPath: '/lib/modules',
      readOnly: true,
    });
    expect(containers[1]?.env).toContainEqual({ name: 'KOLLA_SKIP_EXTEND_START', value: 'true' });
  });

  it.each([
    { kernel: 'has Open vSwitch', modprobeExitCode: 0, dpctlExitCode: 0, datapath: 'system' },
    { kernel: 'has Open vSwitch built in, and no modules', modprobeExitCode: 1, dpctlExitCode: 0, datapath: 'system' },
    { kernel: 'has no Open vSwitch support', modprobeExitCode: 1, dpctlExitCode: 1, datapath: 'netdev' },
  ])(
    'selects and logs the datapath $datapath if the kernel $kernel',
    ({ modprobeExitCode, dpctlExitCode, datapath }) => {
      const { output, savedDatapath } = runDatapathScript({ modprobe: modprobeExitCode, 'ovs-dpctl': dpctlExitCode });
      expect(savedDatapath).toBe(`${datapath}\n`);
      expect(output).toContain(datapath);
    },
  );

  it('runs on the nodes labeled for this OVNNetwork, and ignores the node selector and resources of the databases', () => {
    const tolerations = [{ operator: 'Exists' }];
    const spec = { nodeSelector: { disk: 'ssd' }, resources: { limits: { memory: '1Gi' } } };
    for (const id of ['ovs', 'controller']) {
      expect(renderPodSpec(id, spec)).toMatchObject({
        nodeSelector: { 'openstack.k8s.io/network': 'ns.a' },
        tolerations: expect.arrayContaining(tolerations),
      });
      expect(renderPodSpec(id, spec).nodeSelector).not.toHaveProperty('disk');
      expect(JSON.stringify(renderPodSpec(id, spec))).not.toContain('1Gi');
    }
  });
});

describe('ovn-controller on a node', () => {
  it('gets its chassis name and the southbound address from an init container', () => {
    const [initContainer] = renderPodSpec('controller').initContainers ?? [];
    expect(initContainer?.env).toEqual([
      { name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } },
      { name: 'SOUTHBOUND', value: 'ssl:10.96.0.7:6642' },
      { name: 'PROBE_INTERVAL_MS', value: '60000' },
    ]);
    const externalIds = initContainer?.command?.at(-1)?.match(/external_ids:[-a-z]+=\S+/g);
    expect(externalIds).toEqual([
      'external_ids:system-id="$NODE"',
      'external_ids:hostname="$NODE"',
      'external_ids:ovn-remote="$SOUTHBOUND"',
      'external_ids:ovn-encap-type=geneve',
      'external_ids:ovn-remote-probe-interval="$PROBE_INTERVAL_MS"',
      'external_ids:ovn-bridge=br-int',
      'external_ids:ovn-bridge-datapath-type="$datapath"',
    ]);
  });

  it('waits until the southbound database has an address', () => {
    expect(observeResource('controller', {}, [privilegedNamespace])).toMatchObject({
      health: 'blocked',
      completed: false,
      reason: 'NoAddress',
      involvedObject: { kind: 'Service', name: 'a-sb-db-0' },
    });
  });

  it('is not ready while Open vSwitch runs without flows, although it is connected', async () => {
    const shell = new ShellScriptRunner({
      'ovs-vsctl': 'echo br-int',
      'ovs-ofctl': 'echo "flow_count=$(cat "$STATE/flows")"',
      'ovn-appctl': 'echo connected',
      // Each call advances the time by 100 s.
      date: 'echo >>"$STATE/ticks"; echo "$(wc -l <"$STATE/ticks")00"',
    });
    shell.write('flows', '0');
    const script = readFileSync(join(import.meta.dirname, 'scripts/run_vswitchd.sh'), 'utf8');
    const vswitchd = spawn(
      'sh',
      ['-ec', script.replaceAll('/run/openvswitch', shell.folder), 'sh', shell.path('ready'), 'sleep', '60'],
      { env: { PATH: `${shell.folder}:${process.env['PATH']}`, STATE: shell.folder }, detached: true, stdio: 'ignore' },
    );
    onTestFinished(() => {
      if (vswitchd.pid !== undefined) process.kill(-vswitchd.pid, 'SIGKILL');
      shell.dispose();
    });
    const probe = renderPodSpec('controller').containers[0]?.readinessProbe?.exec?.command;
    const isReady = () => shell.runCommand(probe?.slice(-3), { '/run/openvswitch/': '' }).status === 0;
    const options = { timeout: 20_000 };

    await expect.poll(() => existsSync(shell.path('ready')), options).toBe(true);
    expect(isReady()).toBe(false);
    shell.write('flows', '7');
    await expect.poll(isReady, options).toBe(true);
  });

  it('needs no privileges other than the host network', () => {
    const [container] = renderPodSpec('controller').containers;
    expect(container).not.toHaveProperty('securityContext');
    expect(kollaCommand('ovn-controller')).toMatch(/^ovn-controller .* unix:\/run\/openvswitch\/db\.sock$/);
  });

  it('presents a client certificate to the southbound database', () => {
    expect(kollaCommand('ovn-controller')).toContain(
      '--private-key=/etc/ovn-chassis/tls.key --certificate=/etc/ovn-chassis/tls.crt',
    );
    const mountedFiles = renderPodSpec('controller').volumes?.flatMap(({ secret }) => secret?.items ?? []);
    expect(mountedFiles?.map(({ key }) => key)).toEqual(['tls.key', 'tls.crt', 'ovn-controller.json', 'ca.crt']);
  });
});
