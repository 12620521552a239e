import { registerDeletionScenarios } from '../scenarios/deletion-scenarios.ts';
import { startApiServerHarness, scenarioSelection } from './api-bench.ts';

registerDeletionScenarios('deletion on a real kube-apiserver', startApiServerHarness, {
  isConcurrent: true,
  selection: scenarioSelection,
});
