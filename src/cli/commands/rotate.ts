import { Argument, Option } from 'commander';
import { Annotation } from '../../machines/engine/annotations.ts';
import { rotatesOf } from '../../machines/engine/asked.ts';
import { FORCE_SUFFIX, ROTATION_PENDING } from '../../machines/engine/rotation-gate.ts';
import { storedStatus } from '../../machines/engine/status/stored.ts';
import { Misuse } from '../../misuse.ts';
import { pick, type Entry } from '../cloud.ts';
import { CommandError, ExitCode, type CommandDefinition } from '../command.ts';
import { annotate, displayName, loadResources } from '../resources.ts';

export const rotateCommand: CommandDefinition<{ force?: true }> = {
  name: 'rotate',
  summary: 'Rotate a password, key or certificate',
  description:
    'Request the rotation of a credential. The operator generates a new value and restarts the Pods that use it. ' +
    'To list the credentials that you can rotate, omit the credential argument.\n\n' +
    'Requires permission to list and patch the custom resources.',
  arguments: [
    new Argument(
      '<resource>',
      'Custom resource that owns the credential, such as keystone/cloud-keystone. You can omit the kind if the name is unique.',
    ),
    new Argument('[credential]', 'Name of the credential, such as db-password'),
  ],
  options: [
    new Option(
      '--force',
      'Start the rotation even if some Pods that use the credential cannot be updated with the new value',
    ),
  ],
  examples: {
    'List the credentials of Keystone': 'rotate -n openstack keystone/cloud-keystone',
    'Rotate the database password of Keystone': 'rotate -n openstack keystone/cloud-keystone db-password',
  },
  async run(context, { force }) {
    const { cli, args } = context;
    const [resource = '', credential = ''] = args;
    const { all } = await loadResources(context, 'text');
    const entry = pick(cli.kinds, all, [resource]);
    if (!rotatesOf(entry.kind).includes(credential)) throw new Misuse(describeChoices(entry, all));
    const pending = storedStatus(entry.cr)?.conditions.find(({ type }) => type === ROTATION_PENDING);
    const previous = entry.cr.metadata.annotations?.[Annotation.rotate];
    // The annotation holds one request, so a second request would discard the first.
    if (pending !== undefined && previous?.startsWith(`${credential}=`) === false)
      throw new CommandError(
        `${displayName(entry)} already has a pending credential rotation. Wait until that rotation finishes, or cancel it by removing the annotation ${Annotation.rotate}.\n${pending.message}`,
      );
    const request = `${credential}=${new Date(cli.clock.now()).toISOString()}${force ? FORCE_SUFFIX : ''}`;
    await annotate(context, entry, { [Annotation.rotate]: request });
    const watch = `kubectl openstack status -n ${entry.summary.namespace} --watch`;
    cli.print(
      `Requested the rotation of ${credential} for ${displayName(entry)}. To watch the progress, run: ${watch}\n`,
    );
    return ExitCode.success;
  },
};

function describeChoices(entry: Entry, all: readonly Entry[]): string {
  const list = ({ kind }: Entry): string => rotatesOf(kind).join(', ');
  if (list(entry) !== '') return `Specify a credential of ${displayName(entry)}: ${list(entry)}.`;
  const others = all.filter((other) => list(other) !== '').map((other) => `\n  ${displayName(other)}: ${list(other)}`);
  return `${displayName(entry)} has no credentials to rotate.${others.length === 0 ? '' : ' These custom resources have credentials that you can rotate:'}${others.join('')}`;
}
