import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../../src/kube/object.ts';
import { condition, makeNamespace, operatorNamespace, uninstall } from '../support/cloud.ts';
import { dump } from '../support/dump.ts';
import { get, kubectl, list, within } from '../support/kubectl.ts';
import { linesOf, newReader, type Reader } from '../support/reader.ts';

const namespace = 'installed';
const install = linesOf('docs/installation/install.md');
let reader: Reader;
let before: ReadonlySet<string>;

/** docs/installation/install.md and the end of docs/concepts/deletion.md, as they stand. */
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
    await typeUnder('Without Helm');
    await rolledOut();
  });

  it('has Helm take it over, by the image that he has made and pushed', async () => {
    const said = await typeUnder('Installing the operator', (line) => `${line} --take-ownership --force-conflicts`);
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
    await typeUnder('Upgrade, way back, end');
    expect(await get(operatorNamespace, 'deployment', 'openstack-operator')).toBeUndefined();
    expect(await uid()).toBe(had);
    await reader.type(install.find(isInstall)?.text ?? '');
    await rolledOut();
  });

  it('and ends all of it: what is left is what the page says', async () => {
    for (const { text } of linesOf('docs/concepts/deletion.md').filter(({ under }) => under === 'Uninstalling'))
      await reader.type(text);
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

/** `installed`: what becomes of the line by which Helm installs. */
async function typeUnder(heading: string, installed = (line: string): string => line): Promise<string> {
  let said = '';
  for (const line of install)
    if (line.under === heading) said += await reader.type(isInstall(line) ? installed(line.text) : line.text);
  return said;
}

function isInstall({ text }: { readonly text: string }): boolean {
  return text.startsWith('helm install openstack-operator oci:');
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
