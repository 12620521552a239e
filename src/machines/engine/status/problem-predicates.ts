/** Classifies problems. The browser script imports this file, so it must not import a schema. */

/** The severities of faults, the most urgent one first. */
const faultSeverities = ['Stalled', 'Blocked', 'Failing', 'Disrupted'] as const;
export const severities = [...faultSeverities, 'Unknown', 'Planned', 'Warning'] as const;
export type Severity = (typeof severities)[number];

type Subject = { readonly kind: string; readonly name: string };
type Rated = { readonly severity?: Severity | undefined };

/** Returns true if something has failed, as opposed to a planned change, a warning or missing evidence. */
export function isFault({ severity }: Rated): boolean {
  return faultSeverities.some((each) => each === severity);
}

/** Returns true if the problem ends only after an action of the user. */
export const needsAction = ({ severity }: Rated): boolean => severity === 'Stalled' || severity === 'Blocked';

/** Returns true if a capability is known to be missing. */
export const isLoss = ({ capability, severity }: Rated & { readonly capability?: string | undefined }): boolean =>
  capability !== undefined && severity !== 'Unknown';

export const isSameSubject = (a: Subject | undefined, b: Subject | undefined): boolean =>
  a?.kind === b?.kind && a?.name === b?.name;

/** The `problem` of a condition that does not affect readiness. */
export const warning = { severity: 'Warning' } as const;
