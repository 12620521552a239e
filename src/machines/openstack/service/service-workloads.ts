/** The Deployments of a service's APIs and workers. */

import type { V1PodSpec } from '@kubernetes/client-node';
import type { FileTemplates, ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName } from '../../engine/render-context.ts';
import { deploymentVolume, isSharedStorage } from '../../resources/data/volume.ts';
import { optionalResource, optionalWorkload } from '../../resources/optional-resource.ts';
import { drainTimeoutSeconds } from '../../resources/pods/connection-draining.ts';
import { restrictedPodSpec, type ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { asServiceCheck } from '../../resources/workloads/check-failure.ts';
import { podDisruptionBudget } from '../../resources/workloads/pdb.ts';
import { deploymentResource } from '../../resources/workloads/workload.ts';
import { configSourceDigest } from '../config/config-secret.ts';
import { getServiceDatabase } from '../database/database.ts';
import { imageFor, relatedServiceImage } from '../pods/images.ts';
import { apiService } from '../clients/api.ts';
import { deploymentPerBackend } from './backend-workers.ts';
import { cacheClientMounts } from '../clients/cache.ts';
import { replicasOfComponent } from './component-replicas.ts';
import { policyMounts, withPolicyDigest } from './policy.ts';
import { listApis, configArguments, mainConfigPath, configKeysByPath, uwsgiFileName } from './service-config.ts';
import {
  configFileMounts,
  kollaVenvBinary,
  tcpConnectedProbes,
  withRelaxedPythonGc,
} from '../pods/service-container.ts';
import type {
  ServiceCommand,
  WorkloadContainerOptions,
  WorkerOptions,
  AnyServiceOptions,
  ServiceScope,
} from './service-options.ts';
import type { BaseServiceSpec } from './service-spec.ts';
import { uwsgiContainerOptions } from './uwsgi.ts';
import { listPreloaded, sitePatchEnv } from '../patches/load.ts';
import { observeResource, waitingFor, withGates } from '../../engine/gate.ts';

/** A workload of the service. `id` is the name suffix of its Deployment. */
type Component = WorkloadContainerOptions<BaseServiceSpec> & { readonly id: string };

/** Returns the container of a workload, or of a Job if `component` is omitted. */
export function serviceContainer(
  options: AnyServiceOptions,
  scope: ServiceScope,
  name: string,
  command: ServiceCommand,
  component?: Component,
): ContainerOptions {
  const [executable, ...args] = command;
  const worker = component && options.workers?.[component.id];
  const files = {
    ...configKeysByPath(scope, options, component?.id),
    ...options.mountedFiles?.(scope),
    ...component?.mountedFiles?.(scope),
  };
  return {
    name,
    image: imageFor(scope, options.image),
    user: options.uid,
    command: [kollaVenvBinary(executable), ...configArguments(options), ...args],
    mounts: [
      ...configFileMounts(scope, files),
      ...(worker && !worker.usesCache ? [] : cacheClientMounts(scope)),
      ...(options.stateDirectory ? [{ path: options.stateDirectory, empty: true as const }] : []),
      ...(component && readsPolicy(options, component.id) ? policyMounts(scope, mainConfigPath(options)) : []),
    ],
  };
}

const readsPolicy = ({ policyReaders }: AnyServiceOptions, id: string): boolean =>
  policyReaders?.includes(id) !== false;

/** Returns the image of an API or a worker. */
export function componentImage(scope: ServiceScope, { image, workers }: AnyServiceOptions, id: string): string {
  return relatedServiceImage(scope, image, workers?.[id]?.image ?? image);
}

type BuildFiles = (scope: ServiceScope) => FileTemplates;

/** Declares the APIs and the workers, with their Services, PodDisruptionBudgets and volume. */
export function serviceWorkloads(options: AnyServiceOptions, files: BuildFiles): ManagedResource<BaseServiceSpec>[] {
  return [
    ...listApis(options).flatMap(([id, api]) => apiResources(options, files, id, api)),
    ...Object.entries(options.workers ?? {}).flatMap(([id, worker]) => workerResources(options, files, id, worker)),
  ];
}

/** Returns the options that the Deployments of all APIs and workers share. */
function deploymentOptions(
  options: AnyServiceOptions,
  files: BuildFiles,
  id: string,
  build: (scope: ServiceScope) => ContainerOptions,
) {
  return {
    image: (scope: ServiceScope) => componentImage(scope, options, id),
    config: (scope: ServiceScope, pod: V1PodSpec) => {
      const digest = configSourceDigest(scope, files, pod);
      return readsPolicy(options, id) ? withPolicyDigest(scope, digest) : digest;
    },
    pod: (scope: ServiceScope) => {
      const container = build(scope);
      const env = options.env && { env: options.env(scope, id, container.env) };
      return restrictedPodSpec(scope, { scheduling: scope.cr.spec, ...container, ...env });
    },
  };
}

/** Returns true if the API mounts a volume that only one Pod can use. */
export function usesExclusiveVolume({ volume }: AnyServiceOptions['api'], spec: BaseServiceSpec): boolean {
  return volume?.isEnabled(spec) === true && !isSharedStorage(volume.storage(spec));
}

function apiResources(
  options: AnyServiceOptions,
  files: BuildFiles,
  id: string,
  api: AnyServiceOptions['api'],
): ManagedResource<BaseServiceSpec>[] {
  const { port, healthPath, livenessPath = healthPath, cpuRequests, volume } = api;
  const name = options.containerName?.(id) ?? options.kind.toLowerCase();
  const hasVolume = (spec: BaseServiceSpec): boolean => volume?.isEnabled(spec) === true;
  const replicas = (spec: BaseServiceSpec) => replicasOfComponent(spec, id);
  const deployment = deploymentResource<BaseServiceSpec>({
    id,
    strategy: volume && ((spec) => (usesExclusiveVolume(api, spec) ? 'Recreate' : 'RollingUpdate')),
    drainSeconds: drainTimeoutSeconds[api.hasLongTransfers ? 'transfers' : 'requests'],
    replicas,
    ...deploymentOptions(options, files, id, (scope) => {
      const base = serviceContainer(options, scope, name, ['uwsgi'], { ...api, id });
      const server = uwsgiContainerOptions(scope, {
        component: id,
        container: base.name,
        directory: mainConfigPath(options).replace(/\/[^/]*$/, ''),
        port,
        healthPaths: { startupPath: healthPath, livenessPath },
        cpuRequests,
        workers: api.workers,
        ini: uwsgiFileName(options, id),
        isEventlet: api.isEventlet?.(scope) === true,
        database: {
          conf: mainConfigPath(options),
          section: options.database.section,
          preload: listPreloaded(api.preload, scope.cr.spec),
          dataCheck: api.dataCheck,
        },
      });
      const claims = volume?.isEnabled(scope.cr.spec)
        ? [{ path: volume.path, claim: managedResourceName(scope, volume.id) }]
        : [];
      const defaults = { ...base, ...server, mounts: [...base.mounts, ...server.mounts, ...claims] };
      return { ...defaults, ...api.container?.(scope, defaults) };
    }),
  });
  const claim =
    volume &&
    optionalResource(deploymentVolume({ ...volume, component: id }), ({ cr }) =>
      hasVolume(cr.spec) ? undefined : 'The API does not store data on a volume',
    );
  // An unschedulable Pod would hide why its volume cannot be created.
  const gate = waitingFor<BaseServiceSpec>('volumes', ({ scope, action }) =>
    action.verb === 'create' && claim && observeResource(scope, claim).health === 'blocked' ? 'its volume' : undefined,
  );
  return [
    ...(claim ? [claim] : []),
    apiService<BaseServiceSpec>(id, port),
    podDisruptionBudget({ workloadId: id, replicas }),
    claim ? withGates(deployment, gate) : deployment,
  ];
}

function workerResources(
  options: AnyServiceOptions,
  files: BuildFiles,
  id: string,
  worker: WorkerOptions<BaseServiceSpec>,
): ManagedResource<BaseServiceSpec>[] {
  const { command, connectsTo, scaling = 'single', isEnabled, backends, service } = worker;
  const replicas = (spec: BaseServiceSpec) => {
    if (isEnabled?.(spec) === false) return 0;
    return scaling === 'replicated' ? replicasOfComponent(spec, id) : Math.min(spec.replicas, 1);
  };
  const deploymentFor = (deploymentId: string, backend = '') =>
    deploymentResource<BaseServiceSpec>({
      id: deploymentId,
      replicas,
      strategy: scaling === 'exclusive' ? 'Recreate' : undefined,
      ...(service && { drainSeconds: drainTimeoutSeconds.requests }),
      ...(worker.isEssential ? {} : { isAuxiliary: true }),
      ...deploymentOptions(options, files, id, (scope) => {
        const name = options.containerName?.(id) ?? 'worker';
        const base = serviceContainer(options, scope, name, command, { ...worker, id });
        const ports = connectsTo?.map((port) => (port === 'database' ? getServiceDatabase(scope).port : port));
        const probes = ports && tcpConnectedProbes(...ports);
        const defaults = {
          ...base,
          image: componentImage(scope, options, id),
          requests: { memory: '256Mi' },
          ...probes,
        };
        const shared = { ...defaults, ...worker.container?.(scope, defaults) };
        const container = { ...shared, ...backends?.container?.(backend)(scope, shared) };
        const env = backends && { [backends.variable]: backend };
        return {
          ...container,
          command: withRelaxedPythonGc(container.command),
          env: { ...container.env, ...(worker.loadsPatches ? {} : sitePatchEnv(scope)), ...env },
        };
      }),
    });
  if (backends !== undefined) return [deploymentPerBackend(id, backends.list, deploymentFor)];
  const workload = worker.isCheck ? asServiceCheck(deploymentFor(id)) : deploymentFor(id);
  return [
    ...(service ? [service] : []),
    ...(scaling === 'replicated' ? [podDisruptionBudget({ workloadId: id, replicas })] : []),
    isEnabled === undefined ? workload : optionalWorkload(workload, isEnabled),
  ];
}
