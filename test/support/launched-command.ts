import type { V1Container } from '@kubernetes/client-node';
import { launchCommand } from '../../src/machines/resources/pods/launch.ts';

/** Returns the command of a container without the launcher that precedes it. */
export function launchedCommand(container: Pick<V1Container, 'command'> | undefined): string[] {
  return container?.command?.slice(launchCommand('direct', []).length) ?? [];
}
