/**
 * The Pod that runs libvirt and the SSH server for instance migration on each compute node (ADR 21). Its template
 * contains no Nova option and no credential, so a configuration change or a credential rotation does not restart it.
 */

import { asset, pythonProgram } from '../../../engine/asset.ts';
import type { FileTemplates, ManagedResource } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import {
  kollaPodSpec,
  renderKollaConfigJsonFiles,
  type HostMount,
  type KollaContainer,
  type KollaFile,
  type KollaInitContainer,
} from '../../pods/kolla-pod.ts';
import { nodeRoleLabel, privilegedNodeAgent } from '../../nodes/node-agent.ts';
import type { ImageSpec } from '../../upgrade/releases.ts';
import { computeNodeId } from './compute-hosts.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import { daemonSetResource } from '../../../resources/workloads/daemon-set.ts';
import { quoteShellWord } from '../../../../kube/sanitize.ts';
import { minimalResourceRequests } from '../../../resources/pods/pod-spec.ts';
import { openVSwitchRunMount } from '../ovn/node-agents.ts';
import { qemuVncCertificateDirectory } from './consoles.ts';
import { libvirtId, migrationSecretMounts, migrationSecretsDirectory } from './migration-credentials.ts';
import { migrationAddressContainer, migrationMount } from './migration-network.ts';
import { libvirtSecretsId } from '../../ceph/instance-users.ts';
import { rbdDiskOptions, type StorageSpec } from './storage.ts';
import { novaStatePath, sharedDisksInitContainers, withSharedDisks } from './shared-disks.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { architectureOfImage } from '../../pods/image-tags.ts';
import { desiredArchitecture } from '../../../engine/architecture.ts';

/** The fields of the Nova spec that the libvirt Pod depends on. */
export interface LibvirtSpec extends ImageSpec {
  readonly virtType: string;
  readonly storage?: object | undefined;
  readonly nodePriorityClassName?: string | undefined;
  readonly tolerations?: readonly object[] | undefined;
}

const sshPort = 8022;

const credentials = `${migrationMount.path}/current`;

/**
 * Host directories that libvirt and nova-compute share. Instances outlive the Pods, so their state is stored on the
 * node.
 */
export const hypervisorMounts: readonly HostMount[] = [
  { path: '/dev' },
  { path: '/lib/modules', readOnly: true },
  { path: '/run/libvirt' },
  migrationMount,
  openVSwitchRunMount,
  { path: '/var/lib/libvirt' },
  { path: novaStatePath, shared: true },
];

/** Returns the label that selects the compute nodes of this Nova. */
export function computeNodeSelector<Spec>(scope: RenderContext<Spec>): Record<string, string> {
  return nodeRoleLabel('compute', scope.namespace, scope.name);
}

/** Returns the DaemonSet that runs libvirt and the SSH server on each compute node. */
export function libvirtDaemonSet<Spec extends LibvirtSpec>(): ManagedResource<Spec> {
  return privilegedNodeAgent(
    daemonSetResource<Spec>({
      id: libvirtId,
      requiredBy: computeNodeId,
      isNodeLocal: true,
      image: (scope) => novaImage(scope, 'nova-libvirt'),
      config: (scope) => scope.digest(JSON.stringify(libvirtConfigFiles(scope))),
      pod: (scope) =>
        kollaPodSpec(scope, {
          nodeSelector: computeNodeSelector(scope),
          hostNamespaces: 'all',
          initContainers: nodeCheckContainers(scope),
          containers: [libvirtContainer(scope), migrationServerContainer(scope)],
        }),
    }),
    { displayName: 'libvirt', nodeSelector: computeNodeSelector },
  );
}

/** Returns the files that the libvirt Pod reads from the `-node-config` Secret. */
export function libvirtConfigFiles(scope: RenderContext<LibvirtSpec>): FileTemplates {
  return {
    ...renderKollaConfigJsonFiles([libvirtContainer(scope), migrationServerContainer(scope)]),
    'libvirtd.conf': [libvirtdConf],
    'qemu.conf': [qemuConf],
    sshd_config: [sshdConfig, `ForceCommand /bin/bash ${migrationCommandFile.dest}\n`],
    [migrationCommandFile.key]: [migrationCommandScript],
    'run_libvirt.sh': [startLibvirtScript],
  };
}

/** Returns the `nova.conf` sections for a compute host that runs instances with libvirt. */
export function libvirtConfigSections(scope: RenderContext<StorageSpec & LibvirtSpec>): IniSections {
  return {
    libvirt: {
      virt_type: scope.cr.spec.virtType,
      live_migration_scheme: 'tls',
      live_migration_with_native_tls: true,
      // Receive migrations at the node's IP address, which the migration certificates list. Node names are often not
      // resolvable. `migrationAddressWrapper` overrides this option on a node with a migration network.
      live_migration_inbound_addr: ['$my_ip'],
      // Slow down an instance that changes its memory faster than it is copied. It would otherwise block a drain.
      live_migration_permit_auto_converge: true,
      ...rbdDiskOptions(scope),
      ...armOptions(scope),
    },
    // Nova's own comparison can reject a host with an identical CPU, which would block every drain. libvirt still
    // checks the CPU when the migration starts.
    workarounds: { skip_cpu_compare_on_dest: true },
    privsep_entrypoint: {
      helper_command: 'sudo nova-rootwrap /etc/nova/rootwrap.conf privsep-helper --config-file /etc/nova/nova.conf',
    },
  };
}

/**
 * An Arm instance has no free PCIe ports for new volumes and interfaces by default. Nova's default CPU mode on Arm is
 * `host-passthrough`, which needs KVM. The mode `custom` defaults to the model `max`.
 */
function armOptions(scope: RenderContext<StorageSpec & LibvirtSpec>) {
  const { settings, cr } = scope;
  const architecture = architectureOfImage(libvirtContainer(scope).image) ?? desiredArchitecture(settings, cr.spec);
  if (architecture !== 'arm64') return {};
  return { num_pcie_ports: 16, ...(cr.spec.virtType === 'qemu' && { cpu_mode: 'custom' }) };
}

/** The SSH client configuration with which nova-compute copies disks to other nodes. */
export const sshClientConfig: { readonly file: KollaFile; readonly text: string } = {
  file: { key: 'ssh_config', dest: '/etc/ssh/ssh_config', owner: 'nova' },
  text: `Port ${sshPort}
IdentityFile ${credentials}/ssh/client_key
HostKeyAlias nova-compute
UserKnownHostsFile ${credentials}/ssh/known_hosts
StrictHostKeyChecking yes
UpdateHostKeys no
ConnectTimeout 30
ServerAliveInterval 30
`,
};

/**
 * The init script that marks a compute node as belonging to this Nova deployment. It fails if the node has the guests or
 * the libvirt daemon of another deployment.
 */
export const prepareNodeScript = asset(import.meta.url, 'scripts/prepare_node.sh');
const waitForHypervisorScript = asset(import.meta.url, 'scripts/wait_for_hypervisor.sh');
const guestShutdownScript = pythonProgram(import.meta.url, 'scripts/guest_shutdown.py');
/**
 * The script embeds its helper. An outdated Pod reads the current Kolla `config.json` when its container restarts, and
 * would fail on a file that its volume does not list.
 */
const startLibvirtScript = [
  `reload_consoles_source=${quoteShellWord(asset(import.meta.url, 'scripts/reload_consoles.sh'))}\n`,
  asset(import.meta.url, 'scripts/run_libvirt.sh'),
].join('');
const migrationCommandScript = asset(import.meta.url, 'scripts/migration_command.sh');
const migrationCommandFile: KollaFile = {
  key: 'migration_command.sh',
  dest: '/etc/ssh/migration_command.sh',
  owner: 'nova',
};
const migrationServerScript = pythonProgram(import.meta.url, 'scripts/migration_server.py');

/**
 * Returns the init containers of the nova-compute Pod. They check the node, wait for libvirt and Open vSwitch, and
 * select the address for migrations.
 */
export function hypervisorInitContainers(
  scope: RenderContext<LibvirtSpec>,
  migrationCIDR: string | undefined,
): KollaInitContainer[] {
  const prepare = prepareNodeContainer(scope);
  const mounts = [...prepare.mounts, openVSwitchRunMount];
  return [
    ...nodeCheckContainers(scope),
    { name: 'wait-for-hypervisor', image: prepare.image, script: waitForHypervisorScript, mounts },
    migrationAddressContainer(prepare.image, migrationCIDR),
  ];
}

function nodeCheckContainers(scope: RenderContext<LibvirtSpec>): KollaInitContainer[] {
  const prepare = prepareNodeContainer(scope);
  return [prepare, ...sharedDisksInitContainers(scope, prepare.image)];
}

function prepareNodeContainer(scope: RenderContext<LibvirtSpec>): KollaInitContainer {
  return {
    name: 'instances',
    image: novaImage(scope, 'nova-compute'),
    script: prepareNodeScript,
    env: { CLOUD: `${scope.namespace}/${scope.name}` },
    mounts: [{ path: novaStatePath }, { path: '/run/libvirt' }, { path: '/var/lib/libvirt', readOnly: true }],
  };
}

function novaImage(scope: RenderContext<LibvirtSpec>, name: string): string {
  return relatedServiceImage(scope, 'nova-api', name);
}

const rootFile = (directory: string, key: string): KollaFile => ({ key, dest: `${directory}/${key}`, owner: 'root' });
const nodeAddressEnv = { NODE_IP: { fieldPath: 'status.hostIP' } } as const;

function libvirtContainer(scope: RenderContext<LibvirtSpec>): KollaContainer {
  return {
    name: 'nova-libvirt',
    image: novaImage(scope, 'nova-libvirt'),
    command: ['bash', '/etc/libvirt/run_libvirt.sh', guestShutdownScript],
    files: ['libvirtd.conf', 'qemu.conf', 'run_libvirt.sh'].map((key) => rootFile('/etc/libvirt', key)),
    env: nodeAddressEnv,
    privileged: true,
    mounts: [
      ...withSharedDisks(scope, hypervisorMounts),
      { path: '/sys/fs/cgroup' },
      { path: '/etc/libvirt/qemu', source: '/var/lib/libvirt/definitions' },
      // The passphrases of encrypted volumes must outlive the Pod, but must not reach the node's disk.
      { path: '/etc/libvirt/secrets', source: '/run/libvirt/secret-store' },
      { path: '/var/log/libvirt', source: '/var/lib/libvirt/log' },
      { path: '/etc/ceph-keys', secret: managedResourceName(scope, libvirtSecretsId), isOptional: true },
    ],
    readiness: { exec: { command: ['virsh', 'version', '--daemon'] }, periodSeconds: 10, timeoutSeconds: 10 },
  };
}

function migrationServerContainer(scope: RenderContext<LibvirtSpec>): KollaContainer {
  return {
    name: 'nova-ssh',
    image: novaImage(scope, 'nova-ssh'),
    command: [kollaVenvBinary('python3'), migrationServerScript],
    files: [rootFile('/etc/ssh', 'sshd_config'), migrationCommandFile],
    env: { ...nodeAddressEnv, SECRETS_DIRECTORY: migrationSecretsDirectory, OUTPUT_DIRECTORY: migrationMount.path },
    // sshd needs these for each login. containerd grants them by default, but CRI-O does not.
    capabilities: ['AUDIT_WRITE', 'SYS_CHROOT'],
    mounts: withSharedDisks(scope, [...migrationSecretMounts(scope), migrationMount, { path: novaStatePath }]),
    requests: minimalResourceRequests,
  };
}

/**
 * The content of `libvirtd.conf`. Other compute nodes connect over TLS with a client certificate. The local
 * nova-compute connects through the Unix socket. It uses one connection for ten concurrent builds and all other calls,
 * and libvirt by default serves only five calls of a connection at a time.
 */
const libvirtdConf = `listen_tls = 1
listen_tcp = 0
unix_sock_group = "nova"
unix_sock_rw_perms = "0770"
auth_unix_rw = "none"
max_client_requests = 32
max_workers = 64
log_outputs = "3:stderr"
`;

/** The content of `qemu.conf`. The VNC settings apply only to instances that have a console. */
const qemuConf = `stdio_handler = "logd"
user = "nova"
group = "nova"
migrate_tls_force = 1
migrate_tls_x509_verify = 1
migrate_tls_x509_cert_dir = "${credentials}/qemu"
vnc_tls = 1
vnc_tls_x509_verify = 1
vnc_tls_x509_cert_dir = "${qemuVncCertificateDirectory}"
`;

/** The content of `sshd_config`. It enables PAM, because sshd otherwise rejects nova, whose password is locked. */
const sshdConfig = `Port ${sshPort}
HostKey ${credentials}/sshd/host_key
AuthorizedKeysFile ${credentials}/ssh/authorized_keys
AllowUsers nova
AuthenticationMethods publickey
UsePAM yes
Subsystem sftp internal-sftp
`;
