/** The Horizon plugins that add the panels of optional services. Kolla's image contains all of them. */

import type { Dependency } from '../../../engine/kind.ts';
import type { RenderContext } from '../../../engine/render-context.ts';

/** `scripts/local_settings.py` reads `module`, `distribution`, `catalogType` and `policy`. */
interface HorizonPlugin {
  /** The kind of the service. Horizon's spec refers to it with the field `<kind>Ref`. */
  readonly kind: string;
  readonly catalogType: string;
  /** The subject of the panels, for the description of that field. */
  readonly subject: string;
  /** The Python package that has the subpackage `enabled`. */
  readonly module: string;
  readonly distribution: string;
  /**
   * The policy files, relative to the package. Without them, Horizon shows every action, and the API rejects those that
   * its policy forbids. `service` is the name that the plugin uses for them, and defaults to `catalogType`.
   */
  readonly policy?: { readonly service?: string; readonly overrides: string; readonly defaults: string };
}

export const horizonPlugins = [
  {
    kind: 'Designate',
    catalogType: 'dns',
    subject: 'DNS',
    module: 'designatedashboard',
    distribution: 'designate-dashboard',
  },
  {
    kind: 'Heat',
    catalogType: 'orchestration',
    subject: 'orchestration',
    module: 'heat_dashboard',
    distribution: 'heat-dashboard',
    policy: { overrides: 'conf/heat_policy.yaml', defaults: 'conf/default_policies/heat.yaml' },
  },
  {
    kind: 'Manila',
    catalogType: 'sharev2',
    subject: 'share',
    module: 'manila_ui.local',
    distribution: 'manila-ui',
    policy: {
      service: 'share',
      overrides: '../conf/manila_policy.yaml',
      defaults: '../conf/default_policies/manila.yaml',
    },
  },
  {
    kind: 'Octavia',
    catalogType: 'load-balancer',
    subject: 'load balancer',
    module: 'octavia_dashboard',
    distribution: 'octavia-dashboard',
  },
] as const satisfies readonly HorizonPlugin[];

/** The name of a spec field that refers to the service of a plugin, such as `heatRef`. */
export type PluginRef = `${Lowercase<(typeof horizonPlugins)[number]['kind']>}Ref`;
type PluginRefs = { readonly [Name in PluginRef]?: string | undefined };

export const pluginRef = ({ kind }: HorizonPlugin) => `${kind.toLowerCase()}Ref` as PluginRef;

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
