/** Waits for the cloud, and prints one line for each image and each resource. */
import { sleep } from '../../kube/clock.ts';
import { Builtin } from '../../kube/object.ts';
import { kinds } from '../../machines/index.ts';
import { systemClock as clock } from '../../runtime/system.ts';
import { ExitCode } from '../cli/command.ts';
import { formatDuration, toLine } from '../cli/format.ts';
import { defaultOperatorNamespace } from '../cli/openstack-installation.ts';
import { exitCodeForResources } from '../cli/resources.ts';
import { listWithStaleness } from '../cli/staleness.ts';
import { listRootCauses } from '../diagnosis/problems.ts';
import { printStep, runCommand, type Session } from './session.ts';

/** Resolves to false after the timeout. Runs `why` whenever a resource stalls or fails for a new reason. */
export async function waitForCloud(session: Session): Promise<boolean> {
  const { client, namespace, signal, timeout } = session;
  const start = clock.now();
  const seen = new Set<string>();
  const isNew = (key: string): boolean => seen.size < seen.add(key).size;
  const print = (line: string): void => {
    if (isNew(line)) console.log(`${formatDuration(clock.now() - start).padStart(7)}  ${toLine(line)}`);
  };
  const check = async (): Promise<boolean> => {
    const [{ all, warnings }, pulls] = await Promise.all([
      listWithStaleness(client, { kinds, clock }, namespace),
      listImagePulls(session, start),
    ]);
    pulls.forEach(print);
    if (warnings !== '' && isNew('staleness')) console.log(warnings);
    const summaries = all.map(({ summary }) => summary);
    for (const { kind, name, health } of summaries) if (health === 'done') print(`${kind}/${name} is Ready`);
    const stalls = listRootCauses(summaries.some(({ staleness }) => staleness !== undefined) ? [] : summaries)
      .filter(({ problem }) => problem.severity === 'Stalled')
      .filter(({ resource, problem }) => isNew(`${resource.kind}/${resource.name} ${problem.reason}`));
    if (stalls.length > 0) {
      printStep('The deployment has stalled');
      await runCommand(session, 'why');
      console.log('The deployment continues when you remove the cause. To stop, press Ctrl+C.');
    }
    return all.length > 0 && exitCodeForResources(all) === ExitCode.success;
  };
  while (clock.now() - start < timeout) {
    const isReady = await check().catch((error: unknown) => {
      signal.throwIfAborted();
      print(`Cannot read the status: ${error instanceof Error ? error.message : String(error)}`);
    });
    if (isReady) return true;
    await sleep(clock, 2000, signal);
    signal.throwIfAborted();
  }
  await runCommand(session, 'why');
  printStep('The cloud is not Ready');
  return false;
}

/** Describes the image pulls of the cloud and of the operator since `start`, from the Events of the kubelet. */
async function listImagePulls({ client, namespace }: Session, start: number): Promise<string[]> {
  const lists = await Promise.all(
    [defaultOperatorNamespace, namespace].map((name) =>
      client.list(Builtin.Event, { namespace: name, fieldSelector: 'regarding.kind=Pod' }),
    ),
  );
  return lists
    .flatMap(({ items }) => items)
    .filter(({ deprecatedLastTimestamp: time }) => time === undefined || Date.parse(time) >= start - 5000)
    .flatMap(({ note = '' }) => describePull(note) ?? []);
}

export function describePull(note: string): string | undefined {
  const [, verb, image] = /^(Pulling|Successfully pulled|Failed to pull) image "([^"]+)"/.exec(note) ?? [];
  if (verb === undefined) return undefined;
  return verb === 'Failed to pull' ? note : `${verb === 'Pulling' ? verb : 'Pulled'} ${image}`;
}
