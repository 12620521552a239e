/** A change to the Python code of an image (ADR 22). Add one only if no configuration option has the same effect. */

import type { PythonProgram } from '../../engine/programs.ts';

export interface RuntimePatch {
  readonly name: string;
  /** The Kolla images that load the patch. The others may lack its packages. Defaults to all images of the service. */
  readonly images?: readonly string[];
  /** The first and last OpenStack release that need the patch. In others, it must be harmless or have `neededIf`. */
  readonly releases: readonly [first: string, last: string];
  /** The behavior without the patch, in Markdown. */
  readonly reason: string;
  /** Markdown that links to an upstream report or change and states how it relates, or the reason why there is none. */
  readonly upstream: { readonly reference: string } | { readonly none: string };
  /**
   * The code that the patch replaces or relies on, as `module:attribute`. Append `(a, b)` to require that number of
   * positional parameters. Append ` uses x y` to require that the function refers to these names or strings. The check
   * imports the modules in order, so list a module that sets up eventlet first.
   */
  readonly targets: readonly string[];
  /** The action if a target does not match. Use `exit` if security, data or a probe depends on the patch. */
  readonly onFailure: 'exit' | 'skip';
  /** Set if disabling the patch would weaken security. `spec.disabledPatches` then rejects it. Name the alternative. */
  readonly offSwitch?: string;
  /** Delays the patch until the service imports this module, and thus until eventlet has patched the process. */
  readonly onImport?: string;
  /** Set if the API loads the patch only for some specs. The check of a new image omits it for the others. */
  readonly dependsOnSpec?: true;
  /** A Python expression that is false if the image does not need the patch. It can call `has_target`. */
  readonly neededIf?: string;
  /** Set if a restore can destroy data without the patch. A restore then waits while the patch is disabled. */
  readonly protectsRestore?: true;
  readonly source: PythonProgram;
}

/** The newest release for which the patches were reviewed. A test fails until it is the newest supported release. */
export const reviewed = '2026.2';

export const bug = (id: number): string => `[bug ${id}](https://bugs.launchpad.net/bugs/${id})`;
export const commit = (project: string, id: string): string =>
  `[commit ${id}](https://opendev.org/openstack/${project}/commit/${id})`;
export const forProbes = {
  none: 'It is not a defect. The readiness probe of the operator needs a signal that the service lacks.',
};

type Declaration = Omit<RuntimePatch, 'name' | 'releases'> & Partial<Pick<RuntimePatch, 'releases'>>;

/** Names each patch after its key. `releases` defaults to all. The check of an image keeps the order of the keys. */
export function definePatches<Name extends string>(patches: Record<Name, Declaration>): Record<Name, RuntimePatch> {
  const releases = ['2025.1', reviewed] as const;
  const entries = Object.entries<Declaration>(patches).map(([name, patch]) => [name, { name, releases, ...patch }]);
  return Object.fromEntries(entries) as Record<Name, RuntimePatch>;
}
