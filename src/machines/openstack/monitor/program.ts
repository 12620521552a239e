import { asset, withPythonModules } from '../../engine/asset.ts';
import { pagingModule } from '../clients/paging-script.ts';
import type { ServiceDescriptor } from '../service/service-descriptor.ts';

const cloudChecksModule = asset(import.meta.url, '../../../pods/cloud_checks.py');
const monitorScript = asset(import.meta.url, 'scripts/monitor.py');

/** Returns a self-contained Python program: the module `cloud_checks`, the checks of the services, and `script`. */
export function withServiceChecks(services: readonly ServiceDescriptor[], script: string): string {
  const modules = services.flatMap(({ name, checks }) => (checks ? [[`${name}_checks`, checks.script] as const] : []));
  // The modules also import each other, so their sources are part of the text from which the imports are removed.
  const names = Object.fromEntries(modules.map(([name]) => [name, '']));
  const sources = modules.map(([, source]) => source);
  const program = withPythonModules({ cloud_checks: cloudChecksModule, ...names }, sources.join('') + script);
  return withPythonModules(pagingModule, program);
}

/** Returns the program of the monitor. It contains the checks of all given services, and runs those in its settings. */
export const buildMonitorProgram = (services: readonly ServiceDescriptor[]): string =>
  withServiceChecks(services, monitorScript);
