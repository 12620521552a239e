import type { RenderContext } from '../../engine/render-context.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { usesClusteredDependency } from '../config/availability.ts';
import { databaseFailoverTimeoutSeconds } from '../clients/timeouts.ts';
import { pythonProgram } from '../../engine/asset.ts';
import type { PythonProgram } from '../../engine/programs.ts';
import { encodeModules, type StartupModule } from '../patches/load.ts';

/**
 * Settings for the small WSGI application that serves the readiness probe. The application checks the database
 * connection.
 */
export interface ReadinessOptions {
  /** The configuration file that contains the database URL. */
  readonly conf: string;
  /** The section with the `connection` option. Defaults to `database`. */
  readonly section?: string | undefined;
  /**
   * Modules that the API process imports before it accepts requests. Use one to preload a policy that the service loads
   * lazily and without a lock. A half-loaded policy could deny a concurrent request.
   */
  readonly preload?: readonly StartupModule[];
  /**
   * A module that defines `find_data_error(connection, conf)`. The function returns a message if the configuration
   * does not match the stored data. The API container then exits, and the status reports the message.
   */
  readonly dataCheck?: PythonProgram | undefined;
}

export const readinessPath = '/readyz';

/**
 * Returns a readiness probe that checks the database connection. A Pod becomes unready only after about 30 s of
 * failures. A brief database outage therefore leaves the Service's endpoints in place.
 */
export function databaseReadinessProbe({
  readiness,
}: Pick<ContainerOptions, 'readiness'>): Pick<ContainerOptions, 'readiness'> {
  const { port = 0, scheme } = readiness?.httpGet ?? {};
  const httpGet = { port, path: readinessPath, ...(scheme === 'HTTPS' ? { scheme } : {}) };
  return { readiness: { ...readiness, httpGet, failureThreshold: 7 } };
}

const readinessScript = pythonProgram(import.meta.url, 'scripts/ready.py');

/** Returns the uWSGI arguments that serve the readiness probe in the service's interpreter, which shares its modules. */
export function databaseReadinessArguments<Spec>(
  scope: RenderContext<Spec>,
  { conf, section = 'database', preload = [], dataCheck }: ReadinessOptions,
): string[] {
  const connectTimeoutSeconds = usesClusteredDependency(scope, 'database') ? databaseFailoverTimeoutSeconds : 3;
  return [
    ['--env', `READINESS_SETTINGS=${JSON.stringify({ conf, section, connectTimeoutSeconds, dataCheck })}`],
    ['--env', `PRELOADED_MODULES=${encodeModules(preload)}`],
    ['--single-interpreter', '--mount', `${readinessPath}=${readinessScript}`],
    ['--route', `^${readinessPath}$ setapp:${readinessPath}`],
  ].flat();
}
