import { clusterFaults } from './cluster-faults.ts';
import { requestFaults, watchEventFaults } from './connection-faults.ts';
import { objectFaults } from './object-faults.ts';
import { podFaults } from './pod-faults.ts';
import { serviceFaults } from './service-faults.ts';

/** The part of the fault catalog that needs neither the engine nor a kind. See docs/contributing/faults.md. */
export const baseFaults = {
  ...podFaults,
  ...clusterFaults,
  ...serviceFaults,
  ...objectFaults,
  ...requestFaults,
  ...watchEventFaults,
};
