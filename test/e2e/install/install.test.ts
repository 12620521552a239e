import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../../src/kube/object.ts';
import { condition, makeNamespace, operatorNamespace, uninstall } from '../support/cloud.ts';
import { dump } from '../support/dump.ts';
import { get, kubectl, list, within } from '../support/kubectl.ts';
import { commandsUnder, helmInstallation, newReader, type Reader } from '../support/reader.ts';

const namespace = 'installed';
const install = helmInstallation();
const uninstallPage = 'docs/installation/uninstall.md';
let reader: Reader;
let before: ReadonlySet<string>;

/** Runs the commands of install.md, upgrade-operator.md and uninstall.md in docs/installation. */
describe('a newcomer types the lines of the page', () => {
  beforeAll(async () => {
    await uninstall();
    before = await everything();
    reader = await newReader();
  }, 600_000);
  afterAll(() => reader?.leave());
  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => console.log(await dump([namespace])), 120_000);
  });

  it('and has an operator without Helm', async () => {
    await run(commandsUnder('docs/installation/install.md', 'Install with Kustomize'));
    await rolledOut();
  });

  it('has Helm take it over, by the image that he has made and pushed', async () => {
    const said = await run(
      install.map((line) => (isInstall(line) ? `${line} --take-ownership --force-conflicts` : line)),
    );
    await rolledOut();
    const [, image = ''] = /image (\S+@sha256:[0-9a-f]{64})/.exec(said) ?? [];
    const pods = await list(operatorNamespace, 'pods', '-l', 'app.kubernetes.io/name=openstack-operator');
    const ran = pods
      .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
      .map(({ status }) => (status as { containerStatuses: { imageID: string }[] }).containerStatuses);
    expect(ran.flat().map(({ imageID }) => imageID)).toEqual([image, image]);

    await makeNamespace(namespace);
    for (const kind of ['mariadb', 'memcached'])
      await kubectl(['apply', '-n', namespace, '-f', `samples/${kind}.yaml`]);
    await condition(namespace, 'mariadb/mariadb', 'Ready');
    await condition(namespace, 'memcached/memcached', 'Ready');
  });

  it('upgrades it, goes back and takes it away, and no cloud with it', async () => {
    const uid = async () => (await get(namespace, 'deployment', 'memcached'))?.metadata.uid;
    const had = await uid();
    await run(
      commandsUnder(
        'docs/installation/upgrade-operator.md',
        'Upgrade with Helm',
        'Verify the upgrade',
        'Roll back the operator',
      ),
    );
    await run(commandsUnder(uninstallPage, 'Remove only the operator'));
    expect(await get(operatorNamespace, 'deployment', 'openstack-operator')).toBeUndefined();
    expect(await uid()).toBe(had);
    await reader.type(install.find(isInstall) ?? '');
    await rolledOut();
  });

  it('and ends all of it: what is left is what the page says', async () => {
    await run(commandsUnder(uninstallPage, 'Remove all control planes and the operator'));
    const left = [...(await everything())].filter((each) => !before.has(each));
    const madeByKubernetes = ['ConfigMap kube-root-ca.crt', 'ServiceAccount default'];
    expect(left.toSorted()).toEqual(
      [
        `Namespace ${namespace}`,
        ...[
          ...madeByKubernetes,
          'PersistentVolumeClaim data-mariadb-0',
          'Secret mariadb-root-password',
          'Secret mariadb-tls',
          'Secret mariadb-tls-ca',
        ].map((each) => `${each} in ${namespace}`),
        `Namespace ${operatorNamespace}`,
        ...[...madeByKubernetes, 'Lease openstack-operator', 'Secret openstack-operator-digest-key'].map(
          (each) => `${each} in ${operatorNamespace}`,
        ),
      ].toSorted(),
    );
  });
});

/** Runs the commands in order and returns their combined output. */
async function run(commands: readonly string[]): Promise<string> {
  let output = '';
  for (const command of commands) output += await reader.type(command);
  return output;
}

function isInstall(command: string): boolean {
  return command.startsWith('helm install openstack-operator oci:');
}

function rolledOut(): Promise<string> {
  return kubectl(['rollout', 'status', '-n', operatorNamespace, 'deployment/openstack-operator', within(90)]);
}

/** Every object of the cluster that is to stay, but for what Kubernetes itself makes and takes away all the time. */
async function everything(): Promise<Set<string>> {
  const types = (await kubectl(['api-resources', '--verbs=list', '-o', 'name'])).trim().split('\n');
  const lasting = types.filter(
    (type) => !/^(events|endpoint|componentstatuses|pods\.metrics|nodes\.metrics)/.test(type),
  );
  const text = await kubectl(['get', '-A', lasting.join(','), '-o', 'json', '--show-managed-fields=false']);
  const { items } = JSON.parse(text) as { items: KubeObject[] };
  return new Set(
    items
      .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
      .map(({ kind, metadata: { namespace: of, name } }) => `${kind} ${name}${of === undefined ? '' : ` in ${of}`}`),
  );
}
