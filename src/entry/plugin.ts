import { kinds } from '../machines/index.ts';
import { disableOptimizers, tuneForShortRun } from '../runtime/system.ts';
import { runInProcess } from '../tools/cli/process.ts';
import { runCli } from '../tools/cli/run.ts';

// V8 rejects a code cache that was written with other flags. `scripts/launch-plugin.ts` writes the cache right after the
// top-level code, and also at exit if it has set this variable.
if (process.env['WRITE_CODE_CACHE'] !== 'true')
  queueMicrotask(process.argv[2] === 'preflight' ? disableOptimizers : tuneForShortRun);

void runInProcess(kinds, 'kubectl-openstack', (cli) => runCli(process.argv.slice(2), cli)).then(
  (code) => (process.exitCode = code),
);
