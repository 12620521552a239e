/**
 * Kills a test process that is in an endless loop. Vitest's timeout cannot do this, because its timer needs the same
 * event loop. This module is also the entry point of the watchdog thread.
 */
import { writeSync } from 'node:fs';
import { parentPort, Worker, workerData } from 'node:worker_threads';

interface Activity {
  readonly name: string;
  readonly timeoutMs: number | undefined;
}

/** The CPU time that one test may use. Unlike elapsed time, it does not grow with the load on the host. */
const CPU_LIMIT_MS = 60_000;
/** The time that Vitest gets to report a timeout, which lets the other tests continue. */
const GRACE_MS = 30_000;
const CHECK_INTERVAL_MS = 1000;

let thread: Worker | undefined;

/**
 * Monitors the test or activity called `name` until the next call. The watchdog prints `name` and kills the process if
 * the activity exceeds the CPU limit, or if a blocking call outlasts `timeoutMs`. A timeout of 0 disables both limits,
 * for example in a debugger. The first call starts the watchdog thread.
 */
export function armWatchdog(name: string, timeoutMs?: number): void {
  if (thread === undefined) {
    thread = new Worker(import.meta.filename, { workerData: import.meta.filename, execArgv: [] });
    thread.unref();
  }
  thread.postMessage({ name, timeoutMs } satisfies Activity, []);
}

function monitor({ name, timeoutMs = Infinity }: Activity): NodeJS.Timeout {
  const usageAtStart = process.cpuUsage();
  const deadline = performance.now() + timeoutMs + GRACE_MS;
  return setInterval(() => {
    const { user, system } = process.cpuUsage(usageAtStart);
    if ((user + system) / 1000 > CPU_LIMIT_MS) kill(`${name}: used more than ${CPU_LIMIT_MS / 1000} s of CPU time`);
    if (performance.now() > deadline) kill(`${name}: still blocked after its timeout of ${timeoutMs / 1000} s`);
  }, CHECK_INTERVAL_MS);
}

function kill(reason: string): void {
  // Writes directly to standard error. A worker's `console` needs the main thread, which may be blocked.
  writeSync(2, `\nFAIL ${reason}. Killing the test process.\n`);
  process.kill(process.pid, 'SIGKILL');
}

if (workerData === import.meta.filename) {
  let timer: NodeJS.Timeout | undefined;
  parentPort?.on('message', (activity: Activity) => {
    clearInterval(timer);
    if (activity.timeoutMs !== 0) timer = monitor(activity);
  });
}
