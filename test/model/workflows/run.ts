/**
 * Replays the generated tests of the workflows whose titles match PATTERN, such as `Keystone Upgrade`. See
 * docs/contributing/workflows.md.
 *
 * Usage: npx node test/model/workflows/run.ts [PATTERN] [--exhaustive] [--mutants] [--overlaps] [--operations]
 */
import { parseScriptArgs } from '../../support/script-args.ts';
import { checkSurvivors, findSurvivingMutants, generateWorkflowMutants } from './mutants.ts';
import { operationPairs, replayOperation, replayOperationPair } from './operations.ts';
import { listPairs, replayPair } from './overlaps.ts';
import { replayWorkflow } from './replay.ts';
import { registeredWorkflows } from './scenarios/index.ts';
import { backup, restore, schedule } from './scenarios/operations.ts';

const flag = { type: 'boolean', default: false } as const;
const { values, positionals } = parseScriptArgs({
  allowPositionals: true,
  options: { exhaustive: flag, mutants: flag, overlaps: flag, operations: flag },
});
const pattern = new RegExp(positionals[0] ?? '', 'i');
const subjects = values.operations
  ? [
      ...[backup, schedule, restore].map((each) => ({ title: each.title, replay: () => replayOperation(each) })),
      ...operationPairs.map((pair) => ({ title: pair.title, replay: () => replayOperationPair(pair) })),
    ]
  : values.overlaps
    ? listPairs(registeredWorkflows)
    : registeredWorkflows;
const selected = subjects.filter(({ title }) => pattern.test(title));
if (selected.length === 0) {
  console.error('PATTERN must match a workflow');
  process.exit(2);
}

let problemCount = 0;
let cpuUsage = process.cpuUsage();
function print(summary: string, problems: readonly string[]): void {
  const { user, system } = process.cpuUsage(cpuUsage);
  cpuUsage = process.cpuUsage();
  console.log(`${summary} (${Math.round((user + system) / 1e6)} CPU-seconds)`);
  for (const problem of problems) console.log(`  FAILED: ${problem}`);
  problemCount += problems.length;
}

for (const subject of selected) {
  if ('replay' in subject) {
    const { runs, problems } = await subject.replay();
    print(`${subject.title}: ${runs} runs`, problems);
    continue;
  }
  if ('first' in subject) {
    print(subject.title, await replayPair(subject).catch((error: unknown) => [String(error)]));
    continue;
  }
  const report = await replayWorkflow(subject, values.exhaustive);
  const { transitions, stoppedStates } = report;
  print(
    `${subject.title}: ${transitions.covered} of ${transitions.total} transitions, ${stoppedStates.size} states`,
    report.problems,
  );
  if (!values.mutants) continue;
  const mutants = generateWorkflowMutants(subject.workflow);
  const survivors = await findSurvivingMutants(subject, report, mutants);
  const [detected, problems] = [mutants.length - survivors.length, checkSurvivors(subject, survivors)];
  print(`  ${detected} of ${mutants.length} mutants detected`, problems);
}
process.exit(problemCount === 0 ? 0 : 1);
