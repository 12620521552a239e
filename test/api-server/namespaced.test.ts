import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Label } from '../../src/machines/engine/annotations.ts';
import { ScenarioContext } from '../scenarios/harness.ts';
import { createOperatorKubeconfig } from '../support/real-cluster.ts';
import { startApiServerHarness } from './harness.ts';
import { applyAll, kubectl } from './kubectl.ts';
import { OperatorProcess, testClusterEnv, readOperatorRequests } from './operator.ts';
import { MANAGED_BY, ENABLED_LABEL } from '../../src/machines/openstack/operator.ts';

const namespace = `alone-${process.pid}`;
const serviceAccount = `system:serviceaccount:${namespace}:openstack-operator`;
let harness: Awaited<ReturnType<typeof startApiServerHarness>>;

/** Follows docs/installation/namespace-scoped.md: applies a kustomization that sets only the namespace. */
function install(): void {
  const folder = mkdtempSync(join(tmpdir(), 'namespaced-'));
  const resources = [relative(folder, resolve('config/namespaced'))];
  writeFileSync(join(folder, 'kustomization.yaml'), JSON.stringify({ namespace, resources }));
  kubectl('apply', '-k', folder);
  // The test runs the operator as a local process, so its Deployment is not needed.
  kubectl('-n', namespace, 'delete', 'deployment', 'openstack-operator', '--wait=true');
}

beforeAll(async () => {
  const labels = { [ENABLED_LABEL]: 'true', 'pod-security.kubernetes.io/enforce': 'restricted' };
  applyAll({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, labels } });
  install();
  const kubeconfig = createOperatorKubeconfig(testClusterEnv('CLUSTER'), namespace);
  harness = await startApiServerHarness(
    new OperatorProcess(undefined, { namespace, kubeconfig, watchNamespace: namespace }),
  );
});
afterAll(() => harness?.end());

describe('an operator that has only a Role in one namespace', () => {
  it('has no permissions outside its namespace', () => {
    const canI = (...args: string[]): string => {
      try {
        return kubectl('auth', 'can-i', ...args, '--as', serviceAccount).trim();
      } catch (error) {
        return String((error as { stdout?: unknown }).stdout).trim();
      }
    };
    expect(canI('get', 'secrets', '-n', namespace)).toBe('yes');
    expect(canI('get', 'secrets', '-n', 'default')).toBe('no');
    expect(canI('list', 'secrets', '-A')).toBe('no');
    expect(canI('create', 'deployments.apps', '-n', 'kube-system')).toBe('no');
    expect(canI('get', 'namespaces')).toBe('no');
  });

  it.each(['Delete', 'Retain'])('deploys, repairs and deletes services with deletionPolicy %s', async (policy) => {
    const scene = new ScenarioContext(harness, namespace);
    const [storageClass] = (await scene.list('StorageClass')).map(({ metadata }) => metadata.name);
    const spec = { deletionPolicy: policy };
    const storage = { size: '1Gi', storageClassName: storageClass };
    await scene.createKeystoneStack({ mariadb: { ...spec, storage }, memcached: spec, keystone: spec });
    await scene.delete('Deployment', 'keystone-api');
    await scene.waitFor(
      'the Deployment is recreated',
      async () => (await scene.get('Deployment', 'keystone-api')) !== undefined,
    );
    await scene.waitForReady('Keystone', 'keystone');
    for (const kind of ['Keystone', 'Memcached', 'MariaDB']) await scene.delete(kind, kind.toLowerCase());
    for (const kind of ['Keystone', 'Memcached', 'MariaDB']) await scene.waitForDeletion(kind, kind.toLowerCase());
    const managedSelector = `${Label.managedBy}=${MANAGED_BY}`;
    const remainingKinds = async (): Promise<string[]> => {
      const kinds = ['Service', 'Deployment', 'StatefulSet', 'Job', 'Secret', 'PersistentVolumeClaim'];
      const lists = await Promise.all(kinds.map((kind) => scene.list(kind, managedSelector)));
      return lists.flat().map(({ kind }) => kind);
    };
    const retainedKinds = policy === 'Delete' ? [] : ['Secret', 'PersistentVolumeClaim'];
    await scene.waitFor('only retained data remains', async () =>
      (await remainingKinds()).every((kind) => retainedKinds.includes(kind)),
    );
    expect(new Set(await remainingKinds())).toEqual(new Set(retainedKinds));
    const denied = readOperatorRequests(namespace).filter(({ code }) => code === 403);
    // Only two reads may be denied: the namespace and the CRDs. The operator reads them to detect their deletion, and
    // continues if access is denied.
    expect(new Set(denied.map(({ verb, resource }) => `${verb} ${resource}`))).toEqual(
      new Set(['get namespaces', 'get customresourcedefinitions']),
    );
  });

  it('is deleted with its namespace after the finalizers are removed manually', async () => {
    const scene = new ScenarioContext(harness, namespace);
    await scene.create('Memcached', 'memcached');
    await scene.waitForReady('Memcached', 'memcached');
    await harness.operator.stop();
    kubectl('delete', 'namespace', namespace, '--wait=false');
    await scene.waitFor('all Deployments are deleted', async () => (await scene.list('Deployment')).length === 0);
    expect(await scene.get('Memcached', 'memcached')).toBeDefined();
    for (const name of kubectl('get', 'openstack', '-n', namespace, '-o', 'name').trim().split('\n'))
      kubectl('patch', '-n', namespace, name, '--type=merge', '-p', '{"metadata":{"finalizers":null}}');
    await scene.waitForDeletion('Namespace', namespace);
  });
});
