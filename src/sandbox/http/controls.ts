import { faultNames } from '../faults/fault-order.ts';
import type { Faults } from '../faults/faults.ts';
import { notServed, Refusal } from '../refusal.ts';

const ROOT = '/sandbox/faults';

/**
 * The sandbox's own API, which no cluster has. `GET /sandbox/faults` tells what goes on and what could;
 * `PUT /sandbox/faults/job-fail:db-sync,times=2` begins a fault, `DELETE` ends it, or all of them.
 */
export function control(faults: Faults, method: string, path: string): object | undefined {
  if (path !== ROOT && !path.startsWith(`${ROOT}/`)) return undefined;
  const order = decodeURIComponent(path.slice(ROOT.length + 1));
  switch (method) {
    case 'GET':
      return { ...stateOf(faults), known: faultNames };
    case 'PUT':
    case 'POST':
      if (order === '')
        throw new Refusal('BadRequest', `A fault name is required. Use PUT ${ROOT}/NAME[:TARGET][,times=N]`, 400);
      faults.begin(order);
      return stateOf(faults);
    case 'DELETE':
      if (!faults.end(order === '' ? undefined : order) && order !== '') throw notServed();
      return stateOf(faults);
    default:
      throw new Refusal(
        'Unsupported',
        `${ROOT} does not support the method ${method}. Use GET, PUT or DELETE`,
        405,
        undefined,
        'MethodNotAllowed',
      );
  }
}

function stateOf({ list, warnings }: Faults): object {
  return { active: list, ...(warnings.length === 0 ? {} : { warnings }) };
}
