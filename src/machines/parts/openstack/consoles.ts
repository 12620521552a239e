import { Certified } from '../../engine/certificates.ts';
import type { Child, Files } from '../../engine/child.ts';
import { tlsPort } from '../../engine/reached.ts';
import type { Scope } from '../../engine/scope.ts';
import type { Ini } from '../../engine/text.ts';
import { secretDigest } from '../data/secret.ts';
import { transportOf } from '../data/transport.ts';
import type { KollaFile } from '../pods/kolla-pod.ts';
import { httpProbes, type Program } from '../pods/pod-spec.ts';
import { bin } from '../pods/program.ts';
import { service } from '../pods/service.ts';
import { publicEndpoint, type Secured } from '../spec.ts';
import { answersPlain, tlsDirectory } from '../tls/api-tls.ts';
import { internalCertificate } from '../tls/internal-certificate.ts';
import { day } from '../tls/lifetime.ts';
import { apiCertificateOf } from '../tls/served.ts';

/**
 * Screens of servers. QEMU listens on the network of its node, where no policy holds: it shows them only to who has the
 * certificate of this Nova.
 *
 *     browser ── WebSocket, token ──► novncproxy ── VeNCrypt, certificate ──► QEMU
 */

export const consoleEndpoint = publicEndpoint.describe(
  'External URL of the noVNC console proxy. You must provide a proxy or load balancer that forwards this URL to the Service NAME-novncproxy, where NAME is the name of the Nova resource. If omitted, instances have no VNC console.',
);

export interface ConsoleSpec extends Secured {
  readonly consoleEndpoint?: string | undefined;
  readonly virtType: string;
}

export const vncPort = 6080;

/** Computes that pretend have no screens. */
export function hasConsoles(spec: ConsoleSpec): boolean {
  return spec.consoleEndpoint !== undefined && spec.virtType !== 'fake';
}

/**
 * QEMU loads its certificate when the instance starts, and a renewal does not reach a running instance. The certificate
 * is therefore valid for three years and renewed after one, so every instance starts with at least two years left.
 */
export const consoleSecrets: readonly Child<ConsoleSpec>[] = internalCertificate<ConsoleSpec>({
  id: Certified.transport,
  usage: 'console',
  lifetime: { duration: 1095 * day, renewBefore: 730 * day },
  unless: (spec) => !hasConsoles(spec),
});

/** The proxy tells by a client's first byte whether he speaks TLS: both ports lead to its one. */
export const consoleService: Child<ConsoleSpec> = service({
  id: 'vnc-service',
  suffix: 'novncproxy',
  to: 'novncproxy',
  ports: ({ cr }) => ({ vnc: vncPort, ...(cr.spec.tls === undefined ? {} : { 'api-tls': tlsPort(vncPort) }) }),
  targetPort: vncPort,
});

const at = '/etc/nova-transport';

/** The proxy, with what it mounts besides its configuration. It reads certificates anew for each connection. */
export function consoleProxy(scope: Scope<ConsoleSpec>, conf: string): Omit<Program, 'name' | 'image' | 'user'> {
  const { spec } = scope.cr;
  const served = spec.tls === undefined ? [] : [`--cert=${tlsDirectory}/tls.crt`, `--key=${tlsDirectory}/tls.key`];
  return {
    command: [bin('nova-novncproxy'), '--config-file', conf, ...served, ...(answersPlain(spec) ? [] : ['--ssl_only'])],
    ports: { vnc: vncPort },
    ...httpProbes(vncPort, '/vnc_lite.html', undefined, answersPlain(spec) ? 'HTTP' : 'HTTPS'),
    mounts: [
      ...(spec.tls === undefined ? [] : [{ at: tlsDirectory, secret: apiCertificateOf(scope) }]),
      ...(hasConsoles(spec) ? [{ at, secret: transportOf(scope) }] : []),
    ],
  };
}

/** `[vnc]` of the proxy. */
export function proxySection(spec: ConsoleSpec): Ini[string] {
  const listens = { novncproxy_host: '0.0.0.0', novncproxy_port: vncPort };
  if (!hasConsoles(spec)) return listens;
  return {
    ...listens,
    auth_schemes: 'vencrypt',
    vencrypt_ca_certs: `${at}/ca.crt`,
    vencrypt_client_cert: `${at}/tls.crt`,
    vencrypt_client_key: `${at}/tls.key`,
  };
}

/**
 * Screens are turned on by the Pod and not by the file: a compute that restarts in its Pod reads the newest file, and the
 * libvirt beside it might still show them to anybody.
 */
export function screenVariable(spec: ConsoleSpec): Readonly<Record<string, string>> {
  return hasConsoles(spec) ? { OS_VNC__ENABLED: 'true' } : {};
}

/** `[vnc]` of a compute. */
export function screenSection(spec: ConsoleSpec): Ini[string] {
  if (!hasConsoles(spec)) return { enabled: false };
  return {
    enabled: false,
    server_listen: ['$my_ip'],
    server_proxyclient_address: ['$my_ip'],
    novncproxy_base_url: `${spec.consoleEndpoint}/vnc_lite.html`,
  };
}

/** As QEMU wants them called. */
const ofQemu = { 'ca-cert.pem': 'ca.crt', 'server-cert.pem': 'tls.crt', 'server-key.pem': 'tls.key' };

/** For libvirt: lines of qemu.conf, keys of the Secret `-config`, and where those go. */
export function screenSecurity(scope: Scope<ConsoleSpec>): { lines: string; files: Files; placed: KollaFile[] } {
  const secret = transportOf(scope);
  // Also when they are wanted no more: a server keeps its screen through a soft reboot.
  const hadThem = secretDigest(scope, { secret, key: 'tls.key' }) !== undefined;
  if (!hasConsoles(scope.cr.spec) && !hadThem) return { lines: '', files: {}, placed: [] };
  return {
    lines: 'vnc_tls = 1\nvnc_tls_x509_verify = 1\nvnc_tls_x509_cert_dir = "/etc/pki/libvirt-vnc"\n',
    files: Object.fromEntries(Object.entries(ofQemu).map(([name, key]) => [name, [{ secret, key, as: 'pem' }]])),
    placed: Object.keys(ofQemu).map((key) => ({ key, dest: `/etc/pki/libvirt-vnc/${key}`, owner: 'nova' })),
  };
}
