/** The containers and commands with which Jobs manage Nova's databases. */

import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { imageFor } from '../../pods/images.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import { withCellCheck } from './cell-check.ts';
import type { NovaSpec } from './spec.ts';
import { novaUpgradeCheckScript } from './upgrade.ts';

export const novaImage = (scope: RenderContext<NovaSpec>): string => imageFor(scope, 'nova-api');

/** Makes the container of a Job run a `nova-manage` wrapper script from the config Secret. */
export function withManageScript(
  scope: RenderContext<NovaSpec>,
  container: ContainerOptions,
  script: string,
  env: Record<string, string> = {},
): ContainerOptions {
  const mountScript = (file: string) => ({
    path: `/etc/nova/${file}`,
    secret: managedResourceName(scope, 'config'),
    file,
  });
  return {
    ...container,
    command: withCellCheck(scope, ['sh', `/etc/nova/${script}`]),
    env,
    // Raise the CPU request, which determines the Job's CPU share on a busy node. These Jobs are the longest wait when
    // a new cloud is deployed.
    requests: { cpu: '200m' },
    mounts: [...container.mounts, ...[script, 'manage_batch.py'].map(mountScript)],
  };
}

/** Returns the command that runs `nova-status`, if the cell mappings and the compute versions allow an upgrade. */
export function novaStatusCommand(scope: RenderContext<NovaSpec>): string[] {
  return withCellCheck(scope, [
    kollaVenvBinary('python3'),
    '-c',
    novaUpgradeCheckScript,
    kollaVenvBinary('nova-status'),
  ]);
}
