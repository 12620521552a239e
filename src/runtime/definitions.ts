import type { Logger } from 'pino';
import type { KubeClient } from '../kube/client.ts';
import { isApiError } from '../kube/errors.ts';
import { Builtin, resourceName } from '../kube/object.ts';
import type { Kind } from '../machines/engine/kind.ts';

/** How those that are missing come. */
export const applyDefinitions = 'kubectl apply --server-side -k crds/';

/** Names of CustomResourceDefinitions that are not there, or that are being deleted with all of their resources. */
export interface Definitions {
  readonly missing: readonly string[];
  readonly ending: readonly string[];
}

/** What stands of the definitions of these kinds. One that may not be read counts as there. */
export async function definitionsOf(client: KubeClient, kinds: readonly Kind[]): Promise<Definitions> {
  const names = kinds.map(({ type }) => resourceName(type));
  const standings = await Promise.all(names.map((name) => standingOf(client, name)));
  const those = (standing: string): string[] => names.filter((_, index) => standings[index] === standing);
  return { missing: those('missing'), ending: those('ending') };
}

async function standingOf(client: KubeClient, name: string): Promise<'missing' | 'ending' | 'there'> {
  try {
    const { metadata } = await client.get(Builtin.CustomResourceDefinition, { name });
    return metadata.deletionTimestamp === undefined ? 'there' : 'ending';
  } catch (error) {
    return isApiError(error, 'NotFound') ? 'missing' : 'there';
  }
}

/** Said before anything is done: without a definition nothing can be, and with one that ends a cloud may go with it. */
export function tellOfDefinitions(log: Logger, { missing, ending }: Definitions): void {
  if (missing.length > 0)
    log.warn(
      `Required CRDs are not installed: ${missing.join(', ')}. Reconciliation starts after you install them. In the source directory of this operator version, run: ${applyDefinitions}`,
    );
  if (ending.length > 0)
    log.error(
      `CRDs are being deleted, which also deletes all of their custom resources: ${ending.join(', ')}. ` +
        `Workloads and data are kept. To re-adopt them, run ${applyDefinitions}, and then reapply your resources`,
    );
}
