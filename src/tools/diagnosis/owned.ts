import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import type { KubeObject } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { managedResourceName } from '../../machines/engine/render-context.ts';
import { isSameSubject } from '../../machines/engine/status/problem.ts';
import type { ResourceRef } from './root-cause.ts';
import { type ResourceSummary } from './summary.ts';

/** A custom resource that another resource owns. */
interface OwnedResourceNode extends ResourceRef {
  /** The status summary of the owned resource. Undefined if the owner has not created the resource yet. */
  readonly summary?: ResourceSummary;
}

/**
 * One provisioning step and the custom resources that it creates. The step belongs to an owner resource, such as a
 * control plane.
 */
interface OwnedResourceStage {
  readonly step: string;
  readonly members: readonly OwnedResourceNode[];
}

/** A custom resource and its status summary. */
export interface ResourceWithSummary {
  readonly cr: KubeObject;
  readonly summary: ResourceSummary;
}

/** Returns the names of the custom resource kinds that this kind creates. The list is empty for most kinds. */
export function getOwnedCustomKinds(kind: KindDefinition): readonly string[] {
  return kind.managedResources.flatMap(({ type, isForeign }) =>
    type.group === kind.operator.group && !isForeign ? [type.kind] : [],
  );
}

/** Returns true for a kind that deploys other custom resources. A schedule and a restore only create backups. */
export function isControlPlaneKind(kind: KindDefinition): boolean {
  return getOwnedCustomKinds(kind).some((owned) => owned !== 'OpenStackBackup');
}

/** Returns true if `cr` has a controller owner reference to `owner`. */
export function isControlledBy(cr: KubeObject, owner: KubeObject): boolean {
  return (cr.metadata.ownerReferences ?? []).some(
    ({ controller, uid }) => controller === true && uid === owner.metadata.uid,
  );
}

/**
 * Groups the custom resources of the owner `cr` by the provisioning step that creates them. The groups are in step
 * order, and empty groups are omitted. `owned` must contain only resources that the user may see. The result also
 * includes resources that do not exist yet, if `isKindVisible` accepts their kind.
 */
export function groupOwnedResourcesByStep(
  kind: KindDefinition,
  cr: KubeObject,
  owned: readonly ResourceWithSummary[],
  isKindVisible: (kind: string) => boolean = () => true,
): OwnedResourceStage[] {
  const expected = getExpectedServices(cr);
  return Object.entries(kind.plan.steps).flatMap(([step, { resources }]) => {
    const members = resources.flatMap(({ id, type }): OwnedResourceNode[] => {
      if (type.group !== kind.operator.group || !isKindVisible(type.kind)) return [];
      const found = owned.find(
        (candidate) => candidate.cr.kind === type.kind && candidate.cr.metadata.labels?.[Label.component] === id,
      );
      const ref = { kind: type.kind, name: found?.summary.name ?? managedResourceName(cr.metadata, id) };
      if (found !== undefined) return [{ ...ref, summary: found.summary }];
      return expected.some((candidate) => isSameSubject(candidate, ref)) ? [ref] : [];
    });
    return members.length === 0 ? [] : [{ step, members }];
  });
}

/**
 * Returns the IDs of the workflow states that change only services that a control plane does not have. It needs only
 * the status, so a client can use it in place of `ObservedState.skippedStates`.
 */
export function listStatesOfAbsentServices(kind: KindDefinition, cr: KubeObject): string[] {
  const present = getExpectedServices(cr).map((service) => service.kind);
  const absent = present.length === 0 ? [] : getOwnedCustomKinds(kind).filter((name) => !present.includes(name));
  const ids = kind.managedResources.flatMap(({ id, type }) => (absent.includes(type.kind) ? id : []));
  return (kind.plan.workflows ?? []).flatMap(({ name, states }) =>
    Object.entries(states).flatMap(([state, { runs, isSkipped }]) =>
      isSkipped && runs?.every((id) => ids.includes(id)) && runs.length > 0 ? `${name}.${state}` : [],
    ),
  );
}

/** Returns the dependencies in the spec of a resource, whether or not they exist. They are in its namespace. */
export function listDependencyRefs({ kind, cr }: { kind: KindDefinition; cr: KubeObject }): ResourceRef[] {
  const parsed = kind.declaration.spec.safeParse(cr['spec'] ?? {});
  if (!parsed.success) return [];
  return Object.values(kind.plan.dependencies ?? {}).flatMap((dependency) => {
    const name = dependency.ref(parsed.data);
    return name === undefined ? [] : [{ kind: dependency.kind, name }];
  });
}

/** Returns the services listed in `status.services`, including those that have not been created yet. */
function getExpectedServices(
  cr: StoredResource<unknown, { services: readonly ResourceRef[] }>,
): readonly ResourceRef[] {
  const { services } = cr.status ?? {};
  return Array.isArray(services) ? services : [];
}
