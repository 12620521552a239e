import { faultDescriptions } from '../faults/fault-spec.ts';
import type { SandboxFaultInjector } from '../faults/injector.ts';
import { resourceNotServedError, methodNotAllowedError, badRequestError } from '../status-errors.ts';

const FAULTS_PATH = '/sandbox/faults';

/**
 * Serves the sandbox-only fault injection API. Returns undefined for any other path.
 *
 * `GET /sandbox/faults` lists the active and the available faults. `PUT /sandbox/faults/job-fail:db-sync,times=2`
 * starts a fault. `DELETE` stops the named fault, or all faults if the path has no name.
 */
export function handleFaultApiRequest(faults: SandboxFaultInjector, method: string, path: string): object | undefined {
  if (path !== FAULTS_PATH && !path.startsWith(`${FAULTS_PATH}/`)) return undefined;
  const faultSpec = decodeURIComponent(path.slice(FAULTS_PATH.length + 1));
  switch (method) {
    case 'GET':
      return { ...describeFaults(faults), known: faultDescriptions };
    case 'PUT':
    case 'POST':
      if (faultSpec === '')
        throw badRequestError(`A fault name is required. Use PUT ${FAULTS_PATH}/NAME[:TARGET][,times=N]`);
      faults.inject(faultSpec);
      return describeFaults(faults);
    case 'DELETE':
      if (!faults.clear(faultSpec === '' ? undefined : faultSpec) && faultSpec !== '') throw resourceNotServedError();
      return describeFaults(faults);
    default:
      throw methodNotAllowedError(`${FAULTS_PATH} does not support the method ${method}. Use GET, PUT or DELETE`);
  }
}

function describeFaults({ list, warnings }: SandboxFaultInjector): object {
  return { active: list, ...(warnings.length === 0 ? {} : { warnings }) };
}
