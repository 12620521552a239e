/** The containers and commands with which Jobs manage Nova's databases. */

import type { RenderContext } from '../../../engine/render-context.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { imageFor } from '../../pods/images.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import { withCellCheck } from './cell-check.ts';
import type { NovaSpec } from './spec.ts';
import { novaUpgradeCheckScript } from './upgrade.ts';
import { shellCommand, asset, pythonProgram } from '../../../engine/asset.ts';

export const novaImage = (scope: RenderContext<NovaSpec>): string => imageFor(scope, 'nova-api');

export const migrateSchemasCommand = shellCommand(
  asset(import.meta.url, 'scripts/migrate_schemas.sh'),
  pythonProgram(import.meta.url, 'scripts/manage_batch.py'),
);

/** Makes the container of a Job run a command that uses Nova's databases. */
export function withManageCommand(
  scope: RenderContext<NovaSpec>,
  container: ContainerOptions,
  command: readonly string[],
  env: Record<string, string> = {},
): ContainerOptions {
  return {
    ...container,
    command: withCellCheck(scope, command),
    env,
    // Raise the CPU request, which determines the Job's CPU share on a busy node. These Jobs are the longest wait when
    // a new cloud is deployed.
    requests: { cpu: '200m' },
  };
}

/** Returns the command that runs `nova-status`, if the cell mappings and the compute versions allow an upgrade. */
export function novaStatusCommand(scope: RenderContext<NovaSpec>): string[] {
  return withCellCheck(scope, [kollaVenvBinary('python3'), novaUpgradeCheckScript, kollaVenvBinary('nova-status')]);
}
