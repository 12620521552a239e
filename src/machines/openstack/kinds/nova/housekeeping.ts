import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { HousekeepingTask, Retention } from '../../service/housekeeping.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import { withCellCheck } from './cell-check.ts';
import { novaConfigPath, type NovaConfigSpec } from './config.ts';
import { pythonProgram } from '../../../engine/asset.ts';

const deleteStaleServicesScript = pythonProgram(import.meta.url, 'scripts/delete_stale_services.py');

/** Returns the tasks that delete old service records, move deleted rows to the shadow tables and purge those tables. */
export function novaHousekeepingTasks({ before }: Retention, scope: RenderContext<NovaConfigSpec>): HousekeepingTask[] {
  const currentHosts = ['conductor', 'scheduler', 'api', 'metadata'].map((id) => managedResourceName(scope, id));
  const manage = (verb: string, ...flags: string[]) => ({
    name: `nova-manage db ${verb}`,
    command: withCellCheck(scope, [
      kollaVenvBinary('nova-manage'),
      '--config-file',
      novaConfigPath,
      'db',
      verb,
      ...flags,
    ]),
  });
  const selection = ['--all-cells', '--verbose', '--before', before];
  return [
    {
      name: 'the deletion of stale service records',
      command: [kollaVenvBinary('python3'), deleteStaleServicesScript, novaConfigPath, ...currentHosts],
    },
    // Exit code 1 means either that rows were archived or that Python crashed, so run the command again to find out.
    // Purge in a separate task, because the flag `--purge` ignores `--before`.
    { ...manage('archive_deleted_rows', '--until-complete', ...selection), repeatCode: 1 },
    // Exit code 3 means that there was nothing to purge.
    { ...manage('purge', ...selection), successCodes: [0, 3] },
  ];
}
