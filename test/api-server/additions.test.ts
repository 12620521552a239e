import { registerForeignFieldScenarios } from '../scenarios/addition-scenarios.ts';
import { startApiServerHarness, scenarioSelection } from './api-bench.ts';

registerForeignFieldScenarios('fields added by other clients on a real kube-apiserver', startApiServerHarness, {
  isReal: true,
  selection: scenarioSelection,
});
