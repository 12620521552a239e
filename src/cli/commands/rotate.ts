import { Argument, Option } from 'commander';
import { listRotationTargets } from '../../machines/engine/request-annotations.ts';
import { FORCE_ROTATION_SUFFIX, ROTATION_PENDING } from '../../machines/engine/password-rotation.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { UsageError } from '../../usage-error.ts';
import { selectResourceByArgs, type ResourceEntry } from '../resource-entries.ts';
import { CommandError, ExitCode, type CommandDefinition } from '../command.ts';
import { annotateResource, resourceDisplayName, loadResources } from '../resources.ts';
import { Annotation } from '../../machines/openstack/operator.ts';

export const rotateCommand: CommandDefinition<{ force?: true }> = {
  name: 'rotate',
  summary: 'Rotate a password, key or certificate',
  description:
    'Request the rotation of a credential. The operator generates a new value and restarts the Pods that use the credential. ' +
    'To list the credentials that you can rotate, omit the credential argument.\n\n' +
    'Requires permission to list and patch the custom resources.',
  arguments: [
    new Argument(
      '<resource>',
      'Custom resource that owns the credential, such as keystone/cloud-keystone. You can omit the kind if the name is unique.',
    ),
    new Argument('[credential]', 'Name of the credential to rotate, such as db-password'),
  ],
  options: [new Option('--force', 'Rotate the credential even if the OpenStack services that use it are not Ready')],
  examples: {
    'List the Keystone credentials that you can rotate': 'rotate -n openstack keystone/cloud-keystone',
    'Rotate the database password of Keystone': 'rotate -n openstack keystone/cloud-keystone db-password',
  },
  async run(context, { force }) {
    const { cli, args } = context;
    const [resource = '', credential = ''] = args;
    const { all } = await loadResources(context, 'text');
    const entry = selectResourceByArgs(cli.kinds, all, [resource]);
    if (!listRotationTargets(entry.kind).includes(credential)) throw new UsageError(describeChoices(entry, all));
    const resourceName = resourceDisplayName(entry);
    const pending = readStoredStatus(entry.cr)?.conditions.find(({ type }) => type === ROTATION_PENDING);
    const previous = entry.cr.metadata.annotations?.[Annotation.rotate];
    // Refuse the request while another credential awaits rotation. The rotate annotation holds only one request, so the
    // pending request would be lost.
    if (pending !== undefined && previous?.startsWith(`${credential}=`) === false)
      throw new CommandError(
        `${resourceName} already has a pending credential rotation. Wait until that rotation finishes. To cancel it instead, remove the annotation ${Annotation.rotate} from ${resourceName}.\nStatus of the pending rotation: ${pending.message}`,
      );
    const request = `${credential}=${new Date(cli.clock.now()).toISOString()}${force ? FORCE_ROTATION_SUFFIX : ''}`;
    await annotateResource(context, entry, { [Annotation.rotate]: request });
    const watchCommand = `kubectl openstack status -n ${entry.summary.namespace} --watch`;
    cli.print(
      `Requested the rotation of ${credential} for ${resourceName}. To watch the progress, run: ${watchCommand}\n`,
    );
    return ExitCode.success;
  },
};

function describeChoices(entry: ResourceEntry, all: readonly ResourceEntry[]): string {
  const resourceName = resourceDisplayName(entry);
  const listCredentials = ({ kind }: ResourceEntry): string => listRotationTargets(kind).join(', ');
  if (listCredentials(entry) !== '') return `Specify a credential of ${resourceName}: ${listCredentials(entry)}.`;
  const others = all
    .filter((other) => listCredentials(other) !== '')
    .map((other) => `\n  ${resourceDisplayName(other)}: ${listCredentials(other)}`);
  const message = `${resourceName} has no credentials to rotate.`;
  if (others.length === 0) return message;
  const credentialsByResource = others.join('');
  return [message, `These custom resources have credentials that you can rotate:${credentialsByResource}`].join(' ');
}
