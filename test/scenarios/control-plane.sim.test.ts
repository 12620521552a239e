import { registerControlPlaneScenarios } from './control-plane-scenarios.ts';
import { createSandboxHarness } from './sandbox-harness.ts';

registerControlPlaneScenarios('control planes on the sandbox', createSandboxHarness);
