import { asset } from '../../engine/asset.ts';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { usesClusteredDependency } from '../config/availability.ts';
import { databaseFailoverTimeoutSeconds } from '../clients/timeouts.ts';

/**
 * Settings for the small WSGI application that serves the readiness probe. The application checks the database
 * connection.
 */
export interface ReadinessOptions {
  /** The configuration file that contains the database URL. */
  readonly conf: string;
  /** The section with the `connection` option. Defaults to `database`. */
  readonly section?: string;
  /**
   * Python code that runs before the API process accepts requests. Use it to preload a policy that the service loads
   * lazily and without a lock. A half-loaded policy could deny a concurrent request.
   */
  readonly preload?: string | undefined;
  /**
   * Python code that defines `find_data_error(connection, conf)`. The function returns a message if the configuration
   * does not match the stored data. The API container then exits, and the status reports the message.
   */
  readonly dataCheck?: string | undefined;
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

const readinessScript = asset(import.meta.url, 'scripts/ready.py');

/** Returns two files for the `-config` Secret: the readiness probe's WSGI application and its settings. */
export function databaseReadinessFiles<Spec>(
  scope: RenderContext<Spec>,
  { conf, section = 'database', preload, dataCheck }: ReadinessOptions,
): FileTemplates {
  const connectTimeoutSeconds = usesClusteredDependency(scope, 'database') ? databaseFailoverTimeoutSeconds : 3;
  return {
    'ready.py': [readinessScript],
    'ready.json': [JSON.stringify({ conf, section, connectTimeoutSeconds, preload, dataCheck })],
  };
}
