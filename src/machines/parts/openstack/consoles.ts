import { CertificateSecretID } from '../../engine/certificates.ts';
import type { ManagedResource, FileTemplates } from '../../engine/child.ts';
import { tlsPort } from '../../engine/reached.ts';
import type { RenderContext } from '../../engine/scope.ts';
import type { IniSections } from '../../engine/text.ts';
import { secretDigest } from '../data/secret.ts';
import { transportSecretName } from '../data/transport.ts';
import type { KollaFile } from '../pods/kolla-pod.ts';
import { httpProbes, type ContainerOptions } from '../pods/pod-spec.ts';
import { kollaVenvBinary } from '../pods/program.ts';
import { serviceResource } from '../pods/service.ts';
import { publicEndpointField, type TlsSpec } from '../spec.ts';
import { isPlainHttpServed, apiCertificateDirectory } from '../tls/api-tls.ts';
import { certificateWithDedicatedCA } from '../tls/internal-certificate.ts';
import { dayMs } from '../tls/lifetime.ts';
import { apiCertificateSecretName } from '../tls/served.ts';

/**
 * Screens of servers. QEMU listens on the network of its node, where no policy holds: it shows them only to who has the
 * certificate of this Nova.
 *
 *     browser ── WebSocket, token ──► novncproxy ── VeNCrypt, certificate ──► QEMU
 */

export const consoleEndpointField = publicEndpointField.describe(
  'External URL of the noVNC console proxy. You must provide a proxy or load balancer that forwards this URL to the Service NAME-novncproxy, where NAME is the name of the Nova resource. If omitted, instances have no VNC console.',
);

export interface VncConsoleSpec extends TlsSpec {
  readonly consoleEndpoint?: string | undefined;
  readonly virtType: string;
}

export const noVncProxyPort = 6080;

/** Computes that pretend have no screens. */
export function hasVncConsoles(spec: VncConsoleSpec): boolean {
  return spec.consoleEndpoint !== undefined && spec.virtType !== 'fake';
}

/**
 * QEMU loads its certificate when the instance starts, and a renewal does not reach a running instance. The certificate
 * is therefore valid for three years and renewed after one, so every instance starts with at least two years left.
 */
export const consoleCertificateSecrets: readonly ManagedResource<VncConsoleSpec>[] =
  certificateWithDedicatedCA<VncConsoleSpec>({
    id: CertificateSecretID.transport,
    usage: 'console',
    lifetime: { duration: 1095 * dayMs, renewBefore: 730 * dayMs },
    isUnused: (spec) => !hasVncConsoles(spec),
  });

/** The proxy tells by a client's first byte whether he speaks TLS: both ports lead to its one. */
export const consoleProxyService: ManagedResource<VncConsoleSpec> = serviceResource({
  id: 'vnc-service',
  suffix: 'novncproxy',
  workloadId: 'novncproxy',
  ports: ({ cr }) => ({
    vnc: noVncProxyPort,
    ...(cr.spec.tls === undefined ? {} : { 'api-tls': tlsPort(noVncProxyPort) }),
  }),
  targetPort: noVncProxyPort,
});

const clientCertificateDirectory = '/etc/nova-transport';

/** The proxy, with what it mounts besides its configuration. It reads certificates anew for each connection. */
export function consoleProxyContainer(
  scope: RenderContext<VncConsoleSpec>,
  configPath: string,
): Omit<ContainerOptions, 'name' | 'image' | 'user'> {
  const { spec } = scope.cr;
  const tlsArguments =
    spec.tls === undefined
      ? []
      : [`--cert=${apiCertificateDirectory}/tls.crt`, `--key=${apiCertificateDirectory}/tls.key`];
  return {
    command: [
      kollaVenvBinary('nova-novncproxy'),
      '--config-file',
      configPath,
      ...tlsArguments,
      ...(isPlainHttpServed(spec) ? [] : ['--ssl_only']),
    ],
    ports: { vnc: noVncProxyPort },
    ...httpProbes(noVncProxyPort, '/vnc_lite.html', undefined, isPlainHttpServed(spec) ? 'HTTP' : 'HTTPS'),
    mounts: [
      ...(spec.tls === undefined ? [] : [{ path: apiCertificateDirectory, secret: apiCertificateSecretName(scope) }]),
      ...(hasVncConsoles(spec) ? [{ path: clientCertificateDirectory, secret: transportSecretName(scope) }] : []),
    ],
  };
}

/** `[vnc]` of the proxy. */
export function proxyVncConfigSection(spec: VncConsoleSpec): IniSections[string] {
  const listenOptions = { novncproxy_host: '0.0.0.0', novncproxy_port: noVncProxyPort };
  if (!hasVncConsoles(spec)) return listenOptions;
  return {
    ...listenOptions,
    auth_schemes: 'vencrypt',
    vencrypt_ca_certs: `${clientCertificateDirectory}/ca.crt`,
    vencrypt_client_cert: `${clientCertificateDirectory}/tls.crt`,
    vencrypt_client_key: `${clientCertificateDirectory}/tls.key`,
  };
}

/**
 * Screens are turned on by the Pod and not by the file: a compute that restarts in its Pod reads the newest file, and the
 * libvirt beside it might still show them to anybody.
 */
export function computeVncEnv(spec: VncConsoleSpec): Readonly<Record<string, string>> {
  return hasVncConsoles(spec) ? { OS_VNC__ENABLED: 'true' } : {};
}

/** `[vnc]` of a compute. */
export function computeVncConfigSection(spec: VncConsoleSpec): IniSections[string] {
  if (!hasVncConsoles(spec)) return { enabled: false };
  return {
    enabled: false,
    server_listen: ['$my_ip'],
    server_proxyclient_address: ['$my_ip'],
    novncproxy_base_url: `${spec.consoleEndpoint}/vnc_lite.html`,
  };
}

/** As QEMU wants them called. */
const qemuCertificateFileNames = { 'ca-cert.pem': 'ca.crt', 'server-cert.pem': 'tls.crt', 'server-key.pem': 'tls.key' };

/** For libvirt: lines of qemu.conf, keys of the Secret `-config`, and where those go. */
export function qemuVncTlsConfig(scope: RenderContext<VncConsoleSpec>): {
  qemuConfLines: string;
  files: FileTemplates;
  kollaFileMappings: KollaFile[];
} {
  const secret = transportSecretName(scope);
  // Also when they are wanted no more: a server keeps its screen through a soft reboot.
  const hasCertificate = secretDigest(scope, { secret, key: 'tls.key' }) !== undefined;
  if (!hasVncConsoles(scope.cr.spec) && !hasCertificate) return { qemuConfLines: '', files: {}, kollaFileMappings: [] };
  return {
    qemuConfLines: 'vnc_tls = 1\nvnc_tls_x509_verify = 1\nvnc_tls_x509_cert_dir = "/etc/pki/libvirt-vnc"\n',
    files: Object.fromEntries(
      Object.entries(qemuCertificateFileNames).map(([name, key]) => [name, [{ secret, key, encoding: 'pem' }]]),
    ),
    kollaFileMappings: Object.keys(qemuCertificateFileNames).map((key) => ({
      key,
      dest: `/etc/pki/libvirt-vnc/${key}`,
      owner: 'nova',
    })),
  };
}
