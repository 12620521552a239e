import { registerDeletionScenarios } from './deletion-scenarios.ts';
import { createSandboxHarness } from './sandbox-bench.ts';

registerDeletionScenarios('deletion on the sandbox', createSandboxHarness);
