import { Argument, Option } from 'commander';
import { sanitizeForTerminal } from '../../../kube/sanitize.ts';
import type { StoredResource } from '../../../machines/engine/status/stored-status.ts';
import {
  objectStoreCheckName,
  objectStoreUser,
  type ObjectStoreSpec,
} from '../../../machines/openstack/service/object-store-spec.ts';
import { CommandError, ExitCode, type CommandContext, type CommandDefinition } from '../command.ts';
import { selectResourceOfKind } from '../resource-entries.ts';
import { loadResources } from '../resources.ts';
import { readSecretValue } from './clouds-yaml.ts';

type Keystone = StoredResource<
  { readonly objectStore: ObjectStoreSpec },
  { readonly apiEndpoint: string; readonly publicEndpoint: string }
>;

interface Flags {
  readonly internal?: true;
  readonly showPassword?: true;
}

export const rgwConfigCommand: CommandDefinition<Flags> = {
  name: 'rgw-config',
  summary: 'Print the Keystone settings for a Ceph Object Gateway',
  description:
    'Print the ceph.conf options with which the Ceph Object Gateway (RGW) in spec.keystone.objectStore authenticates users through Keystone. ' +
    'The output contains the password only with --show-password.\n\nRequires permission to list the custom resources. --show-password also requires permission to get the password Secret.',
  arguments: [
    new Argument(
      '[resource...]',
      'Cloud that RGW belongs to. Specify its OpenStackControlPlane or Keystone resource as KIND/NAME. You can omit this argument if the namespace contains exactly one Keystone resource.',
    ),
  ],
  options: [
    new Option('--internal', 'Print the in-cluster Keystone URL, even if a public endpoint exists'),
    new Option('--show-password', 'Include the password of the Keystone user'),
  ],
  examples: { 'Review the settings for RGW': 'rgw-config -n openstack' },
  run: printRgwConfig,
};

async function printRgwConfig(context: CommandContext, { internal, showPassword }: Flags): Promise<number> {
  const { all } = await loadResources(context, 'file');
  const { cr, summary } = selectResourceOfKind(context, all, 'Keystone');
  const { spec: { objectStore } = {}, status: { apiEndpoint, publicEndpoint } = {} }: Keystone = cr;
  const url = (internal ? undefined : publicEndpoint) ?? apiEndpoint;
  if (objectStore === undefined)
    throw notReady(`Keystone/${summary.name} has no object store. Set spec.keystone.objectStore on the control plane.`);
  if (url === undefined) throw notReady(`Keystone/${summary.name} has no endpoint yet. Wait until it is deployed.`);
  const { secretName: name, accountInURL } = objectStore;
  const lines = [
    '[client.rgw]',
    `rgw_keystone_url = ${sanitizeForTerminal(url).replace(/\/v3$/, '')}`,
    'rgw_keystone_api_version = 3',
    'rgw_keystone_admin_domain = Default',
    `rgw_keystone_admin_project = ${objectStoreUser}`,
    `rgw_keystone_admin_user = ${objectStoreUser}`,
    showPassword
      ? `rgw_keystone_admin_password = "${await readPassword(context, summary.namespace, name)}"`
      : `# rgw_keystone_admin_password is in Secret/${name}. To include it, add --show-password.`,
    // RGW's default is `Member, admin`, which does not match Keystone's role `member`.
    `rgw_keystone_accepted_roles = member,admin,${objectStoreCheckName}`,
    // Otherwise all projects share one namespace of container names.
    'rgw_keystone_implicit_tenants = true',
    `rgw_swift_account_in_url = ${accountInURL}`,
    'rgw_s3_auth_use_keystone = true',
  ];
  context.cli.print(`${lines.join('\n')}\n`);
  if (url === apiEndpoint)
    context.cli.printError('Note: RGW can reach this Keystone URL only if it runs in the same Kubernetes cluster.\n');
  return ExitCode.success;
}

const notReady = (message: string): CommandError => new CommandError(message, ExitCode.incomplete);

/** Returns the password, escaped for a quoted value in ceph.conf. */
async function readPassword({ client }: CommandContext, namespace: string, name: string): Promise<string> {
  const password = await readSecretValue(client, { namespace, name }, 'password');
  if (password === undefined) throw notReady(`Secret/${name} does not exist or has no key 'password'.`);
  // Ceph expands variables such as `$host` in every option.
  if (/[^!-~]|\$/.test(password))
    throw notReady(
      `The password in Secret/${name} cannot be used in ceph.conf. Use printable ASCII characters other than space and $.`,
    );
  // Ceph recognizes the start of a comment even between quotes.
  return password.replaceAll(/["#;\\]/g, '\\$&');
}
