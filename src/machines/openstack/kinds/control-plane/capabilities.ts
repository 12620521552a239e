/** What a control plane offers: the capabilities of its components, its public URLs and its stored data (ADR 9). */

import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import type { ReconcilePlan } from '../../../engine/kind.ts';
import { getControllerRef } from '../../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { buildCapability, type Capability } from '../../../engine/status/capability.ts';
import { predictNovaCapabilities } from '../nova/capabilities.ts';
import { predictOvnCapabilities } from '../ovn/capabilities.ts';
import type { ControlPlaneComponent } from './component-resource.ts';
import { getComponent } from './components.ts';
import { nodeGroupSpecFields } from './node-groups.ts';
import type { PublicApi } from './public-endpoints-spec.ts';
import { listPublicUrls } from './public-endpoints.ts';
import { sectionOf, type ControlPlaneSpec } from './spec.ts';

type Scope = RenderContext<ControlPlaneSpec>;
type Component = ControlPlaneComponent<ControlPlaneSpec>;

/** Returns the hooks of the control plane's reconcile plan. */
export function defineCapabilities(
  components: readonly Component[],
  apis: readonly PublicApi[],
): Required<Pick<ReconcilePlan<ControlPlaneSpec>, 'capabilities' | 'predictCapabilities'>> {
  return {
    capabilities: (scope) => [
      ...[buildCapability('Public URLs', 'Service', listPublicUrls(scope, apis))].filter(({ count }) => count > 0),
      ...components.flatMap(({ kind, id }) => getComponent(scope, kind, id)?.status?.capabilities ?? []),
      describeStoredData(scope, components),
    ],
    predictCapabilities: (scope) => {
      const { spec } = scope.cr;
      const [ovn, nova] = ['ovnNetwork', 'nova'].map((name) => {
        const section = sectionOf(spec, name);
        const { networkPolicy, nodeGroups } = spec;
        return section && { ...section, networkPolicy, ...nodeGroupSpecFields(nodeGroups, name, section) };
      });
      // A removed component is deleted with the policy that it has now.
      const keepsData = ({ kind, id, isEnabled }: Component): boolean =>
        isEnabled(spec) || getComponent(scope, kind, id)?.spec?.deletionPolicy !== 'Delete';
      return [
        ...(ovn ? predictOvnCapabilities(scope, managedResourceName(scope, 'ovn'), ovn) : []),
        ...(nova ? predictNovaCapabilities(scope, managedResourceName(scope, 'nova'), nova) : []),
        describeStoredData(scope, components.filter(keepsData)),
      ];
    },
  };
}

/** Lists the components that have keys or volumes. These objects have no owner, and can outlive their component. */
function describeStoredData(scope: Scope, components: readonly Component[]): Capability {
  const isRetained = (object: KubeObject): boolean => getControllerRef(object) === undefined;
  const members = components.flatMap(({ kind: { type }, id }) => {
    const owner = { kind: type.kind, name: managedResourceName(scope, id) };
    const hasData =
      scope.lookup.listLabeled(Builtin.Secret, owner).some(isRetained) ||
      scope.lookup.listLabeled(Builtin.PersistentVolumeClaim, owner).some(isRetained);
    return hasData ? type.kind : [];
  });
  return buildCapability('Stored data', 'Data', members);
}
