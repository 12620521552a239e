import * as z from 'zod';
import { logsCommand, previousLogsCommand } from '../../machines/engine/status/runbook-entry.ts';
import type { ResourceRef } from './root-cause.ts';
import type { ResourceSummary } from './summary.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';

/** The runbook's advice for a problem. Its commands already refer to the affected resource. */
export const SuggestedAction = z.object({
  description: z.string().describe('Suggested action'),
  commands: z.array(z.string()).describe('Commands that help to diagnose or fix the problem'),
});
export type SuggestedAction = z.infer<typeof SuggestedAction>;

/**
 * Looks up the resource's `status.cause` reason in the runbook and returns the suggested action. Returns undefined if
 * the runbook has no entry. `container` names the failing container, and `operator` is the operator's namespace.
 */
export function buildSuggestedAction(
  definition: OperatorDefinition,
  { kind, namespace, name, cause, owner }: Pick<ResourceSummary, 'kind' | 'namespace' | 'name' | 'cause' | 'owner'>,
  { container, operator = definition.name }: { container?: string | undefined; operator?: string } = {},
): SuggestedAction | undefined {
  const runbookEntry = cause === undefined ? undefined : definition.runbook[cause.reason];
  if (cause === undefined || runbookEntry === undefined) return undefined;
  const placeholders: Readonly<Record<string, string>> = {
    $NS: namespace,
    $OBJECT: toKubectlRef(cause),
    $NAME: cause.name,
    $CONTAINER: container === undefined ? '--all-containers --ignore-errors' : `-c ${container}`,
    $RESOURCE: toKubectlRef({ kind, name }),
    $SPEC: toKubectlRef(owner ?? { kind, name }),
    $OPERATOR: operator,
  };
  const expandPlaceholders = (command: string): string =>
    command.replaceAll(/\$[A-Z]+/g, (placeholder) => placeholders[placeholder] ?? placeholder);
  const { description, commands } = runbookEntry;
  const readsLog = commands.includes(logsCommand) || commands.includes(previousLogsCommand);
  const allCommands = readsLog ? commands.concat(definition.resourceLogsCommand ?? []) : commands;
  return { description, commands: allCommands.map(expandPlaceholders) };
}

/** Formats a reference as kubectl expects it, such as `job/keystone-db-sync`. */
function toKubectlRef({ kind, name }: ResourceRef): string {
  return `${kind.toLowerCase()}/${name}`;
}
