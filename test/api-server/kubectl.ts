import { execFileSync } from 'node:child_process';
import { testClusterEnv } from './operator.ts';

/** What kubectl says, with all rights. */
export function kubectl(...args: string[]): string {
  return runKubectl(args);
}

/** As `kubectl apply`, with all rights. */
export function applyAll(...items: readonly object[]): void {
  runKubectl(['apply', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
}

/** Those of them that are there. */
export function deleteAll(...items: readonly object[]): void {
  runKubectl(['delete', '--ignore-not-found', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
}

function runKubectl(args: readonly string[], input?: string): string {
  const options = { encoding: 'utf8', ...(input === undefined ? {} : { input }) } as const;
  return execFileSync(testClusterEnv('KUBECTL'), ['--kubeconfig', testClusterEnv('KUBECONFIG'), ...args], options);
}
