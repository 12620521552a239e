import { afterAll, beforeAll, expect, it } from 'vitest';
import { shown } from '../../../src/machines/parts/data/raft.ts';
import { installOperator, makeNamespace } from '../support/cloud.ts';
import { apply, get, kubectl, until, within } from '../support/kubectl.ts';
import { settled } from '../support/members.ts';

/** Databases of OVN that become clusters, on one node, and what becomes of networks. */

const namespace = 'raft';
const cluster = { enableRaftClustering: true, northboundDBReplicas: 3, southboundDBReplicas: 3, spread: 'Preferred' };
const written: string[] = [];

beforeAll(async () => {
  await installOperator();
  await makeNamespace(namespace);
  await write({});
  await ready(1);
});
afterAll(() => kubectl(['delete', 'namespace', namespace, within(120)]));

it('become clusters with what they have', async () => {
  await network('before');
  await write(cluster);
  await ready(3);
  await network('after');
});

it('go on when any member is killed, and when one has lost its volume', async () => {
  for (const pod of ['o-nb-db-0', 'o-nb-db-1', 'o-nb-db-2']) {
    await kubectl(['delete', 'pod', '-n', namespace, pod, '--grace-period=1']);
    await network(`without-${pod}`);
    await ready(3);
  }
  await kubectl(['delete', '-n', namespace, 'pvc/data-o-nb-db-0', '--wait=false']);
  await kubectl(['delete', '-n', namespace, 'pod/o-nb-db-0']);
  await network('without-a-volume');
  await ready(3);
  const status = ['ovs-appctl', '-t', '/run/ovn/ovnnb_db.ctl', 'cluster/status', 'OVN_Northbound'];
  const said = await kubectl(['exec', '-n', namespace, 'o-nb-db-1', '--', ...status]);
  expect(said.split('Servers:')[1]?.trim().split('\n')).toHaveLength(3);
});

it('shrink to one member, which has all', async () => {
  await write({ ...cluster, northboundDBReplicas: 1, southboundDBReplicas: 1 });
  await ready(1);
  await network('alone');
});

/** Makes one as soon as it can be made, and looks whether all that were made before are there. */
async function network(name: string): Promise<void> {
  const status = (await get(namespace, 'ovnnetwork', 'o'))?.['status'] as { northboundDBAddresses: string };
  const ask = (...words: string[]): Promise<string> =>
    kubectl(['exec', '-n', namespace, 'deployment/o-northd', '--', 'ovn-nbctl', ...words]);
  const at = [`--db=${status.northboundDBAddresses}`, '--timeout=5', ...shown()];
  await until(`the network ${name}`, 30, () =>
    ask(...at, '--may-exist', 'ls-add', name).then(
      () => true,
      () => false,
    ),
  );
  written.push(name);
  const there = await until('the networks', 30, () => ask(...at, 'ls-list').catch(() => undefined));
  expect([...there.matchAll(/\((.*)\)/g)].map(([, each]) => each).toSorted()).toEqual(written.toSorted());
}

function ready(count: number): Promise<void> {
  return settled(namespace, 'ovnnetwork/o', count, 'nb-db');
}

function write(spec: object): Promise<string> {
  return apply({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'OVNNetwork',
    metadata: { name: 'o', namespace },
    spec,
  });
}
