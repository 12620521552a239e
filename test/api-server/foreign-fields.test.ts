import { registerForeignFieldScenarios } from '../scenarios/foreign-field-scenarios.ts';
import { startApiServerHarness, scenarioSelection } from './harness.ts';

registerForeignFieldScenarios('fields added by other clients on a real kube-apiserver', startApiServerHarness, {
  isReal: true,
  selection: scenarioSelection,
});
