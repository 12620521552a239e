import type { CertificateSecret } from '../../engine/operator-definition.ts';

/**
 * The cache parses the certificates in the operator-generated Secrets with these IDs. It always parses the certificates
 * in user-provided Secrets.
 */
export const CertificateSecretID = {
  authority: 'authority',
  api: 'internal-tls',
  server: 'tls',
  serverCA: 'tls-ca',
  keystoneCache: 'identity-tls',
  keystoneCacheCA: 'identity-tls-ca',
  transport: 'transport',
  transportCA: 'transport-ca',
  libvirt: 'libvirt-tls',
  libvirtCA: 'libvirt-tls-ca',
  qemu: 'qemu-tls',
  qemuCA: 'qemu-tls-ca',
  chassis: 'chassis',
  chassisCA: 'chassis-ca',
} as const;

/**
 * The maximum number of IP addresses in one certificate. libvirt reads PEM files of up to 64 KiB, and a certificate
 * with this many IPv6 addresses still fits.
 */
export const maxCertificateAddresses = 2500;

/** The maximum PEM size of a libvirt or QEMU certificate, which lists the addresses of all compute nodes. */
export const maxNodeCertificateBytes = 65_536;

/**
 * Compute nodes reload the libvirt and QEMU certificates. The console proxy reloads the API certificate, but uWSGI
 * does not.
 */
export const certificateSecrets = new Map<string, CertificateSecret>([
  ...Object.values(CertificateSecretID).map((id) => [id, {}] as const),
  [CertificateSecretID.api, { needsNoRestart: true, needsRestartWith: 'uwsgi.ini' }],
  [CertificateSecretID.libvirt, { needsNoRestart: true, maxBytes: maxNodeCertificateBytes }],
  [CertificateSecretID.qemu, { needsNoRestart: true, maxBytes: maxNodeCertificateBytes }],
]);
