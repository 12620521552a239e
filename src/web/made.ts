import type { KubeObject } from '../kube/object.ts';
import { Label } from '../machines/engine/annotations.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import { API_GROUP } from '../machines/engine/resource.ts';
import { managedResourceName } from '../machines/engine/scope.ts';
import type { ResourceRef } from './cause.ts';
import { isBlockedBy, type ResourceSummary } from './instances.ts';

/** One resource that another is made of. */
export interface OwnedResourceNode extends ResourceRef {
  /** Undefined: it is asked for, and not there. */
  readonly summary?: ResourceSummary;
  /** The other member that it waits for. */
  readonly blockedBy?: ResourceRef;
  /** Other members that wait for it. */
  readonly blocks: readonly ResourceRef[];
}

/** A step of a resource, and the resources that it makes. */
export interface OwnedResourceStage {
  readonly step: string;
  readonly members: readonly OwnedResourceNode[];
}

/** A resource with its line. */
export interface ResourceWithSummary {
  readonly cr: KubeObject;
  readonly summary: ResourceSummary;
}

/** Kinds that a kind is made of; none for most. */
export function getOwnedCustomKinds(kind: KindDefinition): readonly string[] {
  return kind.managedResources.flatMap(({ type }) => (type.group === API_GROUP ? [type.kind] : []));
}

/** Whether `cr` was made by the resource `maker`. */
export function isControlledBy(cr: KubeObject, owner: KubeObject): boolean {
  return (cr.metadata.ownerReferences ?? []).some(
    ({ controller, uid }) => controller === true && uid === owner.metadata.uid,
  );
}

/**
 * The resources that one is made of, in the order of its steps; none where it is made of no resource. `made` are those
 * that it made and that may be told of; `isTold` says of a kind whether one that is not there may be. Pure.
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
      if (type.group !== API_GROUP || !isKindVisible(type.kind)) return [];
      const found = owned.find(
        (candidate) => candidate.cr.kind === type.kind && candidate.cr.metadata.labels?.[Label.component] === id,
      );
      const ref = { kind: type.kind, name: found?.summary.name ?? managedResourceName(cr.metadata, id) };
      if (found === undefined)
        return expected.some((candidate) => isSameRef(candidate, ref)) ? [{ ...ref, blocks: [] }] : [];
      const { summary } = found;
      const blocker = owned.find((other) => isBlockedBy(summary, other.summary))?.summary;
      const blocked = owned.filter((other) => isBlockedBy(other.summary, summary));
      return [
        {
          ...ref,
          summary,
          ...(blocker === undefined ? {} : { blockedBy: toRef(blocker) }),
          blocks: blocked.map((other) => toRef(other.summary)),
        },
      ];
    });
    return members.length === 0 ? [] : [{ step, members }];
  });
}

function toRef({ kind, name }: ResourceRef): ResourceRef {
  return { kind, name };
}

function isSameRef(a: ResourceRef, b: ResourceRef): boolean {
  return a.kind === b.kind && a.name === b.name;
}

/** What its status says that it is made of, those that are not there yet as well. */
function getExpectedServices(cr: KubeObject): readonly ResourceRef[] {
  const { services } = (cr['status'] ?? {}) as { services?: unknown };
  return Array.isArray(services) ? (services as ResourceRef[]) : [];
}
