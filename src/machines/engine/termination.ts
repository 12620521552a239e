/** Separates the result of a program from the free text in its termination message (ADR 5). */

import type { V1ContainerStateTerminated, V1ContainerStatus } from '@kubernetes/client-node';
import type { KubeObject, Wire } from '../../kube/object.ts';
import { Label } from './annotations.ts';
import { parseResultMessage, type ResultMessage } from '../../kube/result-message.ts';

/** The exit of a container in a cached Pod. `message` has only free text. */
export interface Termination extends Partial<Wire<V1ContainerStateTerminated>> {
  /** It is neither validated nor redacted. Read it only through `defineResult`. */
  readonly result?: Omit<ResultMessage, 'message'>;
  /** Set if the operator has removed the program's text from `message`, because it cannot redact it. */
  readonly isWithheld?: true;
}

/** Returns the result that an earlier operator version has expressed in an exit code and a text, if there is one. */
export type ResultConverter = (component: string, exitCode: number, text: string) => ResultMessage | undefined;

/** Moves the results in the termination messages of a container to the field `result`. */
export function withResults(
  { convertResult }: { readonly convertResult?: ResultConverter },
  pod: KubeObject,
  container: Wire<V1ContainerStatus>,
): Wire<V1ContainerStatus> {
  const component = pod.metadata.labels?.[Label.component] ?? '';
  const changes = (['state', 'lastState'] as const).flatMap((field) => {
    const exit = container[field]?.terminated;
    if (exit === undefined) return [];
    const parsed =
      parseResultMessage(exit.message) ?? convertResult?.(component, exit.exitCode, exit.message?.trim() ?? '');
    if (parsed === undefined) return [];
    const { message = '', ...result } = parsed;
    return [[field, { terminated: { ...exit, message, result } }] as const];
  });
  return changes.length === 0 ? container : { ...container, ...Object.fromEntries(changes) };
}
