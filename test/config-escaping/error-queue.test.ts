import { expect, it } from 'vitest';
import { opensslErrorWorkaroundScript } from '../../src/machines/parts/tls/error-queue.ts';
import { runSubprocess } from './program.ts';

/** A file that is not there leaves an error in the queue; a socket that was never connected is not to meet it. */
const program = `
import eventlet
eventlet.monkey_patch()
import _ssl, ctypes, socket, ssl
library = ctypes.CDLL(getattr(_ssl, "__file__", None))
unused = ssl.create_default_context().wrap_socket(socket.socket(), server_hostname="nobody")
for call in (unused.read, lambda: unused.write(b"")):
    library.BIO_new_file(b"/nowhere", b"r")
    try:
        call()
    except ValueError:
        print("left" if library.ERR_peek_error() else "empty")
`;

it.each([
  { prelude: opensslErrorWorkaroundScript, queue: 'empty' },
  { prelude: '', queue: 'left' },
])('the error queue of OpenSSL as a socket of eventlet is used: $queue', async ({ prelude, queue }) => {
  const { stdout, stderr } = await runSubprocess([process.env['TEST_PYTHON'] ?? '', '-'], prelude + program);
  expect(stdout, stderr).toBe(`${queue}\n${queue}\n`);
});
