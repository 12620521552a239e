import { expect, it } from 'vitest';
import { condition } from '../support/cloud.ts';
import { createServer, deployControlPlane, getServer, patch } from '../support/control-plane.ts';
import { useFixture } from '../support/fixture.ts';
import { list, until } from '../support/kubectl.ts';
import { cloud, controlPlane, host, lines, manage, name } from '../support/whole-cloud.ts';
import { annotate } from './cloud.ts';

const fixture = useFixture([cloud], deployControlPlane);

it('is not Ready until an added compute node is mapped, and then runs an instance on it', async () => {
  await Promise.all([condition(cloud, controlPlane, 'Ready=false', 60), scaleTo(2)]);
  await condition(cloud, controlPlane, 'Ready', 180);
  expect(await registrations()).toBe(registrationsOf(0, 1));
  await expectInstanceOn(1, 'added');
  await lines('openstack server delete --wait added');
});

it('deregisters a removed compute node only after its instance is deleted, and registers it again later', async () => {
  fixture.discard();
  await scaleTo(2);
  await waitForRegistrations(0, 1);
  await expectInstanceOn(1, 'blocking');

  await scaleTo(1);
  await until('a ComputeRemovalBlocked Event for the host', 180, async () => {
    const events = await list(cloud, 'events', '--field-selector=reason=ComputeRemovalBlocked');
    return events.some((event) => String(event['message']).includes(host(1)));
  });
  await condition(cloud, controlPlane, 'Ready', 60);
  expect(await registrations()).toBe(registrationsOf(0, 1));

  await lines('openstack server delete --wait blocking');
  await annotate(`nova/${name}-nova`, 'retry=deleted');
  await waitForRegistrations(0);

  await scaleTo(2);
  await waitForRegistrations(0, 1);
  await expectInstanceOn(1, 'readded');
});

function scaleTo(computeReplicas: number): Promise<string> {
  return patch({ nova: { computeReplicas } });
}

async function expectInstanceOn(ordinal: number, server: string): Promise<void> {
  await createServer(server, host(ordinal));
  expect(await getServer(server)).toMatchObject({ status: 'ACTIVE', host: host(ordinal) });
}

async function waitForRegistrations(...ordinals: number[]): Promise<void> {
  const expected = registrationsOf(...ordinals);
  await until(`exactly these registrations:\n${expected}`, 120, async () => (await registrations()) === expected);
  await condition(cloud, controlPlane, 'Ready', 60);
}

function registrationsOf(...ordinals: number[]): string {
  return ['mapped', 'provider', 'service']
    .flatMap((place) => ordinals.map((each) => `${place} ${host(each)}`))
    .join('\n');
}

/** Lists the compute hosts in the cell mappings, in Placement and in Nova's service list. */
async function registrations(): Promise<string> {
  const listed = await lines(
    `openstack compute service list --service nova-compute -f value -c Host | sed 's/^/service /'
     openstack resource provider list -f value -c name | sed 's/^/provider /'`,
  );
  const mapped = (await manage('cell_v2', 'list_hosts')).match(/\S+-compute-\d+/g) ?? [];
  return [...listed, ...mapped.map((each) => `mapped ${each}`)].toSorted().join('\n');
}
