import type { Logger } from 'pino';
import type { KubeClient } from '../kube/client.ts';
import { Builtin } from '../kube/object.ts';

/**
 * Warns of a namespace `svc`, which is given what Pods of all others send to `mariadb.a.svc`. The policy in config/ refuses a
 * new one; it may have been there before, or nobody has installed the policy.
 */
export async function warnIfSvcNamespaceExists(client: KubeClient, log: Logger): Promise<void> {
  // An operator for one namespace may not look.
  const found = await client.get(Builtin.Namespace, { name: 'svc' }).catch(() => undefined);
  if (found === undefined) return;
  log.warn(
    'A namespace named svc exists. DNS names such as mariadb.a.svc resolve to that namespace first, so any user who can ' +
      'create Services and Pods in it can intercept the passwords of every control plane. Delete the namespace, or restrict ' +
      'access to it. To inspect it, run: kubectl get all,rolebindings -n svc',
  );
}
