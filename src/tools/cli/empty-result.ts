import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import { Builtin } from '../../kube/object.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { CommandError, ExitCode } from './command.ts';

/**
 * Returns the error for a command that found no custom resources. If the CRDs or the namespace are missing, the message
 * explains that.
 */
export async function explainEmptyResult(
  client: KubeClient,
  kinds: readonly KindOutline[],
  namespace: string | undefined,
): Promise<CommandError> {
  const { application, installation, root } = getOperatorOf(kinds);
  const countsByNamespace = await countResourcesByNamespace(client, kinds);
  if (countsByNamespace === 'crdsMissing')
    return new CommandError(
      'The CRDs are not installed in this cluster. To install the CRDs and the operator, run: ' +
        [installation.crds ?? [], installation.operator].flat().join(' && '),
    );
  const namespaceList = [...countsByNamespace].map(([name, count]) => `${name} (${count})`).join(', ');
  const kind = root?.kind ?? kinds[0]?.type.kind ?? '';
  const hint =
    namespaceList === ''
      ? `To deploy ${application}, create ${/^[AEIOU]/.test(kind) ? 'an' : 'a'} ${kind} resource with kubectl apply.`
      : `These namespaces contain ${application} resources: ${namespaceList}. Select a namespace with -n NAMESPACE.`;
  if (namespace === undefined)
    return new CommandError(`No ${application} resources found. ${hint}`, ExitCode.incomplete);
  if (!(await namespaceExists(client, namespace)))
    return new CommandError(`Namespace '${namespace}' does not exist. ${hint}`);
  return new CommandError(
    `No ${application} resources found in namespace '${namespace}'. ${hint}`,
    ExitCode.incomplete,
  );
}

/**
 * Counts the custom resources in each namespace, and skips kinds that the user may not list. Returns `'crdsMissing'` if
 * none of the CRDs is installed.
 */
async function countResourcesByNamespace(
  client: KubeClient,
  kinds: readonly KindOutline[],
): Promise<ReadonlyMap<string, number> | 'crdsMissing'> {
  const countsByNamespace = new Map<string, number>();
  const results = await Promise.all(
    kinds.map(async ({ type }) => {
      try {
        const { items } = await client.list(type, { limit: 500 });
        for (const { metadata } of items) {
          const { namespace = '' } = metadata;
          countsByNamespace.set(namespace, (countsByNamespace.get(namespace) ?? 0) + 1);
        }
        return 'installed';
      } catch (error) {
        if (isApiError(error, 'NotFound')) return 'crdsMissing';
        if (isApiError(error, 'Forbidden')) return 'installed';
        throw error;
      }
    }),
  );
  return results.every((result) => result === 'crdsMissing') ? 'crdsMissing' : countsByNamespace;
}

async function namespaceExists(client: KubeClient, name: string): Promise<boolean> {
  try {
    await client.get(Builtin.Namespace, { name });
    return true;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return false;
    // Without permission to get the namespace, assume that it exists.
    if (isApiError(error, 'Forbidden')) return true;
    throw error;
  }
}
