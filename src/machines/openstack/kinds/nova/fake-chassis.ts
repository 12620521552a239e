import type { V1PodSpec } from '@kubernetes/client-node';
import type { FileTemplates } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext, type ResolvedDependency } from '../../../engine/render-context.ts';
import type { UndeterminedState } from '../../../resources/applied-resource.ts';
import { restrictedPodSpec, minimalResourceRequests, type ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import {
  ovnConnectionInfoFromStatus,
  ovnClientCertificateFiles,
  ovnClientCertificatePaths,
  type OvnConnectionInfo,
  type OvnClientSpec,
} from '../../nodes/ovn-client.ts';
import type { NetworksSpec } from '../neutron/client.ts';
import { serviceAddress } from '../../clients/server-addresses.ts';
import { pythonProgram } from '../../../engine/asset.ts';

/**
 * The file that `fake_chassis.py` creates after it has registered the chassis in OVN. It is in `/dev/shm`, which is
 * writable in every container.
 */
const registeredMarkerPath = '/dev/shm/chassis-registered';

const fakeChassisScript = pythonProgram(import.meta.url, 'scripts/fake_chassis.py');

/**
 * Returns the connection details of Neutron's OVNNetwork. Nova's fake-driver compute hosts register in that network.
 */
function findOvnNetwork<Spec>(scope: RenderContext<Spec>): OvnConnectionInfo | undefined {
  const neutron: ResolvedDependency<OvnClientSpec> = scope.dependency('network');
  const ovnRef = neutron.object?.spec?.ovnRef;
  return ovnRef === undefined
    ? undefined
    : ovnConnectionInfoFromStatus(ovnRef, scope.getCustomResource('OVNNetwork', ovnRef));
}

/**
 * Blocks updates of Nova's configuration while the OVNNetwork reports no southbound address. That happens after a
 * restore without statuses, for example. The configuration would lack the OVN client certificate of the fake compute
 * hosts.
 */
export function southboundAddressBlocker<Spec>(scope: RenderContext<Spec>): UndeterminedState | undefined {
  const network = findOvnNetwork(scope);
  if (network === undefined || network.southboundDBAddresses !== undefined) return undefined;
  const networkRef = { kind: 'OVNNetwork', name: network.name };
  if (scope.getCustomResource(networkRef.kind, networkRef.name) === undefined) return undefined;
  const message = `${networkRef.kind}/${networkRef.name} has not reported the address of its southbound database yet`;
  return { unknown: { reason: 'DependencyNotReady', message, involvedObject: networkRef } };
}

/** Returns the TLS files with which the fake chassis authenticates to the OVN southbound database. */
export function fakeChassisCertificateFiles<Spec>(scope: RenderContext<Spec>): FileTemplates {
  const network = findOvnNetwork(scope);
  return network === undefined ? {} : ovnClientCertificateFiles(network, 'chassis');
}

/**
 * Returns OVN bridge mappings for all provider networks, such as `physnet1:br-physnet1`. The bridges do not exist, but
 * Neutron binds a flat or VLAN port only on a chassis that has a mapping for its network.
 */
function fakeBridgeMappings<Spec>(scope: RenderContext<Spec>): string {
  const neutron: ResolvedDependency<Partial<NetworksSpec>> = scope.dependency('network');
  const { providerNetworks = [] } = neutron.object?.spec ?? {};
  return providerNetworks.map(({ name }) => `${name}:br-${name}`).join(',');
}

/** Adds a sidecar container that registers a fake-driver compute host as an OVN chassis. */
export function withFakeChassisSidecar<Spec>(
  scope: RenderContext<Spec>,
  pod: V1PodSpec,
  baseContainer: Pick<ContainerOptions, 'image' | 'user'>,
): V1PodSpec {
  const network = findOvnNetwork(scope);
  if (network === undefined) return pod;
  const certificatePaths = Object.entries(ovnClientCertificatePaths(network));
  const isRegistered = { exec: { command: ['test', '-e', registeredMarkerPath] }, timeoutSeconds: 5 };
  const southbound = serviceAddress(scope, `${network.name}-sb-db`, 6642);
  const { containers } = restrictedPodSpec(scope, {
    ...baseContainer,
    name: 'chassis',
    omitsDefaultSecrets: true,
    servers: [southbound],
    command: [kollaVenvBinary('python3'), fakeChassisScript, ...certificatePaths.map(([path]) => path)],
    env: {
      SOUTHBOUND: southbound,
      READY_FILE: registeredMarkerPath,
      BRIDGE_MAPPINGS: fakeBridgeMappings(scope),
    },
    startup: { ...isRegistered, periodSeconds: 5, failureThreshold: 120 },
    // Probe only once a minute. The marker file is never removed, so the result does not change after startup.
    readiness: { ...isRegistered, periodSeconds: 60 },
    mounts: certificatePaths.map(([at, file]) => ({ path: at, secret: managedResourceName(scope, 'config'), file })),
    requests: minimalResourceRequests,
  });
  return { ...pod, containers: [...pod.containers, ...containers] };
}
