import { expect, it } from 'vitest';
import { runSubprocess } from './subprocess.ts';
import { patchSource } from '../support/patches.ts';

/**
 * Opens a missing file, which leaves an error in OpenSSL's error queue. Then uses an unconnected socket and prints
 * whether the error is still queued.
 */
const program = `
import eventlet
eventlet.monkey_patch()
import _ssl, ctypes, socket, ssl
library = ctypes.CDLL(getattr(_ssl, "__file__", None))
unused = ssl.create_default_context().wrap_socket(socket.socket(), server_hostname="unused")
for call in (unused.read, lambda: unused.write(b"")):
    library.BIO_new_file(b"/nowhere", b"r")
    try:
        call()
    except ValueError:
        print("left" if library.ERR_peek_error() else "empty")
`;

it.each([
  { prelude: patchSource('openssl-error-queue'), queue: 'empty' },
  { prelude: '', queue: 'left' },
])('the OpenSSL error queue after using an eventlet socket: $queue', async ({ prelude, queue }) => {
  const { stdout, stderr } = await runSubprocess([process.env['TEST_PYTHON'] ?? '', '-'], prelude + program);
  expect(stdout, stderr).toBe(`${queue}\n${queue}\n`);
});
