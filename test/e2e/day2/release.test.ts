import { beforeAll, beforeEach, expect, it } from 'vitest';
import { releasesAfter, standardRelease } from '../../../src/machines/parts/data/releases.ts';
import { dump } from '../support/dump.ts';
import { get, list, until } from '../support/kubectl.ts';
import { disturb } from '../support/life.ts';
import { cloud, lines, name, verified, verify } from '../support/whole-cloud.ts';
import { patch } from '../support/control-plane.ts';
import { bringUp } from './cloud.ts';

/**
 * A cloud that is used goes from release to release; on the first step it turns back once. `RELEASES=2025.1,2025.2,2026.1,2026.2` is the
 * longest way; left out, it is the next one.
 */

const [first = '', ...way] = process.env['RELEASES']?.split(',') ?? [
  standardRelease,
  ...releasesAfter(standardRelease).slice(0, 1),
];
const services = ['keystone', 'glance', 'placement', 'neutron', 'nova'];
let made: string;

beforeAll(async () => {
  const two = { replicas: 2 };
  const apis = { keystone: two, placement: two, neutron: two, nova: { ...two, virtType: 'fake' } };
  await bringUp({ release: first, ovnNetwork: {}, ...apis });
  [made = ''] = await lines('openstack network create before -f value -c id');
});
beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => console.log(await dump([cloud])), 120_000);
});

const [, next = ''] = [first, ...way];
const early = services.slice(0, -1);

/** Has these services go there in this order, and looks at all of it when they are there. */
async function goes(
  from: string,
  to: string,
  spec: object,
  order: readonly string[],
  reruns: readonly string[],
): Promise<void> {
  const begun = Date.now();
  const isAt = async (service: string): Promise<boolean> => {
    const { release } = ((await get(cloud, service, `${name}-${service}`))?.['spec'] ?? {}) as { release?: string };
    return release === to;
  };
  await disturb({
    what: `from ${from} to ${to}${order.length < services.length ? ', without Nova' : ''}`,
    change: async () => {
      await patch({ release: to, ...spec });
      for (const service of order) {
        await until(`${service} to be told of ${to}`, 400, () => isAt(service));
        console.log(`  ${service} begins after ${((Date.now() - begun) / 1000).toFixed(0)} s`);
      }
    },
    // Its volume knows one Pod.
    mayFail: ['glance', 'image bytes'],
    reruns,
    seconds: 400,
  });
  const images = (await list(cloud, 'pods', '-l', `app.kubernetes.io/name in (${order.join()})`))
    .filter(({ metadata: { ownerReferences: [owner] = [] } }) => owner?.kind !== 'Job')
    .flatMap((pod) => (pod['spec'] as { containers: { image: string }[] }).containers.map(({ image }) => image));
  expect(images.filter((image) => !image.includes(`:${to}-`))).toEqual([]);
  expect(await lines(`openstack network show ${made} -f value -c name`)).toEqual(['before']);
  expect(await verify()).toEqual(verified);
}

const schemas = (...of: readonly string[]): string[] => of.map((service) => `${service}-db-sync`);

it(`goes from ${first} to ${next} but for Nova, and back from there, without a Job`, async () => {
  await goes(first, next, { nova: { release: first } }, early, schemas(...early));
  await goes(next, first, {}, early.toReversed(), []);
});

it.each(way.map((to, index) => ({ from: [first, ...way][index] ?? '', to })))(
  'goes from $from to $to service by service, with all that is in it, and is asked meanwhile',
  async ({ from, to }) => {
    // The schemas of the others have been there.
    const moving = to === next ? ['nova'] : services;
    await goes(from, to, { nova: { release: null } }, services, [
      ...schemas(...moving),
      'nova-compute-versions',
      'nova-online-migrations',
    ]);
  },
);
