import { asset, withPythonModules } from '../../engine/asset.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';

const modules = { service_database: asset(import.meta.url, '../../../pods/service_database.py') };

/** Returns the command of a Python script that can import `service_database`. */
export function databaseScriptCommand(script: string): readonly string[] {
  return [kollaVenvBinary('python3'), '-c', withPythonModules(modules, script)];
}
