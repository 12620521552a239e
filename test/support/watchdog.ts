/**
 * Kills a test process whose event loop is blocked. Vitest's timeout cannot do this, because its timer needs the same
 * event loop. This module is also the entry point of the watchdog thread.
 */
import { writeSync } from 'node:fs';
import { parentPort, Worker, workerData } from 'node:worker_threads';

interface Heartbeat {
  readonly name: string;
  readonly limitMs: number;
}

const DEFAULT_LIMIT_MS = 45_000;
const HEARTBEAT_MS = 1000;

let thread: Worker | undefined;
let heartbeat: Heartbeat;

/**
 * Starts to monitor the test or activity called `name`. If the event loop blocks for `limitMs` milliseconds, the
 * watchdog prints `name` and kills the process. The first call starts the watchdog thread.
 */
export function armWatchdog(name: string, limitMs = DEFAULT_LIMIT_MS): void {
  heartbeat = { name, limitMs };
  if (thread === undefined) {
    thread = new Worker(import.meta.filename, { workerData: import.meta.filename, execArgv: [] });
    thread.unref();
    setInterval(sendHeartbeat, HEARTBEAT_MS).unref();
  }
  sendHeartbeat();
}

function sendHeartbeat(): void {
  thread?.postMessage(heartbeat, []);
}

function kill({ name, limitMs }: Heartbeat): void {
  // Writes directly to standard error. A worker's `console` needs the main thread, which is blocked.
  writeSync(2, `\nFAIL ${name}: the event loop was blocked for ${limitMs / 1000} s. Killing the test process.\n`);
  process.kill(process.pid, 'SIGKILL');
}

if (workerData === import.meta.filename) {
  let timer: NodeJS.Timeout | undefined;
  parentPort?.on('message', (received: Heartbeat) => {
    clearTimeout(timer);
    // A timeout of 0 disables the limit, for example in a debugger.
    if (received.limitMs > 0) timer = setTimeout(kill, received.limitMs, received);
  });
}
