/** Adapts `Exec` and `PortForward` of @kubernetes/client-node. */
import type { EventEmitter } from 'node:events';
import { duplexPair, PassThrough, Writable, type Duplex } from 'node:stream';
import { Exec, PortForward, type V1Status } from '@kubernetes/client-node';
import { sleep } from '../../kube/clock.ts';
import type { ContainerRef } from '../../kube/pod-log.ts';
import { toLibraryConfig, type KubeConnectionConfig } from '../../runtime/client/kubeconfig.ts';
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
  const socket: WebSocket = await new Exec(toLibraryConfig(access))
    .exec(namespace, pod, container, [...command], output, isTty ? null : stderr, input, isTty, (result) => {
      status = result;
      closed.abort();
    })
    .catch(rethrowConnectError(pod, 'exec'));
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
  const socket: WebSocket = await new PortForward(toLibraryConfig(access))
    .portForward(namespace, pod, [port], remote, null, remote)
    .catch(rethrowConnectError(pod, 'portforward'));
  socket.once('close', () => remote.end());
  return local.once('close', () => socket.terminate());
}

/** The library rejects with a WebSocket event, which is not an `Error`. */
function rethrowConnectError(pod: string, subresource: string) {
  return ({ message }: { message: string }): never => {
    throw new Error(
      `Cannot connect to Pod/${pod} (${message}). Check that you may get and create pods/${subresource}.`,
    );
  };
}
