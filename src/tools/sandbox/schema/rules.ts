import { isRecord } from '../json.ts';
import { notEmulatedError } from '../status-errors.ts';
import { CelError, compileCelMessageExpression, compileCelRule, type CelProgram } from './cel.ts';
import { isUnchangedForRatcheting, NO_OLD_VALUE, correlateOldField, correlateOldListItem } from './correlation.ts';
import {
  duplicateValueError,
  type FieldError,
  forbiddenFieldError,
  invalidValueError,
  OMITTED_ERROR_VALUE,
  requiredFieldError,
} from './field-error.ts';
import { childFieldPath } from './lists.ts';
import type { SchemaNode, CelValidationRule } from './schema-node.ts';

/** The compiled CEL rules of a schema node and its descendants. */
export interface CelRuleTree {
  readonly node: SchemaNode;
  readonly rules: readonly CompiledRule[];
  readonly properties: ReadonlyMap<string, CelRuleTree>;
  readonly values: CelRuleTree | undefined;
  readonly items: CelRuleTree | undefined;
  /**
   * A cache of unchanged values that passed all rules. A later write skips the rules for a cached value if that value
   * is still unchanged.
   */
  readonly knownValid: WeakSet<object>;
}

interface CompiledRule {
  readonly source: CelValidationRule;
  readonly program: CelProgram;
  readonly message: ReturnType<typeof compileCelMessageExpression> | undefined;
}

export interface CelValidationResult {
  readonly errors: FieldError[];
  /**
   * The rules that failed on unchanged values. Validation ratcheting reports these failures as warnings instead of
   * errors.
   */
  readonly warnings: FieldError[];
}

/**
 * Compiles the CEL rules of a schema node and its descendants. Returns undefined if there are none. `canCorrelate` is
 * true if values can be matched to their previous version (`oldSelf`). It is false inside a list without map keys.
 */
export function compileCelRuleTree(node: SchemaNode, isRoot = true, canCorrelate = true): CelRuleTree | undefined {
  if (!node.hasRules) return undefined;
  const properties = [...node.properties].flatMap(([name, inner]) => {
    const tree = compileCelRuleTree(inner, false, canCorrelate);
    return tree === undefined ? [] : [[name, tree] as const];
  });
  return {
    node,
    rules: node.rules.map((source) => {
      const program = compileCelRule(assertRuleSupported(source).rule, node, isRoot);
      if (program.usesOldSelf && !canCorrelate)
        throw notEmulatedError(`oldSelf in list items that have no map keys: ${source.rule}`);
      const { messageExpression } = source;
      const message =
        messageExpression === undefined ? undefined : compileCelMessageExpression(messageExpression, node, isRoot);
      return { source, program, message };
    }),
    properties: new Map(properties),
    values: node.values === undefined ? undefined : compileCelRuleTree(node.values, false, canCorrelate),
    items:
      node.items === undefined
        ? undefined
        : compileCelRuleTree(node.items, false, canCorrelate && node.listType === 'map'),
    knownValid: new WeakSet(),
  };
}

/** Evaluates all CEL rules on a value that matches its schema. `old` is `NO_OLD_VALUE` on create. */
export function evaluateCelRules(value: unknown, old: unknown, tree: CelRuleTree): CelValidationResult {
  const result: CelValidationResult = { errors: [], warnings: [] };
  evaluateTree(value, old, tree, '', () => false, result);
  return result;
}

/**
 * Evaluates the CEL rules of a value and its descendants, and adds the failures to `result`. A failure on an unchanged
 * value is only a warning (validation ratcheting). A value without an old version counts as unchanged if
 * `isAncestorUnchanged` is true.
 */
function evaluateTree(
  value: unknown,
  old: unknown,
  tree: CelRuleTree,
  path: string,
  isAncestorUnchanged: () => boolean,
  result: CelValidationResult,
): void {
  if (value === null || value === undefined) return;
  const isCacheable = value === old && typeof value === 'object';
  if (isCacheable && tree.knownValid.has(value)) return;
  const initialCount = result.errors.length + result.warnings.length;
  const isValueUnchanged =
    old === NO_OLD_VALUE ? isAncestorUnchanged : (): boolean => isUnchangedForRatcheting(value, old, tree.node);
  for (const rule of tree.rules) evaluateRule(rule, value, old, tree.node, path, isValueUnchanged, result);
  if (Array.isArray(value)) {
    const { items } = tree;
    if (items !== undefined) {
      for (const [i, item] of value.entries()) {
        evaluateTree(
          item,
          correlateOldListItem(old, item, tree.node),
          items,
          `${path}[${i}]`,
          isValueUnchanged,
          result,
        );
      }
    }
  } else if (isRecord(value)) {
    for (const key of Object.keys(value)) {
      const inner = tree.properties.get(key) ?? (tree.node.properties.has(key) ? undefined : tree.values);
      if (inner === undefined) continue;
      evaluateTree(
        value[key],
        correlateOldField(old, key),
        inner,
        childFieldPath(path, key, tree.node),
        isValueUnchanged,
        result,
      );
    }
  }
  if (isCacheable && result.errors.length + result.warnings.length === initialCount) tree.knownValid.add(value);
}

function evaluateRule(
  { source, program, message }: CompiledRule,
  value: unknown,
  old: unknown,
  node: SchemaNode,
  path: string,
  isValueUnchanged: () => boolean,
  { errors, warnings }: CelValidationResult,
): void {
  if (program.usesOldSelf && (old === NO_OLD_VALUE || old === null)) return;
  const staticMessage = source.message?.trim() ?? '';
  try {
    if (program.run(value, old)) return;
  } catch (error) {
    if (!(error instanceof CelError)) throw error;
    const detail = `${error.message} evaluating rule: ${staticMessage || source.rule.trim()}`;
    errors.push(invalidValueError(path || '<nil>', node.types[0] ?? '', detail));
    return;
  }
  const errorPath = [path, source.fieldPath?.slice(1)].filter(Boolean).join('.') || '<nil>';
  const reportedValue = typeof value === 'object' ? OMITTED_ERROR_VALUE : value;
  const detail = message?.(value, old) ?? (staticMessage || `failed rule: ${source.rule.trim()}`);
  const error = errorFor(source.reason, errorPath, reportedValue, detail);
  (!program.usesOldSelf && isValueUnchanged() ? warnings : errors).push(error);
}

function errorFor(reason: string | undefined, field: string, value: unknown, detail: string): FieldError {
  if (reason === 'FieldValueForbidden') return forbiddenFieldError(field, detail);
  if (reason === 'FieldValueRequired') return requiredFieldError(field, detail);
  return reason === 'FieldValueDuplicate' ? duplicateValueError(field, value) : invalidValueError(field, value, detail);
}

/**
 * Throws `Unsupported` if a rule has an unknown key. Also throws if the rule's `fieldPath` uses anything but simple dot
 * notation.
 */
function assertRuleSupported(source: CelValidationRule): CelValidationRule {
  const unsupportedKey = Object.keys(source).find(
    (key) => !['rule', 'message', 'messageExpression', 'reason', 'fieldPath'].includes(key),
  );
  if (unsupportedKey !== undefined) throw notEmulatedError(`${unsupportedKey} of the CEL rule ${source.rule}`);
  if (source.fieldPath !== undefined && !/^(\.[A-Za-z0-9_]+)+$/.test(source.fieldPath)) {
    throw notEmulatedError(`the fieldPath ${source.fieldPath}`);
  }
  return source;
}
