import type { FileTemplates } from '../../engine/managed-resource.ts';
import { asset } from '../../engine/asset.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { KollaFile } from '../../openstack/kolla-pod.ts';
import type { ContainerMount } from '../../resources/pod-spec.ts';

const scriptFileName = 'sitecustomize.py';

/** Python module that clears OpenSSL's error queue before each TLS read and write. */
export const opensslErrorWorkaroundScript = asset(import.meta.url, 'scripts/sitecustomize.py');

/** The workaround script, as a file for the configuration Secret. */
export const opensslErrorWorkaroundFiles: FileTemplates = { [scriptFileName]: [opensslErrorWorkaroundScript] };

interface WorkaroundContainerOptions {
  readonly env: Readonly<Record<string, string>>;
  readonly mounts: readonly ContainerMount[];
  /** Use these instead of `mounts` for a container that starts through Kolla's entrypoint. */
  readonly files: readonly KollaFile[];
}

/**
 * Returns the environment and files that make Python load the workaround script when a process of this service starts.
 */
export function opensslErrorWorkaround<Spec>(scope: RenderContext<Spec>, service: string): WorkaroundContainerOptions {
  const directory = `/etc/${service}`;
  const path = `${directory}/${scriptFileName}`;
  return {
    env: { PYTHONPATH: directory },
    mounts: [{ path, secret: managedResourceName(scope, 'config'), file: scriptFileName }],
    files: [{ key: scriptFileName, dest: path, owner: service }],
  };
}
