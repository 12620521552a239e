import { asset, pythonProgram } from '../../engine/asset.ts';
import { quoteShellWord } from '../../../kube/sanitize.ts';
import { reloadsCertificatesEnv } from '../../resources/pods/pod-certificates.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';

const watchScript = asset(import.meta.url, 'scripts/watch_certificates.sh');
const reloadScript = pythonProgram(import.meta.url, 'scripts/reload_certificates.py');

/** A port on which a server presents a certificate. */
interface TlsListener {
  readonly port: number;
  /** The path at which the certificate's Secret is mounted. */
  readonly directory: string;
  /** `mysql` negotiates TLS after a greeting. `memcached` receives its reload command on this port. */
  readonly protocol?: 'mysql' | 'memcached';
}

export interface CertificateReload {
  readonly tlsListeners: readonly TlsListener[];
  /** The command that makes the server read its certificates, unless the server detects a change itself. */
  readonly reloadCommand?: readonly string[];
}

/**
 * Makes a container reload each renewed certificate and verify it with a handshake. If that keeps failing, the container
 * restarts (ADR 17).
 */
export function withCertificateReload(options: ContainerOptions & CertificateReload): ContainerOptions {
  const { tlsListeners, reloadCommand = [], ...container } = options;
  const listeners = tlsListeners.map(({ protocol = 'tls', port, directory }) => `${protocol}:${port}:${directory}`);
  const args = [reloadScript, ...reloadCommand].map(quoteShellWord).join(' ');
  return {
    ...container,
    env: {
      ...container.env,
      ...reloadsCertificatesEnv,
      TLS_LISTENERS: listeners.join(' '),
      POD_IPS: { fieldPath: 'status.podIPs' },
    },
    prelude: `${watchScript}watch_certificates python3 -IS ${args}\n`,
  };
}
