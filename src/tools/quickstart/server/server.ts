/** The quickstart for one server: a permanent cloud with instances and volumes, whose operator runs in the cluster. */
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { distribution, projectFile } from '../../../entry/distribution.ts';
import type { KubeClient } from '../../../kube/client.ts';
import { ignoreApiError } from '../../../kube/errors.ts';
import { Builtin, omitUndefined, type KubeObject } from '../../../kube/object.ts';
import type { StoredResource } from '../../../machines/engine/status/stored-status.ts';
import { kinds } from '../../../machines/index.ts';
import { nodeRoleLabel } from '../../../machines/openstack/nodes/node-agent.ts';
import { requireConfirmation } from '../../cli/command.ts';
import { readSecretValue } from '../../cli/commands/clouds-yaml.ts';
import { prompt } from '../../cli/desktop.ts';
import { defaultOperatorNamespace, operatorName } from '../../cli/openstack-installation.ts';
import { listCustomResources } from '../../cli/resource-entries.ts';
import { readManifests } from '../../manifests/files.ts';
import { checkInstallation, install } from '../install.ts';
import {
  findOtherInstaller,
  formatObjects,
  isOwned,
  readInstallation,
  requireNoOperator,
  waitUntil,
  type Installation,
} from '../installation.ts';
import { runProcess } from '../processes.ts';
import { waitForCloud } from '../progress.ts';
import { formatCommands, printStep, trapInterruptions, type DeployFlags, type Session } from '../session.ts';
import { quote } from '../shell.ts';
import { ensureManifest, ensureSshKey, saveCloudsYaml } from './client-files.ts';
import { createFirstInstance, firstName } from './first-instance.ts';
import { findLocalAddress, listUsedStateDirectories } from './host.ts';
import { logIn, type Credentials } from '../../cli/openstack-api.ts';
import { buildOperatorObjects, optionsAnnotation, type OperatorOptions } from './operator.ts';
import { hostChanges } from './restore-host.ts';

export interface ServerFlags extends DeployFlags, OperatorOptions {
  readonly directory: string;
}

type ControlPlane = StoredResource<{
  nova: { virtType?: string };
  nodeGroups: { networkMappings?: { hostLocal?: { cidr: string } }[] }[];
}>;
const inventoryFields = ['accounts', 'flavors', 'images', 'networks'] as const;
type Inventory = StoredResource<Record<(typeof inventoryFields)[number], { name: string; sourceURL?: string }[]>>;

const operatorRef = { namespace: defaultOperatorNamespace, name: operatorName };
const { serverQuickstart, quickstart, removeQuickstart } = distribution.commands;

/** Deploys the cloud, or continues an earlier run and updates its operator. Resolves to 0 only if SSH works. */
export async function deployServer(client: KubeClient, flags: ServerFlags): Promise<number> {
  const { nodeName, address } = await findServer(client);
  const options = {
    ...(await readOperatorOptions(client)),
    ...omitUndefined({ operatorFlags: flags.operatorFlags, nodeImage: flags.nodeImage }),
  };
  const installation = await readInstallation(client, flags.namespace, {
    nodeName,
    operator: buildOperatorObjects(options),
  });
  await checkServer(client, installation, nodeName, flags);
  const { namespace, objects } = installation;
  const directory = resolve(flags.directory);
  const manifestFile = ensureManifest(directory, address);
  const { controlPlane, inventory } = readCloud(manifestFile);
  const mappings = controlPlane.spec?.nodeGroups?.flatMap(({ networkMappings = [] }) => networkMappings) ?? [];
  const ranges = mappings.flatMap(({ hostLocal }) => hostLocal?.cidr ?? []);
  console.log(`This command ${objects.some(isOwned) ? 'continues with' : 'creates'}:\n${formatObjects(objects)}`);
  console.log(
    `On this server (${nodeName}), privileged Pods run libvirt and Open vSwitch. The cloud adds:\n${hostChanges}${ranges.map((range) => `  The address range ${range} for floating IPs, with NAT\n`).join('')}  Node ports, on which other hosts can reach the APIs and Horizon with TLS\n`,
  );
  if (controlPlane.spec?.nova?.virtType === 'qemu')
    console.log('Notice: The instances use QEMU without KVM, so they are slow. KVM needs hardware virtualization.\n');
  console.log(
    `The cloud is described in ${manifestFile}. To change it first, decline, edit the file, and run the command again.`,
  );
  await requireConfirmation({ prompt }, flags.yes, `Deploy OpenStack in the context ${flags.context}?`);

  const operatorFlags = `--allow-privileged ${options.operatorFlags ?? ''}`;
  const session = { ...flags, client, namespace, operatorFlags, signal: trapInterruptions().signal };
  const { name } = controlPlane.metadata;
  const labels = {
    ...nodeRoleLabel('compute', namespace, `${name}-nova`),
    ...nodeRoleLabel('network', namespace, `${name}-ovn`),
  };
  await install(session, objects, manifestFile, { name: nodeName, labels });
  // The status that an earlier version wrote does not show that this one works.
  await waitUntil('the previous operator stops', session, async () => {
    const { metadata, status } = await client.get(Builtin.Deployment, operatorRef);
    return status?.observedGeneration === metadata.generation && status?.replicas === status?.updatedReplicas;
  });
  printStep('Waiting for the cloud. The first run downloads the images, which can take a long time.');
  console.log(`To watch in the web UI, run in another terminal:\n${formatCommands(session, ['ui'])}`);
  if (!(await waitForCloud(session))) return 1;
  await connect(session, directory, inventory);
  console.log(`To change the cloud, edit its manifest, which you can keep in Git, and apply it:
  kubectl apply -n ${namespace} --context ${quote(flags.context)} -f ${quote(manifestFile)}`);
  return 0;
}

/** Floating IPs exist only inside the server, so the command must run there. */
async function findServer(client: KubeClient): Promise<{ nodeName: string; address: string }> {
  const { items } = await client.list(Builtin.Node);
  const [node] = items;
  if (node === undefined || items.length > 1)
    throw new Error(
      `This command needs a cluster with one node, but this one has ${items.length}. Follow ${projectFile('docs/tutorials/deploy-a-cloud.md')} instead.`,
    );
  const address = findLocalAddress(node);
  if (address === undefined)
    throw new Error(
      `This computer has no address of the node ${node.metadata.name}. Run the command on that server. For a cluster in containers, such as kind, run '${quickstart}'.`,
    );
  for (const program of ['ssh', 'ssh-keygen', 'ip'])
    if (spawnSync(program, ['-?']).error !== undefined)
      throw new Error(`${program} is not in PATH. Install the OpenSSH client and iproute2.`);
  return { nodeName: node.metadata.name, address };
}

async function readOperatorOptions(client: KubeClient): Promise<OperatorOptions> {
  const deployment = await ignoreApiError(client.get(Builtin.Deployment, operatorRef), 'NotFound');
  return JSON.parse(deployment?.metadata.annotations?.[optionsAnnotation] ?? '{}') as OperatorOptions;
}

/** Throws if the cluster or the server belongs to another installation. */
async function checkServer(
  client: KubeClient,
  installation: Installation,
  nodeName: string,
  flags: ServerFlags,
): Promise<void> {
  if (installation.nodeName !== nodeName)
    throw new Error(
      `This cluster has the cloud of ${installation.nodeName === undefined ? `'${quickstart}'` : `the node ${installation.nodeName}`}. Run '${removeQuickstart}' first.`,
    );
  const isNew = !installation.objects.some(isOwned);
  await requireNoOperator(
    client,
    projectFile('docs/tutorials/deploy-a-cloud.md'),
    isNew ? undefined : defaultOperatorNamespace,
  );
  await checkInstallation(client, installation, flags, serverQuickstart);
  const installer = findOtherInstaller(installation.objects);
  if (installer !== undefined)
    throw new Error(`The operator is now installed with ${installer}, so this command made no changes.`);
  const used = isNew ? listUsedStateDirectories() : [];
  if (used.length > 0)
    throw new Error(
      `The cloud needs ${used.join(', ')} for itself, and its removal deletes the contents. Remove libvirt, Open vSwitch or the earlier cloud from this server, and move those files away.`,
    );
}

function readCloud(file: string): { controlPlane: ControlPlane; inventory: Inventory } {
  const manifests = readManifests([file]);
  const find = (kind: string): KubeObject => {
    const [manifest, other] = manifests.filter((object) => object.kind === kind);
    if (manifest === undefined || other !== undefined) throw new Error(`${file} must contain exactly one ${kind}.`);
    return manifest;
  };
  const inventory: Inventory = find('OpenStackInventory');
  for (const field of inventoryFields)
    if (inventory.spec?.[field]?.[0] === undefined)
      throw new Error(`${file}: The inventory needs an entry in spec.${field}, which the first instance uses.`);
  if (process.arch !== 'x64' && inventory.spec?.images?.[0]?.sourceURL?.includes('x86_64'))
    throw new Error(
      `${file}: The first image is for x86-64. Replace it with an image for this server, and run the command again.`,
    );
  return { controlPlane: find('OpenStackControlPlane'), inventory };
}

/** Saves the credentials of the first account, creates the first instance with them, and prints how to use both. */
async function connect(session: Session, directory: string, { metadata, spec }: Inventory): Promise<void> {
  const { client, namespace, signal } = session;
  const first = (field: (typeof inventoryFields)[number]): string => spec![field]![0]!.name;
  const account = first('accounts');
  const secret = { namespace, name: `${metadata.name}-account-${account}` };
  const [clouds, ca] = await Promise.all(['clouds.yaml', 'ca.crt'].map((key) => readSecretValue(client, secret, key)));
  if (clouds === undefined || ca === undefined)
    throw new Error(
      `Secret/${secret.name} lacks clouds.yaml or ca.crt. Apply the manifest, and run the command again.`,
    );
  const cloud = (JSON.parse(clouds) as { clouds: Record<string, { auth: Credentials }> }).clouds[account]!;
  const cloudsFile = saveCloudsYaml(directory, account, cloud, ca);
  const { keyFile, publicKey } = ensureSshKey(directory);

  printStep(`Creating the instance '${firstName}' with a volume, as the user ${cloud.auth.username}`);
  const request = { image: first('images'), flavor: first('flavors'), externalNetwork: first('networks'), publicKey };
  const destination = await createFirstInstance(session, await logIn(cloud.auth, ca, signal), request);
  printStep(`Waiting for SSH. If it does not start, run 'openstack console log show ${firstName}'.`);
  // The probe sends nothing and records no host key, so that the user still confirms the key at the first login.
  const options = [
    'BatchMode=yes',
    'ConnectTimeout=5',
    'IdentitiesOnly=yes',
    'StrictHostKeyChecking=no',
    'UserKnownHostsFile=/dev/null',
  ];
  const probe = [
    '-F',
    'none',
    '-i',
    keyFile,
    ...options.flatMap((option) => ['-o', option]),
    '--',
    destination,
    'true',
  ];
  await waitUntil(`${destination} accepts the key`, session, () =>
    runProcess('ssh', probe, signal, { stdio: 'ignore', timeout: 60_000 }),
  );

  const entries = await listCustomResources(client, kinds, namespace);
  const horizon: StoredResource<object, { publicEndpoint: string }> | undefined = entries.find(
    ({ cr }) => cr.kind === 'Horizon',
  )?.cr;
  printStep('The cloud is ready');
  console.log(`Log in to the instance. Its empty volume is /dev/vdb.
  ssh -i ${quote(keyFile)} ${quote(destination)}
Use the OpenStack client or OpenTofu:
  export OS_CLIENT_CONFIG_FILE=${quote(cloudsFile)} OS_CLOUD=${account}`);
  if (horizon?.status?.publicEndpoint !== undefined)
    console.log(`Sign in to Horizon as ${cloud.auth.username}. The password is in that file, and the CA is ca.crt beside it.
  ${horizon.status.publicEndpoint}`);
}
