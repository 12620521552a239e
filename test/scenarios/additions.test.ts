import { registerForeignFieldScenarios } from './addition-scenarios.ts';
import { createSandboxHarness } from './sandbox-bench.ts';

registerForeignFieldScenarios('what others add on the sandbox', createSandboxHarness, { isReal: false });
