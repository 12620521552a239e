/** The Horizon plugins that add the panels of optional services. Kolla's image contains all of them. */

import type { Dependency } from '../../../engine/kind.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import * as services from '../services.ts';

const declared = Object.values(services).flatMap(({ type: { kind }, service: { catalogType, dashboard } }) =>
  dashboard && catalogType ? [{ kind, catalogType, ...dashboard }] : [],
);

/** Horizon's settings module reads `module`, `distribution`, `catalogType` and `policy`. */
export const horizonPlugins = declared.map(({ settings: _, ...plugin }) => plugin);
type HorizonPlugin = (typeof horizonPlugins)[number];

/** The settings of all plugins. Horizon ignores those of a plugin that is not enabled. */
export const pluginSettings = Object.fromEntries(declared.flatMap(({ settings = {} }) => Object.entries(settings)));

/** The name of a spec field that refers to the service of a plugin, such as `heatRef`. */
type PluginRef = `${string}Ref`;
type PluginRefs = { readonly [Name in PluginRef]?: string | undefined };

export const pluginRef = ({ kind }: HorizonPlugin): PluginRef => `${kind.toLowerCase()}Ref`;

/** The services of the plugins, keyed by catalog type. */
export const pluginDependencies: Readonly<Record<string, Dependency<PluginRefs>>> = Object.fromEntries(
  horizonPlugins.map((plugin) => [
    plugin.catalogType,
    { kind: plugin.kind, ref: (spec: PluginRefs) => spec[pluginRef(plugin)] },
  ]),
);

/** Returns the plugins whose service exists. */
export function listEnabledPlugins<Spec>(scope: RenderContext<Spec>): readonly HorizonPlugin[] {
  return horizonPlugins.filter(
    ({ catalogType }) => scope.hasDependency(catalogType) && scope.dependency(catalogType).object !== undefined,
  );
}
