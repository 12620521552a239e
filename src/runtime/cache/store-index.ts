import type { KubeObject } from '../../kube/object.ts';

/** A secondary index of a store. It maps each index value to the objects that have it. */
export class StoreIndex<T extends KubeObject> {
  readonly #valuesOf: (object: T) => readonly string[];
  /**
   * The objects for each index value. Most values have one object, which is stored without a Set. Sets for all values
   * would add about 10% to the cache size.
   */
  readonly #entries = new Map<string, T | Set<T>>();

  constructor(valuesOf: (object: T) => readonly string[]) {
    this.#valuesOf = valuesOf;
  }

  get(value: string): T[] {
    const entry = this.#entries.get(value);
    return entry === undefined ? [] : entry instanceof Set ? [...entry] : [entry];
  }

  count(value: string): number {
    const entry = this.#entries.get(value);
    return entry instanceof Set ? entry.size : this.get(value).length;
  }

  /**
   * Replaces `old` with `updated` in the index. `old` must be the same instance that was added. Pass undefined as `old`
   * to add an object, or as `updated` to remove one.
   */
  replace(old: T | undefined, updated: T | undefined): void {
    if (old !== undefined) for (const value of this.#valuesOf(old)) this.#delete(value, old);
    if (updated !== undefined) for (const value of this.#valuesOf(updated)) this.#add(value, updated);
  }

  #add(value: string, object: T): void {
    const entry = this.#entries.get(value);
    if (entry instanceof Set) entry.add(object);
    else this.#entries.set(value, entry === undefined ? object : new Set([entry, object]));
  }

  #delete(value: string, object: T): void {
    const entry = this.#entries.get(value);
    if (entry instanceof Set) entry.delete(object);
    if (entry === object || (entry instanceof Set && entry.size === 0)) this.#entries.delete(value);
  }
}
