import type { KubeObject } from '../../../kube/object.ts';
import { recordsAt, type JsonObject } from '../json.ts';
import { badRequestError } from '../status-errors.ts';
import { parseResultMessage } from '../../../kube/result-message.ts';

/**
 * Returns the response for `pods/log`. The sandbox runs no containers, so the log is the container's termination
 * message or a fixed notice.
 */
export function simulatedContainerLog(pod: KubeObject, query: URLSearchParams): string {
  const { name } = pod.metadata;
  const statuses = ['initContainerStatuses', 'containerStatuses'].flatMap((field) => recordsAt(pod, 'status', field));
  const containerName = query.get('container') ?? String(recordsAt(pod, 'spec', 'containers')[0]?.['name']);
  const containerStatus = statuses.find((status) => status['name'] === containerName);
  if (containerStatus === undefined) throw badRequestError(`container ${containerName} is not valid for pod ${name}`);
  const isPrevious = query.get('previous') === 'true';
  const { terminated, running } = (containerStatus[isPrevious ? 'lastState' : 'state'] ?? {}) as Record<
    string,
    JsonObject
  >;
  if (isPrevious && terminated === undefined)
    throw badRequestError(`previous terminated container "${containerName}" in pod "${name}" not found`);
  const format = (text: string, time: unknown): string =>
    `${query.get('timestamps') === 'true' ? text.replaceAll(/^/gm, `${String(time)} `) : text}\n`;
  const notice = 'The sandbox does not run containers, so there are no logs.';
  const text = terminated?.['message'];
  const result = parseResultMessage(String(text));
  if (terminated !== undefined)
    return format(
      String((result ? result.message : text) ?? `${notice} This simulated container has exited.`),
      terminated['finishedAt'],
    );
  if (running !== undefined) return format(notice, running['startedAt']);
  throw badRequestError(`container "${containerName}" in pod "${name}" is waiting to start`);
}
