/** Checks what the Node authorizer lets a compute node read, and follows the guide that revokes a node. */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { ScenarioContext } from '../scenarios/harness.ts';
import { createCephKeySecrets, withCephIfUsed } from '../support/ceph.ts';
import { nodeOf } from '../support/compute-cluster.ts';
import { runKubectlPlugin } from '../support/plugin.ts';
import { conditionOf } from '../support/test-cluster.ts';
import { startApiServerHarness } from './harness.ts';
import { kubectl } from './kubectl.ts';
import { OperatorProcess, testClusterEnv } from './operator.ts';

const nodes = ['compute-1', 'compute-2'] as const;
const [compromised, healthy] = nodes;
const TIMEOUT_SECONDS = 600;
const guide = readFileSync('docs/secure/compute-nodes.md', 'utf8');
const accessReview = {
  group: 'authorization.k8s.io',
  version: 'v1',
  apiVersion: 'authorization.k8s.io/v1',
  kind: 'SubjectAccessReview',
  plural: 'subjectaccessreviews',
  namespaced: false,
};

let harness: Awaited<ReturnType<typeof startApiServerHarness>>;
let scene: ScenarioContext;

beforeAll(async () => {
  harness = await startApiServerHarness(new OperatorProcess(undefined, { flags: ['--allow-privileged'] }));
  scene = new ScenarioContext(harness, await harness.createNamespace());
  const { namespace } = scene;
  kubectl('label', '--overwrite', 'namespace', namespace, 'pod-security.kubernetes.io/enforce=privileged');
  // The nodes have no taint, so only the preference keeps the control plane away from them.
  for (const name of nodes) {
    const node = parse(readFileSync('cluster/kwok/node.yaml', 'utf8').replaceAll('NODE_NAME', name)) as KubeObject;
    await harness.client.create(Builtin.Node, node);
    kubectl(
      'label',
      'node',
      name,
      `openstack.k8s.io/network=${namespace}.cloud-ovn`,
      `openstack.k8s.io/compute=${namespace}.cloud-nova`,
    );
  }
  await createCephKeySecrets(harness.client, namespace);
  const ingress = { waitForAddress: false, waitForCertificate: false };
  const endpoints = { public: { domains: ['example.org'], ingress, consoles: true } };
  await scene.create('OpenStackControlPlane', 'cloud', {
    spec: withCephIfUsed({ ovnNetwork: {}, cinder: {}, nova: { rbd: {} }, endpoints }),
  });
  await scene.waitForReady('OpenStackControlPlane', 'cloud', TIMEOUT_SECONDS);
});
afterAll(async () => {
  await harness.end();
  kubectl('delete', 'node', ...nodes, '--ignore-not-found');
});

/** Returns the names of the objects that the kubelet of a node may read. */
async function listReadable(node: string, kind: 'Secret' | 'ConfigMap' | 'PersistentVolumeClaim'): Promise<string[]> {
  const { namespace } = scene;
  const names = [];
  for (const {
    metadata: { name },
  } of (await harness.client.list<KubeObject>(Builtin[kind], { namespace })).items) {
    const resourceAttributes = { verb: 'get', resource: Builtin[kind].plural, namespace, name };
    const spec = { user: `system:node:${node}`, groups: ['system:nodes', 'system:authenticated'], resourceAttributes };
    const review = await harness.client.create<KubeObject>(accessReview, {
      apiVersion: accessReview.apiVersion,
      kind: accessReview.kind,
      metadata: { name: '' },
      spec,
    });
    if ((review['status'] as { allowed: boolean }).allowed) names.push(name);
  }
  return names;
}

/** Returns all values of the namespace's Secrets by `name/key`. */
async function readValues(): Promise<Map<string, string>> {
  const { items } = await harness.client.list(Builtin.Secret, { namespace: scene.namespace });
  return new Map(
    items.flatMap(({ metadata, data = {} }) =>
      Object.entries(data).map(([key, value]) => [`${metadata.name}/${key}`, atob(value).trim()] as const),
    ),
  );
}

/** Returns the text of the Secrets and Pods that a node can read. */
async function readAsNode(node: string): Promise<string> {
  const get = (...args: string[]) =>
    kubectl('get', '-n', scene.namespace, '-o', 'json', `--as=system:node:${node}`, '--as-group=system:nodes', ...args);
  const { items } = JSON.parse(get('secrets', ...(await listReadable(node, 'Secret')))) as {
    items: { data: Record<string, string> }[];
  };
  return [
    ...items.flatMap(({ data }) => Object.values(data).map(atob)),
    get('pods', `--field-selector=spec.nodeName=${node}`),
  ].join('\n');
}

/** Returns the `name/key` of each current password and private key that occurs in the text. */
async function findCredentials(text: string): Promise<string[]> {
  const isCopyOrPublic = /-(config|libvirt-secrets)\/|\.crt$|\/username$/;
  return [...(await readValues())].flatMap(([path, value]) =>
    !isCopyOrPublic.test(path) && value.length >= 12 && text.includes(value) ? [path] : [],
  );
}

const cephKeys = [expect.stringMatching(/^ceph-.*cinder\//), expect.stringMatching(/^ceph-.*nova\//)];

it('schedules only node agents on compute nodes', async () => {
  const pods = (await scene.list('Pod')).filter((pod) => nodeOf(pod).startsWith('compute-'));
  const others = pods.filter(({ metadata }) => metadata.ownerReferences?.[0]?.kind !== 'DaemonSet');
  expect(pods.length - others.length).toBe(5 * nodes.length);
  expect(others.map(({ metadata }) => metadata.name).filter((name) => !name.includes('-drain-guard-'))).toEqual([]);
});

it('lets a compute node read only the documented Secrets, which hold only the credentials of nodes', async () => {
  expect(new Set(await listReadable(compromised, 'Secret'))).toEqual(new Set(guide.match(/(?<=`)cloud-[\w-]+(?=`)/g)));
  expect(await listReadable(compromised, 'ConfigMap')).toEqual([]);
  expect(await listReadable(compromised, 'PersistentVolumeClaim')).toEqual([]);
  expect(await findCredentials(await readAsNode(compromised))).toEqual([
    ...cephKeys,
    'cloud-neutron-metadata-secret/secret',
    'cloud-nova-broker-user/compute-password',
    'cloud-nova-libvirt-tls/tls.key',
    'cloud-nova-migration-keys/0',
    'cloud-nova-migration-keys/1',
    'cloud-nova-node-user/password',
    'cloud-nova-qemu-tls/tls.key',
    'cloud-nova-transport/tls.key',
    'cloud-ovn-chassis/tls.key',
  ]);
});

it('replaces each generated credential of a node that is revoked as documented', async () => {
  const [stolen, before] = [await readAsNode(compromised), await readValues()];
  const isIdle = async (kind: string, name: string) => {
    const resource = await scene.getOrThrow(kind, name);
    return (
      conditionOf(resource, 'Ready')?.status === 'True' &&
      !/Granting|Replacing|Revoking|Distributing|RemovingOld/.test(
        JSON.stringify(
          Object.entries((resource['status'] as { machine: { value: object } }).machine.value).filter(
            ([workflow]) => !/^(Libvirt|QEMU)/.test(workflow),
          ),
        ),
      )
    );
  };
  for (const command of guide.match(/(?<=^ +kubectl ).*/gm) ?? []) {
    const args = command.replace('-n openstack', `-n ${scene.namespace}`).split(' ');
    if (args[0] !== 'openstack') {
      kubectl(...args);
      continue;
    }
    const secret = args.slice(-2).join('-').replace(/.*\//, '');
    await runKubectlPlugin(testClusterEnv('KUBECONFIG'), ...args.slice(1));
    const isRotated = async () =>
      [...(await readValues())].some(([path, value]) => path.startsWith(`${secret}/`) && value !== before.get(path));
    await scene.waitFor(`${secret} is rotated`, isRotated, TIMEOUT_SECONDS);
    await harness.settle(scene.namespace);
    await scene.waitFor(
      `${secret} is rolled out`,
      async () => (await isIdle('Nova', 'cloud-nova')) && isIdle('OVNNetwork', 'cloud-ovn'),
      TIMEOUT_SECONDS,
    );
  }
  expect(await listReadable(compromised, 'Secret')).toEqual([]);
  expect(await findCredentials(stolen)).toEqual(cephKeys);
  expect(await findCredentials(await readAsNode(healthy))).toEqual(
    expect.arrayContaining(['cloud-nova-node-user/password', 'cloud-ovn-chassis/tls.key']),
  );
  const after = await readValues();
  for (const name of ['ovn-chassis', 'nova-transport', 'nova-libvirt-tls', 'nova-qemu-tls']) {
    const old = new X509Certificate(before.get(`cloud-${name}/tls.crt`) ?? '');
    const bundle = after.get(`cloud-${name}/ca.crt`)?.split(/(?=-----BEGIN)/) ?? [];
    expect(
      bundle.map((pem) => old.verify(new X509Certificate(pem).publicKey)),
      name,
    ).toEqual([false]);
  }
});
