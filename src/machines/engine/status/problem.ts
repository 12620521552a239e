/** The field `status.problems`. The conditions, the history, the alerts and every view are derived from it (ADR 6). */

import * as z from 'zod';
import type { Condition } from '../../../kube/object.ts';
import { isFault, isLoss, severities } from './problem-predicates.ts';

export {
  isFault,
  isLoss,
  isSameSubject,
  needsAction,
  severities,
  warning,
  type Severity,
} from './problem-predicates.ts';

export const maxProblems = 16;

const objectRef = (description: string) =>
  z
    .object({
      kind: z.string().max(256).describe('Kind of the object.'),
      name: z.string().max(256).describe('Name of the object.'),
    })
    .describe(description);

export const Problem = z.object({
  id: z.string().max(512).describe('Identifies the problem within its custom resource for as long as it lasts.'),
  reason: z.string().max(256).describe('Machine-readable code of the problem, in CamelCase.'),
  severity: z
    .enum(severities)
    .describe(
      'Stalled: it does not end until you act. Blocked: it waits for something that you must provide. Failing: something fails and is retried. Disrupted: something is missing without an error. Unknown: the operator has no evidence. Planned: a change is in progress. Warning: it does not affect readiness.',
    ),
  subject: objectRef('Object that has the problem.'),
  message: z.string().max(2048).describe('Human-readable explanation.'),
  since: z.string().max(64).describe('Start of the problem, in RFC 3339 format.'),
  capability: z
    .string()
    .max(256)
    .describe('What users cannot use because of the problem, such as a service or its nodes.')
    .exactOptional(),
  cause: objectRef('Object whose problem causes this one. Omitted for a root cause.').exactOptional(),
  resource: objectRef('Component that the problem belongs to. Omitted for the custom resource itself.').exactOptional(),
});
export type Problem = z.output<typeof Problem>;
export type Subject = Problem['subject'];

/** A problem as an observation reports it. The engine keeps its start time for as long as the `id` is reported. */
export interface Finding extends Omit<Problem, 'since' | 'subject'> {
  /** Defaults to the custom resource. */
  readonly subject?: Subject | undefined;
  /** The start according to the objects, in milliseconds since the epoch. Defaults to the time of the first report. */
  readonly since?: number | undefined;
  /** The time at which the finding can change without a watch event, in milliseconds since the epoch. */
  readonly requeueAt?: number | undefined;
  /**
   * The IDs of managed resources whose problem would explain this one. That problem then is the cause, and gets the
   * capability. If it is planned, so is this one. An explained warning is omitted.
   */
  readonly symptomOf?: readonly string[];
}

type Ranked = Pick<Problem, 'capability' | 'severity' | 'cause'>;

/**
 * The order of every list of problems. Faults come first: those with a lost capability, then root causes before
 * their consequences, and then by severity. Among warnings, a loss comes first. Equal problems keep their order.
 */
export function compareProblems(a: Ranked, b: Ranked): number {
  return rankOf(a) - rankOf(b);
}

function rankOf(problem: Ranked): number {
  const group = isFault(problem) ? (isLoss(problem) ? 0 : 2) + Number(problem.cause !== undefined) : 4;
  const ofWarning = isLoss(problem) ? Number(problem.cause !== undefined) : 2;
  return (
    group * severities.length + severities.indexOf(problem.severity) + (problem.severity === 'Warning' ? ofWarning : 0)
  );
}

const Problems = z.array(Problem);
const severityOfNeed = { Wait: 'Disrupted', Dependency: 'Disrupted', Retry: 'Failing', UserAction: 'Blocked' } as const;

interface ProblemStatus {
  readonly problems?: unknown;
  readonly state?: string;
  readonly waitingFor?: string;
  readonly conditions?: readonly Condition[];
  readonly cause?: Subject & Pick<Problem, 'reason' | 'since'> & { readonly needs: keyof typeof severityOfNeed };
}

const parsedProblems = new WeakMap<object, readonly Problem[]>();

/**
 * Returns the stored problems of a custom resource, in order. A status of version 0.3.0 has only the one in
 * `status.cause`.
 */
export function readProblems({ kind, status }: { kind: string; status?: ProblemStatus }): readonly Problem[] {
  if (status === undefined) return [];
  // The status of a cached context changes in place, so the list is the key.
  const list = status.problems;
  const known = Array.isArray(list) ? (parsedProblems.get(list) ?? Problems.safeParse(list).data) : undefined;
  if (known !== undefined) parsedProblems.set(list as object, known);
  return known ?? convertCause(kind, status);
}

function convertCause(capability: string, status: ProblemStatus): Problem[] {
  const { cause, state, waitingFor: message = '', conditions } = status;
  if (cause === undefined) return [];
  const { kind, name, reason, since, needs } = cause;
  const isPlanned = state !== 'Degraded' && (needs === 'Wait' || needs === 'Dependency');
  const isDown = Array.isArray(conditions) && conditions.some((c) => c.type === 'Available' && c.status === 'False');
  const problem = {
    id: 'cause',
    reason,
    subject: { kind, name },
    message,
    since,
    severity: isPlanned ? 'Planned' : severityOfNeed[needs],
    ...(isDown && { capability }),
    ...(needs === 'Dependency' && { cause: { kind, name } }),
  };
  return Problems.safeParse([problem]).data ?? [];
}

/** Returns a string that changes if a fault, a warning or a loss starts or ends. Messages do not affect it. */
export function fingerprintProblems(problems: readonly Problem[]): string {
  const lasting = problems.filter(({ severity }) => severity !== 'Planned');
  return JSON.stringify(lasting.map(({ resource, id, severity, capability }) => [resource, id, severity, capability]));
}
