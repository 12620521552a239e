/** The containers next to ovn-controller that configure and watch the network interfaces of a node (ADR 20). */

import { asset, pythonProgram } from '../../../engine/asset.ts';
import { linkStatusContainerName, nodeNetworkContainerName } from '../../nodes/node-network-diagnosis.ts';
import type { HostMount, KollaSidecar } from '../../pods/kolla-pod.ts';
import { findHostLocalNetwork } from './host-local.ts';
import type { OvnNodeGroup, RequiredMtu } from './node-network.ts';
import { reportResultScript } from '../../../resources/pods/result.ts';

const configureScript = reportResultScript + asset(import.meta.url, 'scripts/configure_node_network.sh');
const watchLinksScript = asset(import.meta.url, 'scripts/watch_links.sh');
const reportLinkFaultScript = reportResultScript + asset(import.meta.url, 'scripts/report_link_fault.sh');
const hostLocalProgram = pythonProgram(import.meta.url, 'scripts/host_local_network.py');

/** The interface that `host_local_network.py` creates as the uplink of a host-local network. */
const hostLocalUplink = 'hostlocal-ovs';

/** All programs that change the legacy iptables rules of a node must share this lock. */
const iptablesLock: HostMount = { path: '/run/xtables.lock', isFile: true };

/** All containers of a Pod share `/dev/shm`, and its files outlast a restart of a container. */
const [readyFile, faultFile] = ['/dev/shm/node-network-ready', '/dev/shm/link-fault'];

interface NodeNetworkOptions extends Pick<KollaSidecar, 'image' | 'mounts'> {
  readonly requiredMTU?: RequiredMtu;
  /** The image for a group with a host-local network. It also needs Python and iptables. */
  readonly hostLocalImage?: string;
  /** The credentials with which a gateway reads the state of the other gateways. */
  readonly southbound: { readonly mounts: readonly HostMount[]; readonly tlsArgs: readonly string[] };
}

/**
 * Returns the container that applies a group's network settings to a node, and then watches its links. It is not an init
 * container, because ovn-controller must keep running with the previous settings if the new ones are wrong.
 */
export function nodeNetworkSidecar(
  { gateway = false, networkMappings = [], tunnelInterface = '', availabilityZone }: Partial<OvnNodeGroup>,
  { image, hostLocalImage = image, mounts, requiredMTU, southbound }: NodeNetworkOptions,
): KollaSidecar {
  const cmsOptions = [
    ...(gateway ? ['enable-chassis-as-gw'] : []),
    ...(availabilityZone === undefined ? [] : [`availability-zones=${availabilityZone}`]),
  ];
  const { tunnelMTU = '', providerNetworks = [] } = requiredMTU ?? {};
  const mapped = providerNetworks.filter(({ name }) => networkMappings.some((each) => each.providerNetwork === name));
  const hostLocal = findHostLocalNetwork({ networkMappings });
  return {
    name: nodeNetworkContainerName,
    image,
    ...(hostLocal && { image: hostLocalImage, wrapper: ['python3', hostLocalProgram] }),
    mounts: [...mounts, ...(gateway ? southbound.mounts : []), ...(hostLocal ? [iptablesLock] : [])],
    script: `${configureScript}\n${watchLinksScript}`,
    env: {
      HOST_IP: { fieldPath: 'status.hostIP' },
      TUNNEL_INTERFACE: tunnelInterface,
      MAPPINGS: networkMappings
        .map(
          (each) =>
            `${each.providerNetwork}:${each.bridge}:${each.hostLocal ? hostLocalUplink : (each.interface ?? '')}`,
        )
        .join(' '),
      CMS_OPTIONS: cmsOptions.join(','),
      TUNNEL_MTU: String(tunnelMTU),
      NETWORK_MTUS: mapped.map(({ name, mtu }) => `${name}:${mtu}`).join(' '),
      READY_FILE: readyFile,
      FAULT_FILE: faultFile,
      ...(gateway && { TLS_OPTIONS: southbound.tlsArgs.join(' ') }),
      ...(hostLocal && {
        HOST_LOCAL_CIDR: hostLocal.cidr,
        HOST_LOCAL_MTU: String(mapped.find(({ name }) => name === hostLocal.name)?.mtu ?? 1500),
        HOST_LOCAL_UPLINK: hostLocalUplink,
      }),
    },
    // The container is privileged, because the script changes the link state and addresses of the node's interfaces.
    privileged: true,
    startup: {
      exec: { command: ['test', '-e', readyFile] },
      periodSeconds: 2,
      failureThreshold: 300,
      timeoutSeconds: 5,
    },
  };
}

/**
 * Returns the container that is unready while the node cannot forward traffic. It restarts to report the cause, so it is
 * separate from the container that hands over the routers.
 */
export function linkStatusSidecar(image: string): KollaSidecar {
  return {
    name: linkStatusContainerName,
    image,
    mounts: [],
    script: reportLinkFaultScript,
    env: { FAULT_FILE: faultFile },
    readiness: {
      exec: { command: ['test', '-e', faultFile, '-a', '!', '-s', faultFile] },
      periodSeconds: 5,
      timeoutSeconds: 5,
    },
  };
}
