/**
 * `npx node test/sandbox-conformance/run.ts record` records the responses of a real API server. `check` compares the
 * sandbox with the recording, and `check --real` compares a real API server with it. The script starts a cluster when
 * it needs one, unless `--kubeconfig` is set. Further arguments select suites by name.
 */
import { startRealCluster } from '../support/real-cluster.ts';
import { exitWithHelp, parseScriptArgs } from '../support/script-args.ts';
import type { ApiServerTarget } from './http.ts';
import { NORMALIZATION_RULES } from './normalize.ts';
import { conformanceSuites } from './scenarios/index.ts';
import { checkConformance, withConformanceSetup, recordTranscript, type ConformanceResult } from './suite.ts';
import { startSandboxTarget } from './sandbox-target.ts';
import { connectToRealApiServer } from './real-target.ts';
import { readTranscript, writeTranscript } from './transcript.ts';

const { values, positionals } = parseScriptArgs({
  allowPositionals: true,
  options: { real: { type: 'boolean', default: false }, kubeconfig: { type: 'string' } },
});
const [command, ...names] = positionals;
if (command !== 'record' && command !== 'check') exitWithHelp('The command must be record or check.');
const selectedSuites = conformanceSuites.filter(({ name }) => names.length === 0 || names.includes(name));
const isReal = command === 'record' || values.real;
const cluster = isReal && values.kubeconfig === undefined ? startRealCluster('contract', { nodes: 1 }) : undefined;
// The scenarios create custom resources in namespaces that are not enabled.
cluster?.runKubectl('delete', 'validatingadmissionpolicybinding', 'openstack-operator-enabled-namespaces');
const target: ApiServerTarget = isReal
  ? connectToRealApiServer(values.kubeconfig ?? cluster!.kubeconfig)
  : await startSandboxTarget();
let passed = 0;
let failed = 0;
try {
  await withConformanceSetup(target, async () => {
    for (const suite of selectedSuites) {
      if (command === 'record') writeTranscript(suite.name, await recordTranscript(target, suite));
      else printResult(await checkConformance(target, suite, readTranscript(suite.name), !isReal));
    }
  });
} finally {
  await target.close();
  cluster?.stop();
}
if (command === 'check') {
  console.log('\nnot compared:');
  for (const [placeholder, reason] of NORMALIZATION_RULES) console.log(`  ${placeholder}: ${reason}`);
  console.log(`\n${passed} passed, ${failed} failed`);
}
process.exit(failed === 0 ? 0 : 1);

function printResult({ suite, requests, failures, unsupported }: ConformanceResult): void {
  const differences = failures.reduce((sum, failure) => sum + failure.differences.length, 0);
  console.log(`${suite}: ${requests} requests, ${differences} differences`);
  for (const line of unsupported) console.log(`  intentionally unsupported: ${line}`);
  for (const { scenario, step, request, differences } of failures) {
    console.log(`  ${scenario}, step ${step}: ${request}`);
    for (const { path, expected, got } of differences) {
      console.log(`    ${path}: expected ${formatValue(expected)}, got ${formatValue(got)}`);
    }
  }
  passed += requests - failures.length;
  failed += failures.length;
}

function formatValue(value: unknown): string {
  const text = value === undefined ? 'nothing' : JSON.stringify(value);
  return text.length > 400 ? `${text.slice(0, 400)}…` : text;
}
