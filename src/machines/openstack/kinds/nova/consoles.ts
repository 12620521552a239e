import type { ManagedResource, FileTemplates } from '../../../engine/managed-resource.ts';
import { tlsPort } from '../../../engine/ingress-rules.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { secretDigest } from '../../../resources/data/secret.ts';
import { transportSecretName } from '../../tls/transport-certificate.ts';
import { type KollaFile, nodeConfigSecretId } from '../../pods/kolla-pod.ts';
import { httpProbes, type ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { withRelaxedPythonGc } from '../../pods/service-container.ts';
import { serviceResource } from '../../../resources/network/service.ts';
import { publicEndpointField, type TlsSpec } from '../../config/spec-fields.ts';
import { isPlainHttpServed, apiCertificateDirectory } from '../../tls/api-tls.ts';
import { certificateWithDedicatedCA, type InternalCertificate } from '../../tls/internal-certificate.ts';
import { dayMs } from '../../tls/lifetime.ts';
import { apiCertificateSecretName } from '../../tls/served-certificate.ts';
import type { SecretValueRef } from '../../../engine/secret-template.ts';
import { isDamagedPem, liveEntryRef } from '../../config/config-secret.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { CertificateSecretID } from '../../tls/certificate-secrets.ts';
import { libraryLogLevels } from '../../config/logging.ts';
import { serverPatches } from '../../patches/load.ts';
import { wildcardAddress } from '../../../resources/network/ip-family.ts';

/**
 * VNC consoles for instances. QEMU listens on the host network, where NetworkPolicies do not apply, so it accepts only
 * clients that present this Nova's certificate.
 *
 * The browser connects to the noVNC proxy with a WebSocket and a token. The proxy connects to QEMU with VeNCrypt and
 * the client certificate.
 */

export const consoleEndpointField = publicEndpointField.describe(
  'External URL of the noVNC console proxy. You must provide a proxy or load balancer that forwards this URL to the Service NAME-novncproxy, where NAME is the name of the Nova resource. If omitted, the proxy does not run and instances have no VNC console.',
);

/** The fields of the Nova spec that determine whether and how VNC consoles are served. */
export interface VncConsoleSpec extends TlsSpec {
  readonly consoleEndpoint?: string | undefined;
  readonly virtType: string;
}

export const noVncProxyPort = 6080;

/** Returns true if the noVNC proxy runs. Browsers can reach it only through the console endpoint. */
export function hasConsoleProxy(spec: VncConsoleSpec): boolean {
  return spec.consoleEndpoint !== undefined;
}

/** Returns true if instances get a VNC console. That requires a console endpoint and a real hypervisor. */
export function hasVncConsoles(spec: VncConsoleSpec): boolean {
  return hasConsoleProxy(spec) && spec.virtType !== 'fake';
}

/**
 * The CA and the certificate for VNC connections to QEMU. A renewal restarts nova-compute on every node, so it happens
 * only once a year. `reload_consoles.sh` then loads the certificate into the running instances.
 */
export const consoleCertificate: InternalCertificate<VncConsoleSpec> = certificateWithDedicatedCA<VncConsoleSpec>({
  id: CertificateSecretID.transport,
  usage: 'hypervisor',
  qualifier: 'Console',
  lifetime: { duration: 1095 * dayMs, renewBefore: 730 * dayMs },
  isUnused: (spec) => !hasVncConsoles(spec),
});

/**
 * The Service of the noVNC proxy. The plain port and the TLS port have the same target port, because the proxy detects
 * TLS from the client's first byte.
 */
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

/**
 * At the level INFO, the proxy logs the path of each request, which contains the console token. The variable takes
 * precedence over `extraConfig`. Source: `websockify/websockifyserver.py`.
 */
const proxyEnv = { OS_DEFAULT__DEFAULT_LOG_LEVELS: `nova.console.websocketproxy=WARN,${libraryLogLevels}` };
const clientCertificateDirectory = '/etc/nova-transport';

/**
 * Returns the container settings of the noVNC proxy. The proxy reloads its certificates for each connection.
 */
export function consoleProxyContainer(
  scope: RenderContext<VncConsoleSpec>,
  { command, mounts }: Pick<ContainerOptions, 'command' | 'mounts'>,
): Omit<ContainerOptions, 'name' | 'image' | 'user'> {
  const { spec } = scope.cr;
  const tlsArguments =
    spec.tls === undefined
      ? []
      : [`--cert=${apiCertificateDirectory}/tls.crt`, `--key=${apiCertificateDirectory}/tls.key`];
  return {
    command: withRelaxedPythonGc(
      [...command, ...tlsArguments, ...(isPlainHttpServed(spec) ? [] : ['--ssl_only'])],
      serverPatches,
    ),
    env: proxyEnv,
    ports: { vnc: noVncProxyPort },
    ...httpProbes(noVncProxyPort, '/vnc_lite.html', undefined, isPlainHttpServed(spec) ? 'HTTP' : 'HTTPS'),
    mounts: [
      ...mounts,
      ...(spec.tls === undefined ? [] : [{ path: apiCertificateDirectory, secret: apiCertificateSecretName(scope) }]),
      ...(hasVncConsoles(spec) ? [{ path: clientCertificateDirectory, secret: transportSecretName(scope) }] : []),
    ],
  };
}

/** Returns the `[vnc]` configuration section for the noVNC proxy. */
export function proxyVncConfigSection(scope: RenderContext<VncConsoleSpec>): IniSections[string] {
  const listenOptions = { novncproxy_host: wildcardAddress(scope), novncproxy_port: noVncProxyPort };
  if (!hasVncConsoles(scope.cr.spec)) return listenOptions;
  return {
    ...listenOptions,
    auth_schemes: 'vencrypt',
    vencrypt_ca_certs: `${clientCertificateDirectory}/ca.crt`,
    vencrypt_client_cert: `${clientCertificateDirectory}/tls.crt`,
    vencrypt_client_key: `${clientCertificateDirectory}/tls.key`,
  };
}

/** Returns the `[vnc]` configuration section for nova-compute. */
export function computeVncConfigSection(spec: VncConsoleSpec): IniSections[string] {
  if (!hasVncConsoles(spec)) return { enabled: false };
  return {
    enabled: true,
    server_listen: ['$my_ip'],
    server_proxyclient_address: ['$my_ip'],
    novncproxy_base_url: `${spec.consoleEndpoint}/vnc_lite.html`,
  };
}

/** Maps the file names that QEMU expects to the keys of the certificate Secret. */
const qemuCertificateFileNames = { 'ca-cert.pem': 'ca.crt', 'server-cert.pem': 'tls.crt', 'server-key.pem': 'tls.key' };

type CertificateFile = readonly [name: string, template: readonly [SecretValueRef]];

/** The host directory from which QEMU reads its VNC certificate. */
export const qemuVncCertificateDirectory = '/run/libvirt/vnc-pki';

/**
 * Returns QEMU's VNC certificate as files for the `-node-config` Secret, and their paths on the node. The nova-compute
 * container installs them, so that a renewal does not restart libvirt.
 */
export function qemuVncCertificate(scope: RenderContext<VncConsoleSpec>): {
  files: FileTemplates;
  kollaFileMappings: KollaFile[];
} {
  const secret = transportSecretName(scope);
  const names = Object.entries(qemuCertificateFileNames);
  const issued = names.map(([name, key]): CertificateFile => [name, [{ secret, key, encoding: 'pem' }]]);
  const copied = names.map(([name]): CertificateFile => [name, [liveEntryRef(scope, nodeConfigSecretId, name)]]);
  const isUsable = ([, [ref]]: CertificateFile) => secretDigest(scope, ref) !== undefined && !isDamagedPem(scope, ref);
  // An instance keeps its VNC console until a hard reboot, even if consoles are now disabled. The certificate is then
  // not reissued, so the nodes keep their copy if its Secret is deleted or damaged.
  const files = hasVncConsoles(scope.cr.spec) ? issued : [issued, copied].find((each) => each.every(isUsable));
  if (files === undefined) return { files: {}, kollaFileMappings: [] };
  return {
    files: Object.fromEntries(files),
    kollaFileMappings: Object.keys(qemuCertificateFileNames).map((key) => ({
      key,
      dest: `${qemuVncCertificateDirectory}/${key}`,
      owner: 'nova',
    })),
  };
}
