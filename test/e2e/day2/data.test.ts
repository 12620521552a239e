import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { begun, children, condition, secret } from '../support/cloud.ts';
import { plugin } from '../../support/plugin.ts';
import { useFixture } from '../support/fixture.ts';
import { cluster, get, kubectl, list, until, within } from '../support/kubectl.ts';
import { changed, readyAgain, sql, standing } from '../support/life.ts';
import { answering, stopRequests } from '../support/requests.ts';
import { applyControlPlane, cloud, controlPlane, lines, name } from '../support/whole-cloud.ts';
import { patch } from '../support/control-plane.ts';
import { annotate, bringUp } from './cloud.ts';

const withDatabase = ['keystone', 'glance', 'placement', 'neutron', 'nova'];

const fixture = useFixture([cloud], bringUp);

describe('Data of a whole cloud', () => {
  it('stops at a replaced volume of MariaDB, and is the same cloud when the dump is put back', async () => {
    const before = await standing();
    const saved = await plugin(cluster().kubeconfig, 'backup', '-n', cloud);
    const lost = Date.now();
    await kubectl(['delete', 'persistentvolumeclaim', '-n', cloud, `data-${name}-mariadb-0`, '--wait=false']);
    await kubectl(['delete', 'pod', '-n', cloud, `${name}-mariadb-0`, within(90)]);
    await condition(cloud, `mariadb/${name}-mariadb`, 'Stalled', 120);
    for (const service of withDatabase) await condition(cloud, `${service}/${name}-${service}`, 'Stalled', 60);
    expect(await Promise.all(withDatabase.map((service) => reason(service, `${name}-${service}`)))).toEqual(
      withDatabase.map(() => 'DataReplaced'),
    );
    expect(await reason('mariadb', `${name}-mariadb`)).toBe('DataReplaced');
    await condition(cloud, controlPlane, 'Ready=false', 60);
    // Told to look again, nobody makes an empty database of it.
    for (const service of withDatabase) await annotate(`${service}/${name}-${service}`, `reconcile-at=${lost}`);
    await condition(cloud, `pod/${name}-mariadb-0`, 'Ready', 60);
    expect(await databases()).toEqual([]);
    expect(changed(before.jobs, await jobs())).toEqual([]);
    const restoring = Date.now();
    await sql(saved);
    const dataID = (
      await kubectl(['get', '-n', cloud, `mariadb/${name}-mariadb`, '-o', 'jsonpath={.status.dataID}'])
    ).trim();
    await annotate(`mariadb/${name}-mariadb`, `accept-data=${dataID}=restored`);
    await condition(cloud, controlPlane, 'Ready', 180);
    const ready = await readyAgain(180);
    await answering(cloud, ready, 60);
    console.log(
      `the volume of MariaDB replaced: stopped after ${seconds(lost, restoring)} s, Ready again ${seconds(restoring, ready)} s after the dump`,
    );
    const after = await standing();
    expect(after.data).toBe(before.data);
    // A copy may be older than what any of them has done.
    const all = new Set([...Object.keys(before.jobs), `${name}-neutron-ovn-sync`]);
    expect(changed(before.jobs, after.jobs)).toEqual([...all].toSorted());
  });

  it('comes back as it was when it is deleted with Retain and applied again', async () => {
    const before = await standing();
    const secrets = await generated();
    const { spec } = (await get(cloud, 'openstackcontrolplane', name)) as { spec?: object };
    await removed();
    expect((await children(cloud)).map(({ kind }) => kind).filter((kind) => !keptKinds.includes(kind))).toEqual([]);
    const applied = Date.now();
    await applyControlPlane(spec);
    await condition(cloud, controlPlane, 'Ready', 420);
    const ready = await readyAgain(60);
    await answering(cloud, ready, 60);
    console.log(`applied again after Retain: Ready after ${seconds(applied, ready)} s`);
    const after = await standing();
    expect(after.data).toBe(before.data);
    expect(after.jobs).toEqual({});
    expect(await generated()).toEqual(secrets);
  });

  it('forgets Glance alone when only Glance has deletionPolicy Delete', async () => {
    fixture.discard();
    await stopRequests(cloud);
    const endpoints = await endpointsOf();
    await patch({ glance: { deletionPolicy: 'Delete' } });
    await until('Glance to be told', 30, async () => {
      const spec = (await get(cloud, 'glance', `${name}-glance`))?.['spec'] as { deletionPolicy: string };
      return spec.deletionPolicy === 'Delete';
    });
    await removed();
    const left = (await list(cloud, 'secrets,persistentvolumeclaims')).map(({ metadata }) => metadata.name);
    expect(left.filter((each) => each.includes('glance'))).toEqual([]);
    await applyControlPlane();
    await condition(cloud, controlPlane, 'Ready', 420);
    const { image: old, ...others } = endpoints;
    const { image, ...same } = await endpointsOf();
    expect(same).toEqual(others);
    expect(image).toHaveLength(2);
    expect(image?.filter((id) => old?.includes(id))).toEqual([]);
    expect(await lines('openstack image list -f value -c Name | wc -l')).toEqual(['0']);
    expect(await begun(cloud)).toEqual(
      expect.arrayContaining([`${name}-glance-db-drop`, `${name}-glance-endpoint-remove`]),
    );
  });

  it('leaves nothing when it is deleted with deletionPolicy Delete', async () => {
    fixture.discard();
    await patch({ deletionPolicy: 'Delete' });
    await until('Nova to be told', 30, async () => {
      const spec = (await get(cloud, 'nova', `${name}-nova`))?.['spec'] as { deletionPolicy: string };
      return spec.deletionPolicy === 'Delete';
    });
    await removed();
    await until('the last child to go', 90, async () => (await children(cloud)).length === 0);
    expect((await list(cloud, 'secrets,persistentvolumeclaims')).map(({ metadata }) => metadata.name)).toEqual([]);
  });
});

const keptKinds = ['Secret', 'PersistentVolumeClaim'];

function seconds(from: number, to: number): string {
  return ((to - from) / 1000).toFixed(1);
}

async function databases(): Promise<string[]> {
  return (await sql(`SHOW DATABASES LIKE '${name}\\_%'`)).split('\n').filter((each) => each !== '');
}

async function jobs(): Promise<Record<string, string>> {
  return Object.fromEntries((await list(cloud, 'jobs')).map(({ metadata: { name: job, uid = '' } }) => [job, uid]));
}

async function reason(type: string, called: string): Promise<string> {
  return kubectl([
    'get',
    '-n',
    cloud,
    type,
    called,
    '-o',
    'jsonpath={.status.conditions[?(@.type=="Stalled")].reason}',
  ]);
}

/** Deletes the control plane and waits until its workloads are gone, too. */
async function removed(): Promise<void> {
  const began = Date.now();
  await kubectl(['delete', '-n', cloud, controlPlane, within(300)]);
  await until('the workloads to go', 90, async () => {
    return (await list(cloud, 'deployments,statefulsets,jobs,services')).length === 0;
  });
  console.log(`deleted after ${seconds(began, Date.now())} s`);
}

/** A digest of each Secret with passwords and keys: what is made once and for ever. */
async function generated(): Promise<Record<string, string>> {
  const names = (await list(cloud, 'secrets'))
    .map(({ metadata }) => metadata.name)
    .filter((each) => /-(password|keys|secret|credentials)$/.test(each));
  expect(names.length).toBeGreaterThan(10);
  const digest = async (each: string): Promise<[string, string]> => {
    const data = JSON.stringify(Object.entries(await secret(cloud, each)).toSorted());
    return [each, createHash('sha256').update(data).digest('hex')];
  };
  return Object.fromEntries(await Promise.all(names.map(digest)));
}

/** The identities of the endpoints, by the type of their service. */
async function endpointsOf(): Promise<Record<string, string[]>> {
  const keystone = `${name}_keystone__keystone`;
  const text = await sql(
    `SELECT s.type, e.id FROM ${keystone}.endpoint e JOIN ${keystone}.service s ON s.id = e.service_id ORDER BY e.id;`,
  );
  const found: Record<string, string[]> = {};
  for (const line of text.trim().split('\n')) {
    const [type = '', id = ''] = line.split('\t');
    found[type] = [...(found[type] ?? []), id];
  }
  return found;
}
