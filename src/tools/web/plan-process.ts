import { execFile, type ChildProcess } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { promisify } from 'node:util';
import { serialize } from 'node:v8';
import { sleep } from '../../kube/clock.ts';
import { PlanError, type Plan } from '../plan/schema.ts';
import { systemClock } from '../../runtime/system.ts';
import { maxPlanMs, memoryAdvice, useThePlugin, type Planner } from './preview.ts';

const mebibyte = 2 ** 20;
/** The memory outside the heap of the child process, and a reserve for the growth of the operator. */
const overheadMiB = 100;
const heapMiB = { min: 96, max: 1024 };
/** The child process is killed if the container has less free memory. The reserve covers the growth between checks. */
const watchdog = { reserveMiB: 32, intervalMs: 50 };

/**
 * Returns a planner that runs each plan in a child process with a lower CPU priority. That process shares the memory
 * limit of the container, and with cgroup v2 the kernel kills both processes at that limit. The planner therefore
 * limits its heap to the free memory, and kills it if the container still approaches the limit.
 *
 * @param entry The path of a script that calls `servePlanRequest`, and any arguments that it needs.
 * @param getFreeBytes Returns the memory that is available to the child process.
 */
export function createProcessPlanner(entry: string | readonly string[], getFreeBytes = getFreeMemory): Planner {
  return async (_, request, signal) => {
    // Unlike JSON, this format keeps the parts that objects share.
    const input = serialize(request);
    const heap = Math.min(heapMiB.max, Math.floor(getFreeBytes() / mebibyte) - overheadMiB);
    if (heap < heapMiB.min) throw new PlanError(`The operator has too little free memory for a plan. ${memoryAdvice}`);
    const args = [`--max-old-space-size=${heap}`, '--max-semi-space-size=4', entry].flat();
    const options = { signal, timeout: maxPlanMs, maxBuffer: 8 * mebibyte, killSignal: 'SIGKILL' } as const;
    const run = promisify(execFile)(process.execPath, args, options);
    lowerPriority(run.child);
    // The exit status reports why the process did not read its input.
    run.child.stdin?.on('error', () => {}).end(input);
    // The next plan must not start until this process has released its memory.
    const [outcome, watch] = await Promise.allSettled([run, watchMemory(run.child, getFreeBytes)]);
    if (outcome.status === 'rejected') {
      const { killed, signal: exitSignal } = outcome.reason as { killed?: boolean; signal?: string };
      const isTimeout = killed === true && watch.status === 'fulfilled' && !watch.value;
      if (isTimeout) throw new PlanError(`The plan did not finish in time. ${useThePlugin}`);
      // The standard error of the process is not shown, because an exception can quote a Secret.
      throw new PlanError(
        exitSignal ? `The plan needs more memory. ${memoryAdvice}` : `The plan failed. ${useThePlugin}`,
      );
    }
    const { stdout } = outcome.value;
    const result = JSON.parse(stdout) as Plan | { error: string };
    if ('error' in result) throw new PlanError(result.error);
    return result;
  };
}

/** Makes the process yield the CPU to the operator, and makes it the first choice of the OOM killer. */
function lowerPriority({ pid }: ChildProcess): void {
  if (pid === undefined) return;
  try {
    setPriority(pid, Math.min(19, getPriority() + 5));
    writeFileSync(`/proc/${pid}/oom_score_adj`, '1000');
  } catch {
    // The process has already exited, or the system has no writable /proc. The memory limits still apply.
  }
}

/** Resolves when the process has exited, to true if it was killed because of its memory. */
async function watchMemory(child: ChildProcess, getFreeBytes: () => number): Promise<boolean> {
  let isKilled = false;
  while (child.pid !== undefined && child.exitCode === null && child.signalCode === null) {
    if (getFreeBytes() - readAnonymousBytes(child.pid) < watchdog.reserveMiB * mebibyte)
      isKilled ||= child.kill('SIGKILL');
    await sleep(systemClock, watchdog.intervalMs);
  }
  return isKilled;
}

/** Returns the bytes below the container's limit that the operator does not use. */
function getFreeMemory(): number {
  return (process.constrainedMemory() || Infinity) - readAnonymousBytes(process.pid);
}

/** Returns the resident memory without mapped files, which the kernel can reclaim. Returns 0 if it is unknown. */
function readAnonymousBytes(pid: number): number {
  try {
    return Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) * 1024;
  } catch {
    return 0;
  }
}
