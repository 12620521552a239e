/**
 * Replays the model tests of some kinds, and updates src/tools/web/generated/coverage.json.
 * See docs/contributing/model-testing.md.
 *
 * Usage: npx node test/model/run.ts [KIND...] [--transitions] [--every N] [--members] [--real] [--verbose] [--write]
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cloudKinds } from '../../src/machines/index.ts';
import { buildStateMachineGraph } from '../../src/tools/diagram/graph.ts';
import { hashTransitions, type TransitionCoverage } from '../../src/tools/web/coverage.ts';
import { clusteredSpecByKind } from '../support/clustered-specs.ts';
import { startRealCluster } from '../support/real-cluster.ts';
import { parseScriptArgs } from '../support/script-args.ts';
import { realClusterOpener } from './kwok.ts';
import { modelOptionsFor } from './suite.ts';
import { runModelTest } from '../../src/testing/model/report.ts';
import { withFixture } from './fixtures.ts';

const { values, positionals } = parseScriptArgs({
  allowPositionals: true,
  options: {
    every: { type: 'string', default: '1' },
    verbose: { type: 'boolean', default: false },
    transitions: { type: 'boolean', default: false },
    members: { type: 'boolean', default: false },
    real: { type: 'boolean', default: false },
    write: { type: 'boolean', default: false },
  },
});
const names = cloudKinds.map(({ declaration }) => declaration.kind);
const unknown = positionals.filter((name) => !names.some((known) => known.toLowerCase() === name.toLowerCase()));
if (unknown.length > 0) {
  console.error(`unknown kind ${unknown.join(', ')}; valid kinds are ${names.join(', ')}`);
  process.exit(2);
}
const every = Number(values.every);
if (values.write && (every !== 1 || values.members || process.env['MODEL_PATH'] !== undefined)) {
  console.error('--write cannot be combined with --every, --members or MODEL_PATH');
  process.exit(2);
}
const selected = cloudKinds.filter(
  ({ declaration: { kind } }) =>
    (!values.members || kind in clusteredSpecByKind) &&
    (positionals.length === 0 || positionals.some((name) => name.toLowerCase() === kind.toLowerCase())),
);
const real = values.real ? startRealCluster('test-model', { nodes: 3 }) : undefined;
const opener = real && (await realClusterOpener(real));
const coverage: Record<string, TransitionCoverage> = {};
let passed = 0;
let failed = 0;
for (const kind of selected) {
  const run = {
    real: opener,
    transitionsOnly: values.transitions,
    every,
    members: values.members,
  };
  const report = await runModelTest(withFixture(kind), modelOptionsFor(kind, run));
  const printList = (title: string, lines: readonly string[]) =>
    lines.forEach((line) => console.log(`  ${title}: ${line}`));
  console.log(
    `${report.kind}: ${report.paths} paths, ${report.events} events, ${report.faults.used} of ${report.faults.all} faults, ` +
      `${report.covered} of ${report.transitions} transitions taken, ${report.restoredOnly.length} more from a restored status`,
  );
  printList('only from a restored status', report.restoredOnly);
  printList('not reachable', report.unreachable);
  if (values.verbose) printList('unsupported fault', report.unsupportedFaults);
  printList('NOT COVERED', report.coverageErrors);
  printList('FAILED', report.failures);
  if (report.shortestFailure !== undefined) console.log(report.shortestFailure);
  if (report.reportFile !== undefined) console.log(`Report: ${report.reportFile}`);
  const graph = buildStateMachineGraph(kind);
  coverage[report.kind] = {
    hash: graph.hash,
    transitionsHash: hashTransitions(graph),
    transitions: report.transitions,
    ...report.coverage,
  };
  passed += report.paths - report.failures.length;
  failed += report.failures.length + report.coverageErrors.length;
}
if (values.write && failed === 0) {
  const file = join(import.meta.dirname, '../../src/tools/web/generated/coverage.json');
  const known = JSON.parse(readFileSync(file, 'utf8')) as Record<string, TransitionCoverage>;
  const all = names.flatMap((name) => {
    const found = coverage[name] ?? known[name];
    return found === undefined ? [] : [[name, found] as const];
  });
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(all), undefined, 1)}\n`);
}
console.log(`${passed} passed, ${failed} failed`);
real?.stop();
process.exit(failed === 0 ? 0 : 1);
