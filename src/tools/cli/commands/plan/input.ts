/** Selects the manifests and the operator's settings for a simulation. */
import { Option } from 'commander';
import { ignoreApiError } from '../../../../kube/errors.ts';
import type { KubeClient } from '../../../../kube/client.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import type { KindDefinition } from '../../../../machines/engine/kind.ts';
import { getOperatorOf, type OperatorConfig } from '../../../../machines/engine/operator-definition.ts';
import { isOwnResource, isPlanInput, isSecret } from '../../../plan/selection.ts';
import { readLeaderInfo } from '../../../../runtime/leader-info.ts';
import { UsageError } from '../../../../runtime/usage-error.ts';
import { version } from '../../../../runtime/version.ts';
import type { CommandContext } from '../../command.ts';
import { detectArchitecture } from '../../../../runtime/node-architecture.ts';

/** Returns an option that can be repeated. Its parsed value is a list of file names. */
export function filesOption(flags: string, description: string): Option {
  return new Option(flags, description).argParser((file, earlier: string[] | undefined) => [...(earlier ?? []), file]);
}

type NamespaceContext = Pick<CommandContext, 'cli' | 'namespace' | 'hasNamespaceFlag'>;

/**
 * Returns the namespace of the custom resources, or else that of the Secrets or the Namespace. If the manifests have
 * several, `--namespace` selects one.
 *
 * @throws UsageError if the namespace is ambiguous, or if `--namespace` matches none of these objects.
 */
export function selectNamespace(
  manifests: readonly KubeObject[],
  { cli, namespace = 'default', hasNamespaceFlag }: NamespaceContext,
): string {
  const namespaceOf = ({ metadata }: KubeObject): string => metadata.namespace || namespace;
  const groups = [
    manifests.filter((object) => isOwnResource(cli.kinds, object)).map(namespaceOf),
    manifests.filter(isSecret).map(namespaceOf),
    manifests.filter(({ kind }) => kind === 'Namespace').map(({ metadata }) => metadata.name),
  ];
  const names = [...new Set(groups.find(({ length }) => length > 0) ?? [namespace])];
  if (hasNamespaceFlag && !names.includes(namespace))
    throw new UsageError(
      `--namespace is ${namespace}, but the manifests are for the namespace ${names.join(' and ')}. Correct or omit the flag.`,
    );
  if (hasNamespaceFlag) return namespace;
  if (names.length > 1)
    throw new UsageError(`The manifests are for the namespaces ${names.join(' and ')}. Select one with --namespace.`);
  return names[0] ?? namespace;
}

/** Gives each object without a namespace that of the context, as kubectl does. A cluster-scoped kind ignores it. */
export function withDefaultNamespace(
  manifests: readonly KubeObject[],
  { namespace = 'default' }: NamespaceContext,
): KubeObject[] {
  return manifests.map((each) => ({
    ...each,
    metadata: { ...each.metadata, namespace: each.metadata.namespace || namespace },
  }));
}

/** Returns the custom resources and the Secrets of a namespace, without the objects of other applications. */
export function selectCloudObjects(
  kinds: readonly KindDefinition[],
  namespace: string,
  manifests: readonly KubeObject[],
): KubeObject[] {
  return manifests.filter(
    (object) => (isOwnResource(kinds, object) || isSecret(object)) && isPlanInput(kinds, namespace, object),
  );
}

/** Finds the operator that manages a namespace. `warnings` is not empty if a simulation may differ from that operator. */
export async function findOperator(
  { cli, client }: CommandContext,
  namespace: string,
  override: OperatorConfig | undefined,
): Promise<{ operatorNamespace: string; settings: OperatorConfig; warnings: string[] }> {
  const operator = getOperatorOf(cli.kinds);
  const lists = await Promise.all(
    cli.kinds.map(({ type }) => ignoreApiError(client.list(type, { namespace, limit: 1 }), 'NotFound', 'Forbidden')),
  );
  const [recorded] = lists.flatMap(
    (list) => list?.items[0]?.metadata.annotations?.[operator.annotations.operator] ?? [],
  );
  const operatorNamespace = recorded ?? (await findLeaseNamespace(client, operator.name)) ?? operator.name;
  const lease = await ignoreApiError(
    client.get(Builtin.Lease, { namespace: operatorNamespace, name: operator.name }),
    'NotFound',
    'Forbidden',
  );
  const leader = readLeaderInfo(operator, lease);
  const warning =
    leader === undefined
      ? `The version of the operator is unknown, because Lease/${operator.name} in the namespace ${operatorNamespace} is unreadable or does not name it. The plan assumes version ${version}${override ? '' : ` with the default flags${operator.plugin === undefined ? '' : '. To set others, use --operator-flags'}`}.`
      : `The operator has version ${leader.version}, but this plugin simulates version ${version}. For an exact plan, use the plugin of version ${leader.version}.`;
  // An override has an IP family only if it sets the flag.
  const architecture = leader?.settings.architecture ?? (await detectArchitecture(client, operator));
  const settings = { ...operator.settings, ...leader?.settings, architecture, ...override };
  return { operatorNamespace, settings, warnings: leader?.version === version ? [] : [warning] };
}

async function findLeaseNamespace(client: KubeClient, operatorName: string): Promise<string | undefined> {
  const { items = [] } =
    (await ignoreApiError(
      client.list(Builtin.Lease, { fieldSelector: `metadata.name=${operatorName}` }),
      'NotFound',
      'Forbidden',
    )) ?? {};
  return items.length === 1 ? items[0]?.metadata.namespace : undefined;
}
