import { expect, it } from 'vitest';
import { buildComponentPod } from '../../../../test/support/render-context.ts';
import {
  buildLiveWorkload,
  readyWorkloadStatus,
  statefulSetFixture,
  workloadRenderContext,
} from '../../../../test/support/workload-fixture.ts';
import { countReadyNodes } from './node-availability.ts';

it.each([
  { metadata: {}, ready: 1 },
  { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' }, ready: 0 },
])('counts $ready ready hosts in a StatefulSet whose ready Pod has $metadata', ({ metadata, ready }) => {
  const pod = buildComponentPod('api', { phase: 'Running', containerStatuses: [{ name: 'api', ready: true }] });
  const objects = [
    buildLiveWorkload(statefulSetFixture, {}, readyWorkloadStatus),
    { ...pod, metadata: { ...pod.metadata, ...metadata } },
  ];
  expect(countReadyNodes(workloadRenderContext({ objects }), statefulSetFixture)).toEqual({ ready, total: 1 });
});
