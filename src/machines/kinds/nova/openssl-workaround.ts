import type { FileTemplates } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { KollaFile } from '../../openstack/kolla-pod.ts';
import type { ContainerMount } from '../../resources/pod-spec.ts';

const scriptFileName = 'sitecustomize.py';

/**
 * Clears OpenSSL's error queue before each TLS read and write. OpenSSL requires the thread's queue to be empty, but
 * Python does not ensure that (python/cpython#148594), and under eventlet all connections share one thread. This was
 * observed to make nova-conductor spin indefinitely while it stayed connected and ready.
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

/** The workaround script, as a file for the configuration Secret. */
export const opensslErrorWorkaroundFiles: FileTemplates = { [scriptFileName]: [opensslErrorWorkaroundScript] };

interface WorkaroundContainerOptions {
  readonly env: Readonly<Record<string, string>>;
  readonly mounts: readonly ContainerMount[];
  /** Use these instead of `mounts` for a container that starts through Kolla's entrypoint. */
  readonly files: readonly KollaFile[];
}

/**
 * Returns the environment and files that make Python load the workaround script when a process of this service starts.
 */
export function opensslErrorWorkaround<Spec>(scope: RenderContext<Spec>, service: string): WorkaroundContainerOptions {
  const directory = `/etc/${service}`;
  const path = `${directory}/${scriptFileName}`;
  return {
    env: { PYTHONPATH: directory },
    mounts: [{ path, secret: managedResourceName(scope, 'config'), file: scriptFileName }],
    files: [{ key: scriptFileName, dest: path, owner: service }],
  };
}
