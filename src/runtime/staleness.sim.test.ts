import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  capturedStdout,
  cliTestCluster as cluster,
  connectTo,
  overrideCliDependencies,
  runCliCommand,
} from '../../test/support/terminal.ts';
import { createReadyCluster, isReady, keystoneStack } from '../../test/support/test-cluster.ts';
import { startTestWebServer, type TestWebServer } from '../../test/support/web-server.ts';
import type { KubeClient } from '../kube/client.ts';
import { sleep } from '../kube/clock.ts';
import { ApiError } from '../kube/errors.ts';
import { Builtin, type ResourceType } from '../kube/object.ts';
import { microTime } from '../kube/time.ts';
import { openStackOperator } from '../machines/openstack/operator.ts';
import type { ResourceSummary } from '../tools/diagnosis/summary.ts';
import { loopbackAuthenticator } from '../tools/web/access/access.ts';
import type { HostBoot } from './host-boot.ts';
import { LeaderElector } from './leader-election.ts';
import { leaderInfoAnnotation, readLeaderInfo } from './leader-info.ts';
import { createOperator, type Operator } from './operator.ts';
import { kinds } from '../machines/index.ts';
import { silentLogger } from '../testing/test-cluster.ts';

let servers: TestWebServer[] = [];

beforeEach(async () => {
  connectTo(await createReadyCluster(keystoneStack));
  await cluster.clock.advance(60_000);
});
afterEach(async () => {
  await Promise.all(servers.map((server) => server.close()));
  servers = [];
});

/** Returns a client that runs `before` ahead of each call of `method`. */
function intercept(client: KubeClient, method: keyof KubeClient, before: (type: ResourceType) => unknown): KubeClient {
  return new Proxy(client, {
    get: (target, name: keyof KubeClient) => {
      const call = (target[name] as (...args: unknown[]) => unknown).bind(target);
      if (name !== method) return call;
      return async (type: ResourceType, ...args: unknown[]) => {
        await before(type);
        return call(type, ...args);
      };
    },
  });
}

/** Starts a replica that takes part in the election. It reconciles only after the test calls `runAsLeader`. */
async function startReplica(
  identity: string,
  client = cluster.world.client({ manager: openStackOperator.name }),
  recentBoot?: HostBoot,
) {
  const { clock, random } = cluster;
  const { settings, name } = openStackOperator;
  const common = { clock, random, identity };
  const operator = await createOperator({
    ...common,
    client,
    kinds,
    settings,
    ownNamespace: 'operator',
    log: silentLogger,
    recentBoot,
  });
  let hasCrashed = false;
  const elector = new LeaderElector({
    ...common,
    client: intercept(cluster.admin, 'replace', () => hasCrashed && new Promise(() => {})),
    namespace: 'operator',
    name,
    annotations: () => leaderInfoAnnotation(openStackOperator, { identity, settings, firstPass: operator.firstPass() }),
    onStandby: (lease) => operator.followLeader(lease && readLeaderInfo(openStackOperator, lease)),
    onStartedLeading: () => operator.followLeader({ firstPass: operator.firstPass() }),
    onStoppedLeading: () => {},
    onError: () => {},
  });
  void elector.run(new AbortController().signal);
  await clock.advance(0);
  const crash = (): void => {
    hasCrashed = true;
    operator.kill();
  };
  return { ...operator, crash };
}

async function lead(operator: Operator, ms = 5000): Promise<void> {
  void operator.runAsLeader();
  await cluster.clock.advance(ms);
}

async function requestPage({ view }: Operator, path: string): ReturnType<TestWebServer['request']> {
  const server = await startTestWebServer(cluster, view, loopbackAuthenticator);
  servers.push(server);
  return server.request(path);
}

const healthByKind = (items: unknown): Record<string, string> =>
  Object.fromEntries((items as ResourceSummary[]).map(({ kind, health }) => [kind, health]));
const every = (health: string) => ({ MariaDB: health, Memcached: health, Keystone: health });

async function readCliHealth(): Promise<Record<string, string>> {
  await runCliCommand('status', '-o', 'json');
  return healthByKind((JSON.parse(capturedStdout) as { items: unknown }).items);
}

async function readApiHealth(operator: Operator): Promise<Record<string, string>> {
  return healthByKind((await requestPage(operator, '/api/v1/resources')).body['items']);
}

async function crashPods(component: string): Promise<void> {
  cluster.world.faults.inject(`pod-crash:${component}`);
  await cluster.clock.advance(30_000);
}

describe('a status from before the restart of the operator', () => {
  it('is unknown in every view until the new process has reconciled it, even if the identity repeats', async () => {
    const previous = await startReplica('one');
    await lead(previous);
    expect(await runCliCommand('status')).toBe(0);
    previous.crash();
    const [leader, standby] = [await startReplica('one'), await startReplica('two')];
    await cluster.clock.advance(5000);
    for (const command of ['status', 'why']) {
      expect(await runCliCommand(command)).toBe(1);
      expect(capturedStdout).toMatch(/^Warning: The operator has just started/);
      expect(capturedStdout).not.toMatch(/✓|are Ready/);
    }
    for (const replica of [leader, standby]) {
      expect(await readApiHealth(replica)).toEqual(every('unknown'));
      for (const path of ['/overview', '/resources/Keystone/default/keystone'])
        expect((await requestPage(replica, path)).text).toContain('The operator has just started');
    }

    const changed = new Set<string>();
    standby.view.subscribe((key) => changed.add(key));
    const readVersions = () =>
      kinds.flatMap((kind) => leader.view.all(kind).map(({ metadata }) => metadata.resourceVersion));
    const versions = readVersions();
    await lead(leader);
    expect(await runCliCommand('status')).toBe(0);
    for (const replica of [leader, standby]) expect(await readApiHealth(replica)).toEqual(every('done'));
    expect(readVersions()).toEqual(versions);
    expect(changed.size).toBe(3);
  });

  it('is unknown on a standby whose leader has died, before or after the start of the standby', async () => {
    const leader = await startReplica('one');
    const early = await startReplica('two');
    await lead(leader);
    leader.crash();
    const late = await startReplica('three');
    await cluster.clock.advance(5000);
    expect(await readApiHealth(late)).toEqual(every('unknown'));
    await cluster.clock.advance(15_000);
    expect(await readApiHealth(early)).toEqual(every('unknown'));
  });

  it('does not end status --watch', async () => {
    const leader = await startReplica('one');
    const start = cluster.clock.now();
    cluster.clock.after(30_000, () => void leader.runAsLeader());
    expect(await runCliCommand('status', '--watch')).toBe(0);
    expect(cluster.clock.now() - start).toBeGreaterThanOrEqual(30_000);
    expect(capturedStdout.match(/are Ready/g)).toHaveLength(1);
  });

  it('is not shown if the first pass ends between the reads of the resources and of the Lease', async () => {
    await crashPods('memcached-server');
    const leader = await startReplica('one');
    const client = intercept(cluster.admin, 'get', (type) => {
      if (type !== Builtin.Lease) return undefined;
      void leader.runAsLeader();
      return sleep(cluster.clock, 3000);
    });
    overrideCliDependencies({ connect: () => Promise.resolve({ client, namespace: 'default' }) });
    expect((await readCliHealth())['Memcached']).not.toMatch(/done|unknown/);
  });

  it('stays unknown until a dependent has seen the new status of its dependency', async () => {
    await crashPods('mariadb-server');
    const client = intercept(cluster.world.client({ manager: openStackOperator.name }), 'replace', () =>
      sleep(cluster.clock, 1000),
    );
    const leader = await startReplica('one', client);
    void leader.runAsLeader();
    await cluster.clock.advanceUntil(() => leader.firstPass().finishedAt !== undefined, 9000);
    expect(isReady(cluster.cr('Keystone', 'keystone'))).toBe(false);
  });

  it('stays unknown only for a resource whose status cannot be written', async () => {
    await crashPods('memcached-server');
    let isBroken = true;
    const client = intercept(cluster.world.client({ manager: openStackOperator.name }), 'replace', ({ kind }) => {
      if (isBroken && kind === 'Memcached') throw new ApiError('Forbidden', 'denied by a webhook');
    });
    const leader = await startReplica('one', client);
    await lead(leader, 15_000);
    for (const health of [await readCliHealth(), await readApiHealth(leader)])
      expect(health).toMatchObject({ MariaDB: 'done', Memcached: 'unknown' });
    isBroken = false;
    await cluster.clock.advance(60_000);
    expect(Object.values(await readCliHealth())).not.toContain('unknown');
  });

  describe('after a reboot of the node', () => {
    async function startAfterReboot(): Promise<void> {
      const { items } = await cluster.admin.list(Builtin.Pod);
      await lead(
        await startReplica('one', undefined, { nodeName: items[0]?.spec?.nodeName ?? '', time: cluster.clock.now() }),
        20_000,
      );
      expect(await readCliHealth()).toEqual(every('unknown'));
    }

    it('is unknown until the kubelet has replaced the Pod statuses', async () => {
      await startAfterReboot();
      for (const component of ['mariadb-server', 'memcached-server', 'keystone-api'])
        cluster.world.faults.inject(`pod-crash:${component}`);
      await cluster.clock.advance(15_000);
      expect(Object.values(await readCliHealth()).join()).not.toMatch(/done|unknown/);
    });

    it('is unknown for at most a minute, because the clock of the host may have been wrong', async () => {
      await startAfterReboot();
      await cluster.clock.advance(45_000);
      expect(await readCliHealth()).toEqual(every('done'));
    });
  });

  it('is trusted if the leader reports no first pass, as version 0.3.0 does', async () => {
    const info = { identity: 'old', version: '0.3.0', settings: {} };
    await cluster.admin.create(Builtin.Lease, {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: {
        namespace: 'operator',
        name: openStackOperator.name,
        annotations: { [`${openStackOperator.group}/leader`]: JSON.stringify(info) },
      },
      spec: { holderIdentity: 'old', renewTime: microTime(cluster.clock.now()) },
    });
    expect(await readCliHealth()).toEqual(every('done'));
  });
});
