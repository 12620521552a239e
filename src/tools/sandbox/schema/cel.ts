import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { type ASTNode, parse } from '@marcbachmann/cel-js';
import { memoizeRecent } from '../../../kube/memoize.ts';
import { isRecord, type JsonObject } from '../json.ts';
import { notEmulatedError } from '../status-errors.ts';
import {
  type CelType,
  celTypeOf,
  celFieldType,
  isOrderedCelType,
  isSameCelType,
  describeCelTypeMismatch,
} from './cel-types.ts';
import { countCodePoints } from './go-format.ts';
import type { SchemaNode } from './schema-node.ts';
import { parseQuantity, type QuantityParseError } from './quantity.ts';
import { compileGoRegExp } from './re2.ts';
import { durationToSeconds } from '../../../kube/time.ts';

/**
 * A compiled CEL validation rule. `run` throws `CelError` where the real API server would report an evaluation error.
 */
export interface CelProgram {
  /** True for a transition rule, which references `oldSelf` and runs only on updates. */
  readonly usesOldSelf: boolean;
  run(self: unknown, oldSelf: unknown): boolean;
}

/** A CEL evaluation error with the API server's message, such as `no such key: …`. */
export class CelError extends Error {
  override readonly name = 'CelError';
}

/**
 * Compiles a CEL rule for a schema node. The types come from the schema, as on the API server. Compilation fails if the
 * sandbox cannot exactly emulate a function, type or conversion in the rule.
 */
export function compileCelRule(rule: string, node: SchemaNode, isRoot: boolean): CelProgram {
  const { type, run, usesOldSelf } = compileExpression(rule, node, isRoot);
  if (type.kind !== 'bool') throw notEmulatedError(`the CEL rule ${rule}, which does not return a boolean`);
  return { usesOldSelf, run: (current, previous) => run({ self: current, oldSelf: previous }) as boolean };
}

/**
 * Compiles the `messageExpression` of a CEL rule. The returned function yields undefined if the result is unusable, for
 * example empty or multi-line. The rule's static `message` applies in that case.
 */
export function compileCelMessageExpression(
  expression: string,
  node: SchemaNode,
  isRoot: boolean,
): (self: unknown, oldSelf: unknown) => string | undefined {
  const { type, run } = compileExpression(expression, node, isRoot);
  if (type.kind !== 'string')
    throw notEmulatedError(`the messageExpression ${expression}, which does not return a string`);
  return (current, previous) => {
    try {
      const message = (run({ self: current, oldSelf: previous }) as string).trim();
      return message === '' || message.includes('\n') || Buffer.byteLength(message) > MAX_MESSAGE_BYTES
        ? undefined
        : message;
    } catch (error) {
      if (error instanceof CelError) return undefined;
      throw error;
    }
  };
}

/** Implements the Kubernetes CEL function `isIP`. It rejects IPv6 zone IDs and IPv4-mapped IPv6 addresses. */
function isPlainIP(text: string): boolean {
  if (z.ipv4().safeParse(text).success) return true;
  return z.ipv6().safeParse(text).success && !/^\[::ffff:\w+:\w+\]$/.test(new URL(`http://[${text}]`).hostname);
}

/** Implements the Kubernetes CEL function `isCIDR`. */
function isCIDR(text: string): boolean {
  const [, address = '', length] = /^(.*)\/(0|[1-9]\d*)$/.exec(text) ?? [];
  return isPlainIP(address) && Number(length) <= (address.includes(':') ? 128 : 32);
}

const MAX_MESSAGE_BYTES = 5 * 1024;

/** Most expressions occur in many CRDs, and again in each section of the control plane. */
const parseExpression = memoizeRecent(2000, (source) => parse(source).ast);

function compileExpression(
  source: string,
  node: SchemaNode,
  isRoot: boolean,
): Expression & Pick<CelProgram, 'usesOldSelf'> {
  let ast: ASTNode;
  try {
    ast = parseExpression(source);
  } catch (cause) {
    throw notEmulatedError(`the CEL rule ${source}: ${cause instanceof Error ? cause.message : String(cause)}`);
  }
  const self = celTypeOf(node, isRoot);
  const compiler = new Compiler(source);
  const scope = new Map([
    ['self', self],
    ['oldSelf', self],
  ]);
  return { ...compiler.compile(ast, scope), usesOldSelf: compiler.usesOldSelf };
}

type Env = Record<string, unknown>;
type TypeScope = ReadonlyMap<string, CelType>;
type Evaluator = (env: Env) => unknown;

interface Expression {
  readonly type: CelType;
  readonly run: Evaluator;
}

const BOOL: CelType = { kind: 'bool' };
const INT: CelType = { kind: 'int' };
const STRING: CelType = { kind: 'string' };
const QUANTITY: CelType = { kind: 'quantity' };
/** At runtime, a duration is a number of seconds. */
const DURATION: CelType = { kind: 'duration' };

class Compiler {
  usesOldSelf = false;
  readonly #rule: string;

  constructor(rule: string) {
    this.#rule = rule;
  }

  compile(ast: ASTNode, scope: TypeScope): Expression {
    const node = ast as Ast;
    const op: string = node.op;
    switch (node.op) {
      case 'value':
        return this.#literal(node.args);
      case 'id': {
        const type = scope.get(node.args) ?? this.#throwUnsupported(`the name ${node.args}`);
        if (node.args === 'oldSelf') this.usesOldSelf = true;
        return { type, run: (env) => assertType(env[node.args], type) };
      }
      case '.':
        return this.#select(node.args[0], node.args[1], scope);
      case '[]':
        return this.#index(node.args, scope);
      case 'list': {
        const items = node.args.map((item) => this.compile(item, scope));
        const [first] = items;
        if (first === undefined || !items.every(({ type }) => isSameCelType(type, first.type)))
          this.#throwUnsupported('lists with mixed types');
        return { type: { kind: 'list', items: first?.type ?? STRING }, run: (env) => items.map(({ run }) => run(env)) };
      }
      case '!_': {
        const inner = this.#bool(node.args, scope);
        return { type: BOOL, run: (env) => inner(env) !== true };
      }
      case '&&':
      case '||':
        return {
          type: BOOL,
          run: logicalOperator(
            node.op === '||',
            node.args.map((arg) => this.#bool(arg, scope)),
          ),
        };
      case '==':
      case '!=':
      case '<':
      case '<=':
      case '>':
      case '>=':
        return this.#compare(node.op, node.args, scope);
      case 'in':
        return this.#in(node.args, scope);
      case '+': {
        const [a, b] = node.args.map((arg) => this.compile(arg, scope));
        if (a?.type.kind !== 'string' || b?.type.kind !== 'string')
          return this.#throwUnsupported('operator + on non-string values');
        return { type: STRING, run: (env) => `${a.run(env) as string}${b.run(env) as string}` };
      }
      case '%':
        return this.#remainder(node.args, scope);
      case 'call':
        return this.#call(node.args[0], node.args[1], scope);
      case 'rcall':
        return this.#method(node.args[0], node.args[1], node.args[2], scope);
    }
    return this.#throwUnsupported(`operator ${op}`);
  }

  #literal(value: unknown): Expression {
    if (typeof value === 'string') return { type: STRING, run: () => value };
    if (typeof value === 'boolean') return { type: BOOL, run: () => value };
    if (typeof value === 'number') return { type: { kind: 'double' }, run: () => value };
    if (typeof value === 'bigint' && Number.isSafeInteger(Number(value))) {
      const int = Number(value);
      return { type: INT, run: () => int };
    }
    return this.#throwUnsupported('a literal');
  }

  #select(target: ASTNode, field: string, scope: TypeScope): Expression {
    const operand = this.compile(target, scope);
    const type = celFieldType(operand.type, field) ?? this.#throwUnsupported(`the field ${field}`);
    return {
      type,
      run: (env) => {
        const container = operand.run(env);
        if (!hasField(container, field, operand.type)) throw new CelError(`no such key: ${field}`);
        return assertType(container[field], type);
      },
    };
  }

  #index([target, index]: readonly [ASTNode, ASTNode], scope: TypeScope): Expression {
    const { type, run } = this.compile(target, scope);
    const key = this.compile(index, scope);
    if (type.kind === 'list' && key.type.kind === 'int') {
      return {
        type: type.items,
        run: (env) => {
          const [collection, position] = [run(env) as unknown[], key.run(env) as number];
          if (!(position in collection)) throw new CelError(`index out of bounds: ${position}`);
          return assertType(collection[position], type.items);
        },
      };
    }
    if (type.kind !== 'map' || key.type.kind !== 'string')
      return this.#throwUnsupported(`${type.kind}[${key.type.kind}]`);
    const values = celTypeOf(type.values);
    return {
      type: values,
      run: (env) => {
        const [container, field] = [run(env), key.run(env) as string];
        if (!hasField(container, field, type)) throw new CelError(`no such key: ${field}`);
        return assertType(container[field], values);
      },
    };
  }

  #compare(op: string, [left, right]: readonly [ASTNode, ASTNode], scope: TypeScope): Expression {
    const a = this.compile(left, scope);
    const b = this.compile(right, scope);
    const isEquality = op === '==' || op === '!=';
    // Compare objects only if no list in them has `x-kubernetes-list-type`. Kubernetes ignores the item order when it
    // compares `set` and `map` lists, and the sandbox does not implement that.
    const isPlainObject = a.type.kind === 'object' && !JSON.stringify(a.type).includes('x-kubernetes-list-type');
    if (isEquality && isPlainObject && isDeepStrictEqual(a.type, b.type))
      return { type: BOOL, run: (env) => isDeepStrictEqual(a.run(env), b.run(env)) === (op === '==') };
    const isSupported = isEquality
      ? isOrderedCelType(a.type) || ['string', 'bool'].includes(a.type.kind)
      : isOrderedCelType(a.type);
    if (!isSameCelType(a.type, b.type) || !isSupported)
      this.#throwUnsupported(`${op} of ${a.type.kind} and ${b.type.kind}`);
    const comparison = COMPARISONS[op] ?? this.#throwUnsupported(`operator ${op}`);
    return { type: BOOL, run: (env) => comparison(a.run(env) as number, b.run(env) as number) };
  }

  #remainder([left, right]: readonly [ASTNode, ASTNode], scope: TypeScope): Expression {
    const { type, run } = this.compile(left, scope);
    const { op, args: divisor } = right as Ast;
    if (type.kind !== 'int' || op !== 'value' || typeof divisor !== 'bigint' || divisor <= 0n)
      return this.#throwUnsupported('operator % without an integer and a positive literal');
    return { type: INT, run: (env) => (run(env) as number) % Number(divisor) };
  }

  #duration(text: string): number {
    const seconds = durationToSeconds(text);
    // The comparison also fails for NaN. Go's time.Duration holds 63 bits of nanoseconds.
    return seconds < 2 ** 63 / 1e9 ? seconds : this.#throwUnsupported(`duration('${text}')`);
  }

  #in([left, right]: readonly [ASTNode, ASTNode], scope: TypeScope): Expression {
    const item = this.compile(left, scope);
    const container = this.compile(right, scope);
    const { type } = container;
    if (type.kind === 'map' && item.type.kind === 'string') {
      const values = celTypeOf(type.values);
      return {
        type: BOOL,
        run: (env) => {
          const key = item.run(env) as string;
          const collection = container.run(env) as JsonObject;
          return Object.hasOwn(collection, key) && assertType(collection[key], values) !== undefined;
        },
      };
    }
    const isScalar = ['string', 'int', 'bool'].includes(item.type.kind);
    if (type.kind !== 'list' || !isScalar || !isSameCelType(type.items, item.type)) {
      return this.#throwUnsupported(`${item.type.kind} in ${type.kind}`);
    }
    return {
      type: BOOL,
      run: (env) => {
        const searchValue = item.run(env);
        return evaluateShortCircuit(
          true,
          container.run(env) as unknown[],
          (element) => assertType(element, type.items) === searchValue,
        );
      },
    };
  }

  #call(name: string, args: readonly ASTNode[], scope: TypeScope): Expression {
    const [first] = args;
    if (args.length !== 1 || first === undefined) return this.#throwUnsupported(`function ${name}`);
    if (name === 'has') {
      const { op, args: parts } = first as Ast;
      if (op !== '.') return this.#throwUnsupported('has() without a field selection');
      const operand = this.compile(parts[0], scope);
      const field = parts[1];
      const type = celFieldType(operand.type, field) ?? this.#throwUnsupported(`the field ${field}`);
      return {
        type: BOOL,
        run: (env) => {
          const container = operand.run(env);
          return hasField(container, field, operand.type) && assertType(container[field], type) !== undefined;
        },
      };
    }
    const arg = this.compile(first, scope);
    if (name === 'size') return this.#size(arg);
    if (name === 'string' && ['int', 'string', 'int or string'].includes(arg.type.kind)) {
      return { type: STRING, run: (env) => String(arg.run(env)) };
    }
    if (arg.type.kind !== 'string') return this.#throwUnsupported(`${name}(${arg.type.kind})`);
    if (name === 'isIP') return { type: BOOL, run: (env) => isPlainIP(arg.run(env) as string) };
    if (name === 'isCIDR') return { type: BOOL, run: (env) => isCIDR(arg.run(env) as string) };
    if (name === 'isQuantity') {
      return { type: BOOL, run: (env) => typeof parseQuantity(arg.run(env) as string) === 'bigint' };
    }
    if (name === 'duration') return { type: DURATION, run: (env) => this.#duration(arg.run(env) as string) };
    if (name === 'quantity') return { type: QUANTITY, run: (env) => parseQuantityOrThrow(arg.run(env) as string) };
    return this.#throwUnsupported(`function ${name}`);
  }

  #method(name: string, target: ASTNode, args: readonly ASTNode[], scope: TypeScope): Expression {
    const self = this.compile(target, scope);
    if ((name === 'all' || name === 'exists') && args.length === 2) return this.#quantifier(name, self, args, scope);
    if (args.length === 0) return this.#getter(name, self);
    const [first] = args;
    if (args.length !== 1 || first === undefined) return this.#throwUnsupported(`function ${name}`);
    const arg = this.compile(first, scope);
    if (name === 'matches' && self.type.kind === 'string') {
      const { op, args: pattern } = first as Ast;
      if (op !== 'value' || typeof pattern !== 'string')
        return this.#throwUnsupported('matches() with a non-literal pattern');
      const regExp = compileGoRegExp(pattern);
      return { type: BOOL, run: (env) => regExp.test(self.run(env) as string) };
    }
    if (name === 'contains' && self.type.kind === 'string' && arg.type.kind === 'string') {
      return { type: BOOL, run: (env) => (self.run(env) as string).includes(arg.run(env) as string) };
    }
    if (name === 'compareTo' && self.type.kind === 'quantity' && arg.type.kind === 'quantity') {
      return { type: INT, run: (env) => compareBigInts(self.run(env) as bigint, arg.run(env) as bigint) };
    }
    return this.#throwUnsupported(`function ${self.type.kind}.${name}`);
  }

  #getter(name: string, self: Expression): Expression {
    if (name === 'size') return this.#size(self);
    if (name === 'getSeconds' && self.type.kind === 'duration') return { type: INT, run: self.run };
    return this.#throwUnsupported(`function ${name}`);
  }

  #size({ type, run }: Expression): Expression {
    if (type.kind === 'string') return { type: INT, run: (env) => countCodePoints(run(env) as string) };
    if (type.kind === 'list') return { type: INT, run: (env) => (run(env) as unknown[]).length };
    if (type.kind === 'map') return { type: INT, run: (env) => Object.keys(run(env) as object).length };
    return this.#throwUnsupported(`size(${type.kind})`);
  }

  #quantifier(name: string, range: Expression, [variable, body]: readonly ASTNode[], scope: TypeScope): Expression {
    const { op, args: id } = (variable ?? {}) as Ast;
    if (op !== 'id' || body === undefined) return this.#throwUnsupported(`${name}()`);
    if (range.type.kind !== 'list' && range.type.kind !== 'map')
      return this.#throwUnsupported(`${name}() of ${range.type.kind}`);
    const item = range.type.kind === 'list' ? range.type.items : STRING;
    const predicate = this.#bool(body, new Map([...scope, [id, item]]));
    const decisive = name === 'exists';
    return {
      type: BOOL,
      run: (env) => {
        const collection = range.run(env);
        const items: readonly unknown[] = isRecord(collection) ? Object.keys(collection) : (collection as unknown[]);
        return evaluateShortCircuit(decisive, items, (element) => predicate({ ...env, [id]: element }));
      },
    };
  }

  #bool(ast: ASTNode, scope: TypeScope): Evaluator {
    const { type, run } = this.compile(ast, scope);
    if (type.kind !== 'bool') this.#throwUnsupported(`${type.kind} used as a boolean`);
    return run;
  }

  #throwUnsupported(feature: string): never {
    throw notEmulatedError(`CEL ${feature} in the rule ${this.#rule}`);
  }
}

/** The AST nodes that the compiler supports. The parser can produce others. */
type Ast =
  | { op: 'value'; args: unknown }
  | { op: 'id'; args: string }
  | { op: '.'; args: [ASTNode, string] }
  | { op: 'list'; args: ASTNode[] }
  | { op: '!_'; args: ASTNode }
  | { op: '[]'; args: [ASTNode, ASTNode] }
  | { op: '&&' | '||' | '==' | '!=' | '<' | '<=' | '>' | '>=' | 'in' | '+' | '%'; args: [ASTNode, ASTNode] }
  | { op: 'call'; args: [string, ASTNode[]] }
  | { op: 'rcall'; args: [string, ASTNode, ASTNode[]] };

const COMPARISONS: Readonly<Record<string, (a: number, b: number) => boolean>> = {
  '==': (a, b) => a === b,
  '!=': (a, b) => a !== b,
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
};

function logicalOperator(decisive: boolean, runs: readonly Evaluator[]): Evaluator {
  return (env) => evaluateShortCircuit(decisive, runs, (run) => run(env));
}

/**
 * Evaluates CEL's `||` or `&&` over all operands. `decisive` is the operand value that determines the result: true for
 * `||` and false for `&&`. If any operand has that value, errors in the other operands are ignored, as in CEL.
 */
function evaluateShortCircuit<T>(
  decisive: boolean,
  collection: readonly T[],
  evaluate: (element: T) => unknown,
): boolean {
  let firstError: unknown;
  for (const element of collection) {
    try {
      if (evaluate(element) === decisive) return decisive;
    } catch (error) {
      if (!(error instanceof CelError)) throw error;
      firstError ??= error;
    }
  }
  if (firstError !== undefined) throw firstError;
  return !decisive;
}

/**
 * Returns true if a field is present according to CEL. A null field of an object counts as absent, but a null map entry
 * counts as present.
 */
function hasField(container: unknown, field: string, type: CelType): container is JsonObject {
  if (!isRecord(container) || !Object.hasOwn(container, field)) return false;
  return type.kind === 'map' || container[field] !== null;
}

/**
 * Throws `CelError` if the value does not match its schema type. A stored object can hold such a value, because
 * validation ratcheting ignores errors in unchanged fields.
 */
function assertType(value: unknown, type: CelType): unknown {
  const mismatch = describeCelTypeMismatch(value, type);
  if (mismatch !== undefined) throw new CelError(`invalid data, ${mismatch}`);
  return value;
}

function parseQuantityOrThrow(text: string): bigint {
  const value: bigint | QuantityParseError = parseQuantity(text);
  if (typeof value === 'bigint') return value;
  throw new CelError(value.message);
}

function compareBigInts(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
