import { registerForeignFieldScenarios } from '../scenarios/addition-scenarios.ts';
import { startApiServerHarness, scenarioSelection } from './api-bench.ts';

registerForeignFieldScenarios('what others add on a real kube-apiserver', startApiServerHarness, {
  isReal: true,
  selection: scenarioSelection,
});
