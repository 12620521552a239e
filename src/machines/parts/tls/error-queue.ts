import type { FileTemplates } from '../../engine/child.ts';
import { managedResourceName, type RenderContext } from '../../engine/scope.ts';
import type { KollaFile } from '../pods/kolla-pod.ts';
import type { ContainerMount } from '../pods/pod-spec.ts';

const scriptFileName = 'sitecustomize.py';

/**
 * OpenSSL wants the error queue of a thread empty before each read and write; Python does not see to that (python/cpython#148594),
 * and under eventlet all connections have one thread. A conductor was seen to spin for ever so: connected, ready, and silent.
 */
export const opensslErrorWorkaroundScript = `import _ssl
import ctypes
import ssl

clear = ctypes.CDLL(getattr(_ssl, "__file__", None)).ERR_clear_error


def clearing(method):
    def call(*args, **named):
        clear()
        return method(*args, **named)

    return call


for name in ("read", "write", "send", "do_handshake"):
    setattr(ssl.SSLSocket, name, clearing(getattr(ssl.SSLSocket, name)))
`;

export const opensslErrorWorkaroundFiles: FileTemplates = { [scriptFileName]: [opensslErrorWorkaroundScript] };

interface WorkaroundContainerOptions {
  readonly env: Readonly<Record<string, string>>;
  readonly mounts: readonly ContainerMount[];
  /** Instead of `mounts`, of a program that Kolla starts. */
  readonly files: readonly KollaFile[];
}

/** The environment and files that make Python load the script when a program of this service starts. */
export function opensslErrorWorkaround<Spec>(scope: RenderContext<Spec>, service: string): WorkaroundContainerOptions {
  const directory = `/etc/${service}`;
  const path = `${directory}/${scriptFileName}`;
  return {
    env: { PYTHONPATH: directory },
    mounts: [{ path, secret: managedResourceName(scope, 'config'), file: scriptFileName }],
    files: [{ key: scriptFileName, dest: path, owner: service }],
  };
}
