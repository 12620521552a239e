import type { ManagedResource, FileTemplates } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { UndeterminedState } from '../../../resources/applied-resource.ts';
import { configSecret, configSourceDigest } from '../../config/config-secret.ts';
import { ovnControllerLivenessCommand } from '../../nodes/ovn-liveness-probes.ts';
import { renderKollaConfigJsonFiles, kollaPodSpec, type KollaContainer, type HostMount } from '../../pods/kolla-pod.ts';
import type { ImageSpec } from '../../upgrade/releases.ts';
import { reloadsCertificatesEnv } from '../../../resources/pods/pod-certificates.ts';
import { nodeNamesOf, isPodReady } from '../../../resources/pods/pods.ts';
import { daemonSetResource } from '../../../resources/workloads/daemon-set.ts';
import { nodeRoleLabel, privilegedNodeAgent } from '../../nodes/node-agent.ts';
import { auxiliaryImage, relatedServiceImage } from '../../pods/images.ts';
import { chassisSecretName, ovnTlsArgs } from '../../nodes/ovn-client.ts';
import { asset, shellCommand } from '../../../engine/asset.ts';
import { getNodeGroup, nodeGroupDaemonSets, nodeGroupOf } from '../../nodes/node-groups.ts';
import { withNodeNetworkDiagnosis } from '../../nodes/node-network-diagnosis.ts';
import { findHostLocalNetwork, hostLocalNodeSelector, withSingleHostLocalNode } from './host-local.ts';
import { linkStatusSidecar, nodeNetworkSidecar } from './network-sidecars.ts';
import { openVSwitchAgent, ovnControllerId, type NodeNetworkSpec, type RequiredMtu } from './node-network.ts';
import { canSkipNode, listRequiredGatewayPods } from './gateway-rollout.ts';
import { inactivityProbeMs, type OvnTuningSpec } from './tuning.ts';

export { openVSwitchAgent };

const checkNoOtherOvsScript = asset(import.meta.url, 'scripts/check_no_other_ovs.sh');
const detectDatapathScript = asset(import.meta.url, 'scripts/detect_datapath.sh');
const runVswitchdScript = asset(import.meta.url, 'scripts/run_vswitchd.sh');
const setExternalIdsScript = asset(import.meta.url, 'scripts/set_external_ids.sh');

/** The fields of the OVNNetwork spec that the node agents depend on. */
export interface OvnNodeAgentSpec extends ImageSpec, NodeNetworkSpec, OvnTuningSpec {
  readonly openVSwitchUpdateStrategy: 'RollingUpdate' | 'OnDelete';
  readonly requiredMTU?: RequiredMtu;
}

/** The host directory with the Open vSwitch sockets, which all agents on a node share. */
export const openVSwitchRunMount: HostMount = { path: '/run/openvswitch' };

/** The addresses of a node's Open vSwitch database: a Unix socket for root, and a loopback TCP port for other users. */
export const openVSwitchDbAddresses = { socket: 'unix:/run/openvswitch/db.sock', loopback: 'tcp:127.0.0.1:6640' };

/** Only the node agents of an OVNNetwork have configuration files. */
const configId = 'config';

const kernelModules: HostMount = { path: '/lib/modules', readOnly: true };

/** Exists while Open vSwitch runs without flows. `run_vswitchd.sh` maintains it. */
const noFlowsFile = '/run/openvswitch/no-flows';

const controlSocketPath = (daemon: string): string => `/run/openvswitch/${daemon}.ctl`;
const versionCommand = (daemon: string): string[] => ['ovs-appctl', '-t', controlSocketPath(daemon), 'version'];

/**
 * Returns the node-level resources of an OVNNetwork: the config Secret, the Open vSwitch DaemonSet and one
 * ovn-controller DaemonSet per node group. Open vSwitch has no groups, so that changing a group never restarts it.
 */
export function ovnNodeAgentResources<Spec extends OvnNodeAgentSpec>(options: {
  /** The name of the image that `spec.image` refers to. The other image names are derived from it. */
  readonly baseImageName: string;
  readonly southbound: (scope: RenderContext<Spec>) => string | undefined;
  readonly blockedBy: (scope: RenderContext<Spec>) => UndeterminedState | undefined;
}): ManagedResource<Spec>[] {
  const { baseImageName, southbound, blockedBy } = options;
  const image = (scope: RenderContext<Spec>, name: string): string => relatedServiceImage(scope, baseImageName, name);
  const openVSwitchContainers = (scope: RenderContext<Spec>): KollaContainer[] => [
    ovsdbServerContainer(image(scope, 'openvswitch-db-server')),
    vswitchdContainer(image(scope, 'openvswitch-vswitchd')),
  ];
  const controllerContainers = (scope: RenderContext<Spec>): KollaContainer[] => [
    ovnControllerContainer(image(scope, 'ovn-controller'), chassisCertificateMount(scope)),
  ];
  const files = (scope: RenderContext<Spec>): FileTemplates => ({
    ...renderKollaConfigJsonFiles([...openVSwitchContainers(scope), ...controllerContainers(scope)]),
    'ca.crt': [{ secret: chassisSecretName(scope, 'ca.crt'), key: 'ca.crt', encoding: 'pem' }],
  });
  const configSourceFor =
    (programs: (scope: RenderContext<Spec>) => KollaContainer[]) => (scope: RenderContext<Spec>) =>
      configSourceDigest(scope, () => renderKollaConfigJsonFiles(programs(scope)));
  const openVSwitch = privilegedNodeAgent(
    daemonSetResource<Spec>({
      id: openVSwitchAgent.id,
      isNodeLocal: true,
      // A gateway without a ready ovn-controller cannot take over.
      redundancyGroups: (scope) =>
        Array.from(Map.groupBy(listRequiredGatewayPods(scope), nodeGroupOf).values(), (pods) =>
          nodeNamesOf(pods.some(isPodReady) ? pods.filter(isPodReady) : pods),
        ),
      canSkipNode,
      requiredBy: ovnControllerId,
      updateStrategy: (spec) => spec.openVSwitchUpdateStrategy,
      image: (scope) => image(scope, 'openvswitch-db-server'),
      config: configSourceFor(openVSwitchContainers),
      pod: (scope) =>
        kollaPodSpec(scope, {
          configId,
          nodeSelector: networkNodeSelector(scope),
          initContainers: [
            {
              name: 'check-no-other-ovs',
              image: image(scope, 'openvswitch-db-server'),
              script: checkNoOtherOvsScript,
              mounts: [openVSwitchRunMount],
            },
            {
              name: 'datapath',
              image: image(scope, 'openvswitch-vswitchd'),
              script: detectDatapathScript,
              privileged: true,
              mounts: [openVSwitchRunMount, kernelModules],
            },
          ],
          containers: openVSwitchContainers(scope),
        }),
    }),
    { displayName: openVSwitchAgent.displayName, nodeSelector: networkNodeSelector },
  );
  return [
    configSecret<Spec>({ id: configId, files }),
    openVSwitch,
    nodeGroupDaemonSets<Spec>({
      id: ovnControllerId,
      wrap: (resource, group) =>
        privilegedNodeAgent(
          withSingleHostLocalNode(withNodeNetworkDiagnosis(resource, ovnControllerId, group), group),
          {
            displayName: 'ovn-controller',
            nodeSelector: networkNodeSelector,
          },
        ),
      daemonSet: (group) => ({
        image: (scope) => image(scope, 'ovn-controller'),
        config: configSourceFor(controllerContainers),
        blockedBy,
        startsAfter: { id: openVSwitchAgent.id },
        canSkipNode,
        redundancyGroups: (scope) => [
          nodeNamesOf(listRequiredGatewayPods(scope).filter((pod) => nodeGroupOf(pod) === group)),
        ],
        pod: (scope) =>
          kollaPodSpec(scope, {
            configId,
            nodeSelector: { ...networkNodeSelector(scope), ...hostLocalNodeSelector(scope, group) },
            usesNodeDNS: findHostLocalNetwork(getNodeGroup(scope.cr.spec, group)) !== undefined,
            initContainers: [
              {
                name: 'external-ids',
                image: image(scope, 'ovn-controller'),
                script: setExternalIdsScript,
                env: {
                  NODE: { fieldPath: 'spec.nodeName' },
                  SOUTHBOUND: southbound(scope) ?? '',
                  PROBE_INTERVAL_MS: inactivityProbeMs(scope.cr.spec),
                },
                mounts: [openVSwitchRunMount],
              },
            ],
            containers: controllerContainers(scope).map((container) => ({
              ...container,
              scheduling: getNodeGroup(scope.cr.spec, group),
            })),
            sidecars: [
              nodeNetworkSidecar(getNodeGroup(scope.cr.spec, group), {
                image: image(scope, 'ovn-controller'),
                // Kolla's OVN images lack iptables. Each network node also runs the metadata agent.
                hostLocalImage: auxiliaryImage(scope, baseImageName, 'neutron-metadata-agent'),
                mounts: [openVSwitchRunMount],
                requiredMTU: scope.cr.spec.requiredMTU,
                southbound: southboundCredentials(scope),
              }),
              linkStatusSidecar(image(scope, 'ovn-controller')),
            ],
          }),
      }),
    }),
  ];
}

function networkNodeSelector<Spec>(scope: RenderContext<Spec>): Record<string, string> {
  return nodeRoleLabel('network', scope.namespace, scope.name);
}

function ovsdbServerContainer(image: string): KollaContainer {
  return {
    name: 'openvswitch-db-server',
    image,
    command: [
      'ovsdb-server',
      '/var/lib/openvswitch/conf.db',
      '-vconsole:info',
      '--pidfile=/run/openvswitch/ovsdb-server.pid',
      `--unixctl=${controlSocketPath('ovsdb-server')}`,
      '--remote=punix:/run/openvswitch/db.sock',
      '--remote=ptcp:6640:127.0.0.1',
      '--remote=db:Open_vSwitch,Open_vSwitch,manager_options',
    ],
    // The database in this host directory persists the bridges and their ports.
    mounts: [openVSwitchRunMount, { path: '/var/lib/openvswitch' }],
    readiness: execProbe(['ovsdb-client', '--timeout=3', 'list-dbs', openVSwitchDbAddresses.socket], 5),
    liveness: livenessProbe(versionCommand('ovsdb-server')),
    // Stop last. Without its database, ovs-vswitchd does not serve the requests that save its flows.
    preStop: shellCommand('while "$@"; do sleep 0.2; done', ...versionCommand('ovs-vswitchd')),
  };
}

function vswitchdContainer(image: string): KollaContainer {
  // The file is not on a volume, so a restarted container starts without it.
  const readyFile = '/run/vswitchd-ready';
  return {
    name: 'openvswitch-vswitchd',
    image,
    command: [
      'ovs-vswitchd',
      openVSwitchDbAddresses.socket,
      '-vconsole:info',
      '--mlockall',
      '--pidfile=/run/openvswitch/ovs-vswitchd.pid',
      `--unixctl=${controlSocketPath('ovs-vswitchd')}`,
    ],
    wrapper: shellCommand(runVswitchdScript, readyFile),
    // Skip Kolla's extended start script. It would try to load the Open vSwitch kernel module again, and exit on a node
    // that lacks the module.
    env: { KOLLA_SKIP_EXTEND_START: 'true' },
    // The container must be privileged, because ovs-vswitchd creates network devices.
    privileged: true,
    mounts: [openVSwitchRunMount],
    readiness: execProbe(shellCommand(`test -e ${readyFile}; exec "$@"`, ...versionCommand('ovs-vswitchd')), 5),
    liveness: livenessProbe(versionCommand('ovs-vswitchd')),
  };
}

/** Kolla copies its files only at startup, so the certificate has its own mount. */
function chassisCertificateMount<Spec>(scope: RenderContext<Spec>): HostMount {
  return { path: '/etc/ovn-chassis', secret: chassisSecretName(scope, 'tls.crt'), keys: ['tls.key', 'tls.crt'] };
}

/** The CA comes from the config Secret, because a node must not be able to read the Secret of the databases (ADR 21). */
function southboundCredentials<Spec>(scope: RenderContext<Spec>) {
  const certificate = chassisCertificateMount(scope);
  const ca = { path: '/etc/ovn-ca', secret: managedResourceName(scope, configId), keys: ['ca.crt'] };
  return { mounts: [certificate, ca], tlsArgs: ovnTlsArgs(certificate.path, `${ca.path}/ca.crt`) };
}

function ovnControllerContainer(image: string, certificate: HostMount): KollaContainer {
  const ca = { key: 'ca.crt', dest: '/etc/ovn/ca.crt', owner: 'root' };
  const isConnected = 'ovn-appctl -t ovn-controller connection-status | grep -qx connected';
  const tlsArgs = ovnTlsArgs(certificate.path, ca.dest);
  return {
    name: 'ovn-controller',
    image,
    command: [
      'ovn-controller',
      '-vconsole:info',
      '--pidfile=/run/ovn/ovn-controller.pid',
      ...tlsArgs,
      openVSwitchDbAddresses.socket,
    ],
    files: [ca],
    env: { OVN_RUNDIR: '/run/ovn', ...reloadsCertificatesEnv },
    mounts: [openVSwitchRunMount, { path: '/run/ovn', empty: true }, certificate],
    readiness: execProbe(['sh', '-c', `test ! -e ${noFlowsFile} && ${isConnected}`], 5),
    liveness: {
      ...livenessProbe(ovnControllerLivenessCommand(openVSwitchDbAddresses.socket, tlsArgs)),
      timeoutSeconds: 10,
    },
  };
}

function execProbe(command: string[], periodSeconds: number) {
  return { exec: { command }, periodSeconds, timeoutSeconds: 5 };
}

function livenessProbe(command: string[]) {
  return { ...execProbe(command, 10), failureThreshold: 6 };
}
