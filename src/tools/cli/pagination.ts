import type { KubeClient, ListOptions } from '../../kube/client.ts';
import type { KubeObject, ResourceType } from '../../kube/object.ts';

/** Yields every object of a list and follows the continue tokens. `listOptions.limit` sets the page size. */
export async function* listPaginated(
  client: KubeClient,
  type: ResourceType,
  listOptions: ListOptions,
): AsyncGenerator<KubeObject, void> {
  for (let token: string | undefined, hasMore = true; hasMore;) {
    const list = await client.list(type, { ...listOptions, ...(token === undefined ? {} : { continue: token }) });
    yield* list.items;
    token = list.metadata.continue;
    hasMore = token !== undefined && token !== '';
  }
}
