import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { conditionOf, isReady, readyCloud, type TestCloud } from '../../test/support/cloud.ts';
import { mentioning } from '../../test/support/messages.ts';
import { Builtin } from '../kube/object.ts';

const services = ['Keystone', 'Glance', 'Placement', 'Neutron', 'Nova'];
let cloud: TestCloud;
let operator: { kill(): void };

const whole = () => cloud.cr('OpenStackControlPlane', 'c');
const service = (kind: string) => cloud.cr(kind, `c-${kind.toLowerCase()}`);
const releaseOf = (kind: string) => (service(kind)?.['spec'] as { release?: string } | undefined)?.release;
const releases = () => services.map(releaseOf);
const specOf = (release: string, nova: object = { virtType: 'fake' }) => ({ release, ovnNetwork: {}, nova });
const ask = (release: string, nova?: object) => cloud.apply('OpenStackControlPlane', 'c', specOf(release, nova));
const until = async (holds: () => boolean): Promise<void> => {
  expect(await cloud.clock.until(holds, 1_800_000)).toBe(true);
};
const ready = (release: string) => until(() => isReady(whole()) && releaseOf('Nova') === release);
/** Images of the APIs that run. */
const running = () =>
  services.map((kind) => {
    const api = cloud.get(
      Builtin.Deployment,
      `c-${kind === 'Neutron' ? 'neutron-server' : `${kind.toLowerCase()}-api`}`,
    );
    return /:([0-9.]+)-/.exec(JSON.stringify(api?.['spec']))?.[1];
  });

/** Those that are there, with the release of their image. */
const schemaJobs = (): string[] =>
  services.flatMap((kind) => {
    const job = cloud.get(Builtin.Job, `c-${kind.toLowerCase()}-db-sync`);
    return job === undefined ? [] : [`${job.metadata.uid} ${/:([0-9.]+)-/.exec(JSON.stringify(job['spec']))?.[1]}`];
  });

beforeEach(async () => {
  cloud = await readyCloud([['OpenStackControlPlane', 'c', specOf('2025.1')]], { delays: 'real-looking' });
  operator = await cloud.start();
});
afterEach(() => {
  operator.kill();
  cloud.world.stop();
});

describe('A cloud that is to be of another release', () => {
  it('gets there service by service, and each is Ready before the next one begins', async () => {
    const seen: string[] = [];
    await ask('2026.1');
    await until(() => {
      const now = releases().join(' ');
      if (seen.at(-1) === now) return isReady(whole()) && releaseOf('Nova') === '2026.1';
      const moved = services.filter((kind) => releaseOf(kind) === '2026.1').slice(0, -1);
      expect(moved.filter((kind) => !isReady(service(kind)))).toEqual([]);
      seen.push(now);
      return false;
    });
    const [old, next] = ['2025.1', '2026.1'];
    expect(seen).toEqual([1, 2, 3, 4, 5].map((count) => services.map((_, at) => (at < count ? next : old)).join(' ')));
    expect(running()).toEqual(services.map(() => next));
    expect(whole()?.['status']).toMatchObject({ release: next });
    // What holds data below them is moved by none of it.
    expect(cloud.cr('MariaDB', 'c-mariadb')?.['spec']).toMatchObject({ release: old });
  });

  it('stays as it is behind the service that does not get there, and goes on when that is mended', async () => {
    const undo = cloud.world.behave((pod) => pod.metadata.name.startsWith('c-placement-db-sync'), {
      exitCode: 1,
      log: 'nothing was changed',
    });
    await ask('2026.1');
    await until(() => releaseOf('Placement') === '2026.1');
    await cloud.clock.advance(600_000);
    expect(running()).toEqual(['2026.1', '2026.1', '2025.1', '2025.1', '2025.1']);
    expect(conditionOf(whole(), 'Ready')).toMatchObject({ status: 'False' });
    expect(conditionOf(whole(), 'Available')).toMatchObject({ status: 'True' });
    expect(whole()?.['status']).toMatchObject({ release: '2025.1 → 2026.1' });
    undo();
    await ready('2026.1');
  });

  it('is refused where there is no way, and nothing of it is touched', async () => {
    await ask('2026.2');
    await until(() => conditionOf(service('Keystone'), 'Stalled')?.reason === 'IncompatibleRelease');
    expect(conditionOf(service('Keystone'), 'Stalled')?.message).toEqual(
      mentioning('spec.release', '2025.2', '2026.1'),
    );
    await cloud.clock.advance(600_000);
    expect(running()).toEqual(services.map(() => '2025.1'));
    expect(releases()).toEqual(['2026.2', '2025.1', '2025.1', '2025.1', '2025.1']);
    await ask('2025.1');
    await ready('2025.1');
  });

  it('goes back until Nova is replaced, the last one first, and no schema program runs for it; nor when it comes again', async () => {
    const [old, next] = ['2025.1', '2026.1'];
    const waits = { virtType: 'fake', release: old };
    const others = ['Keystone', 'Glance', 'Placement', 'Neutron'];
    await ask(next, waits);
    await until(() => isReady(whole()) && releaseOf('Neutron') === next);
    expect(releases()).toEqual([...others.map(() => next), old]);
    const before = schemaJobs();
    const seen: string[] = [];
    await ask(old);
    await until(() => {
      const now = releases().join(' ');
      if (seen.at(-1) !== now) seen.push(now);
      return isReady(whole()) && releaseOf('Keystone') === old;
    });
    expect(seen.slice(-4)).toEqual(
      [3, 2, 1, 0].map((count) => services.map((_, at) => (at < count ? next : old)).join(' ')),
    );
    expect(running()).toEqual(services.map(() => old));
    await ask(next, waits);
    await until(() => isReady(whole()) && releaseOf('Neutron') === next);
    expect(schemaJobs()).toEqual(before);
  });

  it('has no way back once Nova is there: it would not start, and all stays as it is', async () => {
    await ask('2026.1');
    await ready('2026.1');
    await ask('2025.1');
    await until(() => conditionOf(service('Nova'), 'Stalled')?.reason === 'IncompatibleRelease');
    await cloud.clock.advance(600_000);
    expect(running()).toEqual(services.map(() => '2026.1'));
    expect(conditionOf(whole(), 'Available')).toMatchObject({ status: 'True' });
    await ask('2026.1');
    await ready('2026.1');
  });

  it.each([2, 11, 20])(
    'goes back from wherever it is after %d seconds, by no schema program of the old release',
    async (seconds) => {
      const old = schemaJobs();
      await ask('2026.1');
      await cloud.clock.advance(seconds * 1000);
      await ask('2025.1');
      const images = new Set<string>();
      await until(() => {
        for (const job of schemaJobs()) if (!old.includes(job)) images.add(job.split(' ')[1] ?? '');
        return isReady(whole()) && releases().every((each) => each === '2025.1');
      });
      expect(running()).toEqual(services.map(() => '2025.1'));
      expect([...images].filter((image) => image === '2025.1')).toEqual([]);
      await ask('2026.1');
      await ready('2026.1');
    },
  );
});
