/** The options of the Jobs that migrate and purge a service's database. */

import type { SchemaMigrationOptions } from '../database/db-sync.ts';
import { imageFor } from '../pods/images.ts';
import type { HousekeepingOptions } from './housekeeping.ts';
import { listComponents, configArguments } from './service-config.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import type { ServiceCommand, AnyServiceOptions, ServiceScope } from './service-options.ts';
import type { BaseServiceSpec } from './service-spec.ts';
import { serviceContainer, componentImage } from './service-workloads.ts';

const python: ServiceCommand = ['python3'];

export function schemaMigration(options: AnyServiceOptions): SchemaMigrationOptions<BaseServiceSpec> {
  const { sync, phases, statusCommand, container, ...shared } = options.database;
  const listImages = (scope: ServiceScope) =>
    Object.fromEntries(listComponents(options).map((id) => [id, componentImage(scope, options, id)]));
  return {
    ...shared,
    image: (scope) => imageFor(scope, options.image),
    ...(shared.rollback === 'until-first-pod' && { rollbackGuardImages: listImages }),
    statusCommand: (scope) => [
      ...(statusCommand?.(scope) ?? [kollaVenvBinary(`${options.kind.toLowerCase()}-status`)]),
      ...configArguments(options),
    ],
    container: (scope, phase) => {
      const program = (phase && phases?.[phase]) ?? sync;
      const [command, overrides] = typeof program === 'function' ? [python, program] : [program, container];
      const defaults = serviceContainer(options, scope, phase === 'contract' ? 'db-contract' : 'db-sync', command);
      return { ...defaults, ...overrides?.(scope, defaults) };
    },
  };
}

export function housekeepingOptions(options: AnyServiceOptions): HousekeepingOptions<BaseServiceSpec> | undefined {
  const { housekeeping, database } = options;
  if (housekeeping === undefined) return undefined;
  return {
    tasks: (scope, retention) =>
      housekeeping(retention, scope).map((task) => {
        if ('command' in task) return task;
        return 'script' in task
          ? { name: task.name, command: [kollaVenvBinary('python3'), task.script, ...task.args] }
          : { name: task.join(' '), command: serviceContainer(options, scope, 'housekeeping', task).command };
      }),
    container: (scope) => {
      const defaults = serviceContainer(options, scope, 'housekeeping', python);
      return { ...defaults, ...database.container?.(scope, defaults) };
    },
  };
}
