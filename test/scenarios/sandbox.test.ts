import { createSandboxHarness } from './sandbox-bench.ts';
import { registerCoreScenarios } from './scenarios.ts';

registerCoreScenarios('on the sandbox', createSandboxHarness);
