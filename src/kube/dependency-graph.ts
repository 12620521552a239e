/** Recomputes a value only if something that it read has changed (ADR 1). */

import { liveViews } from './memoize.ts';

/** The nested objects whose fields are tracked separately. Any other value is tracked as a whole. */
export interface Shape {
  readonly [field: string]: Shape;
}

export interface Cell<Value = unknown> {
  readonly compute: () => Value;
  /** An input is computed once in each revision. Its own reads are not recorded. */
  readonly isInput: boolean;
  value: Value | typeof noValue;
  /** The cells that the last computation read, in order. Undefined if the cell must be computed. */
  reads: readonly Cell[] | undefined;
  /** The last computation that recorded this cell. */
  readBy: number;
  changedAt: number;
  checkedAt: number;
}

const noValue = Symbol('no value');

/** A cell is dropped if it was not read in this many revisions. */
const retainedRevisions = 32;

/** A graph of inputs and of the pure computations that read them. Inputs must not change within one revision. */
export class DependencyGraph {
  readonly #tables = new Map<unknown, Map<unknown, Cell>>();
  #revision = 1;
  #computations = 0;
  #running: { readonly id: number; readonly reads: Cell[] } | undefined;

  /** Starts a revision, in which each input is read again when it is first needed. */
  advance(): void {
    if (++this.#revision % retainedRevisions !== 0) return;
    for (const [name, table] of this.#tables) {
      for (const [key, cell] of table) if (cell.checkedAt < this.#revision - retainedRevisions) table.delete(key);
      if (table.size === 0) this.#tables.delete(name);
    }
  }

  /** Reads the cell that `group` and `key` identify. `create` is called if the graph has no such cell. */
  get<Value>(group: unknown, key: unknown, create: () => Cell<Value>): Value {
    const table = this.#tables.getOrInsertComputed(group, () => new Map());
    return this.read(table.getOrInsertComputed(key, create) as Cell<Value>);
  }

  /** Returns the current value, and records the cell as a dependency of the running computation. */
  read<Value>(cell: Cell<Value>): Value {
    const running = this.#running;
    if (running !== undefined && cell.readBy !== running.id) {
      cell.readBy = running.id;
      running.reads.push(cell);
    }
    if (cell.checkedAt !== this.#revision) this.#refresh(cell);
    return cell.value as Value;
  }

  /**
   * Creates an input for an object, so that a computation depends only on the fields that it reads. The value of the
   * cell is a read-only proxy that always shows the current object, or the value itself if it is not an object.
   */
  inputByField<Value>(read: () => Value, shape: Shape): Cell<Value> {
    let source: object = {};
    const current = (): object => {
      this.read(cell);
      return source;
    };
    const keys = inputCell(() => Object.keys(current()));
    const get = (target: object, name: string | symbol): unknown =>
      this.get(target, name, () => {
        const readField = (): unknown => Reflect.get(current(), name);
        const nested = typeof name === 'string' && Object.hasOwn(shape, name) ? shape[name] : undefined;
        return nested === undefined ? inputCell(readField) : this.inputByField(readField, nested);
      });
    const has = (_: object, name: string | symbol): boolean =>
      this.get(keys, name, () => inputCell(() => Object.hasOwn(current(), name)));
    const proxy = new Proxy(
      {},
      {
        get,
        has,
        set: () => false,
        ownKeys: () => this.read(keys),
        getOwnPropertyDescriptor: (target, name) =>
          has(target, name) ? { value: get(target, name), enumerable: true, configurable: true } : undefined,
      },
    );
    liveViews.add(proxy);
    const cell = inputCell(() => {
      const value = read();
      source = isPlainObject(value) ? value : {};
      return source === value ? (proxy as Value) : value;
    });
    return cell;
  }

  #refresh(cell: Cell): void {
    if (!this.#isValid(cell)) {
      const [outer, previous] = [this.#running, cell.value];
      this.#running = cell.isInput ? undefined : { id: ++this.#computations, reads: [] };
      cell.reads = undefined;
      cell.value = noValue;
      try {
        const value = cell.compute();
        // An equal result keeps its identity, and the cells that read it stay valid.
        const isUnchanged = isEqual(previous, value, maxComparedDepth);
        cell.value = isUnchanged ? previous : value;
        if (!isUnchanged) cell.changedAt = this.#revision;
        cell.reads = this.#running?.reads;
      } finally {
        this.#running = outer;
      }
    }
    cell.checkedAt = this.#revision;
  }

  /** Stops at the first changed dependency, so it reads only what a new computation would also read. */
  #isValid({ reads, checkedAt }: Cell): boolean {
    if (reads === undefined) return false;
    try {
      for (const read of reads) {
        if (read.checkedAt !== this.#revision) this.#refresh(read);
        if (read.changedAt > checkedAt) return false;
      }
      return true;
    } catch {
      // The new computation gets the same error, and can handle it.
      return false;
    }
  }
}

function createCell<Value>(compute: () => Value, isInput: boolean): Cell<Value> {
  return { compute, isInput, value: noValue, reads: undefined, readBy: 0, changedAt: 0, checkedAt: 0 };
}

/** Creates a cell that reads from outside the graph. */
export const inputCell = <Value>(read: () => Value): Cell<Value> => createCell(read, true);

/** Creates a cell whose value depends only on the cells that `compute` reads. */
export const computedCell = <Value>(compute: () => Value): Cell<Value> => createCell(compute, false);

/** Deeper values count as changed. The limit also ends the comparison of cyclic values. */
const maxComparedDepth = 16;

function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/**
 * Compares plain data, including the order of keys, on which digests depend. Proxies and the metadata of stored objects
 * are compared by identity, so that all cells refer to the same copy of an object.
 */
function isEqual(a: unknown, b: unknown, depth: number): boolean {
  if (Object.is(a, b)) return true;
  if (depth === 0) return false;
  if (Array.isArray(a))
    return Array.isArray(b) && a.length === b.length && a.every((item, index) => isEqual(item, b[index], depth - 1));
  if (!isPlainObject(a) || !isPlainObject(b) || liveViews.has(a) || liveViews.has(b) || 'resourceVersion' in a)
    return false;
  const keys = Object.keys(a);
  const otherKeys = Object.keys(b);
  return (
    keys.length === otherKeys.length &&
    keys.every((key, index) => key === otherKeys[index] && isEqual(a[key], b[key], depth - 1))
  );
}
