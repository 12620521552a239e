import type { Defect } from '../fleet.ts';

/** A mistake that an operator can be given, and by which workloads it is looked for. */
export interface Bug {
  readonly name: string;
  readonly defect: Defect;
  /** The workloads that have to do with it; all, unless said otherwise. */
  readonly in?: RegExp | undefined;
}
