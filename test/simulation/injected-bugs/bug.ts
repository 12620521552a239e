import type { BugInjection } from '../operator-replicas.ts';

/** A known bug that the simulation must detect when it is injected into the operator. */
export interface InjectedBug {
  readonly name: string;
  readonly injection: BugInjection;
  /** Matches the names of the test scenarios that can expose the bug. Defaults to all scenarios. */
  readonly workloadPattern?: RegExp | undefined;
}
