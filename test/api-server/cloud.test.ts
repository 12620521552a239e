import { registerControlPlaneScenarios } from '../scenarios/cloud-scenarios.ts';
import { startApiServerHarness, scenarioSelection } from './api-bench.ts';

registerControlPlaneScenarios('control planes on a real kube-apiserver', startApiServerHarness, scenarioSelection);
