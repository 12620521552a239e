import { Argument, Option } from 'commander';
import { listRotationTargets } from '../../../machines/engine/request-annotations.ts';
import { FORCE_ROTATION_SUFFIX, ROTATION_PENDING } from '../../../machines/engine/password-rotation.ts';
import { readStoredStatus } from '../../../machines/engine/status/stored-status.ts';
import { isControlledBy } from '../../diagnosis/owned.ts';
import { UsageError } from '../../../runtime/usage-error.ts';
import { selectResourceByArgs, type ResourceEntry } from '../resource-entries.ts';
import { CommandError, ExitCode, type CommandDefinition } from '../command.ts';
import { annotateResource, resourceDisplayName, loadResources } from '../resources.ts';
import { Annotation } from '../../../machines/openstack/operator.ts';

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
  options: [new Option('--force', 'Invalidate the old credential without waiting for the Pods that use it')],
  examples: {
    'List the Keystone credentials that you can rotate': 'rotate -n openstack keystone/cloud-keystone',
    'Rotate the database password of Keystone': 'rotate -n openstack keystone/cloud-keystone db-password',
  },
  async run(context, { force }) {
    const { cli, args } = context;
    const [resource = '', credential = ''] = args;
    const { all } = await loadResources(context, 'text');
    const entry = selectResourceByArgs(cli.kinds, all, [resource]);
    const resourceName = resourceDisplayName(entry);
    if (credential === '') {
      cli.print(`${describeChoices(entry, all)}\n`);
      return ExitCode.success;
    }
    if (!listRotationTargets(entry.kind).includes(credential)) {
      const owners = all.filter(({ kind }) => listRotationTargets(kind).includes(credential));
      const commands = owners.map(
        ({ summary: { namespace, kind, name } }) =>
          `\n  kubectl openstack rotate -n ${namespace} ${kind.toLowerCase()}/${name} ${credential}`,
      );
      const hint =
        owners.length === 0 ? describeChoices(entry, all) : `Specify the resource that owns it:${commands.join('')}`;
      throw new UsageError(`${resourceName} has no credential '${credential}'. ${hint}`);
    }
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

/** Lists the credentials of a resource and of its components. */
function describeChoices(entry: ResourceEntry, all: readonly ResourceEntry[]): string {
  const lines = [entry, ...all.filter(({ cr }) => isControlledBy(cr, entry.cr))].flatMap((each) => {
    const credentials = listRotationTargets(each.kind);
    return credentials.length === 0 ? [] : [`\n  ${resourceDisplayName(each)}: ${credentials.join(', ')}`];
  });
  return lines.length === 0
    ? `${resourceDisplayName(entry)} has no credentials to rotate.`
    : `You can rotate these credentials:${lines.join('')}`;
}
