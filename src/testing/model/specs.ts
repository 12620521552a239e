import * as z from 'zod';
import { type KubeObject, apiVersionOf } from '../../kube/object.ts';
import type { ManagedResource } from '../../machines/engine/managed-resource.ts';
import { defineKind, type KindDefinition } from '../../machines/engine/kind.ts';
import { parseCustomResource } from '../../runtime/controller/snapshot.ts';
import { emptyRenderContext } from './observed.ts';
import { isObject } from '../../kube/difference.ts';

type Spec = Readonly<Record<string, unknown>>;

/** A kind, with the data that its custom resources need in a model test. */
export interface ModelKind extends KindDefinition {
  readonly fixture?: {
    /** The spec of the custom resource. Defaults to the kind's minimal spec. */
    readonly spec?: object;
    /** The Secrets that the spec refers to, without a namespace. */
    readonly secrets?: readonly KubeObject[];
  };
}

/** Builds a custom resource from the kind's fixture or minimal spec. `spec` is merged on top. */
export function buildCustomResource(kind: ModelKind, namespace: string, name: string, spec: Spec = {}): KubeObject {
  return {
    apiVersion: apiVersionOf(kind.type),
    kind: kind.declaration.kind,
    metadata: { namespace, name },
    spec: mergeSpecs(getBaseSpec(kind), spec),
  };
}

function getBaseSpec(kind: ModelKind): object {
  return kind.fixture?.spec ?? kind.declaration.minimalSpec ?? {};
}

/** A manifest that a model test applies. The test sets the namespace. */
export interface ModelObject extends KubeObject {
  readonly spec?: object;
}

/**
 * Returns `kind` and `others` with a fixture for each kind that lacks one. The spec of another kind is that of its
 * first manifest in `objects`, or else the one that its parent gives it.
 *
 * @throws Error if the spec of `kind` is invalid.
 */
export function withFixtures(
  kind: ModelKind,
  others: readonly ModelKind[],
  spec: object,
  objects: readonly ModelObject[],
): { kind: ModelKind; kinds: readonly ModelKind[] } {
  if (kind.fixture !== undefined) return { kind, kinds: others };
  const subject = { ...kind, fixture: { spec: mergeSpecs(kind.declaration.minimalSpec ?? {}, spec) } };
  const cr = buildCustomResource(subject, 'default', testResourceName(kind));
  const parsed = parseCustomResource(kind, cr);
  if (typeof parsed === 'string')
    throw new Error(`The spec of ${cr.kind} is invalid: ${parsed}. Pass a valid one in the option spec`);
  const children = kind.managedResources.flatMap((resource): ModelObject[] => {
    const action = kindOfManagedResource(resource, others) && resource.observe(emptyRenderContext(kind, cr)).action;
    return action?.verb === 'create' ? [action.object] : [];
  });
  const withFixture = (other: ModelKind): ModelKind => {
    const found = [...objects, ...children].find((object) => object.kind === other.type.kind)?.spec;
    return other.fixture === undefined && found !== undefined ? { ...other, fixture: { spec: found } } : other;
  };
  return { kind: subject, kinds: [subject, ...others.filter(({ type }) => type !== kind.type).map(withFixture)] };
}

/** Returns the custom resources that a kind depends on with its default spec. */
export function defaultDependenciesOf(
  kind: KindDefinition,
  kinds: readonly KindDefinition[],
): { id: string; kind: KindDefinition; name: string }[] {
  const scope = emptyRenderContext(kind, buildCustomResource(kind, 'default', 'probe'));
  return Object.keys(kind.plan.dependencies ?? {})
    .filter(scope.hasDependency)
    .map((id) => {
      const dependency = scope.dependency(id);
      const found = kinds.find((candidate) => candidate.declaration.kind === dependency.kind);
      if (found === undefined)
        throw new Error(`${kind.declaration.kind} depends on ${dependency.kind}. Add that kind to the option kinds`);
      return { id, kind: found, name: dependency.name };
    });
}

/**
 * Returns the kind definition of a child custom resource. Returns undefined if
 * `resource` is not a custom resource.
 */
export function kindOfManagedResource(
  resource: ManagedResource<unknown>,
  kinds: readonly KindDefinition[],
): KindDefinition | undefined {
  return kinds.find(({ type }) => type === resource.type);
}

/** Returns the name of the custom resource under test. */
export function testResourceName(kind: KindDefinition): string {
  const { kind: name, maxNameLength = 32 } = kind.declaration;
  return name.length <= maxNameLength ? name.toLowerCase() : 'cloud';
}

/** Returns true if the kind's spec has a `deletionPolicy` field. */
export function hasDeletionPolicy(kind: KindDefinition): boolean {
  return Object.hasOwn(kind.declaration.spec.shape, 'deletionPolicy');
}

/**
 * Finds the spec field that points `resource` at an existing object, such as a user's Secret. Returns two merge
 * patches: one sets the field to `name`, and one undoes that. Returns undefined if there is no such field.
 */
export function findReferencePatch(
  kind: KindDefinition,
  resource: ManagedResource<unknown>,
  name: string,
): { readonly set: object; readonly unset: object; readonly field: string } | undefined {
  for (const path of stringFieldPaths(z.toJSONSchema(kind.declaration.spec, { io: 'input' }) as Schema)) {
    const set = nested(path, name);
    const cr = buildCustomResource(kind, 'default', 'probe', set);
    if (typeof parseCustomResource(kind, cr) === 'string') continue;
    const isReferenced = resource
      .watches?.(emptyRenderContext(kind, cr))
      .some((watch) => 'ref' in watch && watch.ref.name === name);
    if (isReferenced === true) return { set, unset: buildUndoPatch(getBaseSpec(kind), path), field: path.join('.') };
  }
  return undefined;
}

/** Returns the merge patch that restores the field at `path`. It also removes the parents that `original` lacks. */
function buildUndoPatch(original: object, [name = '', ...rest]: readonly string[]): Spec {
  const value: unknown = Reflect.get(original, name);
  return { [name]: isObject(value) ? buildUndoPatch(value, rest) : (value ?? null) };
}

interface Schema {
  readonly type?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
}

function stringFieldPaths(schema: Schema, path: readonly string[] = []): string[][] {
  return Object.entries(schema.properties ?? {}).flatMap(([name, field]) =>
    field.type === 'string' ? [[...path, name]] : stringFieldPaths(field, [...path, name]),
  );
}

/** Deep-merges two specs. `overrides` takes precedence, and replaces arrays. */
export function mergeSpecs(base: object, overrides: object): Spec {
  const next: Record<string, unknown> = { ...base };
  for (const [name, value] of Object.entries(overrides)) {
    next[name] = isObject(value) && isObject(next[name]) ? mergeSpecs(next[name], value) : value;
  }
  return next;
}

function nested(path: readonly string[], value: unknown): Spec {
  return path.reduceRight<unknown>((inner, name) => ({ [name]: inner }), value) as Spec;
}

/**
 * Defines a test kind that only refers to `kind`. A reference blocks deletion, so tests can block the deletion of any
 * kind, even one without real dependents.
 */
export function defineReferrerKind(kind: KindDefinition): KindDefinition {
  return defineKind(
    {
      operator: kind.operator,
      kind: 'Referrer',
      plural: 'referrers',
      description: 'Refers to another resource.',
      spec: z.strictObject({ target: z.string().min(1).max(63).default(testResourceName(kind)) }),
    },
    { version: 1, dependencies: { target: { kind: kind.declaration.kind, ref: (spec) => spec.target } }, steps: {} },
  );
}
