import type { KubeClient } from '../kube/client.ts';
import { isApiError } from '../kube/errors.ts';
import { architectureLabel, findMisfit } from '../kube/node-fit.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import type { OperatorDefinition } from '../machines/engine/operator-definition.ts';

/**
 * Returns the architecture for a namespace without workloads: the first of the operator's that a node has. Nodes with a
 * lasting taint count only if all have one. Returns undefined if the operator's images run on every node.
 *
 * @param fallback The result if the Nodes cannot be listed. Defaults to the operator's first architecture.
 */
export async function detectArchitecture(
  client: Pick<KubeClient, 'list'>,
  { architectures }: OperatorDefinition,
  fallback?: string,
): Promise<string | undefined> {
  if (architectures === undefined) return undefined;
  const transformItem = (node: KubeObject): KubeObject => ({ ...node, status: {} });
  const list = await client.list(Builtin.Node, { transformItem }).catch((error: unknown) => {
    if (!isApiError(error)) throw error;
  });
  const nodes = list?.items ?? [];
  const untainted = nodes.filter((node) => findMisfit({}, [node]) === undefined);
  const present = (untainted.length > 0 ? untainted : nodes).map(
    ({ metadata }) => metadata.labels?.[architectureLabel],
  );
  const { names } = architectures;
  return names.find((name) => present.includes(name)) ?? names.find((name) => name === fallback) ?? names[0];
}

/** Returns Kubernetes' name for the architecture of the node that runs this process, or undefined outside a Pod. */
export function ownNodeArchitecture(): string | undefined {
  if (process.env['KUBERNETES_SERVICE_HOST'] === undefined) return undefined;
  return process.arch === 'x64' ? 'amd64' : process.arch;
}
