import { asset } from '../engine/asset.ts';
import type { FileTemplates } from '../engine/managed-resource.ts';
import type { RenderContext } from '../engine/render-context.ts';
import type { ContainerOptions } from '../resources/pod-spec.ts';
import { usesClusteredDependency } from './availability.ts';
import { databaseFailoverTimeoutSeconds } from './timeouts.ts';

/** The settings of the small WSGI application that serves the readiness probe by checking the database connection. */
export interface ReadinessOptions {
  /** The configuration file that contains the database URL. */
  readonly conf: string;
  /** The section with the `connection` option. Defaults to `database`. */
  readonly section?: string;
  /**
   * Python code that runs before the API process accepts requests. Use it to load the service's policy early if the
   * service would load it during the first request without a lock. A concurrent request could then be denied by the
   * incomplete policy.
   */
  readonly preload?: string | undefined;
}

export const readinessPath = '/readyz';

/**
 * Returns a readiness probe that checks the database connection, which every request needs. A Pod becomes unready only
 * after about 30 s of failures, so that a brief database outage does not remove all endpoints of the Service.
 */
export function databaseReadinessProbe({
  readiness,
}: Pick<ContainerOptions, 'readiness'>): Pick<ContainerOptions, 'readiness'> {
  const { port = 0, scheme } = readiness?.httpGet ?? {};
  const httpGet = { port, path: readinessPath, ...(scheme === 'HTTPS' ? { scheme } : {}) };
  return { readiness: { ...readiness, httpGet, failureThreshold: 7 } };
}

const readinessScript = asset(import.meta.url, 'scripts/ready.py');

/** Returns the WSGI application that serves `readinessPath` and its settings, as files for the `-config` Secret. */
export function databaseReadinessFiles<Spec>(
  scope: RenderContext<Spec>,
  { conf, section = 'database', preload }: ReadinessOptions,
): FileTemplates {
  const connectTimeoutSeconds = usesClusteredDependency(scope, 'database') ? databaseFailoverTimeoutSeconds : 3;
  return {
    'ready.py': [readinessScript],
    'ready.json': [JSON.stringify({ conf, section, connectTimeoutSeconds, preload })],
  };
}
