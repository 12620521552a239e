/** Selects the objects of a rendered stream that a plan applies. */
import { apiVersionOf, Builtin, type KubeObject, type ResourceType } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { clusterTypes, listNamespacedTypes } from './cluster-copy.ts';
import { isHook } from '../manifests/parse.ts';
import { describeObject } from './manifests.ts';

/** Returns true for a custom resource of the operator, also if its API group is missing or misspelled. */
export function isOwnResource(kinds: readonly KindDefinition[], { apiVersion, kind }: KubeObject): boolean {
  return (
    apiVersion.startsWith(getOperatorOf(kinds).group) ||
    // The MariaDB of another operator does not match.
    kinds.some(
      ({ type }) =>
        type.kind === kind && (apiVersion === type.version || apiVersion.split(/[./]/)[0] === type.group.split('.')[0]),
    )
  );
}

/** Returns false for the kind Secret of another API group. */
export const isSecret = ({ apiVersion, kind }: KubeObject): boolean => kind === 'Secret' && !apiVersion.includes('.');

/** Returns the type of an object, if the copy of a cluster contains that type. */
export function findCopiedType(kinds: readonly KindDefinition[], object: KubeObject): ResourceType | undefined {
  return [Builtin.Namespace, ...clusterTypes, ...listNamespacedTypes(kinds)].find(
    (type) => type.kind === object.kind && apiVersionOf(type) === object.apiVersion,
  );
}

/** Returns true if a plan for `namespace` applies the object. An object without a namespace belongs to `namespace`. */
export function isPlanInput(kinds: readonly KindDefinition[], namespace: string, object: KubeObject): boolean {
  const isInNamespace = !object.metadata.namespace || object.metadata.namespace === namespace;
  if (isOwnResource(kinds, object) || isSecret(object)) return isInNamespace;
  const type = findCopiedType(kinds, object);
  if (type === Builtin.Namespace) return object.metadata.name === namespace;
  // Helm and Argo CD recreate a hook, so an apply would not describe what happens to it.
  return type !== undefined && !isHook(object) && (isInNamespace || !type.namespaced);
}

const maxNamedObjects = 5;

/** Returns a warning that names the ignored objects, or an empty list. It always names the custom resources. */
export function describeIgnoredObjects(kinds: readonly KindDefinition[], objects: readonly KubeObject[]): string[] {
  const own = objects.filter((object) => isOwnResource(kinds, object));
  const others = objects.filter((object) => !isOwnResource(kinds, object));
  const names = [
    ...own.map((object) => `${describeObject(object)} in the namespace ${object.metadata.namespace}`),
    ...others.slice(0, maxNamedObjects).map(describeObject),
  ];
  const rest = others.length > maxNamedObjects ? ` and ${others.length - maxNamedObjects} more` : '';
  return names.length === 0 ? [] : [`The plan ignores ${names.join(', ')}${rest}.`];
}
