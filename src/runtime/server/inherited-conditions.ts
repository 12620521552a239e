import type { KubeObject } from '../../kube/object.ts';
import { parseSpec, type KindDefinition } from '../../machines/engine/kind.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { getNeed } from '../../machines/engine/status/dependencies.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';

/**
 * Returns a function that lists the condition types with which a custom resource only repeats the problem of another
 * one. The alerts skip these conditions (ADR 6). A condition is listed only if the other resource has a condition
 * that causes an alert, so a missing or paused dependency does not silence its dependents.
 *
 * @param resources The custom resources of all namespaces that are not in the state Ready.
 */
export function createInheritedConditionLister(resources: readonly KubeObject[]) {
  const byKey = new Map(resources.map((cr) => [keyOf(cr, { kind: cr.kind, name: cr.metadata.name }), cr]));
  const find = (cr: KubeObject, ref: Ref | undefined) => ref && byKey.get(keyOf(cr, ref));
  const byOwner = Map.groupBy(resources, (cr) => find(cr, getControllerRef(cr)));

  /** Returns the resources that `cr` waits for, directly or indirectly. Returns none if they wait for each other. */
  function listAwaited(cr: KubeObject, chain: readonly KubeObject[] = []): readonly KubeObject[] {
    const cause = readStoredStatus(cr)?.cause;
    const next = cause?.needs === 'Dependency' ? find(cr, cause) : undefined;
    if (next === undefined) return chain;
    return chain.includes(next) ? [] : listAwaited(next, [...chain, next]);
  }

  return (kind: KindDefinition, cr: KubeObject): string[] => {
    const components = byOwner.get(cr) ?? [];
    const awaited = listAwaited(cr);
    // The Pods of a service fail while its database is down, so the status of the service can name its own Pods.
    const isUpstreamDown =
      isDown(cr) && [...components, ...listCriticalDependencies(kind, cr).map((ref) => find(cr, ref))].some(isDown);
    const stalled = findCondition(cr, 'Stalled');
    const isStalledByComponent =
      stalled !== undefined &&
      getNeed({ reason: stalled.reason, severity: 'Planned' }) === 'Dependency' &&
      components.some((component) => hasCondition(component, 'Stalled'));
    const isInherited = {
      Available: isUpstreamDown,
      Stalled: isUpstreamDown || isStalledByComponent,
      Degraded:
        isUpstreamDown || awaited.some((each) => hasCondition(each, 'Degraded') || hasCondition(each, 'Stalled')),
      Ready: awaited.some((each) => hasCondition(each, 'Ready', 'False')),
      // Only the owner is Progressing for the whole duration of a change.
      Progressing: hasCondition(find(cr, getControllerRef(cr)), 'Progressing'),
    };
    return Object.entries(isInherited).flatMap(([type, value]) =>
      value && hasCondition(cr, type, type === 'Ready' || type === 'Available' ? 'False' : 'True') ? [type] : [],
    );
  };
}

interface Ref {
  readonly kind: string;
  readonly name: string;
}

function keyOf({ metadata: { namespace = '' } }: KubeObject, { kind, name }: Ref): string {
  return `${namespace}/${kind}/${name}`;
}

function findCondition(cr: KubeObject, type: string) {
  return readStoredStatus(cr)?.conditions.find((condition) => condition.type === type);
}

function hasCondition(cr: KubeObject | undefined, type: string, status = 'True'): boolean {
  return cr !== undefined && findCondition(cr, type)?.status === status;
}

function isDown(cr: KubeObject | undefined): boolean {
  return hasCondition(cr, 'Degraded') && hasCondition(cr, 'Available', 'False');
}

function listCriticalDependencies(kind: KindDefinition, cr: KubeObject): Ref[] {
  const spec = parseSpec(kind, cr['spec'] ?? {});
  if (typeof spec === 'string') return [];
  return Object.values(kind.plan.dependencies ?? {}).flatMap((dependency) => {
    const name = dependency.critical ? dependency.ref(spec) : undefined;
    return name === undefined ? [] : [{ kind: dependency.kind, name }];
  });
}
