import { registerCoreScenarios } from '../scenarios/scenarios.ts';
import { startApiServerHarness, scenarioSelection } from './api-bench.ts';

registerCoreScenarios('on a real kube-apiserver', startApiServerHarness, scenarioSelection);
