import type { Logger } from 'pino';
import type { KubeClient } from '../kube/client.ts';
import { Builtin } from '../kube/object.ts';

/**
 * Logs a warning if a namespace named `svc` exists. That namespace can capture traffic from all other namespaces to
 * names like `database.a.svc`. The admission policy in config/ forbids the name. However, the policy may be missing or
 * newer than the namespace.
 */
export async function warnIfSvcNamespaceExists(client: KubeClient, log: Logger): Promise<void> {
  // Ignore read errors, because a namespace-scoped operator has no permission to read Namespaces.
  const found = await client.get(Builtin.Namespace, { name: 'svc' }).catch(() => undefined);
  if (found === undefined) return;
  log.warn(
    'A namespace named svc exists, which is a security risk. Because of the DNS search path of Pods, a hostname such as database.default.svc can resolve to a Pod in the svc namespace. Any user who can ' +
      'create Services and Pods there can therefore intercept the passwords in every namespace. Delete the namespace, or restrict ' +
      'access to it. To inspect it, run: kubectl get all,rolebindings -n svc',
  );
}
