import { execFileSync } from 'node:child_process';
import { testClusterEnv } from './operator.ts';

/** Runs kubectl as the cluster administrator and returns its standard output. */
export function kubectl(...args: string[]): string {
  return runKubectl(args);
}

/** Runs `kubectl apply` on the objects as the cluster administrator. */
export function applyAll(...items: readonly object[]): void {
  runKubectl(['apply', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
}

/** Deletes the objects as the cluster administrator. Missing objects are ignored. */
export function deleteAll(...items: readonly object[]): void {
  runKubectl(['delete', '--ignore-not-found', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
}

function runKubectl(args: readonly string[], input?: string): string {
  const options = { encoding: 'utf8', maxBuffer: 2 ** 26, ...(input === undefined ? {} : { input }) } as const;
  return execFileSync(testClusterEnv('KUBECTL'), ['--kubeconfig', testClusterEnv('KUBECONFIG'), ...args], options);
}
