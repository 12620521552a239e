import { afterAll, beforeAll, expect, it } from 'vitest';
import { installOperator } from '../support/cloud.ts';
import { get, list, until } from '../support/kubectl.ts';
import { changed, kept, makeImage, readyAgain, rotate, sql, standing } from '../support/life.ts';
import { outages, replies, startRequests, stopRequests } from '../support/requests.ts';
import { applyControlPlane, cloud, name } from '../support/whole-cloud.ts';
import { inWords, lostProcess, makeRoom, recovered, seconds, single, spec, takeDown, tell } from './cloud.ts';

/** Certificate renewal in a highly available cloud with TLS, under continuous requests. */

const tls = { mode: 'Required' } as const;

beforeAll(async () => {
  await makeRoom();
  await installOperator();
  await applyControlPlane({ ...spec, availability: 'HA', tls: { enabled: true } });
  await readyAgain(900);
  await makeImage(tls);
  await stopRequests(cloud);
  const authority = await read('authority', 'tls.crt');
  // On two processors, a slow response during a rollout is not a failure.
  await startRequests(cloud, `${name}-keystone`, { nodeName: 'node1', writes: true, patience: 60, authority, tls });
  await recovered(Date.now());
});
afterAll(takeDown);

/** The resource type, the suffix of the resource's name and the rotation target. */
type Target = readonly [type: string, service: string, target: string];

const apis = ['keystone', 'glance', 'placement', 'neutron', 'nova'];

it('fails no request outside the failover window while all leaf certificates are renewed together', () =>
  renew('all leaf certificates renewed', [
    ['mariadb', 'mariadb', 'tls'],
    ['mariadb', 'mariadb', 'transport'],
    ['rabbitmq', 'rabbitmq', 'tls'],
    ['rabbitmq', 'rabbitmq', 'transport'],
    ['ovnnetwork', 'ovn', 'transport'],
    ...apis.map((api): Target => [api, api, 'internal-tls']),
  ]));

it('fails no request outside the failover window while the CA of MariaDB is rolled over', () =>
  renew('the CA of MariaDB rolled over', [['mariadb', 'mariadb', 'tls-ca']]));

async function renew(what: string, targets: readonly Target[]): Promise<void> {
  const before = await standing();
  const leaves = targets.map(([, service, target]) => `${service}-${target.replace(/-ca$/, '')}`);
  const oldLeaves = await Promise.all(leaves.map((leaf) => read(leaf, 'tls.crt')));
  const start = Date.now();
  for (const [type, service, target] of targets) await rotate(type, service, target, `${service}-${target}`);
  const isRenewed = async (leaf: string, index: number): Promise<boolean> =>
    (await read(leaf, 'tls.crt')) !== oldLeaves[index] && (await read(leaf, 'ca.crt')).match(/BEGIN/g)?.length === 1;
  await until(what, 1800, async () => (await Promise.all(leaves.map(isRenewed))).every(Boolean), 5000);
  const ready = await readyAgain(1200);
  await recovered(ready);

  const all = await replies(cloud, start);
  tell(`${what}: Ready after ${seconds(start, ready)} s; ${inWords(outages(all), start) || 'no request failed'}`);
  const [failovers, glance] = [await memberTerminations(start), outages(all).get('glance')];
  expect(failovers.length).toBeGreaterThanOrEqual(3);
  const outside = all.filter(({ ok, at, took, service }) => {
    const overlaps = (from: number, to: number): boolean => at + took >= from && at <= to;
    // Glance has one Pod, and Nova needs it to create an instance.
    const needsGlance = service === 'server' && glance !== undefined && overlaps(glance.from, glance.to);
    const isFailover = failovers.some((time) => overlaps(time, time + lostProcess * 1000));
    return !ok && !single.includes(service) && !needsGlance && !isFailover;
  });
  expect(outside).toEqual([]);
  expect(changed(before.jobs, (await standing()).jobs)).toEqual([]);
  for (const member of [0, 1, 2]) expect(await sql(kept, member), `member ${member}`).toBe(before.data);
}

/** When the kubelets began to stop the Galera members, in milliseconds since the epoch. */
async function memberTerminations(since: number): Promise<number[]> {
  const events = await list(cloud, 'events', '--field-selector', 'reason=Killing');
  return events
    .filter((event) => /-mariadb-\d$/.test((event['involvedObject'] as { name: string }).name))
    .map((event) => Date.parse(event['firstTimestamp'] as string))
    .filter((time) => time >= since - 1000);
}

async function read(secret: string, key: string): Promise<string> {
  const data = (await get(cloud, 'secret', `${name}-${secret}`))?.['data'] as Record<string, string>;
  return atob(data[key] ?? '');
}
