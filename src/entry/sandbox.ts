/** The entry point of the sandbox, which is not part of the operator's image. */
import { kinds } from '../machines/index.ts';
import { operatorConfigFromFlags, reportFatalError } from './flags.ts';
import { parseSandboxFlags, type SandboxFlags } from './sandbox-flags.ts';
import { readManifests } from '../tools/manifests/files.ts';
import { expandKustomizations } from '../tools/manifests/kustomization.ts';
import { faultDescriptions } from '../tools/sandbox/faults/fault-spec.ts';
import { createWorkbench } from '../tools/playground/workbench.ts';
import { exportPluginPath } from '../tools/quickstart/shell.ts';
import { projectFile } from './distribution.ts';
import { tuneForShortRun } from '../runtime/system.ts';
import { runSandbox } from '../testing/run-sandbox.ts';

const namespace = 'openstack';

tuneForShortRun();
try {
  const flags = parseSandboxFlags(process.argv.slice(2));
  if (flags.fault?.includes('help') === true) printFaultHelp();
  else process.exitCode = await runInSandbox(flags);
} catch (error) {
  process.exitCode = reportFatalError(error);
}

function runInSandbox(flags: SandboxFlags): Promise<number> {
  return runSandbox({
    ...flags,
    kinds,
    namespace,
    manifests: readManifests(expandKustomizations(flags.file ?? [projectFile('samples')])),
    settings: operatorConfigFromFlags(flags),
    commands: [exportPluginPath, `kubectl openstack status -n ${namespace}`],
    createExtension: createWorkbench,
  });
}

function printFaultHelp(): void {
  for (const [name, description] of Object.entries(faultDescriptions))
    process.stdout.write(`${name.padEnd(20)} ${description}\n`);
}
