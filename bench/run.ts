/** `npm run bench` prints the CPU time of one state machine decision for each kind. It asserts nothing. */
import { nextState } from '../src/machines/engine/machine/next-state.ts';
import {
  deletionNotStarted,
  createStepStatus,
  type MachineInput,
} from '../src/machines/engine/machine/machine-input.ts';
import { kinds } from '../src/machines/index.ts';

/** Measures the CPU time per call in five batches, and formats the minimum, median and maximum in microseconds. */
function measureCpuTime(run: () => void, times = 200): string {
  for (let i = 0; i < 500; i++) run();
  const batches = Array.from({ length: 5 }, () => {
    const startUsage = process.cpuUsage();
    for (let i = 0; i < times; i++) run();
    const { user, system } = process.cpuUsage(startUsage);
    return (user + system) / times;
  }).sort((a, b) => a - b);
  return `${batches[0]?.toFixed(1)} µs min, ${batches[2]?.toFixed(1)} µs median, ${batches[4]?.toFixed(1)} µs max`;
}

for (const kind of kinds) {
  const allStepsDone: MachineInput = {
    lifecycle: 'live',
    steps: Object.fromEntries(kind.stepNames.map((step) => [step, createStepStatus('done')])),
    deletion: deletionNotStarted,
  };
  const noStepsDone: MachineInput = {
    lifecycle: 'live',
    steps: Object.fromEntries(kind.stepNames.map((step) => [step, createStepStatus('todo')])),
    deletion: deletionNotStarted,
  };
  const name = kind.declaration.kind;
  const stored = JSON.stringify({ version: kind.plan.version, value: { Provisioning: 'Ready' } });
  console.log(
    `${name}: a decision in Ready (parse, decide, serialise): ${measureCpuTime(() => JSON.stringify(nextState(kind, JSON.parse(stored), allStepsDone).state))}`,
  );
  console.log(`${name}: a decision in Pending: ${measureCpuTime(() => nextState(kind, undefined, noStepsDone))}`);
  console.log(
    `${name}: Pending → … → Ready in one decision: ${measureCpuTime(() => nextState(kind, undefined, allStepsDone))}`,
  );
}
