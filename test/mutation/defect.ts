/** One mistake that operators of OpenStack have been made with, put back into the source. */
export interface Defect {
  readonly name: string;
  /** What is wrong, in a sentence. */
  readonly wrong: string;
  /** The file in src. */
  readonly in: string;
  /** Text of it, there exactly once, and what stands there instead. */
  readonly changes: readonly (readonly [was: string, is: string])[];
  /** The suite of `seenBy`: `test` unless said otherwise. */
  readonly suite?: 'values';
  /** The test that has to fail: its file, and its name with those it stands in. */
  readonly seenBy: readonly [file: string, ...names: readonly string[]];
}

export const parts = 'src/machines/parts';
