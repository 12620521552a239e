import { sleep } from '../../../../kube/clock.ts';
import { ignoreApiError, isApiError } from '../../../../kube/errors.ts';
import { Builtin, refOf } from '../../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import type { StoredResource } from '../../../../machines/engine/status/stored-status.ts';
import type { CommandContext } from '../../command.ts';
import type { ResourceEntry } from '../../resource-entries.ts';
import { buildAdminJob, isJobRunning, readJobLog } from '../verify/admin-job.ts';
import { pythonProgram } from '../../../../machines/engine/asset.ts';

const listInstancesScript = pythonProgram(import.meta.url, 'scripts/list_instances.py');
const timeoutMs = 60_000;

/** Prints the instances of each Nova that has real compute nodes. A broken cloud must not prevent its teardown. */
export async function printInstances(context: CommandContext, entries: readonly ResourceEntry[]): Promise<void> {
  for (const { cr, summary } of entries) {
    const { spec, metadata }: StoredResource<{ virtType: string; keystoneRef: string }> = cr;
    if (summary.kind !== 'Nova' || spec?.virtType === 'fake' || metadata.deletionTimestamp !== undefined) continue;
    context.cli.print(
      `Warning: The instances of Nova/${summary.name} in namespace ${summary.namespace} will lose their network. They keep running on the compute nodes, where nothing manages them.\n`,
    );
    const keystone = entries.find(
      ({ summary: { kind, name, namespace } }) =>
        kind === 'Keystone' && name === spec?.keystoneRef && namespace === summary.namespace,
    );
    const lines = await listInstances(context, keystone).catch((error: unknown) => {
      if (!isApiError(error)) throw error;
      return describeFailure(error.message);
    });
    context.cli.print(lines.map((line) => `  ${sanitizeForTerminal(line)}\n`).join(''));
  }
}

function describeFailure(cause: string): string[] {
  return [`The instances could not be listed, so assume that some exist: ${cause}`];
}

/** Runs a Job that lists the instances, and returns the lines to print. */
async function listInstances(context: CommandContext, keystone: ResourceEntry | undefined): Promise<string[]> {
  const { cli, client } = context;
  if (keystone === undefined) return describeFailure('the Keystone of this Nova does not exist');
  const options = { name: 'list-instances', script: listInstancesScript, env: {}, timeoutMs };
  let job = await client.create(Builtin.Job, await buildAdminJob(client, keystone, options));
  try {
    for (const deadline = cli.clock.monotonic() + timeoutMs; isJobRunning(job);) {
      if (cli.clock.monotonic() > deadline) return describeFailure('the Job did not finish within one minute');
      await sleep(cli.clock, 1000);
      job = await client.get(Builtin.Job, refOf(job));
    }
    const lines = (await readJobLog(context, job)) ?? [];
    return job.status?.succeeded ? lines : describeFailure(lines.at(-1) ?? 'the Job failed');
  } finally {
    await ignoreApiError(
      client.delete(Builtin.Job, refOf(job), { propagationPolicy: 'Background' }),
      'NotFound',
      'Forbidden',
    );
  }
}
