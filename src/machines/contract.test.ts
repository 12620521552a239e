import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { conditionOf, isReady, testCloud, type TestCloud } from '../../test/support/cloud.ts';
import { madeUp, withMadeUpRelease } from '../../test/support/made-up-release.ts';
import { mentioning } from '../../test/support/messages.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';

const before = '2026.2';
let cloud: TestCloud;
let operator: { kill(): void };
let forget: () => void;

const keystone = () => cloud.cr('Keystone', 'keystone');
const imageOf = (release: string): string => `quay.io/openstack.kolla/keystone:${release}-ubuntu-noble`;
const ask = (release: string) => cloud.apply('Keystone', 'keystone', { image: imageOf(release), replicas: 2 });
const until = async (holds: () => boolean): Promise<void> => {
  expect(await cloud.clock.until(holds, 1_800_000)).toBe(true);
};
const textOf = (object: KubeObject | undefined): string => JSON.stringify(object?.['spec'] ?? {});
const jobOf = (id: string) => cloud.get(Builtin.Job, `keystone-${id}`);
/** Releases of the Pods of the API that are there. */
const running = (): string[] =>
  cloud.world.api.store
    .list(Builtin.Pod, 'default')
    .filter(({ metadata }) => metadata.name.startsWith('keystone-api-'))
    .map((pod) => (textOf(pod).includes(`:${madeUp}-`) ? madeUp : before));
const ready = (release: string) =>
  until(() => isReady(keystone()) && running().every((each) => each === release) && running().length === 2);

beforeEach(async () => {
  forget = withMadeUpRelease();
  cloud = await testCloud({ delays: 'real-looking' });
  operator = await cloud.start();
  for (const kind of ['MariaDB', 'Memcached']) await cloud.apply(kind, kind.toLowerCase());
  await ask(before);
  await ready(before);
});
afterEach(() => {
  operator.kill();
  cloud.world.stop();
  forget();
});

describe('A release that takes something away from the schema', () => {
  // detects-mutation: contract-ignores-terminating-pods
  // detects-mutation: rollback-after-contract
  it('does so once no Pod of the one before is left, and has no way back then', async () => {
    const seen: string[][] = [];
    await ask(madeUp);
    await until(() => {
      if (seen.length === 0 && jobOf('db-contract') !== undefined) seen.push(running());
      return isReady(keystone()) && seen.length > 0;
    });
    expect(seen).toEqual([[madeUp, madeUp]]);
    expect(textOf(jobOf('db-sync'))).toContain('"--expand"');
    expect(textOf(jobOf('db-contract'))).toContain('"--contract"');
    await ask(before);
    await until(() => conditionOf(keystone(), 'Stalled')?.reason === 'IncompatibleRelease');
    expect(conditionOf(keystone(), 'Stalled')?.message).toEqual(mentioning('spec.release', madeUp, imageOf(before)));
    await cloud.clock.advance(600_000);
    expect(running()).toEqual([madeUp, madeUp]);
  });

  it('rejects a rollback while the contract migration runs, and does not delete its Job', async () => {
    cloud.world.behave((pod) => pod.metadata.name.startsWith('keystone-db-contract'), { runMs: 600_000 });
    await ask(madeUp);
    await until(() => (jobOf('db-contract')?.['status'] as { ready?: number } | undefined)?.ready === 1);
    const uid = jobOf('db-contract')?.metadata.uid;
    await ask(before);
    await until(() => conditionOf(jobOf('db-contract'), 'Complete') !== undefined || !jobOf('db-contract'));
    expect(jobOf('db-contract')?.metadata.uid).toBe(uid);
    expect(conditionOf(keystone(), 'Stalled')?.reason).toBe('IncompatibleRelease');
    expect(running()).toEqual([madeUp, madeUp]);
    await ask(madeUp);
    await ready(madeUp);
    expect(jobOf('db-contract')?.metadata.uid).toBe(uid);
  });

  it('goes back until then, and takes nothing away while its Pods do not come up', async () => {
    const undo = cloud.world.behave(
      (pod) => textOf(pod).includes(`:${madeUp}-`) && !pod.metadata.name.includes('db-'),
      {
        neverReady: true,
      },
    );
    await ask(madeUp);
    await until(() => running().includes(madeUp));
    await cloud.clock.advance(600_000);
    expect(jobOf('db-contract')).toBeUndefined();
    await ask(before);
    await ready(before);
    undo();
    await ask(madeUp);
    await ready(madeUp);
    await until(() => jobOf('db-contract') !== undefined);
  });
});
