import { execFile } from 'node:child_process';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';

/** The number of Galera simulator runs in each test tier. */
export const galeraRunsByTier = { gate: 40, onDemand: 600 };

export interface GaleraCampaign {
  readonly firstSeed: number;
  readonly runs: number;
  /** A mutation ID. If it is set, only the faults that have its `detects-mutation` comment are injected. */
  readonly faultsFor?: string | undefined;
}

export interface GaleraRunFailure {
  readonly seed: number;
  /**
   * True if the run violated an invariant that the simulator checks. False if the Galera agent or the simulator raised
   * any other exception.
   */
  readonly isViolation: boolean;
  readonly message: string;
}

/** Runs the simulator in `root`, a copy of the repository. Returns the first failure, or null if all runs pass. */
export async function findGaleraFailure(
  root: string,
  campaign: GaleraCampaign,
  signal: AbortSignal,
): Promise<GaleraRunFailure | null> {
  const { firstSeed, runs, faultsFor } = campaign;
  const script = join(root, relative('.', import.meta.dirname), 'find_failure.py');
  const args = ['-B', script, '--seed', `${firstSeed}`, '--runs', `${runs}`];
  if (faultsFor !== undefined) args.push('--faults-for', faultsFor);
  const { stdout } = await promisify(execFile)('python3', args, { signal });
  return JSON.parse(stdout) as GaleraRunFailure | null;
}
