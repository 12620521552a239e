import { expect, it } from 'vitest';
import type { Finding } from '../../src/machines/engine/child.ts';

/**
 * An asymmetric matcher for a message that contains all of `data`, in any order. Pass object names, field paths, flags and
 * other data, but no wording.
 */
export function mentioning(...data: readonly string[]): string {
  const hasAll = (message: unknown) => typeof message === 'string' && data.every((item) => message.includes(item));
  return expect.toSatisfy(hasAll, `a message that mentions ${JSON.stringify(data)}`) as string;
}

/** The whole numbers in a message, in order. Digits in names, versions, quantities and timestamps do not count. */
export function numbersIn(message = ''): number[] {
  return (message.match(/(?<![\w.:-])\d+(?![\w-]|[.:]\d)/g) ?? []).map(Number);
}

/**
 * Defines the tests of a `wording.test.ts` file: one snapshot for each situation, and a check that no two situations have
 * the same message. After you reword a message, run `vitest run wording -u`.
 */
export function snapshotMessages(situations: Readonly<Record<string, () => string | undefined>>): void {
  for (const [situation, render] of Object.entries(situations)) {
    it(situation, () => {
      const message = render();
      expect(message).toBeTruthy();
      expect(message).toMatchSnapshot();
    });
  }

  it('has a different message for each situation', () => {
    const messages = Object.values(situations).map((render) => render());
    expect(messages.filter((message, index) => messages.indexOf(message) !== index)).toEqual([]);
  });
}

/** The message of the error that `action` throws, or undefined if it throws no Error. */
export function messageThrownBy(action: () => unknown): string | undefined {
  try {
    action();
  } catch (error) {
    if (error instanceof Error) return error.message;
  }
  return undefined;
}

/** The message that explains the pending action of a finding, or undefined if there is none. */
export function actionCause({ due }: Finding): string | undefined {
  return due !== undefined && 'why' in due ? due.why : undefined;
}
