import { expect, it } from 'vitest';
import type { ResourceObservation } from '../../src/machines/engine/managed-resource.ts';

/**
 * Returns an asymmetric matcher. It matches a message that contains every item of `data`, in any order. Pass only facts
 * such as object names, field paths and flags, so that the test survives rewording.
 */
export function mentioning(...data: readonly (string | number)[]): string {
  return expect.stringMatching(mentions(...data)) as string;
}

/**
 * Returns a regular expression that matches a message containing every item of `data`, in any order. Use it with
 * `toMatch` and `toThrow`. A number does not match part of a longer number.
 */
export function mentions(...data: readonly (string | number)[]): RegExp {
  const patterns = data.map((item) => (typeof item === 'number' ? `(?<!\\d)${item}(?!\\d)` : RegExp.escape(item)));
  return new RegExp(`^${patterns.map((pattern) => `(?=.*${pattern})`).join('')}`, 's');
}

/** The whole numbers in a message, in order. Digits in names, versions, quantities and timestamps do not count. */
export function numbersIn(message = ''): number[] {
  return (message.match(/(?<![\w.:-])\d+(?![\w-]|[.:]\d)/g) ?? []).map(Number);
}

/**
 * Defines the tests of a `wording.test.ts` file. Each situation gets one snapshot, and all messages must be distinct.
 * After you reword a message, run `vitest run wording -u`.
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

/**
 * Returns the reason for the operator's planned action on an object. Returns undefined if there is no action or no
 * reason.
 */
export function actionCause({ action }: ResourceObservation): string | undefined {
  return action !== undefined && 'why' in action ? action.why : undefined;
}

/**
 * Prepares output for a wording snapshot. Replaces the parts that vary between runs: times, durations, UIDs, generated
 * names and column widths.
 */
export function stableText(text: string): string {
  return text
    .replaceAll(/(\d{4}-\d\d-\d\d[T ])?\d\d:\d\d(:\d\d(\.\d+)?Z?|Z)/g, '<time>')
    .replaceAll(/\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, '<uid>')
    .replaceAll(/(-[a-z0-9]{8,10})?-[b-df-hj-np-tv-z2-9]{5}\b/g, '-<suffix>')
    .replaceAll(/\b(\d+[dhms])+\b/g, '<duration>')
    .replaceAll(/(?<=\S) {2,}/g, '  ');
}

/** Returns the text of an HTML fragment on one line. */
export function visibleText(html: string): string {
  return html
    .replaceAll(/<[^>]*>/g, '')
    .replaceAll('&quot;', '"')
    .replaceAll('&#39;', "'")
    .replaceAll(/\s+/g, ' ')
    .trim();
}
