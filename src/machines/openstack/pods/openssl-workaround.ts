import type { FileTemplates } from '../../engine/managed-resource.ts';
import { asset } from '../../engine/asset.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { KollaFile } from './kolla-pod.ts';
import type { ContainerMount } from '../../resources/pods/pod-spec.ts';

const scriptFileName = 'sitecustomize.py';

/** Python module that clears OpenSSL's error queue before each TLS read and write. */
export const opensslErrorWorkaroundScript = `${asset(import.meta.url, 'scripts/sitecustomize.py')}\n`;

/** The Python module that clears OpenSSL's error queue, as a file for the configuration Secret. */
export const opensslErrorWorkaroundFiles: FileTemplates = { [scriptFileName]: [opensslErrorWorkaroundScript] };

interface WorkaroundContainerOptions {
  readonly env: Readonly<Record<string, string>>;
  readonly mounts: readonly ContainerMount[];
  /**
   * The files that Kolla's entrypoint copies into place. Containers with that entrypoint use these files instead of
   * `mounts`.
   */
  readonly files: readonly KollaFile[];
}

/**
 * Returns the environment and files that load `sitecustomize.py` into each Python process of a service. That module
 * clears OpenSSL's error queue before each TLS read and write. Python imports the module at every start, so the
 * workaround also applies to the worker processes that oslo.service starts in a new interpreter.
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
