import type { KubeClient } from '../../kube/client.ts';
import { ignoreApiError } from '../../kube/errors.ts';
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
  const lists = await Promise.all(kinds.map(({ type }) => probe(client.list(type, { limit: 500 }))));
  if (lists.every((list) => list === undefined))
    return new CommandError(
      'The CRDs are not installed in this cluster. To install the CRDs and the operator, run: ' +
        [installation.crds ?? [], installation.operator].flat().join(' && '),
    );
  const found = lists.flatMap((list) => list?.items ?? []);
  const byNamespace = Map.groupBy(found, ({ metadata }) => metadata.namespace);
  const namespaceList = Array.from(byNamespace, ([name, { length }]) => `${name} (${length})`).join(', ');
  const kind = root?.kind ?? kinds[0]?.type.kind ?? '';
  const hint =
    namespaceList === ''
      ? `To deploy ${application}, create ${/^[AEIOU]/.test(kind) ? 'an' : 'a'} ${kind} resource with kubectl apply.`
      : `These namespaces contain ${application} resources: ${namespaceList}. Select a namespace with -n NAMESPACE.`;
  if (namespace !== undefined && (await probe(client.get(Builtin.Namespace, { name: namespace }))) === undefined)
    return new CommandError(`Namespace '${namespace}' does not exist. ${hint}`);
  const scope = namespace === undefined ? '' : ` in namespace '${namespace}'`;
  return new CommandError(`No ${application} resources found${scope}. ${hint}`, ExitCode.incomplete);
}

/** Resolves to undefined if the target of a request does not exist. A forbidden target counts as existing and empty. */
function probe<T extends object>(request: Promise<T>): Promise<Partial<T> | undefined> {
  const allowed = ignoreApiError(request, 'Forbidden').then((result): Partial<T> => result ?? {});
  return ignoreApiError(allowed, 'NotFound');
}
