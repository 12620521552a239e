import type { V1Container, V1PodTemplateSpec } from '@kubernetes/client-node';
import type { Wire } from '../../src/kube/object.ts';

/** Returns the text of each file that the downward API volumes of a Pod project from its annotations. */
export function listProjectedFiles({
  metadata,
  spec,
}: V1PodTemplateSpec | Wire<V1PodTemplateSpec>): Map<string, string> {
  const items = spec?.volumes?.flatMap(({ downwardAPI }) => downwardAPI?.items ?? []) ?? [];
  return new Map(
    items.map(({ path, fieldRef }) => {
      const text =
        metadata?.annotations?.[/^metadata\.annotations\['(.+)'\]$/.exec(fieldRef?.fieldPath ?? '')?.[1] ?? ''];
      if (text === undefined) throw new Error(`The Pod has no annotation for the file ${path}`);
      return [path, text];
    }),
  );
}

/** Returns the variables that a uWSGI command sets with `--env`. */
export function listUwsgiEnv({ command = [] }: Pick<V1Container, 'command'> = {}): Record<string, string> {
  const settings = command.filter((_, index) => command[index - 1] === '--env');
  return Object.fromEntries(settings.map((setting) => setting.split(/=(.*)/s)));
}
