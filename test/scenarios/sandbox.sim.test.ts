// @module-tag gate
import { createSandboxHarness } from './sandbox-harness.ts';
import { registerCoreScenarios } from './scenarios.ts';

registerCoreScenarios('on the sandbox', createSandboxHarness);
