import type { RenderContext } from '../../../engine/render-context.ts';
import { cell0DatabaseName, novaConfigPath, type NovaConfigSpec } from './config.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';

const checkCells = [kollaVenvBinary('python3'), pythonProgram(import.meta.url, 'scripts/check_cells.py')];

/** Returns a command that runs `command` only if all cell mappings lead to this Nova's databases and broker. */
export function withCellCheck(scope: RenderContext<NovaConfigSpec>, command: readonly string[]): string[] {
  return [...checkCells, novaConfigPath, scope.cr.spec.cellName, cell0DatabaseName(scope), ...command];
}
