import { it } from 'vitest';
import { expectProductionSampleToDeploy } from './production-sample.ts';

/** The e2e tests deploy the sample without high availability. */
it('deploys the production sample with three gateways, and keeps the control plane off the compute nodes', () =>
  expectProductionSampleToDeploy('.'));
