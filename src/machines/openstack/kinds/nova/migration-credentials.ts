/** The certificates and SSH keys with which compute nodes authenticate each other to migrate instances (ADR 21). */

import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { Workflow } from '../../../engine/workflow.ts';
import type { HostMount } from '../../pods/kolla-pod.ts';
import { listComponentPods } from '../../../resources/pods/pods.ts';
import { generatedSecret } from '../../../resources/data/secret.ts';
import { certificateWithDedicatedCA } from '../../tls/internal-certificate.ts';
import { CertificateSecretID, maxCertificateAddresses } from '../../tls/certificate-secrets.ts';
import { migrationAddressOf } from './migration-network.ts';
import { computeNodeId } from './compute-hosts.ts';

interface HypervisorSpec {
  readonly virtType: string;
}

/** The resource ID of the libvirt DaemonSet, and the component label of its Pods. */
export const libvirtId = 'libvirt';

const sshKeysId = 'migration-keys';
const isUnused = ({ virtType }: HypervisorSpec): boolean => virtType === 'fake';

/** The time to wait for the Pods to see a changed Secret. By default, the kubelet updates a volume within 90 s. */
const reloadDelayMs = 120_000;

/**
 * Returns the IP addresses of the compute nodes, for the migration certificates. libvirt and QEMU verify that the
 * certificate of a migration's destination lists its address.
 */
function listNodeAddresses(scope: RenderContext<HypervisorSpec>): string[] {
  const addresses = [
    ...listComponentPods(scope, libvirtId).flatMap(({ status }) => status?.hostIP ?? []),
    ...listComponentPods(scope, computeNodeId).flatMap((pod) => migrationAddressOf(pod) ?? []),
  ];
  return [...new Set(addresses)].sort().slice(0, maxCertificateAddresses);
}

const shared = { usage: 'hypervisor', ipAddresses: listNodeAddresses, reloadDelayMs, isUnused } as const;

/**
 * libvirtd and QEMU have separate CAs. A compromised QEMU process can read the QEMU certificate, but cannot use it to
 * connect to libvirtd.
 */
const certificates = [
  certificateWithDedicatedCA<HypervisorSpec>({ ...shared, id: CertificateSecretID.libvirt, qualifier: 'Libvirt' }),
  certificateWithDedicatedCA<HypervisorSpec>({ ...shared, id: CertificateSecretID.qemu, qualifier: 'QEMU' }),
];

/**
 * The keys from which each node derives its SSH keys. They rotate like Fernet keys: the next key is distributed one
 * rotation before its use, and the previous key stays valid until the next rotation.
 */
const sshKeysSecret = generatedSecret<HypervisorSpec>({
  id: sshKeysId,
  keys: { '0': { generate: 'fernet', keep: 3 } },
  isUnused,
  rotate: { target: sshKeysId, everyHours: () => 30 * 24 },
});

export const migrationSecrets: readonly ManagedResource<HypervisorSpec>[] = [
  ...certificates.flatMap(({ secrets }) => secrets),
  sshKeysSecret,
];

export const migrationCARollovers: readonly Workflow<HypervisorSpec>[] = certificates.map(
  ({ caRollover }) => caRollover,
);

/** The directory below which `migration_server.py` reads the Secrets. */
export const migrationSecretsDirectory = '/etc/nova-migration';

/** Returns the mounts of the certificates and the SSH keys. They include no CA key. */
export function migrationSecretMounts(scope: { readonly name: string }): HostMount[] {
  const ids = { libvirt: CertificateSecretID.libvirt, qemu: CertificateSecretID.qemu, ssh: sshKeysId };
  return Object.entries(ids).map(([directory, id]) => ({
    path: `${migrationSecretsDirectory}/${directory}`,
    secret: managedResourceName(scope, id),
  }));
}
