import type { Finding } from '../engine/child.ts';

type Answers = Readonly<Record<string, string>>;

/** Returns `found` with additional entries for the checkpoint. */
export function withAnswers(found: Finding, answers: Answers): Finding {
  return { ...found, learned: { ...found.learned, answers: { ...found.learned?.answers, ...answers } } };
}

/** Returns `found` with checkpoint entries that are saved before its object is created or applied. */
export function withAnswersAhead(found: Finding, answers: Answers): Finding {
  const { due } = found;
  if (due?.verb !== 'create' && due?.verb !== 'apply') return found;
  return { ...found, due: { ...due, noted: { ...due.noted, answers: { ...due.noted?.answers, ...answers } } } };
}
