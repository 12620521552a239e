import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  conditionOf,
  isReady,
  createReadyCluster,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { mentioning } from '../../../../../test/support/messages.ts';
import { readStoredStatus } from '../../../engine/status/stored-status.ts';
import { Builtin } from '../../../../kube/object.ts';

const services = ['Keystone', 'Glance', 'Placement', 'Neutron', 'Nova'];
let cloud: TestCluster;

const controlPlane = () => cloud.cr('OpenStackControlPlane', 'c');
const service = (kind: string) => cloud.cr(kind, `c-${kind.toLowerCase()}`);
const releaseOf = (kind: string) => (service(kind)?.['spec'] as { release?: string } | undefined)?.release;
const releases = () => services.map(releaseOf);
const specOf = (release: string, nova: object = { virtType: 'fake' }) => ({ release, ovnNetwork: {}, nova });
const reachRelease = (release: string) => applyRelease(release).then(() => waitForRelease(release));
const applyRelease = (release: string, nova?: object) =>
  cloud.apply('OpenStackControlPlane', 'c', specOf(release, nova));
const waitFor = (condition: () => boolean) => cloud.waitFor(condition, 1_800_000);
const waitForRelease = (release: string) => waitFor(() => isReady(controlPlane()) && releaseOf('Nova') === release);
/** Returns the release in the image tag of each API Deployment. */
const runningReleases = () =>
  services.map((kind) => {
    const api = cloud.get(
      Builtin.Deployment,
      `c-${kind === 'Neutron' ? 'neutron-server' : `${kind.toLowerCase()}-api`}`,
    );
    return /:([0-9.]+)-/.exec(JSON.stringify(api?.['spec']))?.[1];
  });

/** Returns the UID and image release of each existing db-sync Job. */
const schemaJobs = (): string[] =>
  services.flatMap((kind) => {
    const job = cloud.get(Builtin.Job, `c-${kind.toLowerCase()}-db-sync`);
    return job === undefined ? [] : [`${job.metadata.uid} ${/:([0-9.]+)-/.exec(JSON.stringify(job['spec']))?.[1]}`];
  });

beforeEach(async () => {
  cloud = await createReadyCluster([['OpenStackControlPlane', 'c', specOf('2025.1')]], { delays: 'realistic' });
  await cloud.start();
});
afterEach(() => cloud.stop());

describe('A control plane upgrade', () => {
  it('upgrades one service at a time and waits for each to be Ready', async () => {
    const history: string[] = [];
    await applyRelease('2026.1');
    await waitFor(() => {
      const current = releases().join(' ');
      if (history.at(-1) === current) return isReady(controlPlane()) && releaseOf('Nova') === '2026.1';
      const upgraded = services.filter((kind) => releaseOf(kind) === '2026.1').slice(0, -1);
      expect(upgraded.filter((kind) => !isReady(service(kind)))).toEqual([]);
      history.push(current);
      return false;
    });
    const [old, next] = ['2025.1', '2026.1'];
    expect(history).toEqual(
      [1, 2, 3, 4, 5].map((count) => services.map((_, index) => (index < count ? next : old)).join(' ')),
    );
    expect(runningReleases()).toEqual(services.map(() => next));
    expect(controlPlane()?.['status']).toMatchObject({ release: next });
    // MariaDB keeps its original release, because an upgrade changes only the OpenStack services.
    expect(cloud.cr('MariaDB', 'c-mariadb')?.['spec']).toMatchObject({ release: old });
  });

  it('stops at a failing service and resumes when it is fixed', async () => {
    const undo = cloud.world.overridePodBehavior((pod) => pod.metadata.name.startsWith('c-placement-db-sync'), {
      exitCode: 1,
      log: 'nothing was changed',
    });
    await applyRelease('2026.1');
    await waitFor(() => releaseOf('Placement') === '2026.1');
    await cloud.clock.advance(600_000);
    expect(runningReleases()).toEqual(['2026.1', '2026.1', '2025.1', '2025.1', '2025.1']);
    expect(conditionOf(controlPlane(), 'Ready')).toMatchObject({ status: 'False' });
    expect(conditionOf(controlPlane(), 'Available')).toMatchObject({ status: 'True' });
    expect(controlPlane()?.['status']).toMatchObject({ release: '2025.1 → 2026.1' });
    undo();
    await waitForRelease('2026.1');
  });

  it('rejects an unsupported upgrade path without changing any workload', { tags: 'gate' }, async () => {
    await applyRelease('2026.2');
    await waitFor(() => conditionOf(service('Keystone'), 'Stalled')?.reason === 'IncompatibleRelease');
    expect(conditionOf(service('Keystone'), 'Stalled')?.message).toEqual(
      mentioning('spec.release', '2025.2', '2026.1'),
    );
    await cloud.clock.advance(600_000);
    expect(runningReleases()).toEqual(services.map(() => '2025.1'));
    expect(releases()).toEqual(['2026.2', '2025.1', '2025.1', '2025.1', '2025.1']);
    await reachRelease('2025.1');
  });

  it('rolls back in reverse order while Nova is not upgraded, and runs no db-sync for the rollback or a second upgrade', async () => {
    const [old, next] = ['2025.1', '2026.1'];
    const pinnedNova = { virtType: 'fake', release: old };
    const others = ['Keystone', 'Glance', 'Placement', 'Neutron'];
    await applyRelease(next, pinnedNova);
    await waitFor(() => isReady(controlPlane()) && releaseOf('Neutron') === next);
    expect(releases()).toEqual([...others.map(() => next), old]);
    const before = schemaJobs();
    const history: string[] = [];
    const causes = new Set<string | undefined>();
    await applyRelease(old);
    await waitFor(() => {
      const current = releases().join(' ');
      if (history.at(-1) !== current) history.push(current);
      const { step, cause } = readStoredStatus(controlPlane()!) ?? {};
      if (step?.endsWith('RollingBackPlacement')) causes.add(cause?.kind);
      return isReady(controlPlane()) && releaseOf('Keystone') === old;
    });
    expect([...causes]).toEqual(['Placement']);
    expect(history.slice(-4)).toEqual(
      [3, 2, 1, 0].map((count) => services.map((_, index) => (index < count ? next : old)).join(' ')),
    );
    expect(runningReleases()).toEqual(services.map(() => old));
    await applyRelease(next, pinnedNova);
    await waitFor(() => isReady(controlPlane()) && releaseOf('Neutron') === next);
    expect(schemaJobs()).toEqual(before);
  });

  it('rejects a rollback after Nova is upgraded, and keeps all services running', async () => {
    await reachRelease('2026.1');
    await applyRelease('2025.1');
    await waitFor(() => conditionOf(service('Nova'), 'Stalled')?.reason === 'IncompatibleRelease');
    await cloud.clock.advance(600_000);
    expect(runningReleases()).toEqual(services.map(() => '2026.1'));
    expect(conditionOf(controlPlane(), 'Available')).toMatchObject({ status: 'True' });
    await reachRelease('2026.1');
  });

  it('keeps the rollback order if another change restarts the services at the same time', async () => {
    await reachRelease('2026.1');
    await cloud.apply('OpenStackControlPlane', 'c', { ...specOf('2025.1'), tls: { enabled: false } });
    await cloud.clock.advance(600_000);
    expect(releases()).toEqual(['2026.1', '2026.1', '2026.1', '2026.1', '2025.1']);
  });

  it('does not roll back a service that fails after the rollback was rejected', async () => {
    await reachRelease('2026.1');
    await applyRelease('2025.1');
    await waitFor(() => conditionOf(service('Nova'), 'Stalled')?.reason === 'IncompatibleRelease');
    cloud.world.overridePodBehavior((pod) => pod.metadata.name.startsWith('c-glance-api'), { neverReady: true });
    await waitFor(() => !isReady(service('Glance')));
    await cloud.clock.advance(600_000);
    expect(releaseOf('Glance')).toBe('2026.1');
  });

  it.each([2, 11, 20])('rolls back after %d seconds without running db-sync with the old release', async (seconds) => {
    const initialJobs = schemaJobs();
    await applyRelease('2026.1');
    await cloud.clock.advance(seconds * 1000);
    await applyRelease('2025.1');
    const images = new Set<string>();
    await waitFor(() => {
      for (const job of schemaJobs()) if (!initialJobs.includes(job)) images.add(job.split(' ')[1] ?? '');
      return isReady(controlPlane()) && releases().every((release) => release === '2025.1');
    });
    expect(runningReleases()).toEqual(services.map(() => '2025.1'));
    expect([...images].filter((image) => image === '2025.1')).toEqual([]);
    await reachRelease('2026.1');
  });
});
