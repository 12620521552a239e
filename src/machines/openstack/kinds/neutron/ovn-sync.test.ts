import { describe, expect, it } from 'vitest';
import { readyMariaDbWithStatus, createRenderContext } from '../../../../../test/support/render-context.ts';
import { applyCheckpointPatches, type JobInputs } from '../../../engine/checkpoint.ts';
import { resyncOvnOnDataAccepted, ovnDatabaseSyncJob } from './ovn-sync.ts';

const syncJob = ovnDatabaseSyncJob(() => ({ name: 'ovn-sync', image: 'i', user: 1, command: ['sync'], mounts: [] }));

function buildScope(recordedInputs: JobInputs | undefined, northbound?: string, database: object = { dataID: 'd1' }) {
  return createRenderContext({
    kind: 'Neutron',
    checkpoint: { dataID: 'd1', jobs: recordedInputs === undefined ? {} : { 'ovn-sync': recordedInputs } },
    dependencies: {
      database: readyMariaDbWithStatus(database),
      network: readyMariaDbWithStatus(northbound === undefined ? {} : { dataID: northbound }),
    },
  });
}

describe('OVN sync Job', () => {
  const currentInputs = { database: 'd1', northbound: 'n1' };

  it('records the current databases without running if the checkpoint is empty, so an operator upgrade does not trigger it', () => {
    const observation = syncJob.observe(buildScope(undefined, 'n1'));
    expect(observation).toMatchObject({
      health: 'ready',
      completed: true,
      checkpointPatch: { jobs: { 'ovn-sync': currentInputs } },
    });
    expect(observation.action).toBeUndefined();
    expect(syncJob.observe(buildScope(undefined)).checkpointPatch).toBeUndefined();
  });

  it.each([
    { description: 'the OVN data ID matches the checkpoint', reportedDataID: 'n1' },
    { description: 'OVN reports no data ID', reportedDataID: undefined },
  ])('does not run if $description', ({ reportedDataID }) => {
    expect(syncJob.observe(buildScope(currentInputs, reportedDataID))).toMatchObject({
      health: 'ready',
      completed: true,
    });
    expect(syncJob.observe(buildScope(currentInputs, reportedDataID)).action).toBeUndefined();
  });

  it('runs if the OVN data ID differs from the checkpoint', () => {
    const observation = syncJob.observe(buildScope(currentInputs, 'n2'));
    expect(observation).toMatchObject({ health: 'lost', completed: false, action: { verb: 'create' } });
    expect(observation.message).toContain('northbound');
  });

  it.each(['restored', 'empty'])('runs after an administrator accepts replaced MariaDB data as %s', (acceptance) => {
    const database = { dataID: 'd2', acceptedData: `d2=${acceptance}` };
    for (const recordedInputs of [currentInputs, undefined]) {
      const scope = buildScope(recordedInputs, 'n1', database);
      const { dataID, jobs } = applyCheckpointPatches(scope.checkpoint, resyncOvnOnDataAccepted(scope) ?? {});
      expect(dataID).toBe('d2');
      const after = { ...scope, checkpoint: { ...scope.checkpoint, dataID, jobs } };
      expect(syncJob.observe(after as typeof scope)).toMatchObject({ health: 'lost', action: { verb: 'create' } });
    }
    expect(resyncOvnOnDataAccepted(buildScope(currentInputs, 'n1'))?.jobs).toBeUndefined();
  });
});
