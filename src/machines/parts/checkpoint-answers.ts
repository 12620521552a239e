import type { Finding } from '../engine/child.ts';

type Answers = Readonly<Record<string, string>>;

/** Returns `found` with additional entries for the checkpoint. */
export function withAnswers(found: Finding, jobOutputs: Answers): Finding {
  return { ...found, learned: { ...found.learned, jobOutputs: { ...found.learned?.jobOutputs, ...jobOutputs } } };
}

/** Returns `found` with checkpoint entries that are saved before its object is created or applied. */
export function withAnswersAhead(found: Finding, jobOutputs: Answers): Finding {
  const { due } = found;
  if (due?.verb !== 'create' && due?.verb !== 'apply') return found;
  return {
    ...found,
    due: { ...due, noted: { ...due.noted, jobOutputs: { ...due.noted?.jobOutputs, ...jobOutputs } } },
  };
}
