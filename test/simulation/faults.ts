/** The faults of the catalog that the simulation injects into requests and watch events. A seed selects them by index. */

import type { RequestFaultName, WatchEventFaultName } from '../../src/tools/sandbox/faults/connection-faults.ts';
import { faultCatalog } from '../faults/catalog.ts';
import type { SimulatedRequest } from './network.ts';

const requestFaults: readonly RequestFaultName[] = [
  'api-refused',
  'api-403',
  'api-429',
  'api-500',
  'api-503',
  'operator-crash-before',
  'api-expired',
  'api-409',
  'api-422',
  'api-slow',
  'api-reset-after',
  'api-reset-late',
  'api-timeout-late',
  'operator-crash-after',
];

/** These faults are useful only in runs with a standby process, which can become the leader during the pause. */
export const processPauseFaults: readonly RequestFaultName[] = ['operator-pause-before', 'operator-pause-after'];

export const watchEventFaults: readonly WatchEventFaultName[] = [
  'watch-drop',
  'watch-expire',
  'watch-delay',
  'watch-repeat',
  'watch-stop',
  'operator-crash-on-event',
];

/** Returns the faults that apply to the request's verb. */
export function requestFaultsFor({ verb }: Pick<SimulatedRequest, 'verb'>): readonly RequestFaultName[] {
  const type = verb === 'get' || verb === 'list' || verb === 'watch' ? verb : 'write';
  return requestFaults.filter((name) => faultCatalog[name].requests.includes(type));
}
