import { registerCoreScenarios } from '../scenarios/scenarios.ts';
import { startApiServerHarness, scenarioSelection } from './harness.ts';

registerCoreScenarios('on a real kube-apiserver', startApiServerHarness, scenarioSelection);
