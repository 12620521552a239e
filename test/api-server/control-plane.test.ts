import { registerControlPlaneScenarios } from '../scenarios/control-plane-scenarios.ts';
import { startApiServerHarness, scenarioSelection } from './harness.ts';

registerControlPlaneScenarios('control planes on a real kube-apiserver', startApiServerHarness, scenarioSelection);
