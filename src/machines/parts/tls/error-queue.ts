import type { Files } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import type { KollaFile } from '../pods/kolla-pod.ts';
import type { Mount } from '../pods/pod-spec.ts';

const file = 'sitecustomize.py';

/**
 * OpenSSL wants the error queue of a thread empty before each read and write; Python does not see to that (python/cpython#148594),
 * and under eventlet all connections have one thread. A conductor was seen to spin for ever so: connected, ready, and silent.
 */
export const clearingScript = `import _ssl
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

export const clearingFiles: Files = { [file]: [clearingScript] };

interface Clearing {
  readonly env: Readonly<Record<string, string>>;
  readonly mounts: readonly Mount[];
  /** Instead of `mounts`, of a program that Kolla starts. */
  readonly files: readonly KollaFile[];
}

/** The environment and files that make Python load the script when a program of this service starts. */
export function clearing<Spec>(scope: Scope<Spec>, service: string): Clearing {
  const directory = `/etc/${service}`;
  const at = `${directory}/${file}`;
  return {
    env: { PYTHONPATH: directory },
    mounts: [{ at, secret: childName(scope, 'config'), file }],
    files: [{ key: file, dest: at, owner: service }],
  };
}
