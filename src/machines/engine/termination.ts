/** Separates the result of a program from the free text in its termination message (ADR 5). */

import type { V1ContainerStateTerminated, V1ContainerStatus } from '@kubernetes/client-node';
import * as z from 'zod';
import type { KubeObject, Wire } from '../../kube/object.ts';
import { Label } from './annotations.ts';
import { parseJson } from './checkpoint.ts';

const messageSchema = z.object({
  /** `rejected` means that another run with the same inputs would fail too. */
  outcome: z.enum(['passed', 'rejected', 'failed']),
  code: z
    .string()
    .regex(/^[a-zA-Z]{1,40}$/)
    .optional(),
  params: z.unknown().optional(),
  /** Free text, which is redacted like a log. */
  message: z.string().optional(),
});

/** The JSON object that a program writes as its termination message. */
export type ResultMessage = z.output<typeof messageSchema>;

/** The exit of a container in a cached Pod. `message` has only free text. */
export interface Termination extends Partial<Wire<V1ContainerStateTerminated>> {
  /** It is neither validated nor redacted. Read it only through `defineResult`. */
  readonly result?: Omit<ResultMessage, 'message'>;
  /** Set if the operator has removed the program's text from `message`, because it cannot redact it. */
  readonly isWithheld?: true;
}

/** Returns the result that an earlier operator version has expressed in an exit code and a text, if there is one. */
export type ResultConverter = (component: string, exitCode: number, text: string) => ResultMessage | undefined;

/** Returns undefined for any other termination message, such as the end of a log. */
export function parseResultMessage(text = ''): ResultMessage | undefined {
  return text.startsWith('{') ? messageSchema.safeParse(parseJson(text)).data : undefined;
}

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
