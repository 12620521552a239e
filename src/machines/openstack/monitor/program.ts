import { pythonProgram } from '../../engine/asset.ts';
import type { PythonProgram } from '../../engine/programs.ts';
import type { ServiceDescriptor } from '../service/service-descriptor.ts';

const monitorScript = pythonProgram(import.meta.url, 'scripts/monitor.py');

/** Returns the monitor and its arguments. It loads the checks of all given services, and runs those in its settings. */
export function monitorArguments(services: readonly ServiceDescriptor[]): PythonProgram[] {
  return [monitorScript, ...services.flatMap(({ checks }) => checks?.script ?? [])];
}
