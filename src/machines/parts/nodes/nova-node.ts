import { Builtin } from '../../../kube/object.ts';
import type { Child, Files } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import type { Ini } from '../../engine/text.ts';
import { sourceOf } from '../data/config.ts';
import { authorityPaths } from '../data/encryption.ts';
import { screenSecurity, screenVariable, type ConsoleSpec } from '../openstack/consoles.ts';
import { kollaFiles, kollaPod, type KollaFile, type KollaProgram, type NodeMount } from '../pods/kolla-pod.ts';
import type { Imaged } from '../data/releases.ts';
import { siblingImage } from '../pods/pod-spec.ts';
import { nodesOf, podsOf } from '../pods/pods.ts';
import { clearing } from '../tls/error-queue.ts';
import { daemonPodsOf, daemonSet, isNodeUnreachable } from '../pods/daemon-set.ts';
import { nodeLabel, nodePart } from './node-part.ts';
import { openVSwitchRun } from './ovn-node.ts';

/** What Nova says that matters on nodes. */
export interface NovaSpec extends Imaged, ConsoleSpec {
  readonly tolerations?: readonly object[] | undefined;
}

const id = 'compute-node';
const suffix = 'compute';

/** Sections of the nova.conf of a compute that runs servers with libvirt. */
export function libvirtSections(virtType: string): Ini {
  return {
    libvirt: { virt_type: virtType },
    privsep_entrypoint: {
      helper_command: 'sudo nova-rootwrap /etc/nova/rootwrap.conf privsep-helper --config-file /etc/nova/nova.conf',
    },
  };
}

/** Files of the Secret `-config` for the computes on nodes. */
export function computeNodeFiles<Spec extends NovaSpec>(scope: Scope<Spec>): Files {
  const { lines, files } = screenSecurity(scope);
  return { ...kollaFiles(programs(scope)), 'libvirtd.conf': [libvirtdConf], 'qemu.conf': [qemuConf + lines], ...files };
}

/** libvirt and nova-compute, on each node that is labelled for this Nova. */
export function computeNode<Spec extends NovaSpec>(part: {
  readonly files: (scope: Scope<Spec>) => Files;
  /** The ports by which it is known to be connected. */
  readonly ports: (scope: Scope<Spec>) => readonly number[];
}): Child<Spec> {
  return nodePart(
    daemonSet<Spec>({
      id,
      suffix,
      image: (scope) => siblingImage(scope, 'nova-api', 'nova-libvirt'),
      config: (scope) => sourceOf(scope, part.files, 'nova-compute.conf', ...Object.keys(computeNodeFiles(scope))),
      pod: (scope) =>
        kollaPod(scope, {
          nodeSelector: nodes(scope),
          tolerations: scope.cr.spec.tolerations,
          host: 'everything',
          before: [
            {
              name: 'instances',
              image: siblingImage(scope, 'nova-api', 'nova-compute'),
              script: ownNodeScript + instancesScript,
              env: { CLOUD: `${scope.namespace}/${scope.name}` },
              mounts: [{ at: state.at }],
            },
          ],
          programs: programs(scope, part.ports(scope)),
        }),
    }),
    { what: 'nova-compute with libvirt', nodes },
  );
}

/** Returns the reachable nodes whose compute is ready. Nova uses the node name as the host name. */
export function computeHosts<Spec>(scope: Scope<Spec>): string[] {
  return nodesOf(podsOf(scope, id).filter((pod) => !isNodeUnreachable(scope, pod)));
}

/** Nodes that have a Pod of it, in whatever state. */
export function computeNodes<Spec>(scope: Scope<Spec>): string[] {
  return podsOf(scope, id).flatMap((pod) => (typeof pod['nodeName'] === 'string' ? pod['nodeName'] : []));
}

/** Returns true if the cache has a ready or unreachable Pod for every node. The Pod cache can lag behind the DaemonSet. */
export function hasEveryNode<Spec>(scope: Scope<Spec>): boolean {
  const set = scope.lookup.get(Builtin.DaemonSet, { namespace: scope.namespace, name: childName(scope, suffix) });
  const { total, unreachableNodes } = daemonPodsOf(scope, id, set);
  return set !== undefined && total === computeHosts(scope).length + unreachableNodes.length;
}

function nodes<Spec>(scope: Scope<Spec>): Record<string, string> {
  return nodeLabel('compute', scope.namespace, scope.name);
}

function programs<Spec extends NovaSpec>(scope: Scope<Spec>, ports: readonly number[] = []): KollaProgram[] {
  return [
    libvirt(siblingImage(scope, 'nova-api', 'nova-libvirt'), screenSecurity(scope).placed),
    novaCompute(scope, ports),
  ];
}

/** Identity of the compute, disks of its servers, and what is mounted for them. */
const state: NodeMount = { at: '/var/lib/nova', shared: true };

/**
 * A node that is relabeled for another cloud still has the instance disks and the compute ID of the previous cloud. A marker
 * file names that cloud. A node without the marker is assigned to this cloud.
 */
export const ownNodeScript = `mark=/var/lib/nova/.openstack-cloud
last=$(cat "$mark" 2>/dev/null || echo "$CLOUD")
if [ "$last" != "$CLOUD" ]; then
  if ls -d /var/lib/nova/instances/*-*-*-*-* >/dev/null 2>&1; then
    echo "This node has instances that belong to another Nova ($last). Delete those instances, and then remove /var/lib/nova, /var/lib/libvirt and /etc/libvirt/qemu from the node. Alternatively, remove the compute label from the node."
    exit 1
  fi
  rm -f /var/lib/nova/compute_id
fi
echo "$CLOUD" >"$mark"
`;

/** nova-compute asks what is free there before it makes its first server. */
const instancesScript = 'install -d -o nova -g nova /var/lib/nova /var/lib/nova/instances\n';

/** What both read and write: servers outlive the Pod, and so does what is known of them. */
const common: readonly NodeMount[] = [
  { at: '/dev' },
  { at: '/lib/modules', readOnly: true },
  { at: '/run/libvirt' },
  openVSwitchRun,
  { at: '/var/lib/libvirt' },
  state,
];

function libvirt(image: string, more: readonly KollaFile[]): KollaProgram {
  return {
    name: 'nova-libvirt',
    image,
    command: ['/usr/local/bin/kolla_nova_libvirt_start'],
    files: [
      { key: 'libvirtd.conf', dest: '/etc/libvirt/libvirtd.conf', owner: 'root' },
      { key: 'qemu.conf', dest: '/etc/libvirt/qemu.conf', owner: 'root' },
      ...more,
    ],
    privileged: true,
    mounts: [...common, { at: '/sys/fs/cgroup' }, { at: '/etc/libvirt/qemu' }],
    readiness: { exec: { command: ['virsh', 'version', '--daemon'] }, periodSeconds: 10, timeoutSeconds: 10 },
  };
}

function novaCompute(scope: Scope<NovaSpec>, [port]: readonly number[]): KollaProgram {
  const trusted = authorityPaths(scope, 'messaging', 'apis');
  const cleared = clearing(scope, 'nova');
  return {
    name: 'nova-compute',
    image: siblingImage(scope, 'nova-api', 'nova-compute'),
    command: ['nova-compute', '--config-file', '/etc/nova/nova.conf'],
    files: [
      { key: 'nova-compute.conf', dest: '/etc/nova/nova.conf', owner: 'nova' },
      ...Object.entries(trusted).map(([dest, key]) => ({ key, dest, owner: 'nova' })),
      ...cleared.files,
    ],
    env: {
      // As its chassis is called in OVN; a port is bound where both say the same.
      OS_DEFAULT__HOST: { of: 'spec.nodeName' },
      OS_DEFAULT__MY_IP: { of: 'status.hostIP' },
      ...screenVariable(scope.cr.spec),
      ...cleared.env,
    },
    privileged: true,
    mounts: common,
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

/** Nobody reaches it over the network: only root, and nova-compute beside it, by the socket. */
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
