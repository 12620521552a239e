import type { BugInjection } from '../fleet.ts';

/** A mistake that an operator can be given, and by which workloads it is looked for. */
export interface InjectedBug {
  readonly name: string;
  readonly injection: BugInjection;
  /** The workloads that have to do with it; all, unless said otherwise. */
  readonly workloadPattern?: RegExp | undefined;
}
