// @module-tag data-safety
import { registerDeletionScenarios } from '../scenarios/deletion-scenarios.ts';
import { startApiServerHarness, scenarioSelection } from './harness.ts';

registerDeletionScenarios('deletion on a real kube-apiserver', startApiServerHarness, {
  isConcurrent: true,
  selection: scenarioSelection,
});
