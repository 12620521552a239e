// @module-tag data-safety
import { afterAll, beforeAll, expect, it } from 'vitest';
import { installOperator, createRestrictedNamespace } from '../support/cluster.ts';
import { applyObject, getObject, kubectl, waitFor, kubectlTimeoutFlag } from '../support/kubectl.ts';
import { waitForReadyMembers } from '../support/cluster-members.ts';
import { ovnTlsArgs } from '../../../src/machines/openstack/nodes/ovn-client.ts';

/** Tests that OVN databases on one node keep their networks when they are clustered, disrupted and scaled down. */

const namespace = 'raft';
const clusterSpec = {
  enableRaftClustering: true,
  northboundDBReplicas: 3,
  southboundDBReplicas: 3,
  spread: 'Preferred',
};
const createdNetworks: string[] = [];

beforeAll(async () => {
  await installOperator();
  await createRestrictedNamespace(namespace);
  await applyOvnNetwork({});
  await waitForNorthboundMembers(1);
});
afterAll(() => kubectl(['delete', 'namespace', namespace, kubectlTimeoutFlag(120)]));

it('converts standalone databases to Raft clusters and keeps their contents', async () => {
  await createAndVerifyNetwork('before');
  await applyOvnNetwork(clusterSpec);
  await waitForNorthboundMembers(3);
  await createAndVerifyNetwork('after');
});

it('accepts writes when any member is killed or a member loses its volume', async () => {
  for (const pod of ['o-nb-db-0', 'o-nb-db-1', 'o-nb-db-2']) {
    await kubectl(['delete', 'pod', '-n', namespace, pod, '--grace-period=1']);
    await createAndVerifyNetwork(`without-${pod}`);
    await waitForNorthboundMembers(3);
  }
  await kubectl(['delete', '-n', namespace, 'pvc/data-o-nb-db-0', '--wait=false']);
  await kubectl(['delete', '-n', namespace, 'pod/o-nb-db-0']);
  await createAndVerifyNetwork('without-a-volume');
  await waitForNorthboundMembers(3);
  const status = ['ovs-appctl', '-t', '/run/ovn/ovnnb_db.ctl', 'cluster/status', 'OVN_Northbound'];
  const output = await kubectl(['exec', '-n', namespace, 'o-nb-db-1', '--', ...status]);
  expect(output.split('Servers:')[1]?.trim().split('\n')).toHaveLength(3);
});

it('scales down to one member that has all networks', async () => {
  await applyOvnNetwork({ ...clusterSpec, northboundDBReplicas: 1, southboundDBReplicas: 1 });
  await waitForNorthboundMembers(1);
  await createAndVerifyNetwork('alone');
});

/** Creates a logical switch, retrying until the database accepts it. Asserts that all earlier switches still exist. */
async function createAndVerifyNetwork(name: string): Promise<void> {
  const status = (await getObject(namespace, 'ovnnetwork', 'o'))?.['status'] as { northboundDBAddresses: string };
  const nbctl = (...args: string[]): Promise<string> =>
    kubectl(['exec', '-n', namespace, 'deployment/o-northd', '--', 'ovn-nbctl', ...args]);
  const connectionFlags = [`--db=${status.northboundDBAddresses}`, '--timeout=5', ...ovnTlsArgs()];
  await waitFor(`the network ${name}`, 30, () =>
    nbctl(...connectionFlags, '--may-exist', 'ls-add', name).then(
      () => true,
      () => false,
    ),
  );
  createdNetworks.push(name);
  const listing = await waitFor('the networks', 30, () => nbctl(...connectionFlags, 'ls-list').catch(() => undefined));
  expect([...listing.matchAll(/\((.*)\)/g)].map(([, networkName]) => networkName).toSorted()).toEqual(
    createdNetworks.toSorted(),
  );
}

function waitForNorthboundMembers(count: number): Promise<void> {
  return waitForReadyMembers(namespace, 'ovnnetwork/o', count, 'nb-db');
}

function applyOvnNetwork(spec: object): Promise<string> {
  return applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'OVNNetwork',
    metadata: { name: 'o', namespace },
    spec,
  });
}
