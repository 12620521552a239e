import { registerControlPlaneScenarios } from './cloud-scenarios.ts';
import { createSandboxHarness } from './sandbox-bench.ts';

registerControlPlaneScenarios('control planes on the sandbox', createSandboxHarness);
