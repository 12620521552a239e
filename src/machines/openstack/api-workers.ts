import * as z from 'zod';
import { parseQuantity } from '../../kube/quantity.ts';
import type { PodScheduling } from '../resources/pod-spec.ts';

/** Each worker has its own database connections, so the operator does not derive more workers than this. */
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

/** The properties of an API's worker processes. */
export interface WorkerProfile {
  /** The smallest default number of workers. Set it if a worker serves only one request at a time. Defaults to 1. */
  readonly minimum?: number;
  /** The memory that one worker uses under light load, in MiB. Defaults to 192. */
  readonly memoryMiB?: number;
}

/**
 * Returns the number of worker processes of an API Pod, and the memory request that covers them.
 *
 * A Python process uses at most one core, so the default is one worker for each core of the CPU limit, or else of the
 * CPU request. The default never exceeds the number of workers that fit into the memory limit, or else the memory
 * request, unless the profile's minimum requires it.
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
  // Forked workers share memory, so fewer workers than the minimum do not need proportionally less.
  return { count, memory: `${Math.max(count, minimum) * memoryMiB}Mi` };
}
