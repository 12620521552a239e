import { isApiError } from '../../../kube/errors.ts';
import { Builtin } from '../../../kube/object.ts';
import { version } from '../../../runtime/version.ts';
import { ExitCode, type CommandDefinition } from '../command.ts';
import { defaultOperatorNamespace, operatorName } from '../openstack-installation.ts';

export const versionCommand: CommandDefinition = {
  name: 'version',
  summary: 'Print the plugin version and the operator image',
  description:
    'Print the version of the plugin and the image of the installed operator.\n\n' +
    `Requires permission to get Deployments in the namespace ${defaultOperatorNamespace}.`,
  examples: {
    'Print both versions': 'version',
    'Print the plugin version without connecting to a cluster': '--version',
  },
  async run({ cli, client }) {
    cli.print(`kubectl-openstack  ${version}\n`);
    try {
      const ref = { namespace: defaultOperatorNamespace, name: operatorName };
      const { spec } = await client.get(Builtin.Deployment, ref);
      cli.print(`openstack-operator ${spec?.template.spec?.containers[0]?.image}\n`);
    } catch (error) {
      if (!isApiError(error, 'NotFound', 'Forbidden')) throw error;
      cli.print(`openstack-operator unknown (${error.message})\n`);
    }
    return ExitCode.success;
  },
};
