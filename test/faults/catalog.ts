import { baseFaults } from '../../src/tools/sandbox/faults/catalog.ts';
import { resourceFaults } from '../../src/testing/model/resource-faults.ts';
import { controlPlaneFaults } from './control-plane-faults.ts';

/** Every fault of the simulated cloud, by name. See docs/contributing/faults.md. */
export const faultCatalog = { ...baseFaults, ...resourceFaults, ...controlPlaneFaults };
