import { asset } from '../../engine/asset.ts';
import type { ManagedResource, FileTemplates } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { IniSections } from '../../engine/secret-template.ts';
import { configSourceDigest } from '../../openstack/config-secret.ts';
import { caFilesByMountPath } from '../../tls/server-tls.ts';
import { qemuVncTlsConfig, computeVncEnv, type VncConsoleSpec } from './consoles.ts';
import {
  renderKollaConfigJsonFiles,
  kollaPodSpec,
  type KollaFile,
  type KollaContainer,
  type HostMount,
} from '../../openstack/kolla-pod.ts';
import type { ImageSpec } from '../../openstack/releases.ts';
import { nodesWithReadyPods, listComponentPods } from '../../resources/pods.ts';
import { opensslErrorWorkaround } from './openssl-workaround.ts';
import { isPodNodeDown } from '../../resources/daemon-set.ts';
import { nodeRoleLabel, privilegedNodeAgent } from '../../openstack/node-agent.ts';
import { openVSwitchRunMount } from '../ovn/node-agents.ts';
import { relatedServiceImage } from '../../openstack/images.ts';
import { getNodeGroup, defaultGroupName, nodeGroupDaemonSets } from '../../openstack/node-groups.ts';
import { computeConfigKey, computeNodeId, type ComputeGroupsSpec } from './node-groups.ts';

/** The fields of the Nova spec that the compute nodes depend on. */
export interface ComputeNodeSpec extends ImageSpec, VncConsoleSpec, ComputeGroupsSpec {
  readonly tolerations?: readonly object[] | undefined;
}

/** Returns the `nova.conf` sections for a compute host that runs instances with libvirt. */
export function libvirtConfigSections(virtType: string): IniSections {
  return {
    libvirt: { virt_type: virtType },
    privsep_entrypoint: {
      helper_command: 'sudo nova-rootwrap /etc/nova/rootwrap.conf privsep-helper --config-file /etc/nova/nova.conf',
    },
  };
}

/** Returns the files that the compute nodes read from the `-config` Secret. */
export function computeNodeConfigFiles<Spec extends ComputeNodeSpec>(scope: RenderContext<Spec>): FileTemplates {
  const { qemuConfLines, files } = qemuVncTlsConfig(scope);
  return {
    ...renderKollaConfigJsonFiles(computeContainers(scope)),
    'libvirtd.conf': [libvirtdConf],
    'qemu.conf': [qemuConf + qemuConfLines],
    ...files,
  };
}

/** Returns the DaemonSets, one per node group, that run nova-compute on the nodes that are labeled for this Nova. */
export function computeNodeDaemonSet<Spec extends ComputeNodeSpec>(options: {
  readonly files: (scope: RenderContext<Spec>) => FileTemplates;
  /** Returns the message queue ports. The readiness probe checks that nova-compute is connected to the first one. */
  readonly ports: (scope: RenderContext<Spec>) => readonly number[];
}): ManagedResource<Spec> {
  return nodeGroupDaemonSets<Spec>({
    id: computeNodeId,
    suffix: 'compute',
    isEnabled: (spec, group) => getNodeGroup(spec, group).enabled !== false,
    wrap: (resource) =>
      privilegedNodeAgent(resource, { displayName: 'nova-compute with libvirt', nodeSelector: computeNodeSelector }),
    daemonSet: (group) => ({
      image: (scope) => relatedServiceImage(scope, 'nova-api', 'nova-libvirt'),
      config: (scope) =>
        configSourceDigest(
          scope,
          options.files,
          computeConfigKey(group),
          ...Object.keys(computeNodeConfigFiles(scope)),
        ),
      pod: (scope) =>
        kollaPodSpec(scope, {
          nodeSelector: computeNodeSelector(scope),
          tolerations: scope.cr.spec.tolerations,
          hostNamespaces: 'all',
          initContainers: [
            {
              name: 'instances',
              image: relatedServiceImage(scope, 'nova-api', 'nova-compute'),
              script: prepareNodeScript,
              env: { CLOUD: `${scope.namespace}/${scope.name}` },
              mounts: [{ path: novaStateMount.path }],
            },
          ],
          containers: computeContainers(scope, options.ports(scope), group),
        }),
    }),
  });
}

/** Returns the reachable nodes whose compute Pod is ready. Nova uses the node name as the host name. */
export function listReadyComputeHosts<Spec>(scope: RenderContext<Spec>): string[] {
  return nodesWithReadyPods(listComponentPods(scope, computeNodeId).filter((pod) => !isPodNodeDown(scope, pod)));
}

/** Returns the nodes that have a compute Pod in any state. */
export function listNodesWithComputePod<Spec>(scope: RenderContext<Spec>): string[] {
  return listComponentPods(scope, computeNodeId).flatMap((pod) =>
    typeof pod['nodeName'] === 'string' ? pod['nodeName'] : [],
  );
}

function computeNodeSelector<Spec>(scope: RenderContext<Spec>): Record<string, string> {
  return nodeRoleLabel('compute', scope.namespace, scope.name);
}

function computeContainers<Spec extends ComputeNodeSpec>(
  scope: RenderContext<Spec>,
  ports: readonly number[] = [],
  group = defaultGroupName,
): KollaContainer[] {
  return [
    libvirtContainer(relatedServiceImage(scope, 'nova-api', 'nova-libvirt'), qemuVncTlsConfig(scope).kollaFileMappings),
    novaComputeContainer(scope, ports, group),
  ];
}

/**
 * The host directory that holds the compute node's UUID, the instance disks and the volumes that are mounted for
 * instances.
 */
const novaStateMount: HostMount = { path: '/var/lib/nova', shared: true };

/**
 * The init script that marks a compute node as belonging to this Nova deployment. It fails if the node has instances of
 * another deployment.
 */
export const prepareNodeScript = asset(import.meta.url, 'scripts/prepare_node.sh');

/**
 * Host directories that libvirt and nova-compute share. Instances outlive the Pod, so their state must be stored on the
 * node.
 */
const sharedMounts: readonly HostMount[] = [
  { path: '/dev' },
  { path: '/lib/modules', readOnly: true },
  { path: '/run/libvirt' },
  openVSwitchRunMount,
  { path: '/var/lib/libvirt' },
  novaStateMount,
];

function libvirtContainer(image: string, extraFiles: readonly KollaFile[]): KollaContainer {
  return {
    name: 'nova-libvirt',
    image,
    command: ['/usr/local/bin/kolla_nova_libvirt_start'],
    files: [
      { key: 'libvirtd.conf', dest: '/etc/libvirt/libvirtd.conf', owner: 'root' },
      { key: 'qemu.conf', dest: '/etc/libvirt/qemu.conf', owner: 'root' },
      ...extraFiles,
    ],
    privileged: true,
    mounts: [...sharedMounts, { path: '/sys/fs/cgroup' }, { path: '/etc/libvirt/qemu' }],
    readiness: { exec: { command: ['virsh', 'version', '--daemon'] }, periodSeconds: 10, timeoutSeconds: 10 },
  };
}

function novaComputeContainer(
  scope: RenderContext<ComputeNodeSpec>,
  [port]: readonly number[],
  group: string,
): KollaContainer {
  const caPaths = caFilesByMountPath(scope, 'messaging', 'apis');
  const sslWorkaround = opensslErrorWorkaround(scope, 'nova');
  return {
    name: 'nova-compute',
    image: relatedServiceImage(scope, 'nova-api', 'nova-compute'),
    command: ['nova-compute', '--config-file', '/etc/nova/nova.conf'],
    files: [
      { key: 'nova-compute.conf', substituteKey: computeConfigKey(group), dest: '/etc/nova/nova.conf', owner: 'nova' },
      ...Object.entries(caPaths).map(([dest, key]) => ({ key, dest, owner: 'nova' })),
      ...sslWorkaround.files,
    ],
    env: {
      // The host name must equal the OVN chassis name, which is the node name. Otherwise, Neutron cannot bind ports on
      // this host.
      OS_DEFAULT__HOST: { fieldPath: 'spec.nodeName' },
      OS_DEFAULT__MY_IP: { fieldPath: 'status.hostIP' },
      ...computeVncEnv(scope.cr.spec),
      ...sslWorkaround.env,
    },
    scheduling: getNodeGroup(scope.cr.spec, group),
    privileged: true,
    mounts: sharedMounts,
    ...(port === undefined
      ? {}
      : {
          readiness: {
            exec: { command: ['healthcheck_port', 'nova-compute', String(port)] },
            periodSeconds: 5,
            timeoutSeconds: 5,
          },
        }),
  };
}

/** libvirtd does not listen on the network. Only root and nova-compute can connect, through the Unix socket. */
const libvirtdConf = `listen_tls = 0
listen_tcp = 0
unix_sock_group = "nova"
unix_sock_rw_perms = "0770"
auth_unix_rw = "none"
log_outputs = "3:stderr"
`;

const qemuConf = `stdio_handler = "logd"
user = "nova"
group = "nova"
`;
