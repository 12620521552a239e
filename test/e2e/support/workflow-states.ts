import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { readClusterInfo, waitFor } from './kubectl.ts';

/** A watch that records the states of the custom resources of one namespace. */
export interface StateWatch {
  /**
   * Returns the states that a region of a state machine has shown since the watch started, without consecutive
   * duplicates. The first entry is the state at the start.
   *
   * @param resource The custom resource, such as `Keystone/cloud-keystone`.
   * @param region The name of a workflow, or `Provisioning`.
   */
  readonly statesOf: (resource: string, region: string) => string[];
  /** Returns the custom resources that have reported `Degraded` in `status.state` or in their Provisioning region. */
  readonly degraded: () => string[];
}

/**
 * Records every status update of the custom resources of the given types while `change` runs. Afterwards, prints the
 * output of `kubectl get -w` for the first type, with the time of each line.
 *
 * @param types Resource types as kubectl accepts them, such as `oscp` or `keystone`. Each must have an object.
 * @throws Error if a watch ends early, because the recorded sequence would be incomplete.
 */
export async function watchStates(
  namespace: string,
  types: readonly string[],
  change: (watch: StateWatch) => Promise<unknown>,
): Promise<StateWatch> {
  const updates: { resource: string; state: string; regions: Record<string, unknown> }[] = [];
  const table: string[] = [];
  // Tabs cannot separate the fields, because `kubectl get -w` replaces them with spaces.
  const template = '{.kind}/{.metadata.name}|{.status.state}|{.status.machine.value}{"\\n"}';
  const watches = [
    ...types.map((type) =>
      startWatch(['-n', namespace, type, '-o', `jsonpath=${template}`], (line) => {
        const [resource = '', state = '', value = ''] = line.split('|');
        updates.push({ resource, state, regions: JSON.parse(value || '{}') as Record<string, unknown> });
      }),
    ),
    startWatch(['-n', namespace, ...types.slice(0, 1)], (line) =>
      table.push(`${new Date().toISOString().slice(11, 19)}  ${line}`),
    ),
  ];
  const watch: StateWatch = {
    statesOf: (resource, region) =>
      updates
        .flatMap((update) => (update.resource === resource && region in update.regions ? [update.regions[region]] : []))
        .map((state) => (typeof state === 'string' ? state : JSON.stringify(state)))
        .filter((state, index, states) => state !== states[index - 1]),
    degraded: () => [
      ...new Set(
        updates
          .filter(({ state, regions }) => state === 'Degraded' || regions['Provisioning'] === 'Degraded')
          .map(({ resource }) => resource),
      ),
    ],
  };
  try {
    await waitFor('the watches to start', 30, () => Promise.resolve(watches.every(({ hasStarted }) => hasStarted())));
    await change(watch);
    for (const { hasStarted } of watches) hasStarted();
    return watch;
  } finally {
    for (const { stop } of watches) stop();
    console.log([`kubectl get -w -n ${namespace} ${types[0]}`, ...table].join('\n'));
  }
}

/** Runs `kubectl get -w`. `hasStarted` returns true after the first line, and throws if kubectl has exited. */
function startWatch(args: readonly string[], onLine: (line: string) => void) {
  const { bin, kubeconfig } = readClusterInfo();
  const child = spawn(join(bin, 'kubectl'), ['--kubeconfig', kubeconfig, 'get', '-w', ...args]);
  let errors = '';
  let hasOutput = false;
  child.stderr.on('data', (chunk: Buffer) => void (errors += chunk.toString()));
  createInterface({ input: child.stdout }).on('line', (line) => {
    hasOutput = true;
    onLine(line);
  });
  return {
    hasStarted: (): boolean => {
      if (child.exitCode !== null) throw new Error(`kubectl get -w ${args.join(' ')} exited early: ${errors}`);
      return hasOutput;
    },
    stop: () => child.kill(),
  };
}
