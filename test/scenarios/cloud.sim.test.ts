import { registerControlPlaneScenarios } from './cloud-scenarios.ts';
import { createSandboxHarness } from './sandbox-bench.ts';

registerControlPlaneScenarios('whole clouds on the sandbox', createSandboxHarness);
