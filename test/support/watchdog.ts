/**
 * Kills a test process whose event loop is blocked. Vitest's timeout is a timer on that event loop, so it cannot
 * interrupt a synchronous loop or an endless chain of promises. This module is also the entry point of the watchdog thread.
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
 * Records what the process runs now. If the event loop is then blocked for `limitMs` milliseconds, the watchdog
 * prints `name` to standard error and kills the process, which fails the test run. The first call starts the thread.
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
  // `console` would send the text to the blocked main thread.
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
