import type { KubeObject } from '../../kube/object.ts';
import { recordsAt, type JsonObject } from '../json.ts';
import { badRequest } from '../refusal.ts';

/** What the program of a container said, as far as its status tells: nothing runs here that could say more. */
export function logOf(pod: KubeObject, query: URLSearchParams): string {
  const { name } = pod.metadata;
  const all = ['initContainerStatuses', 'containerStatuses'].flatMap((field) => recordsAt(pod, 'status', field));
  const wanted = query.get('container') ?? String(recordsAt(pod, 'spec', 'containers')[0]?.['name']);
  const found = all.find((one) => one['name'] === wanted);
  if (found === undefined) throw badRequest(`container ${wanted} is not valid for pod ${name}`);
  const isPrevious = query.get('previous') === 'true';
  const { terminated, running } = (found[isPrevious ? 'lastState' : 'state'] ?? {}) as Record<string, JsonObject>;
  if (isPrevious && terminated === undefined)
    throw badRequest(`previous terminated container "${wanted}" in pod "${name}" not found`);
  if (terminated !== undefined)
    return `${String(terminated['message'] ?? 'The sandbox does not run containers, so there are no logs. This simulated container has exited.')}\n`;
  if (running !== undefined) return 'The sandbox does not run containers, so there are no logs.\n';
  throw badRequest(`container "${wanted}" in pod "${name}" is waiting to start`);
}
