import { memoizeByIdentity } from '../../../kube/memoize.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { recordAt, recordsAt, type JsonObject } from '../json.ts';
import { notEmulatedError } from '../status-errors.ts';
import { NO_OLD_VALUE } from './correlation.ts';
import { validateListUniqueness } from './lists.ts';
import { type SchemaNode, parseSchemaNode } from './schema-node.ts';
import { evaluateCelRules, type CelRuleTree, compileCelRuleTree } from './rules.ts';
import { type CrdScalePaths, getCrdScalePaths } from './scaling.ts';
import { validateStructuralSchema } from './structure.ts';

/** The compiled schema, CEL rules and subresources of one CustomResourceDefinition version. */
export interface CompiledCrdSchema {
  readonly root: SchemaNode;
  readonly rules: CelRuleTree | undefined;
  readonly hasStatus: boolean;
  readonly scale: CrdScalePaths | undefined;
}

/**
 * Returns the compiled schema of a CRD version. The cache is keyed by content, so simulated clusters share it. Throws
 * `Unsupported` if the sandbox cannot emulate the schema exactly.
 */
export function getCompiledCrdSchema(definition: KubeObject, version: string): CompiledCrdSchema {
  const crdVersion = recordsAt(definition, 'spec', 'versions').find(({ name }) => name === version);
  if (crdVersion === undefined) throw notEmulatedError(`version ${version} of ${definition.metadata.name}`);
  return compileOnce(crdVersion);
}

/**
 * Throws if the sandbox cannot emulate one of the CRD's schemas exactly. This check rejects the CRD before any custom
 * resource can depend on it. A schema that is built on first use is checked then.
 */
export function assertCrdSchemasSupported(definition: KubeObject): void {
  for (const version of recordsAt(definition, 'spec', 'versions'))
    if (Object.getOwnPropertyDescriptor(version, 'schema')?.get === undefined) compileOnce(version);
}

const schemasByContent = new Map<string, CompiledCrdSchema>();

const compileOnce = memoizeByIdentity((version: JsonObject) => {
  if (Object.getOwnPropertyDescriptor(version, 'schema')?.get !== undefined) return compile(version);
  const cacheKey = JSON.stringify([version['schema'], version['subresources']]);
  let schema = schemasByContent.get(cacheKey);
  if (schema === undefined) schemasByContent.set(cacheKey, (schema = compile(version)));
  return schema;
});

function compile(version: JsonObject): CompiledCrdSchema {
  for (const subresource of Object.keys(recordAt(version, 'subresources'))) {
    if (subresource !== 'status' && subresource !== 'scale')
      throw notEmulatedError(`the subresource ${subresource} of custom resources`);
  }
  const source = recordAt(version, 'schema')['openAPIV3Schema'];
  const root = parseSchemaNode(source, 'the object');
  if (root.types[0] !== 'object') throw notEmulatedError('CRDs whose root schema is not an object');
  checkDefaults(root, '');
  const hasStatus = recordAt(version, 'subresources')['status'] !== undefined;
  return { root, rules: compileCelRuleTree(root), hasStatus, scale: getCrdScalePaths(version) };
}

/**
 * Validates each `default` in the schema, and throws if one is invalid. As on the API server, the check runs before
 * nested defaults are applied.
 */
function checkDefaults(node: SchemaNode, path: string): void {
  if (node.default !== undefined) {
    const rules = compileCelRuleTree(node, false);
    const firstError = [
      ...validateStructuralSchema(node.default, NO_OLD_VALUE, node, path),
      ...validateListUniqueness(node.default, node, path),
      ...(rules === undefined ? [] : evaluateCelRules(node.default, NO_OLD_VALUE, rules).errors),
    ][0];
    if (firstError !== undefined)
      throw notEmulatedError(`a default value that violates its schema: ${path}: ${firstError.message}`);
  }
  for (const [name, inner] of node.properties) checkDefaults(inner, path === '' ? name : `${path}.${name}`);
  if (node.values !== undefined) checkDefaults(node.values, `${path}.*`);
  if (node.items !== undefined) checkDefaults(node.items, `${path}[]`);
}
