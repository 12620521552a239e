import { once } from 'node:events';
import { createServer, type ListenOptions, type Server } from 'node:net';

/**
 * Selects a free port, and reserves it against other test processes until this process exits. The reservation is an
 * abstract Unix socket. The port is below the ephemeral range, so the kernel cannot assign it to another socket while
 * the server initializes or restarts.
 */
export async function reservePort(): Promise<number> {
  for (let port = 15_000; port < 16_000; port++) {
    const reservation = await tryListen({ path: `\0test-port-${port}` });
    const probe = reservation && (await tryListen({ host: '127.0.0.1', port }));
    if (probe === undefined) continue;
    await once(probe.close(), 'close');
    return port;
  }
  throw new Error('no port from 15000 to 15999 is free');
}

/** Returns a listening server that does not keep the process alive, or undefined if the address is in use. */
function tryListen(address: ListenOptions): Promise<Server | undefined> {
  const server = createServer().unref().listen(address);
  return once(server, 'listening').then(
    () => server,
    () => undefined,
  );
}
