/** Reads and selects the custom resources that a command works on. */
import { Argument } from 'commander';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { refOf } from '../../kube/object.ts';
import { selectResourceByArgs, type ResourceEntry } from './resource-entries.ts';
import { CommandError, ExitCode, toJson, type CommandContext } from './command.ts';
import { isFailure } from '../diagnosis/health.ts';
import { explainEmptyResult } from './empty-result.ts';
import { listWithStaleness } from './staleness.ts';
import { describeIncompatibleState, hasIncompatibleState } from '../../machines/engine/state-version.ts';

const resourceHelp =
  'A custom resource as KIND/NAME. A space can replace the slash. You can omit the kind if the name is unique.';
export const resourceArgument = new Argument('<resource...>', resourceHelp);
export const optionalResourceArgument = new Argument(
  '[resource...]',
  `${resourceHelp} Defaults to all custom resources.`,
);

/**
 * The output format of a command. With the human-readable formats `text` and `wide`, warnings go to standard output.
 * With the others, they go to standard error.
 */
type OutputFormat = 'text' | 'wide' | 'json' | 'file';

/**
 * Lists the resources in the selected namespace, and prints a warning if their status may be stale.
 *
 * @throws CommandError if there are no resources.
 */
export async function loadResources<Kind extends KindOutline>(
  context: CommandContext<Kind>,
  format: OutputFormat,
): ReturnType<typeof listWithStaleness<Kind>> {
  const { cli, client, namespace } = context;
  const result = await listWithStaleness(client, cli, namespace);
  (format === 'text' || format === 'wide' ? cli.print : cli.printError)(result.warnings);
  if (result.all.length > 0) return result;
  if (format === 'json') cli.print(toJson({ items: [] }));
  throw await explainEmptyResult(client, cli.kinds, namespace);
}

/**
 * Returns all custom resources in the selected namespace, and the one named on the command line. Prints a warning if
 * their status may be stale.
 */
export async function loadResource(
  context: CommandContext,
  format: OutputFormat,
): Promise<{ entry: ResourceEntry; all: readonly ResourceEntry[] }> {
  const { all } = await loadResources(context, format);
  return { entry: selectResourceByArgs(context.cli.kinds, all, context.args), all };
}

/** Returns the resource that the arguments name, or all resources if there are no arguments. */
export function selectResources<Kind extends KindOutline>(
  { cli, args }: CommandContext<Kind>,
  all: readonly ResourceEntry<Kind>[],
): readonly ResourceEntry<Kind>[] {
  return args.length === 0 || all.length === 0 ? all : [selectResourceByArgs(cli.kinds, all, args)];
}

/**
 * Call this before a write. A write to a resource of another operator version drops the fields that the CRD lacks.
 *
 * @throws CommandError if the resource belongs to an incompatible operator version.
 */
export function requireCompatibleState({ kind: { operator }, cr }: Pick<ResourceEntry, 'kind' | 'cr'>): void {
  if (hasIncompatibleState(operator, cr)) throw new CommandError(describeIncompatibleState(operator, cr));
}

/** Sets annotations on a resource. A null value removes the annotation. */
export async function annotateResource(
  { client }: CommandContext,
  { kind, cr }: ResourceEntry,
  annotations: Readonly<Record<string, string | null>>,
): Promise<void> {
  requireCompatibleState({ kind, cr });
  await client.mergePatch(kind.type, refOf(cr), { metadata: { annotations } });
}

/** Returns `Kind/name`. */
export function resourceDisplayName({ summary }: ResourceEntry): string {
  return `${summary.kind}/${summary.name}`;
}

/**
 * Returns the exit code that reflects the health of the resources. It is 0 only if every status is current and has
 * nothing but warnings.
 */
export function exitCodeForResources(entries: readonly ResourceEntry<KindOutline>[]): number {
  const codes = entries.map(({ summary: { health, problems, staleness } }) => {
    if (staleness !== undefined) return ExitCode.incomplete;
    if (isFailure(health) || problems.some(({ severity }) => severity === 'Stalled')) return ExitCode.failing;
    return problems.every(({ severity }) => severity === 'Warning') ? ExitCode.success : ExitCode.incomplete;
  });
  return Math.max(ExitCode.success, ...codes);
}
