import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { V1PodSpec, V1Probe } from '@kubernetes/client-node';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  digest,
  buildLiveObject,
  createRenderContext,
  privilegedNamespace,
} from '../../../../test/support/render-context.ts';
import { ShellScriptRunner } from '../../../../test/support/shell.ts';
import { Builtin } from '../../../kube/object.ts';
import type { KindDefinition } from '../../engine/kind.ts';
import { neutron } from '../kinds/neutron/index.ts';
import { ovnNetwork } from '../kinds/ovn/index.ts';

const ownerReferences = [{ apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'OVNNetwork', name: 'a', uid: 'uid-of-a' }];
const objects = [
  privilegedNamespace,
  buildLiveObject(Builtin.Secret, 'a-metadata-secret', { digests: { secret: digest('s') } }),
  ...['a-nb-db-0', 'a-sb-db-0'].map((name) =>
    buildLiveObject(Builtin.Service, name, { metadata: { ownerReferences }, spec: { clusterIP: '10.96.0.7' } }),
  ),
];

function getLivenessProbe(kind: KindDefinition, id: string, members = 3): V1Probe | undefined {
  const addresses = (port: number): string =>
    Array.from({ length: members }, (_, i) => `ssl:10.0.0.${i}:${port}`).join();
  const status = { northboundDBAddresses: addresses(6641), southboundDBAddresses: addresses(6642) };
  const dependency = buildLiveObject(Builtin.Service, 'peer', { status });
  const scope = createRenderContext<unknown>({
    kind: kind.declaration.kind,
    spec: kind.declaration.spec.parse({}),
    objects,
    dependencies: {
      network: dependency,
      identity: dependency,
      database: dependency,
      cache: dependency,
      messaging: dependency,
    },
    settings: { allowPrivileged: true },
  });
  const action = kind.managedResources.find((resource) => resource.id === id)?.observe(scope).action;
  if (action?.verb !== 'create') throw new Error(`${id} is not created`);
  return (action.object['spec'] as { template: { spec: V1PodSpec } }).template.spec.containers[0]?.livenessProbe;
}

let shell: ShellScriptRunner;
beforeEach(() => {
  shell = new ShellScriptRunner({
    'ovn-appctl': 'case $3 in *connection-status) cat "$STATE/$3";; esac',
    'ovs-vsctl': `echo '"ssl:10.0.0.0:6642"'`,
    'ovsdb-client': 'cat "$STATE/options"',
    curl: 'test ! -e "$STATE/hanging"',
    id: 'echo 42435',
    sleep: 'cp "$STATE/tcp-later" "$STATE/tcp"',
  });
});
afterEach(() => shell.dispose());

/** Runs a probe, and returns its exit code and the reset commands that it sent. */
function runProbe(probe: V1Probe | undefined) {
  // The first four words apply the timeout.
  const { status } = shell.runCommand(probe?.exec?.command?.slice(4), { '/proc/net/': '' });
  return { status, resets: shell.calls().flatMap((call) => /\S+-cluster-state-reset$/.exec(call) ?? []) };
}

describe('The liveness probe of northd', () => {
  it.each([
    { nb: 'connected', sb: 'connected', resets: [] },
    { nb: 'connected', sb: 'not connected', resets: ['sb-cluster-state-reset'] },
    { nb: 'not connected', sb: 'connected', resets: ['nb-cluster-state-reset'] },
  ])('resets only a disconnected database (northbound $nb, southbound $sb)', ({ nb, sb, resets }) => {
    shell.write('nb-connection-status', nb);
    shell.write('sb-connection-status', sb);
    expect(runProbe(getLivenessProbe(ovnNetwork, 'northd'))).toEqual({ status: 0, resets });
  });
});

describe('The liveness probe of ovn-controller', () => {
  const populated = '{northd_internal_version="25.03.0"}';

  it.each([
    { when: 'it is connected', connection: 'connected', options: populated, resets: [] },
    { when: 'the database is down', connection: 'not connected', options: undefined, resets: [] },
    { when: 'the database is empty', connection: 'not connected', options: '{}', resets: [] },
    { when: 'it is stale', connection: 'not connected', options: populated, resets: ['sb-cluster-state-reset'] },
  ])('passes and sends $resets if $when', ({ connection, options, resets }) => {
    shell.write('connection-status', connection);
    if (options !== undefined) shell.write('options', options);
    expect(runProbe(getLivenessProbe(ovnNetwork, 'controller'))).toEqual({ status: 0, resets });
  });
});

it.each(['northd', 'controller'])('fails the liveness probe of an unresponsive %s', (id) => {
  shell.addStub('ovn-appctl', 'exit 1');
  expect(runProbe(getLivenessProbe(ovnNetwork, id)).status).toBe(1);
});

it.each(['northd', 'controller'])(
  'leaves no process behind when the runtime kills a hanging probe of %s',
  async (id) => {
    shell.addStub('ovn-appctl', 'echo started >&2; sleep 60');
    shell.addStub('sleep', 'exec /bin/sleep "$@"');
    const { exec, timeoutSeconds } = getLivenessProbe(ovnNetwork, id) ?? {};
    const [program = '', ...args] = (exec?.command ?? []).map((word) =>
      word.replace(`KILL ${timeoutSeconds} `, 'KILL 1 '),
    );
    const probe = spawn(program, args, {
      env: { PATH: `${shell.folder}:${process.env['PATH']}`, STATE: shell.folder },
    });
    probe.stderr.once('data', () => probe.kill('SIGKILL'));
    // The output stays open until the last process has exited.
    await once(probe, 'close', { signal: AbortSignal.timeout(30_000) });
  },
);

/** A line of /proc/net/tcp for an established connection. */
const socket = (port: number, inode: number, uid = 42435): string =>
  `0: 0100000A:9C40 0000000A:${port.toString(16).toUpperCase()} 01 0:0 0:0 0 ${uid} 0 ${inode}`;

function setSockets(now: readonly string[], later = now): void {
  shell.write('tcp', ...now);
  shell.write('tcp-later', ...later);
}

describe.each(['server', 'ovn-maintenance-worker', 'metadata-agent'])('The liveness probe of the Neutron %s', (id) => {
  const northbound = socket(6641, 1);

  it.each([
    { when: 'it is connected', now: [socket(6642, 2)], later: [socket(6642, 2)], status: 0 },
    { when: 'it has no southbound connection', now: [], later: [], status: 1 },
    { when: 'it keeps reconnecting', now: [socket(6642, 2)], later: [socket(6642, 3)], status: 1 },
    { when: 'only ovn-controller is connected', now: [socket(6642, 2, 0)], later: [socket(6642, 2, 0)], status: 1 },
  ])('exits with $status if $when', ({ now, later, status }) => {
    shell.write('options', '{}');
    setSockets([northbound, ...now], [northbound, ...later]);
    expect(runProbe(getLivenessProbe(neutron, id)).status).toBe(status);
  });

  it('passes while the databases are down', () => {
    setSockets([]);
    expect(runProbe(getLivenessProbe(neutron, id)).status).toBe(0);
  });

  it('is not used with standalone databases', () => {
    expect(getLivenessProbe(neutron, id, 1)?.exec).toBeUndefined();
  });
});

it('fails the liveness probe of the Neutron server without a northbound connection or an HTTP response', () => {
  shell.write('options', '{}');
  setSockets([socket(6642, 2)]);
  expect(runProbe(getLivenessProbe(neutron, 'server')).status).toBe(1);
  setSockets([socket(6641, 1), socket(6642, 2)]);
  shell.write('hanging');
  expect(runProbe(getLivenessProbe(neutron, 'server')).status).toBe(1);
});
