import { hash } from 'node:crypto';
import { Argument, Option } from 'commander';
import type { KubeClient } from '../../../kube/client.ts';
import { isApiError } from '../../../kube/errors.ts';
import { Builtin, type ObjectRef } from '../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../kube/sanitize.ts';
import { readStoredStatus, type StoredResource } from '../../../machines/engine/status/stored-status.ts';
import { keystoneAdminPasswordRef, type KeystoneSpec } from '../../../machines/openstack/clients/identity.ts';
import type { CertificateStatus } from '../../../machines/openstack/tls/api-certificate.ts';
import { mergePemBundles } from '../../../machines/openstack/tls/ca-bundle.ts';
import type { TlsSpec } from '../../../machines/openstack/tls/tls-spec.ts';
import { getStatusMessage } from '../../diagnosis/summary.ts';
import { selectResourceOfKind } from '../resource-entries.ts';
import { CommandError, ExitCode, type CommandContext, type CommandDefinition } from '../command.ts';
import { loadResources } from '../resources.ts';
import { formatYaml } from '../../manifests/format.ts';
import { adminUserIdentity } from './verify/admin-pod.ts';

export type Keystone = StoredResource<
  KeystoneSpec & TlsSpec,
  CertificateStatus & { readonly apiEndpoint: string; readonly publicEndpoint: string }
>;

export const cloudsYamlCommand: CommandDefinition<{ internal?: true }> = {
  name: 'clouds-yaml',
  summary: 'Print a clouds.yaml file for the admin user',
  description:
    'Print a clouds.yaml file that lets the OpenStack client authenticate as the admin user. The file contains the ' +
    'admin password. If the APIs are exposed through Services, the command also saves their CA in ~/.config/openstack, ' +
    'and the file refers to it.\n\nRequires permission to list the custom resources and to get the admin password Secret.',
  arguments: [
    new Argument(
      '[resource...]',
      'Cloud to connect to. Specify its OpenStackControlPlane or Keystone resource as KIND/NAME. You can omit this argument if the namespace contains exactly one Keystone resource.',
    ),
  ],
  options: [
    new Option('--internal', 'Write the in-cluster Keystone URL to clouds.yaml, even if a public endpoint exists'),
  ],
  examples: { 'Create a clouds.yaml file for the OpenStack client': 'clouds-yaml -n openstack > clouds.yaml' },
  run: (context, { internal }) => printCloudsYaml(context, internal === true),
};

async function printCloudsYaml(context: CommandContext, isInternal: boolean): Promise<number> {
  const { cli, client } = context;
  const { all } = await loadResources(context, 'file');
  const notReady = (message: string): CommandError => new CommandError(message, ExitCode.incomplete);
  if (!all.some(({ summary }) => summary.kind === 'Keystone'))
    throw notReady(
      'This namespace has no Keystone resource yet. If you just created an OpenStackControlPlane, wait for the operator to deploy Keystone: kubectl openstack status --watch',
    );
  const { cr, summary } = selectResourceOfKind(context, all, 'Keystone');
  const { namespace, name, owner } = summary;
  const hint = `To diagnose Keystone, run: kubectl openstack why -n ${namespace} keystone/${name}`;
  const stored = readStoredStatus(cr);
  const unmetCondition = stored?.conditions.find(
    ({ type, status }) => requiredConditions.includes(type) && status !== 'True',
  );
  if (stored === undefined || unmetCondition !== undefined)
    throw notReady(
      `Keystone/${name} cannot authenticate users now: ${unmetCondition?.message ?? getStatusMessage(summary)}\n${hint}`,
    );
  const { spec = {}, status = {} }: Keystone = cr;
  const { secret, key } = keystoneAdminPasswordRef(name, spec);
  const password = await readSecretValue(client, { namespace, name: secret }, key);
  if (password === undefined)
    throw notReady(
      `Could not read the admin password: Secret/${secret} does not exist or has no key '${key}'.\n${hint}`,
    );
  const publicUrl = isInternal ? undefined : status.publicEndpoint;
  const url = publicUrl ?? status.apiEndpoint ?? '';
  const cloud = owner?.name ?? name;
  const cacert = publicUrl === undefined ? requestCAFile(context, cloud, cr) : saveCAFile(context, cloud, cr);
  const cloudConfig = {
    auth: { auth_url: url, ...adminUserIdentity, password },
    region_name: spec.region,
    interface: publicUrl === undefined ? 'internal' : 'public',
    identity_api_version: 3,
    ...(cacert === undefined ? {} : { cacert }),
  };
  cli.print(renderCloudsYaml(cloud, cloudConfig));
  if (publicUrl === undefined)
    cli.printError(
      sanitizeForTerminal(
        `Note: ${url} is reachable only from inside the cluster. To use the OpenStack client there, run: kubectl openstack shell -n ${namespace}\n`,
      ),
    );
  return ExitCode.success;
}

/** Returns the name of the CA file for an in-cluster endpoint with TLS, and prints the command that creates it. */
function requestCAFile({ cli }: CommandContext, cloud: string, { metadata, status }: Keystone): string | undefined {
  if (status?.apiEndpoint?.startsWith('https:') !== true) return undefined;
  cli.printError(
    sanitizeForTerminal(
      `The generated clouds.yaml refers to a CA certificate file. To create that file, run: kubectl get -n ${metadata.namespace} keystone/${metadata.name} -o jsonpath='{.status.certificate.caBundle}' >${cloud}.crt\n`,
    ),
  );
  return `${cloud}.crt`;
}

/**
 * Saves the CAs of the APIs if external clients see their certificates, and returns the path. openstacksdk accepts a CA
 * only as a file. The name depends on the content, so that clouds with the same name do not overwrite each other's CA.
 */
function saveCAFile({ cli }: CommandContext, cloud: string, keystone: Keystone): string | undefined {
  if (keystone.spec?.tls?.passthrough !== true) return undefined;
  const bundle = readApiCABundle(keystone);
  const path = cli.saveClientFile(`${cloud}-${hash('sha256', bundle).slice(0, 12)}.crt`, bundle);
  cli.printError(sanitizeForTerminal(`Saved the CA of the APIs as ${path}. The generated clouds.yaml refers to it.\n`));
  return path;
}

export function readApiCABundle({ spec, status }: Keystone): string {
  return mergePemBundles(status?.certificate?.caBundle, spec?.tls?.caBundle, spec?.tls?.nextCABundle);
}

/**
 * The command prints clouds.yaml only if Keystone has these conditions. They show that Keystone serves requests and
 * that the admin password matches the Secret. Keystone need not be Ready.
 */
const requiredConditions = ['Available', 'Bootstrapped'];

/** Returns the content of a clouds.yaml file with one cloud entry. */
export function renderCloudsYaml(cloud: string, cloudConfig: object): string {
  // Quote all strings, because Python clients parse YAML 1.1, where unquoted `no` and `1:30` are not strings. Escape
  // non-ASCII characters, because those clients decode the file with the locale's encoding.
  const style = { defaultStringType: 'QUOTE_DOUBLE', defaultKeyType: 'PLAIN' } as const;
  return formatYaml({ clouds: { [cloud]: cloudConfig } }, style).replaceAll(
    /[^\n -~]/gu,
    (character) => `\\U${character.codePointAt(0)?.toString(16).padStart(8, '0')}`,
  );
}

/** Returns undefined if the Secret or the key does not exist. @throws Error if the user may not read the Secret. */
export async function readSecretValue(client: KubeClient, ref: ObjectRef, key: string): Promise<string | undefined> {
  try {
    const { data = {} } = await client.get(Builtin.Secret, ref);
    return data[key] === undefined ? undefined : Buffer.from(data[key], 'base64').toString();
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    if (!isApiError(error, 'Forbidden')) throw error;
    const message = `You do not have permission to get Secret/${ref.name}, which contains the password. Ask an administrator for this permission or for the output of this command.`;
    throw new Error(message, { cause: error });
  }
}
