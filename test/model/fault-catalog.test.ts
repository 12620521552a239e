import { expect, it } from 'vitest';
import { clusterFaults } from '../../src/tools/sandbox/faults/cluster-faults.ts';
import { requestFaults, watchEventFaults } from '../../src/tools/sandbox/faults/connection-faults.ts';
import { objectFaults } from '../../src/tools/sandbox/faults/object-faults.ts';
import { podFaults } from '../../src/tools/sandbox/faults/pod-faults.ts';
import { serviceFaults } from '../../src/tools/sandbox/faults/service-faults.ts';
import { resourceFaults } from '../../src/testing/model/resource-faults.ts';
import { faultCatalog } from '../faults/catalog.ts';
import { controlPlaneFaults } from '../faults/control-plane-faults.ts';

it('the catalog lists every fault, and no two faults share a name', () => {
  const parts = [
    podFaults,
    clusterFaults,
    serviceFaults,
    objectFaults,
    requestFaults,
    watchEventFaults,
    resourceFaults,
    controlPlaneFaults,
  ];
  expect(Object.keys(faultCatalog).toSorted()).toEqual(parts.flatMap((part) => Object.keys(part)).toSorted());
});
