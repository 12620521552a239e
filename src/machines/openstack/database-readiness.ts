import { asset } from '../engine/asset.ts';
import type { FileTemplates } from '../engine/managed-resource.ts';
import type { RenderContext } from '../engine/render-context.ts';
import type { ContainerOptions } from '../resources/pod-spec.ts';
import { usesClusteredDependency } from './availability.ts';
import { databaseFailoverTimeoutSeconds } from './timeouts.ts';

/** The settings of the readiness application. */
export interface ReadinessOptions {
  /** The configuration file that contains the database URL. */
  readonly conf: string;
  /** The section with the `connection` option. Defaults to `database`. */
  readonly section?: string;
  /**
   * Python source that runs before the process accepts requests. Use it if the service loads its policy during the
   * first request without a lock, because a concurrent request can then see an incomplete policy and be denied.
   */
  readonly preload?: string | undefined;
}

export const readinessPath = '/readyz';

/**
 * Returns a readiness probe that checks the database connection, which every request needs. A Pod without a connection
 * is removed from its Service after about 30 s. A shorter database outage therefore does not leave the Service without
 * endpoints.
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
