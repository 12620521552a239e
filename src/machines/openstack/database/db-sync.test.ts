import { expect, it } from 'vitest';
import { readyMariaDbWithStatus, createRenderContext } from '../../../../test/support/render-context.ts';
import { dbSyncJob } from './db-sync.ts';
import { targetReleaseEntry } from '../upgrade/releases.ts';

const image = 'quay.io/openstack.kolla/glance-api:2026.2-ubuntu-noble';

it('clears a pending upgrade marker from an outdated status if the migration has completed', () => {
  const job = dbSyncJob<{ readonly release: string; readonly database: object }>(
    {
      image: () => image,
      container: () => ({ user: 1, command: [], mounts: [] }),
      statusCommand: () => [],
      rollback: 'supported',
    },
    () => undefined,
  );
  const scope = createRenderContext({
    kind: 'Glance',
    spec: { release: '2026.2', database: {} },
    dependencies: { database: readyMariaDbWithStatus({ dataID: 'd' }) },
    checkpoint: {
      dataID: 'd',
      release: '2026.2',
      jobs: { 'db-sync': { image, database: 'd' } },
      entries: { 'data/target-release': '"2026.2"' },
    },
  });
  expect(job.observe(scope)).toMatchObject({
    health: 'ready',
    checkpointPatch: { entries: targetReleaseEntry.write(undefined) },
  });
  expect(job.observe(scope).checkpointPatch?.entries).toStrictEqual(targetReleaseEntry.write(undefined));
});
