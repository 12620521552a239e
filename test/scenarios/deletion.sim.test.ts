import { registerDeletionScenarios } from './deletion-scenarios.ts';
import { createSandboxHarness } from './sandbox-harness.ts';

registerDeletionScenarios('deletion on the sandbox', createSandboxHarness);
