import { isApiError } from '../../../../kube/errors.ts';
import { formatTable } from '../../format.ts';

/** An outcome of a check. `unknown` means that the check could not run. */
export type Finding =
  | { readonly status: 'passed'; readonly message: string }
  | { readonly status: 'warning' | 'failed' | 'unknown'; readonly message: string; readonly remedy: string };

export type CheckResult = Finding & { readonly check: string; readonly node?: string };

export const passed = (message: string): Finding => ({ status: 'passed', message });
export const warning = (message: string, remedy: string): Finding => ({ status: 'warning', message, remedy });
export const failed = (message: string, remedy: string): Finding => ({ status: 'failed', message, remedy });
export const unknown = (message: string, remedy: string): Finding => ({ status: 'unknown', message, remedy });

/** Returns the problems, or one passed finding if there are none. */
export function orPassed(problems: readonly Finding[], message: string): readonly Finding[] {
  return problems.length > 0 ? problems : [passed(message)];
}

/** Runs named checks. A check that lacks a permission is reported as unknown, and does not stop the others. */
export async function runChecks(checks: Record<string, () => Promise<readonly Finding[]>>): Promise<CheckResult[]> {
  const results: CheckResult[] = [];
  for (const [check, run] of Object.entries(checks)) {
    const findings = await run().catch((error: unknown) => {
      if (isApiError(error) && error.code === 501)
        return [unknown(error.message, 'Run the command on a real cluster.')];
      if (!isApiError(error, 'Forbidden')) throw error;
      return [unknown(error.message, 'Run the command as a user who is allowed to send this request.')];
    });
    for (const finding of findings) results.push({ check, ...finding });
  }
  return results;
}

/** Lists the first names and counts the others. */
export function formatNames(names: readonly string[]): string {
  return (names.slice(0, 3).join(', ') || 'none') + (names.length > 3 ? ` and ${names.length - 3} more` : '');
}

const glyphs = { passed: '✓', warning: '!', failed: '✕', unknown: '?' } as const;

/** Formats one row for each result, followed by its remedy. Nodes with the same result share a row. */
export function formatCheckResults(results: readonly CheckResult[]): string {
  const groups = Map.groupBy(results, ({ check, status, message }) => [check, status, message].join());
  return formatTable(
    [...groups.values()].flatMap((group) => {
      const result = group[0]!;
      const nodes = result.node === undefined ? '' : `${formatNames(group.map(({ node = '' }) => node))}: `;
      const row = [`${glyphs[result.status]} ${result.check}`, nodes + result.message];
      return result.status === 'passed' ? [row] : [row, ['', `Remedy: ${result.remedy}`]];
    }),
  );
}
