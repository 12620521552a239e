import { registerForeignFieldScenarios } from './addition-scenarios.ts';
import { createSandboxHarness } from './sandbox-bench.ts';

registerForeignFieldScenarios('foreign fields on the sandbox', createSandboxHarness, { isReal: false });
