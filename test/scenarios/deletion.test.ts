import { deletionScenarios } from './deletion-scenarios.ts';
import { sandboxBench } from './sandbox-bench.ts';

deletionScenarios('deletion on the sandbox', sandboxBench);
