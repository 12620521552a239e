/** Reads and selects the custom resources that a command works on. */
import { Argument } from 'commander';
import { refOf } from '../kube/object.ts';
import { pick, type Entry } from './cloud.ts';
import { ExitCode, toJson, type CommandContext } from './command.ts';
import { explainEmptyResult } from './empty.ts';
import { readWithDoubt } from './staleness.ts';

const resourceHelp =
  'Custom resource to select, as KIND/NAME or KIND NAME. You can omit the kind if the name is unique.';
export const resourceArgument = new Argument('<resource...>', resourceHelp);
export const optionalResourceArgument = new Argument(
  '[resource...]',
  `${resourceHelp} Defaults to all OpenStack custom resources.`,
);

/** `text` and `wide` are read by a user, so warnings go to standard output. Other formats send them to standard error. */
type Format = 'text' | 'wide' | 'json' | 'file';

/**
 * Lists the resources in the selected namespace, and prints a warning if their status may be stale.
 *
 * @throws CommandError if there are no resources.
 */
export async function loadResources(context: CommandContext, format: Format): ReturnType<typeof readWithDoubt> {
  const { cli, client, namespace } = context;
  const result = await readWithDoubt(client, cli, namespace);
  (format === 'text' || format === 'wide' ? cli.print : cli.complain)(result.doubts);
  if (result.all.length > 0) return result;
  if (format === 'json') cli.print(toJson({ items: [] }));
  throw await explainEmptyResult(client, cli.kinds, namespace);
}

/** Like `loadResources`, and also returns the one resource that the arguments name. */
export async function loadResource(
  context: CommandContext,
  format: Format,
): Promise<{ entry: Entry; all: readonly Entry[] }> {
  const { all } = await loadResources(context, format);
  return { entry: pick(context.cli.kinds, all, context.args), all };
}

/** Returns the resource that the arguments name, or all resources if there are no arguments. */
export function selectResources({ cli, args }: CommandContext, all: readonly Entry[]): readonly Entry[] {
  return args.length === 0 || all.length === 0 ? all : [pick(cli.kinds, all, args)];
}

/** Sets annotations on a resource. A null value removes the annotation. */
export async function annotate(
  { client }: CommandContext,
  { kind, cr }: Entry,
  annotations: Readonly<Record<string, string | null>>,
): Promise<void> {
  await client.mergePatch(kind.type, refOf(cr), { metadata: { annotations } });
}

/** Returns `Kind/name`. */
export function displayName({ summary }: Entry): string {
  return `${summary.kind}/${summary.name}`;
}

/** Returns 0 only if every resource is known to be Ready now. */
export function exitCodeFor(entries: readonly Entry[]): number {
  const codes = entries.map(({ summary: { health, ready, stalled } }) => {
    if (stalled || health === 'failed' || health === 'actionRequired') return ExitCode.failing;
    return ready === 'True' && health !== 'unknown' ? ExitCode.success : ExitCode.incomplete;
  });
  return Math.max(ExitCode.success, ...codes);
}
