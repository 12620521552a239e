import { z } from 'zod';
import { remedies } from '../machines/engine/status/remedies.ts';
import type { Ref } from './cause.ts';
import type { Summary } from './instances.ts';

/** What to do, for one resource. */
export const Advice = z.object({
  description: z.string().describe('Suggested action'),
  commands: z.array(z.string()).describe('Commands that help to diagnose or fix the problem'),
});
export type Advice = z.infer<typeof Advice>;

/** For the reason that a resource gives; undefined where nobody can do anything. `container` is the one in trouble. */
export function adviceFor(
  { kind, namespace, name, cause, owner }: Pick<Summary, 'kind' | 'namespace' | 'name' | 'cause' | 'owner'>,
  { container, operator = 'openstack-operator' }: { container?: string | undefined; operator?: string } = {},
): Advice | undefined {
  const remedy = cause === undefined ? undefined : remedies[cause.reason];
  if (cause === undefined || remedy === undefined) return undefined;
  const words: Readonly<Record<string, string>> = {
    $NS: namespace,
    $OBJECT: pathOf(cause),
    $CONTAINER: container === undefined ? '--all-containers --ignore-errors' : `-c ${container}`,
    $RESOURCE: pathOf({ kind, name }),
    $SPEC: pathOf(owner ?? { kind, name }),
    $OPERATOR: operator,
  };
  const fill = (command: string): string => command.replaceAll(/\$[A-Z]+/g, (word) => words[word] ?? word);
  return { description: remedy.about, commands: remedy.commands.map(fill) };
}

/** As kubectl takes it. */
function pathOf({ kind, name }: Ref): string {
  return `${kind.toLowerCase()}/${name}`;
}
