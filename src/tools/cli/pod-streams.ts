/** Adapts `Exec` and `PortForward` of @kubernetes/client-node. */
import type { EventEmitter } from 'node:events';
import type { ClientRequest } from 'node:http';
import { duplexPair, PassThrough, Writable, type Duplex } from 'node:stream';
import { Exec, PortForward, type KubeConfig, type V1Status } from '@kubernetes/client-node';
import { sleep } from '../../kube/clock.ts';
import { ApiError } from '../../kube/errors.ts';
import type { ContainerRef } from '../../kube/pod-log.ts';
import { createAgent } from '../../runtime/client/connections.ts';
import type { KubeConnectionConfig } from '../../runtime/client/kubeconfig.ts';
import { systemClock } from '../../runtime/system.ts';

/** The used members of the WebSocket that the library returns. The library ships without its type. */
interface WebSocket extends EventEmitter {
  readonly bufferedAmount: number;
  ping(): void;
  terminate(): void;
}

/** Load balancers close a connection that is idle for about a minute. */
const pingIntervalMs = 15_000;
const maxBufferedBytes = 2 ** 22;

/** Implements `CliEnvironment.exec`. */
export async function execAttached(
  access: KubeConnectionConfig,
  { namespace, pod, container }: ContainerRef,
  command: readonly string[],
  signal: AbortSignal,
): Promise<number> {
  const { stdin, stdout, stderr } = process;
  const isTty = [stdin, stdout].every(({ isTTY }) => isTTY);
  // The library sends the window size whenever its output is a terminal, which is valid only with a TTY.
  const output = isTty ? stdout : new Writable({ write: (chunk: Buffer, _, done) => void stdout.write(chunk, done) });
  const input = new PassThrough();
  const closed = new AbortController();
  const done = AbortSignal.any([signal, closed.signal]);
  let status: V1Status | undefined;
  const socket = await openWebSocket(access, pod, 'exec', (config) =>
    new Exec(config).exec(
      namespace,
      pod,
      container,
      [...command],
      output,
      isTty ? null : stderr,
      input,
      isTty,
      (result) => {
        status = result;
        closed.abort();
      },
    ),
  );
  socket.once('close', () => closed.abort());
  // The library has no flow control. Without this pause, an image upload would be read into memory.
  const throttle = async (): Promise<void> => {
    input.pause();
    while (socket.bufferedAmount > maxBufferedBytes && !done.aborted) await sleep(systemClock, 10);
    input.resume();
  };
  input.on('data', () => void (socket.bufferedAmount > maxBufferedBytes && throttle()));
  if (isTty) stdin.setRawMode(true);
  stdin.pipe(input);
  while (!done.aborted) {
    socket.ping();
    await sleep(systemClock, pingIntervalMs, done);
  }
  socket.terminate();
  // Resetting the mode fails if the terminal has been closed.
  if (isTty) stdin.once('error', () => {}).setRawMode(false);
  stdin.destroy();
  return toExitCode(status);
}

function toExitCode({ status, details, message }: V1Status = {}): number {
  if (status === 'Success') return 0;
  const code = details?.causes?.find(({ reason }) => reason === 'ExitCode')?.message;
  if (code !== undefined) return Number(code);
  throw new Error(message ?? 'The connection closed before the command finished. Check whether it has taken effect.');
}

/** Implements `CliEnvironment.connectToPod`. */
export async function connectToPod(
  access: KubeConnectionConfig,
  { namespace, pod }: Omit<ContainerRef, 'container'>,
  port: number,
): Promise<Duplex> {
  const [local, remote] = duplexPair();
  remote.on('error', (error) => local.destroy(error));
  const socket = await openWebSocket(access, pod, 'portforward', (config) =>
    new PortForward(config).portForward(namespace, pod, [port], remote, null, remote),
  );
  socket.once('close', () => remote.end());
  return local.once('close', () => socket.terminate());
}

/** Calls `open` with the two methods of `KubeConfig` that the library uses for a WebSocket. */
function openWebSocket(
  access: KubeConnectionConfig,
  pod: string,
  subresource: string,
  open: (config: KubeConfig) => Promise<WebSocket>,
): Promise<WebSocket> {
  return access.credentials.authenticate(({ headers, tls }) => {
    let code: number | undefined;
    // The library rejects with a WebSocket event, which is not an `Error` and has no status code.
    const finishRequest = (request: ClientRequest): void =>
      void request.prependOnceListener('response', ({ statusCode }) => (code = statusCode)).end();
    const config = {
      getCurrentCluster: () => ({ server: access.server }),
      applyToHTTPSOptions: (options: object) =>
        void Object.assign(options, { headers, agent: createAgent(access, tls), finishRequest }),
    };
    return open(config as unknown as KubeConfig).catch(({ message }: { message: string }) => {
      const problem = `Cannot connect to Pod/${pod} (${message}).`;
      if (code === 401) throw new ApiError('Unauthorized', problem, { code });
      throw new Error(`${problem} Check that you may get and create pods/${subresource}.`);
    });
  });
}
