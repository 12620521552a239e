import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { isReady, testCloud } from '../../test/support/cloud.ts';

const kinds = ['MariaDB', 'Memcached', 'Keystone'];
const faults = [...readFileSync('docs/reference/faults.md', 'utf8').matchAll(/^\| `([^`]+)` +\| \w+ +\|/gm)].map(
  ([, name = '']) => name,
);

it('is looked at every now and then all the same', async () => {
  const cloud = await testCloud();
  let looks = 0;
  const operator = await cloud.start({ roundMs: 60_000, hooks: { outcome: () => void looks++ } });
  await cloud.apply('Memcached', 'memcached');
  expect(await cloud.clock.until(() => isReady(cloud.cr('Memcached', 'memcached')), 60_000)).toBe(true);
  await cloud.clock.advance(30_000);
  looks = 0;
  await cloud.clock.advance(180_000);
  expect(looks).toBe(3);
  operator.kill();
  cloud.world.stop();
});

/**
 * Time and changes wake a resource. One that misses its call says what was so a while ago, until something else happens:
 * whoever begins anew would say otherwise.
 */
it.each(faults)('with %s, and when it is over, each status is what a look at this moment would say', async (fault) => {
  const cloud = await testCloud({ delays: 'real-looking' });
  const { clock, world } = cloud;
  let operator = await cloud.start();
  const crs = () => kinds.map((kind) => cloud.cr(kind, kind.toLowerCase()));
  const isUp = (): boolean => crs().every(isReady);
  const said = () => crs().map((cr) => cr?.['status']);
  const isSaidAnew = async (afterMs: number): Promise<void> => {
    await clock.advance(afterMs);
    const before = said();
    operator.kill();
    operator = await cloud.start();
    await clock.advance(30_000);
    expect(said()).toEqual(before);
  };
  const isLate = /^(volume|node)/.test(fault);
  if (!isLate) world.faults.begin(fault);
  for (const kind of kinds) await cloud.apply(kind, kind.toLowerCase());
  if (isLate) {
    expect(await clock.until(isUp, 600_000)).toBe(true);
    world.faults.begin(fault);
  }
  await isSaidAnew(900_000);
  world.faults.end(fault);
  expect(await clock.until(isUp, 3_600_000)).toBe(true);
  for (const ms of [20_000, 900_000]) await isSaidAnew(ms);
  operator.kill();
  world.stop();
});
