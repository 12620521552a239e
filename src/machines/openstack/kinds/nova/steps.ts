/** The reconcile steps that Nova adds to the standard ones: the cell and the compute hosts. */

import type { ManagedResource } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import { serviceResource } from '../../../resources/network/service.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { databaseJobMutex, verifyDatabaseDataID } from '../../database/database.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import type { ServiceContext, ServiceOptions } from '../../service/service-options.ts';
import {
  activeComputes,
  computeWorkloads,
  libvirt,
  desiredComputeHosts,
  presentComputeHosts,
  areComputesSettled,
  fakeComputeStorage,
  volumeMounts,
} from './computes.ts';
import { novaConfigPath } from './config.ts';
import { rpcServerIds, frontendIds } from './control-services.ts';
import { computeHostJobs, novaApiClientContainer, cellResult } from './host-jobs.ts';
import { nodeMaintenanceResources } from './maintenance.ts';
import { withManageCommand, novaImage } from './manage.ts';
import { availabilityZonesJob } from './node-groups.ts';
import { computeRestart } from './recovery/compute-restart.ts';
import { recoveryJob, type ApiClientContainer } from './recovery/job.ts';
import type { NovaSpec } from './spec.ts';
import { novaCeph, novaUid, sharedDisks } from './storage.ts';
import { computeVersionCheckJob, onlineDataMigrationResources, withReleaseRecorded } from './upgrade.ts';
import { pythonProgram } from '../../../engine/asset.ts';

const cellSetupJobId = 'cell-setup';
const createCellScript = pythonProgram(import.meta.url, 'scripts/create_cell.py');
const createCellCommand = [kollaVenvBinary('python3'), createCellScript, novaConfigPath];

type BuildContainer = (
  scope: RenderContext<NovaSpec>,
  name: string,
  command: readonly string[],
  env?: Record<string, string>,
) => ContainerOptions;

export const novaSteps: NonNullable<ServiceOptions<NovaSpec>['steps']> = (
  { Deployed, Bootstrapped, ...earlierSteps },
  { url, container, credentialRotation },
) => {
  const buildContainer: BuildContainer = (scope, name, command, env) =>
    withManageCommand(scope, container(scope, name, ['sh']), command, env);
  const apiClient: ApiClientContainer = (scope, name, script, env) =>
    novaApiClientContainer(scope, { buildContainer, apiUrl: url }, name, script, env);
  const upgradeOptions = {
    computes: activeComputes,
    container: (scope: RenderContext<NovaSpec>) => container(scope, 'upgrade', ['nova-manage']),
  };
  const computeResources = [
    serviceResource<NovaSpec>({
      id: 'compute-service',
      suffix: 'compute',
      workloadId: 'compute',
      ports: { none: 8888 },
      headless: true,
    }),
    sharedDisks.claim,
    sharedDisks.check,
    libvirt,
    ...computeWorkloads,
    fakeComputeStorage,
  ];
  return {
    ...earlierSteps,
    // Put the node maintenance resources into the first step, which does not wait for MariaDB or RabbitMQ. A drain can
    // evict one of their Pods, which keeps them not Ready until the drain ends. In a later step, the instances would
    // not be migrated, and the drain would never end. A recovery must also start while such a Pod is lost.
    SecretsReady: {
      ...earlierSteps.SecretsReady,
      resources: [
        ...earlierSteps.SecretsReady.resources,
        ...nodeMaintenanceResources<NovaSpec>({ user: novaUid, container: apiClient }),
        recoveryJob(apiClient),
        computeRestart,
      ],
    },
    CellReady: {
      actor: 'setUpCell',
      description:
        'The Nova cell (a group of compute hosts that share a database and a message queue) is registered in the Nova API database.',
      completeWhen: 'cell-setup Job succeeded',
      dependsOn: ['database'],
      resources: [cellSetupJob(buildContainer)],
    },
    Deployed: { ...Deployed, resources: orderControlServices(Deployed.resources) },
    Bootstrapped,
    ComputesReady: {
      actor: 'mapComputeHosts',
      description: 'All compute hosts are mapped to the Nova cell, and the online data migrations have completed.',
      completeWhen: 'compute hosts ready',
      dependsOn: ['database', 'identity', 'messaging', 'placement'],
      // nova-compute loads while the control services do, and then waits for the conductor.
      headStart: { after: 'CellReady', resources: computeResources.map(({ id }) => id) },
      resources: [
        ...onlineDataMigrationResources<NovaSpec>(upgradeOptions),
        ...computeResources,
        ...hostJobs(url, buildContainer),
        computeVersionCheckJob<NovaSpec>(upgradeOptions),
        ...credentialRotation.revokeJobs,
        volumeMounts,
      ],
    },
  };
};

/** Returns the resources of `Deployed` with the Deployments last, in the order of an upgrade. */
function orderControlServices(resources: readonly ManagedResource<NovaSpec>[]): ManagedResource<NovaSpec>[] {
  const ids = [...rpcServerIds, ...frontendIds];
  const select = (wanted: readonly string[]) => wanted.flatMap((id) => resources.filter((each) => each.id === id));
  const services = resources.filter(({ type }) => type.kind === 'Service');
  const first = [novaCeph.check, ...services, ...select(ids.map((id) => `${id}-budget`))];
  const grantJobs = resources.filter((each) => !first.includes(each) && !ids.includes(each.id));
  return [...first, ...grantJobs, ...select(ids).map(withReleaseRecorded)];
}

function cellSetupJob(buildContainer: BuildContainer): ManagedResource<NovaSpec> {
  return jobResource<NovaSpec>({
    id: cellSetupJobId,
    mutex: databaseJobMutex,
    inputs: (scope) => {
      const database = verifyDatabaseDataID(scope);
      return typeof database === 'string' ? { database, cell: scope.cr.spec.cellName } : database;
    },
    result: {
      missingMessage: 'the cell-setup Job did not report the UUID of the Nova cell',
      type: cellResult,
    },
    container: (scope) => buildContainer(scope, cellSetupJobId, createCellCommand, { CELL: scope.cr.spec.cellName }),
  });
}

/** Returns the Jobs that map hosts to the cell, deregister them, and put them into availability zones. */
function hostJobs(
  apiUrl: ServiceContext<NovaSpec>['url'],
  buildContainer: BuildContainer,
): ManagedResource<NovaSpec>[] {
  const shared = { isComplete: areComputesSettled, apiUrl };
  const [discovery, deregistration] = computeHostJobs<NovaSpec>({
    ...shared,
    computes: activeComputes,
    desiredHosts: desiredComputeHosts,
    presentHosts: presentComputeHosts,
    buildContainer,
  });
  const container = (scope: RenderContext<NovaSpec>) => ({ image: novaImage(scope), user: novaUid });
  return [discovery, deregistration, availabilityZonesJob<NovaSpec>({ ...shared, after: discovery, container })];
}
