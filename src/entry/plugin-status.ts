/**
 * The entry point of the built plugin for `kubectl openstack status`. It loads neither the other commands nor the
 * definitions of the kinds, which would take longer than the command itself (ADR 25).
 */
import { disableTurbofan } from '../runtime/system.ts';
import { statusCommand } from '../tools/cli/commands/status.ts';
import { kindOutlines } from '../tools/cli/kind-outlines.ts';
import { pluginIdentity } from '../tools/cli/plugin-identity.ts';
import { runInProcess } from '../tools/cli/process.ts';
import { runProgram } from '../tools/cli/program.ts';

// As in `plugin.ts`, the flags must not change before the code cache is written.
if (process.env['WRITE_CODE_CACHE'] !== 'true') queueMicrotask(disableTurbofan);

const program = { ...pluginIdentity, commandGroups: { '': [statusCommand] } };

void runInProcess(kindOutlines, 'kubectl-openstack', (cli) => runProgram(program, process.argv.slice(2), cli)).then(
  (code) => (process.exitCode = code),
);
