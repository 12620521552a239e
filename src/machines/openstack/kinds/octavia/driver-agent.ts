/** The driver agent. The API reports the result of each change to it through Unix sockets, so both share a Pod. */

import { asset, shellCommand } from '../../../engine/asset.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { getOvnConnectionInfo, ovnClientLivenessProbe } from '../../nodes/ovn-client.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { kollaVenvBinary, withRelaxedPythonGc } from '../../pods/service-container.ts';
import type { ImageSpec } from '../../upgrade/releases.ts';
import type { AdditionalContainer, ContainerMount } from '../../../resources/pods/pod-spec.ts';
import { serverPatches } from '../../patches/load.ts';
import { patches } from './patches.ts';

/** octavia-lib has no option for this directory. */
export const socketMount = { path: '/var/run/octavia', empty: true } as const;

/** Both containers connect to OVN. With this variable, the liveness probe of each ignores those of the other. */
export const ownConnectionsEnv = { OWN_CONNECTIONS_ONLY: 'true' };

const probeScript = asset(import.meta.url, 'scripts/driver_agent_probe.sh');

/** Returns the container of the driver agent. `mounts` are those of the API, including `socketMount`. */
export function driverAgentContainer<Spec extends ImageSpec>(
  scope: RenderContext<Spec>,
  mounts: readonly ContainerMount[],
): AdditionalContainer {
  const probe = (...furtherCheck: readonly string[]) => ({
    exec: { command: shellCommand(probeScript, socketMount.path, ...furtherCheck) },
  });
  const timing = { periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 3 };
  const { liveness: staleClient } = ovnClientLivenessProbe(getOvnConnectionInfo(scope), ['nb', 'sb']);
  return {
    name: 'driver-agent',
    image: relatedServiceImage(scope, 'octavia-api', 'octavia-driver-agent'),
    command: withRelaxedPythonGc(
      [kollaVenvBinary('octavia-driver-agent')],
      [...serverPatches.filter(({ name }) => name !== 'rpc-requeue'), patches['neutron-ovsdb-reconnect']],
    ),
    env: ownConnectionsEnv,
    mounts,
    requests: { memory: '256Mi' },
    startup: { ...probe(), ...timing, periodSeconds: 2, failureThreshold: 150 },
    // One failure takes the Pod out of its Service, because the API would accept changes that it cannot finish.
    readiness: { ...probe(), ...timing, failureThreshold: 1 },
    liveness: {
      ...timing,
      ...staleClient,
      ...probe(...(staleClient?.exec?.command ?? [])),
      // An agent that has lost a process does not exit on SIGTERM.
      terminationGracePeriodSeconds: 5,
    },
  };
}
