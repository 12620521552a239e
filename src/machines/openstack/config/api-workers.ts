import * as z from 'zod';
import { parseQuantity } from '../../../kube/quantity.ts';
import type { PodScheduling } from '../../resources/pods/pod-spec.ts';

/** The upper limit for the default number of API workers. Each worker opens its own database connections. */
const maxDerivedWorkers = 8;

/** The `spec.apiWorkers` field of a service. */
export const apiWorkersField = z
  .int()
  .min(1)
  .max(64)
  .optional()
  .describe('Number of worker processes in each API Pod. Defaults to one for each CPU core in resources.');

/** The spec fields that determine the number of API workers. */
export interface ApiWorkersSpec extends Pick<PodScheduling, 'resources'> {
  readonly apiWorkers?: number | undefined;
}

/** The values that `sizeApiWorkers` needs to choose the worker count and the memory request of one service's API. */
export interface WorkerProfile {
  /** The smallest default number of workers. Set it if a worker serves only one request at a time. Defaults to 1. */
  readonly minimum?: number;
  /** The memory that one worker uses under light load, in MiB. Defaults to 192. */
  readonly memoryMiB?: number;
}

/**
 * Returns the number of worker processes of an API Pod, and the memory request for that many workers.
 *
 * `apiWorkers` sets the number. The default is one worker per CPU core, because a Python process uses at most one core.
 * That default is reduced to the number of workers that fit into the Pod's memory, but never below `minimum`. CPU and
 * memory are read from the limits in `resources`, or from the requests if no limit is set.
 */
export function sizeApiWorkers(
  { apiWorkers, resources }: ApiWorkersSpec,
  { minimum = 1, memoryMiB = 192 }: WorkerProfile = {},
): { readonly count: number; readonly memory: string } {
  const amount = (name: 'cpu' | 'memory'): number | undefined => {
    const quantity = resources?.limits?.[name] ?? resources?.requests?.[name];
    return quantity === undefined ? undefined : parseQuantity(quantity);
  };
  const cores = Math.ceil(amount('cpu') ?? 1);
  const fitInMemory = Math.floor((amount('memory') ?? Infinity) / (memoryMiB * 2 ** 20));
  const count = apiWorkers ?? Math.max(minimum, Math.min(cores, fitInMemory, maxDerivedWorkers));
  // Request memory for at least `minimum` workers. Forked workers share memory, so running fewer saves little.
  return { count, memory: `${Math.max(count, minimum) * memoryMiB}Mi` };
}
