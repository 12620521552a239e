import { additionScenarios } from './addition-scenarios.ts';
import { sandboxBench } from './sandbox-bench.ts';

additionScenarios('what others add on the sandbox', sandboxBench, { isReal: false });
