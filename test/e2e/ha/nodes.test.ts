import { execFileSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import type { KubeObject } from '../../../src/kube/object.ts';
import { leader, operatorNamespace, versions } from '../support/cloud.ts';
import { dump } from '../support/dump.ts';
import { get, kubectl, list, until, within } from '../support/kubectl.ts';
import { crashPod, kept, podsOf, readyAgain, sql, standing } from '../support/life.ts';
import { stopRequests } from '../support/requests.ts';
import { applyControlPlane, cloud, name } from '../support/whole-cloud.ts';
import {
  ask,
  bringUp,
  endProcesses,
  join,
  lose,
  lostProcess,
  nodes,
  recovered,
  seconds,
  spec,
  takeDown,
  tell,
} from './cloud.ts';

/** How long nobody may be answered when a node is lost: Kubernetes takes up to 50 s to notice, and its Pods are asked until then. */
const lostNode = 60;
const clusters = ['mariadb', 'rabbitmq', 'ovn-nb-db', 'ovn-sb-db'].map((of) => `${name}-${of}`);

beforeAll(() => bringUp(lostProcess));
afterAll(takeDown);
beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => console.log(await dump([cloud])), 120_000);
});

it('has each member of a cluster on a node of its own', async () => {
  for (const name of clusters) {
    const pods = (await list(cloud, 'pods')).filter(({ metadata }) =>
      new RegExp(`^${name}-[0-9]$`).test(metadata.name),
    );
    expect(new Set(pods.map(nodeOf)).size, name).toBe(nodes.length);
  }
});

it('has brokers that take no more than their limit of memory allows', async () => {
  const query = ['rabbitmqctl', 'eval', 'vm_memory_monitor:get_memory_limit().'];
  expect(Number(await kubectl(['exec', '-n', cloud, `${name}-rabbitmq-1`, '--', ...query]))).toBe(
    Math.floor(0.6 * 2 ** 30),
  );
});

it('writes nothing at rest', async () => {
  await readyAgain(60);
  const before = await versions(cloud);
  await pause(30_000);
  expect(await versions(cloud)).toEqual(before);
});

it('goes on when two nodes that see each other do not reach the API server', async () => {
  const wall = (change: '-I' | '-D') => () => {
    for (const from of ['10.89.0.2', '10.88.1.0/24', '10.89.0.3', '10.88.2.0/24'])
      execFileSync('iptables', [change, 'INPUT', '-s', from, '-j', 'DROP']);
  };
  const what = 'node2 and node3 do not reach the API server';
  // Kubernetes takes their Pods out of every Service, so each API needs one on the third. Before losses have moved any.
  const scale = async (replicas: number): Promise<void> => {
    const apis = {
      placement: { replicas },
      neutron: { replicas },
      nova: { ...spec.nova, replicas },
    };
    await applyControlPlane({ ...spec, availability: 'HA', ...apis });
    await recovered(await readyAgain(600));
  };
  await scale(3);
  await lose(lostNode, [{ what, seconds: 120, begin: wall('-I'), end: wall('-D') }]);
  await scale(2);
});

it('goes on when any one Pod is killed', async () => {
  const kill = (pod: string) => kubectl(['delete', 'pod', '-n', cloud, pod, '--grace-period=1', within(60)]);
  await lose(
    lostProcess,
    (await podsOf()).map((pod) => ({ what: `${pod} killed`, begin: () => kill(pod) })),
  );
});

it('goes on when the process of any one container is killed', async () => {
  const losses = await Promise.all(
    (await podsOf()).map(async (pod) => {
      const spec = (await get(cloud, 'pod', pod))?.['spec'] as { containers: { name: string }[] } | undefined;
      return (spec?.containers ?? []).map((container) => ({
        what: `${container.name} of ${pod} crashed`,
        pod,
        begin: () => crashPod(pod, container.name, endProcesses),
      }));
    }),
  );
  await lose(lostProcess, losses.flat());
});

it.each(clusters)(
  'gives each member of %s that has lost its volume another one, with all that is to be in it',
  async (of) => {
    const members = [0, 1, 2].map((ordinal) => `${of}-${ordinal}`);
    await lose(
      lostProcess,
      members.map((member) => ({
        what: `volume of ${member} lost`,
        begin: async () => {
          // Blanks the volumes that were given up before.
          if (member.endsWith('-0')) join(...nodes);
          await kubectl(['delete', '-n', cloud, `pvc/data-${member}`, '--wait=false']);
          await kubectl(['delete', '-n', cloud, `pod/${member}`, within(60)]);
        },
      })),
    );
  },
);

it('goes on when any node has no power for five minutes, the one of the leading operator, too', async () => {
  const before = await leader();
  const first = Number(nodeOf(await get(operatorNamespace, 'pod', before)).replace('node', ''));
  const off = (node: number) => ({
    what: `node${node}${node === first ? ', with the leading operator,' : ''} has no power`,
    seconds: 300,
    begin: () => join('--off', node),
    end: () => join(node),
  });
  await lose(lostNode, [off(first)]);
  expect(await leader()).not.toBe(before);
  await lose(lostNode, nodes.filter((node) => node !== first).map(off));
});

it('goes on when the cable of a node is cut', async () => {
  const cable = (state: 'down' | 'up') => () => execFileSync('ip', ['link', 'set', 'osolan3', state]);
  await lose(lostNode, [{ what: 'the cable of node3 is cut', seconds: 120, begin: cable('down'), end: cable('up') }]);
});

it('goes on while each node is drained', async () => {
  const drain = (node: number) => ({
    what: `node${node} is drained`,
    begin: () => kubectl(['drain', `node${node}`, '--ignore-daemonsets', '--delete-emptydir-data', '--timeout=600s']),
    end: () => kubectl(['uncordon', `node${node}`]),
  });
  // A third of the cloud is loaded anew, on two processors: slow is no failure here.
  await ask(60);
  // Sessions end with the member of MariaDB that is written to, however it is ended.
  await lose(lostProcess, nodes.map(drain));
});

it('comes back by itself after all of them had no power at once', async () => {
  const before = await standing();
  const start = Date.now();
  join('--off', ...nodes);
  join(...nodes);
  const ready = await readyAgain(900);
  tell(`no node had power: Ready again after ${seconds(start, ready)} s`);
  await recovered(ready);
  expect(await standing()).toEqual(before);
  for (const member of [1, 2]) expect(await sql(kept, member), `member ${member}`).toBe(before.data);
});

it('has on each member the same of all that was written meanwhile', async () => {
  await stopRequests(cloud);
  const tables = [
    'neutron__neutron.networks',
    'neutron__neutron.standardattributes',
    'nova__nova.instances',
    'nova__nova_api.instance_mappings',
  ];
  const query = `CHECKSUM TABLE ${tables.map((table) => `${name}_${table}`).join(', ')}`;
  // The last server may still be on its way.
  const sums = await until('equal checksums', 30, async () => {
    const all = await Promise.all([0, 1, 2].map((member) => sql(query, member)));
    return new Set(all).size === 1 && all[0];
  });
  expect(sums).not.toMatch(/NULL|\t0$/m);
});

function nodeOf(pod: KubeObject | undefined): string {
  return (pod?.['spec'] as { nodeName?: string } | undefined)?.nodeName ?? '';
}
