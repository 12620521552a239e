import { randomUUID } from 'node:crypto';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/kubeconfig.ts';
import { systemClock as clock } from '../../src/runtime/system.ts';
import type { ScenarioContext } from '../scenarios/harness.ts';
import { createOperatorKubeconfig, createUserKubeconfig } from '../support/real-cluster.ts';
import { applyAll, kubectl } from './kubectl.ts';
import { OperatorProcess, testClusterEnv } from './operator.ts';
import { MANAGED_BY } from '../../src/machines/openstack/operator.ts';

const rbacGroup = 'rbac.authorization.k8s.io';

/** Creates a user who has only this permission, in the test namespace. Returns a client with the user's certificate. */
export async function createUserWithPermission(
  scene: ScenarioContext,
  verb: string,
  resource: string,
): Promise<HttpKubeClient> {
  const name = `person-${randomUUID().slice(0, 8)}`;
  const [plural = '', ...group] = resource.split('.');
  const rules = [{ verbs: [verb], apiGroups: [group.join('.')], resources: [plural] }];
  applyAll(...roleWithBinding(scene.namespace, name, rules, { apiGroup: rbacGroup, kind: 'User', name }));
  const kubeconfig = createUserKubeconfig(testClusterEnv('CLUSTER'), name);
  // The API server applies a new Role asynchronously.
  await scene.waitFor(`${name} may ${verb} ${resource}`, async () => isAllowed(name, scene, verb, resource));
  return new HttpKubeClient(await loadKubeConfig({ clock, kubeconfig }), { fieldManager: MANAGED_BY, clock });
}

function isAllowed(name: string, { namespace }: ScenarioContext, verb: string, resource: string): boolean {
  try {
    return kubectl('auth', 'can-i', verb, resource, '-n', namespace, '--as', name).startsWith('yes');
  } catch {
    // kubectl exits with 1 if the request is not allowed.
    return false;
  }
}

/** Installs a second operator in `namespace`, with the same permissions as the first. Does not start its process. */
export function installSecondOperator(namespace: string): OperatorProcess {
  const name = 'openstack-operator';
  const account = { kind: 'ServiceAccount', name, namespace };
  const { rules } = JSON.parse(kubectl('get', 'role', name, '-n', name, '-o', 'json')) as { rules: object[] };
  applyAll(
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name, namespace } },
    ...roleWithBinding(namespace, name, rules, account),
    {
      apiVersion: `${rbacGroup}/v1`,
      kind: 'ClusterRoleBinding',
      metadata: { name: namespace },
      roleRef: { apiGroup: rbacGroup, kind: 'ClusterRole', name },
      subjects: [account],
    },
  );
  const kubeconfig = createOperatorKubeconfig(testClusterEnv('CLUSTER'), namespace);
  return new OperatorProcess(undefined, { namespace, kubeconfig });
}

/** Returns a Role and a RoleBinding that grants it to `subject`. */
export function roleWithBinding(namespace: string, name: string, rules: readonly object[], subject: object): object[] {
  const common = { apiVersion: `${rbacGroup}/v1`, metadata: { namespace, name } };
  const roleRef = { apiGroup: rbacGroup, kind: 'Role', name };
  return [
    { ...common, kind: 'Role', rules },
    { ...common, kind: 'RoleBinding', roleRef, subjects: [subject] },
  ];
}
