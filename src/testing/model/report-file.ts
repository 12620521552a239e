import type { KindDefinition } from '../../machines/engine/kind.ts';
import { writeTestReport } from '../report/write.ts';
import { planId } from './plans.ts';
import type { ReplayResult } from './replay.ts';

/** Writes the report of a kind's model test, and returns its path. See `writeTestReport`. */
export function writeModelReport(
  kind: KindDefinition,
  replays: readonly ReplayResult[],
  shortest: ReplayResult | undefined,
  { command, reportDir }: { readonly command: string; readonly reportDir: string | undefined },
): string | undefined {
  const passed = replays.filter(({ failure }) => failure === undefined);
  const taken = passed.flatMap(({ takenTransitions }) => [...takenTransitions]);
  const covered = new Set(taken.map((name) => name.replace(' → ', '>')));
  if (shortest?.trace === undefined) {
    const description = `The model test replayed ${replays.length} paths, and none failed.`;
    return writeTestReport(`${kind.type.kind}-coverage`, { kind, description, covered }, reportDir);
  }
  const { plan, failure = '', trace } = shortest;
  const id = planId(kind, plan);
  const report = {
    kind,
    description: `${replays.length - passed.length} of ${replays.length} paths failed. This is the shortest one.`,
    failure: { messages: [failure], trace, command: `MODEL_PATH=${id} ${command}` },
    ...(passed.length > 0 && { covered }),
  };
  return writeTestReport(id, report, reportDir);
}
