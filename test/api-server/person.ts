import { randomUUID } from 'node:crypto';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/config.ts';
import { systemClock as clock } from '../../src/runtime/system.ts';
import type { Scene } from '../scenarios/bench.ts';
import { accountKubeconfig, userKubeconfig } from '../support/real-cluster.ts';
import { applyAll, kubectl } from './kubectl.ts';
import { OperatorProcess, place } from './operator.ts';

const rbac = 'rbac.authorization.k8s.io';

/** Somebody with a certificate of his own, who may do this in the scene's namespace, and nothing else anywhere. */
export async function personWho(scene: Scene, verb: string, resource: string): Promise<HttpKubeClient> {
  const name = `person-${randomUUID().slice(0, 8)}`;
  const [plural = '', ...group] = resource.split('.');
  const rules = [{ verbs: [verb], apiGroups: [group.join('.')], resources: [plural] }];
  applyAll(...role(scene.namespace, name, rules, { apiGroup: rbac, kind: 'User', name }));
  const kubeconfig = userKubeconfig(place('CLUSTER'), name);
  // The API server learns of a Role a moment later.
  await scene.until(`${name} may ${verb} ${resource}`, async () => isAllowed(name, scene, verb, resource));
  return new HttpKubeClient(await loadKubeConfig({ clock, kubeconfig }), { clock });
}

function isAllowed(name: string, { namespace }: Scene, verb: string, resource: string): boolean {
  try {
    return kubectl('auth', 'can-i', verb, resource, '-n', namespace, '--as', name).startsWith('yes');
  } catch {
    // It says no by its exit code.
    return false;
  }
}

/** Another operator, installed in this namespace with all the rights that the first one has. */
export function secondOperator(namespace: string): OperatorProcess {
  const name = 'openstack-operator';
  const account = { kind: 'ServiceAccount', name, namespace };
  const { rules } = JSON.parse(kubectl('get', 'role', name, '-n', name, '-o', 'json')) as { rules: object[] };
  applyAll(
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name, namespace } },
    ...role(namespace, name, rules, account),
    {
      apiVersion: `${rbac}/v1`,
      kind: 'ClusterRoleBinding',
      metadata: { name: namespace },
      roleRef: { apiGroup: rbac, kind: 'ClusterRole', name },
      subjects: [account],
    },
  );
  const kubeconfig = accountKubeconfig(place('CLUSTER'), namespace);
  return new OperatorProcess(undefined, { namespace, kubeconfig });
}

/** A Role and who has it. */
function role(namespace: string, name: string, rules: readonly object[], subject: object): object[] {
  const common = { apiVersion: `${rbac}/v1`, metadata: { namespace, name } };
  const roleRef = { apiGroup: rbac, kind: 'Role', name };
  return [
    { ...common, kind: 'Role', rules },
    { ...common, kind: 'RoleBinding', roleRef, subjects: [subject] },
  ];
}
