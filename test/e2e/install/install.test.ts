import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../../src/kube/object.ts';
import {
  waitForCondition,
  createRestrictedNamespace,
  operatorNamespace,
  uninstallOperator,
} from '../support/cluster.ts';
import { dumpClusterState } from '../support/dump.ts';
import { getObject, kubectl, listObjects, kubectlTimeoutFlag, waitFor } from '../support/kubectl.ts';
import { commandsUnderHeadings, helmInstallCommands, createDocsShell, type DocsShell } from '../support/docs-shell.ts';

const namespace = 'installed';
const installCommands = helmInstallCommands();
const uninstallPage = 'docs/installation/uninstall.md';
let shell: DocsShell;
let initialObjects: ReadonlySet<string>;

/** Runs the commands of install.md, upgrade-operator.md and uninstall.md in docs/installation. */
describe('The documented installation commands', () => {
  beforeAll(async () => {
    await uninstallOperator();
    // Wait for the node's Lease before listing the initial objects of the cluster. The kubelet creates it a few seconds
    // after the node is Ready.
    await waitFor('the Lease of the node', 60, async () => (await listObjects('kube-node-lease', 'leases')).length > 0);
    initialObjects = await listAllObjects();
    shell = await createDocsShell();
  }, 600_000);
  afterAll(() => shell?.close());
  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000);
  });

  it('install the operator without Helm', async () => {
    await runCommands(commandsUnderHeadings('docs/installation/install.md', 'Install with Kustomize'));
    await waitForOperatorRollout();
  });

  it('let Helm adopt the installation, using an image that is built and pushed locally', async () => {
    const output = await runCommands(
      installCommands.map((line) => (isInstall(line) ? `${line} --take-ownership --force-conflicts` : line)),
    );
    await waitForOperatorRollout();
    const [, image = ''] = /image (\S+@sha256:[0-9a-f]{64})/.exec(output) ?? [];
    const pods = await listObjects(operatorNamespace, 'pods', '-l', 'app.kubernetes.io/name=openstack-operator');
    const containerStatuses = pods
      .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
      .map(({ status }) => (status as { containerStatuses: { imageID: string }[] }).containerStatuses);
    expect(containerStatuses.flat().map(({ imageID }) => imageID)).toEqual([image, image]);

    await createRestrictedNamespace(namespace);
    for (const kind of ['mariadb', 'memcached'])
      await kubectl(['apply', '-n', namespace, '-f', `samples/${kind}.yaml`]);
    await waitForCondition(namespace, 'mariadb/mariadb', 'Ready');
    await waitForCondition(namespace, 'memcached/memcached', 'Ready');
  });

  it('upgrade, roll back and uninstall the operator without deleting the managed resources', async () => {
    const getUid = async () => (await getObject(namespace, 'deployment', 'memcached'))?.metadata.uid;
    const initialUid = await getUid();
    await runCommands(
      commandsUnderHeadings(
        'docs/installation/upgrade-operator.md',
        'Upgrade with Helm',
        'Verify the upgrade',
        'Roll back the operator',
      ),
    );
    await runCommands(commandsUnderHeadings(uninstallPage, 'Remove only the operator'));
    expect(await getObject(operatorNamespace, 'deployment', 'openstack-operator')).toBeUndefined();
    expect(await getUid()).toBe(initialUid);
    await shell.run(installCommands.find(isInstall) ?? '');
    await waitForOperatorRollout();
  });

  it('remove everything except the objects that the documentation lists', async () => {
    await runCommands(commandsUnderHeadings(uninstallPage, 'Remove all control planes and the operator'));
    const remaining = [...(await listAllObjects())].filter((object) => !initialObjects.has(object));
    const createdByKubernetes = ['ConfigMap kube-root-ca.crt', 'ServiceAccount default'];
    expect(remaining.toSorted()).toEqual(
      [
        `Namespace ${namespace}`,
        ...[
          ...createdByKubernetes,
          'PersistentVolumeClaim data-mariadb-0',
          'Secret mariadb-root-password',
          'Secret mariadb-tls',
          'Secret mariadb-tls-ca',
          'Secret memcached-identity-tls',
          'Secret memcached-identity-tls-ca',
          'Secret memcached-tls',
          'Secret memcached-tls-ca',
        ].map((object) => `${object} in ${namespace}`),
        `Namespace ${operatorNamespace}`,
        ...[...createdByKubernetes, 'Lease openstack-operator', 'Secret openstack-operator-digest-key'].map(
          (object) => `${object} in ${operatorNamespace}`,
        ),
      ].toSorted(),
    );
  });
});

/** Runs the commands in order and returns their combined output. */
async function runCommands(commands: readonly string[]): Promise<string> {
  let output = '';
  for (const command of commands) output += await shell.run(command);
  return output;
}

function isInstall(command: string): boolean {
  return command.startsWith('helm install openstack-operator oci:');
}

function waitForOperatorRollout(): Promise<string> {
  return kubectl([
    'rollout',
    'status',
    '-n',
    operatorNamespace,
    'deployment/openstack-operator',
    kubectlTimeoutFlag(90),
  ]);
}

/**
 * Returns all objects in the cluster. Skips terminating objects, and short-lived types that Kubernetes creates and
 * deletes continually.
 */
async function listAllObjects(): Promise<Set<string>> {
  const types = (await kubectl(['api-resources', '--verbs=list', '-o', 'name'])).trim().split('\n');
  const persistentTypes = types.filter(
    (type) => !/^(events|endpoint|componentstatuses|pods\.metrics|nodes\.metrics)/.test(type),
  );
  const text = await kubectl(['get', '-A', persistentTypes.join(','), '-o', 'json', '--show-managed-fields=false']);
  const { items } = JSON.parse(text) as { items: KubeObject[] };
  return new Set(
    items
      .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
      .map(
        ({ kind, metadata: { namespace: objectNamespace, name } }) =>
          `${kind} ${name}${objectNamespace === undefined ? '' : ` in ${objectNamespace}`}`,
      ),
  );
}
