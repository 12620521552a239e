import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { promisify } from 'node:util';
import { PlanError, type Plan } from '../plan/schema.ts';
import { maxPlanMs, useThePlugin, type Planner } from './preview.ts';

const mebibyte = 2 ** 20;
/** The memory outside the heap of the child process, and a reserve for the growth of the operator. */
const overheadMiB = 100;
const heapMiB = { min: 96, max: 1024 };

/**
 * Returns a planner that runs each plan in a child process with a lower CPU priority. The heap of that process is
 * limited to the free memory of the container, so a plan that is too large fails without harming the operator.
 *
 * @param entry The path of a script that calls `servePlanRequest`, and any arguments that it needs.
 */
export function createProcessPlanner(entry: string | readonly string[], getFreeBytes = getFreeMemory): Planner {
  return async (_, request, signal) => {
    const input = JSON.stringify(request);
    const heap = Math.min(heapMiB.max, Math.floor(getFreeBytes() / mebibyte) - overheadMiB);
    const advice = `Raise the memory limit of the operator. ${useThePlugin}`;
    if (heap < heapMiB.min) throw new PlanError(`The operator has too little free memory for a plan. ${advice}`);
    const args = [`--max-old-space-size=${heap}`, '--max-semi-space-size=4', entry].flat();
    const run = promisify(execFile)(process.execPath, args, { signal, timeout: maxPlanMs, maxBuffer: 8 * mebibyte });
    if (run.child.pid !== undefined) setPriority(run.child.pid, Math.min(19, getPriority() + 5));
    // The exit status reports why the process did not read its input.
    run.child.stdin?.on('error', () => {}).end(input);
    const { stdout } = await run.catch((error: { killed?: boolean; signal?: string }) => {
      if (error.killed === true) throw new PlanError(`The plan did not finish in time. ${useThePlugin}`);
      // The standard error of the process is not shown, because an exception can quote a Secret.
      throw new PlanError(error.signal ? `The plan needs more memory. ${advice}` : `The plan failed. ${useThePlugin}`);
    });
    const result = JSON.parse(stdout) as Plan | { error: string };
    if ('error' in result) throw new PlanError(result.error);
    return result;
  };
}

/** Returns the bytes below the container's limit that the operator does not use. The kernel can reclaim mapped files. */
function getFreeMemory(): number {
  const limit = process.constrainedMemory();
  if (limit === 0) return Infinity;
  return limit - Number(/RssAnon:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? 0) * 1024;
}
