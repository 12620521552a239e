/** Checks the cluster, and creates the objects of an installation and the custom resources of the cloud. */
import { spawnSync } from 'node:child_process';
import { distribution, projectFile } from '../../entry/distribution.ts';
import type { KubeClient } from '../../kube/client.ts';
import { ignoreApiError } from '../../kube/errors.ts';
import { Builtin } from '../../kube/object.ts';
import { kinds } from '../../machines/index.ts';
import { requireCompatibleState } from '../cli/resources.ts';
import { readManifests } from '../manifests/files.ts';
import {
  formatObjects,
  isCrd,
  isOwned,
  nameOf,
  readMetadata,
  waitUntil,
  type Installation,
  type InstallationObject,
} from './installation.ts';
import { printStep, runCommand, type DeployFlags, type Session } from './session.ts';

const { removeQuickstart } = distribution.commands;

/** Throws if the quickstart must not change this cluster. `command` is what the user typed. */
export async function checkInstallation(
  client: KubeClient,
  { namespace, objects }: Installation,
  flags: DeployFlags,
  command: string,
): Promise<void> {
  if (spawnSync('kubectl', ['version', '--client']).error !== undefined)
    throw new Error('kubectl is not in PATH. To install it, see https://kubernetes.io/docs/tasks/tools/.');
  const foreign = objects.filter((object) => object.live !== undefined && !isOwned(object));
  if (foreign.length > 0) {
    const remedy = foreign.every(({ live }) => live?.name === namespace)
      ? `Select another namespace with '${command}${distribution.flagSeparator} --namespace NAME'.`
      : `Use another cluster, or follow ${projectFile('docs/installation/uninstall.md')}.`;
    throw new Error(`These objects exist, and the quickstart did not create them:\n${formatObjects(foreign)}${remedy}`);
  }
  if (objects.some(({ live }) => live?.deletionTimestamp !== undefined))
    throw new Error(`An earlier quickstart is partly deleted. Run '${removeQuickstart}' first.`);
  if (namespace !== (flags.namespace ?? namespace))
    throw new Error(
      `The quickstart already uses the namespace ${namespace}. Omit --namespace, or run '${removeQuickstart}' first.`,
    );
  // The new CRDs would hide the fields of a custom resource that belongs to another operator version.
  for (const kind of kinds) {
    const list = await ignoreApiError(client.list(kind.type, {}), 'NotFound');
    for (const cr of list?.items ?? []) requireCompatibleState({ kind, cr });
  }
}

/**
 * Creates the objects and the cloud of a manifest file, and labels its node. An existing cloud keeps its spec and its
 * nodes, and needs no preflight checks.
 */
export async function install(
  session: Session,
  objects: readonly InstallationObject[],
  manifestFile: string,
  node?: { readonly name: string; readonly labels: Readonly<Record<string, string>> },
): Promise<void> {
  const { client, namespace, operatorFlags = '' } = session;
  const resources = await Promise.all(
    readManifests([manifestFile]).map(async (manifest) => {
      const type = kinds.find((kind) => kind.type.kind === manifest.kind)?.type;
      if (type === undefined)
        throw new Error(`${manifestFile} must contain only resources of the operator, but has a ${manifest.kind}.`);
      const desired = { ...manifest, metadata: { ...manifest.metadata, namespace } };
      return { type, desired, live: await readMetadata(client, type, desired) };
    }),
  );
  const missing = resources.filter(({ live }) => live === undefined);

  for (const object of objects) if (object.type === Builtin.Namespace) await writeObject(session, object);
  if (missing.length === resources.length) {
    if (node !== undefined)
      await client.mergePatch(Builtin.Node, { name: node.name }, { metadata: { labels: node.labels } });
    printStep('Running the preflight checks');
    // The checks submit Pods in a dry run, which needs the namespace and its ServiceAccount.
    await waitUntil('the default ServiceAccount exists', session, () =>
      isFound(client.get(Builtin.ServiceAccount, { namespace, name: 'default' })),
    );
    const args = ['-f', manifestFile, ...(node === undefined ? [] : ['--nodes']), `--operator-flags=${operatorFlags}`];
    if (!(await runCommand(session, 'preflight', ...args)))
      throw new Error('The preflight checks did not pass. Follow their remedies, and run the command again.');
  }
  printStep('Installing the CRDs');
  for (const object of objects.filter(isCrd)) await writeObject(session, object);
  for (const { type } of kinds)
    await waitUntil(`the API server serves ${type.plural}`, session, () => isFound(client.list(type, { namespace })));
  for (const object of objects)
    if (object.type !== Builtin.Namespace && !isCrd(object)) await writeObject(session, object);
  if (missing.length > 0) printStep(`Applying ${manifestFile}`);
  // The user continues with `kubectl apply`, which can remove only the fields of this manager.
  for (const { type, desired } of missing) await client.apply(type, desired, { fieldManager: 'kubectl' });
}

/** Creates or updates an object. Retries after a timeout, because a busy API server validates large CRDs slowly. */
function writeObject(session: Session, object: InstallationObject): Promise<void> {
  const { client, signal } = session;
  const { type, desired } = object;
  signal.throwIfAborted();
  return waitUntil(`the API server accepts ${nameOf(object)}`, session, async () => {
    const live = await readMetadata(client, type, desired);
    if (live !== undefined && !isOwned({ ...object, live }))
      throw new Error(`Another client has created ${nameOf(object)}. Run '${removeQuickstart}'.`);
    const request =
      live?.uid === undefined
        ? client.create(type, desired)
        : client.apply(type, { ...desired, metadata: { ...desired.metadata, uid: live.uid } });
    return (await ignoreApiError(request, 'Timeout', 'AlreadyExists')) !== undefined;
  });
}

/** The API server responds with 429 while it initializes the storage of a new CRD. */
const isFound = async (request: Promise<object>): Promise<boolean> =>
  (await ignoreApiError(request, 'NotFound', 'TooManyRequests')) !== undefined;
