/** Nova's control services, which are all its processes except nova-compute. */

import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { messagingProbePorts } from '../../clients/messaging.ts';
import { tcpConnectedProbes } from '../../pods/service-container.ts';
import type { ApiServerOptions, WorkerOptions } from '../../service/service-options.ts';
import { desiredRelease } from '../../upgrade/releases.ts';
import { novaApiPorts } from './config.ts';
import { consoleProxyContainer, consoleProxyService, hasConsoleProxy } from './consoles.ts';
import { sitePatchEnv } from '../../patches/load.ts';
import { patches } from './patches.ts';
import { shutdownEnv } from './shutdown.ts';
import type { NovaSpec } from './spec.ts';
import { rpcPinEnv } from './upgrade.ts';
import { vendorDataConfig } from './vendor-data.ts';
import { pythonProgram } from '../../../engine/asset.ts';

/** The releases whose WSGI modules apply eventlet's patches by default. Source: `nova/api/openstack/__init__.py`. */
const eventletReleases = ['2025.1', '2025.2'];

const server = {
  healthPath: '/',
  preload: [pythonProgram(import.meta.url, 'scripts/load_nova_policy.py')],
  isEventlet: (scope: RenderContext<NovaSpec>) => eventletReleases.includes(desiredRelease(scope)),
};

export const novaApi: ApiServerOptions<NovaSpec> = {
  ...server,
  port: novaApiPorts.api,
  wsgi: 'nova.wsgi.osapi_compute:application',
};

export const novaInternalApis: Readonly<Record<string, ApiServerOptions<NovaSpec>>> = {
  metadata: {
    ...server,
    port: novaApiPorts.metadata,
    wsgi: 'nova.wsgi.metadata:application',
    mountedFiles: ({ cr }) => vendorDataConfig(cr.spec).keysByPath,
    // Only the compute API needs the larger CPU request of a highly available control plane.
    container: ({ cr }, { requests: { cpu: _, ...requests } = {} }) => ({
      requests,
      env: vendorDataConfig(cr.spec).env,
    }),
  },
};

const rpcServer = (name: string): WorkerOptions<NovaSpec> => ({
  command: [name],
  image: name,
  scaling: 'replicated',
  isEssential: true,
  usesCache: true,
  loadsPatches: true,
  container: (scope) => ({
    env: { ...shutdownEnv(scope, 0), ...sitePatchEnv(scope, patches['nova-defer-placement']) },
    ...tcpConnectedProbes(...messagingProbePorts(scope)),
  }),
});

export const novaWorkers: Readonly<Record<string, WorkerOptions<NovaSpec>>> = {
  conductor: rpcServer('nova-conductor'),
  scheduler: rpcServer('nova-scheduler'),
  novncproxy: {
    command: ['nova-novncproxy'],
    image: 'nova-novncproxy',
    scaling: 'replicated',
    isEnabled: hasConsoleProxy,
    service: consoleProxyService,
    loadsPatches: true,
    container: (scope, defaults) => ({ ...consoleProxyContainer(scope, defaults), requests: {} }),
  },
};

export const rpcServerIds = ['conductor', 'scheduler'];
export const frontendIds = ['api', 'metadata', 'novncproxy'];

export const isDeployed = (spec: NovaSpec, id: string): boolean => novaWorkers[id]?.isEnabled?.(spec) !== false;

export function controlServiceEnv(scope: RenderContext<NovaSpec>, id: string, own: ContainerOptions['env']) {
  // Use a fixed host name. With the name of the Pod, each replaced Pod would leave a service record.
  return { OS_DEFAULT__HOST: managedResourceName(scope, id), ...own, ...rpcPinEnv(scope) };
}
