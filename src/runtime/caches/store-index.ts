import type { KubeObject } from '../../kube/object.ts';

/** The objects of a store by the values that they are found by. */
export class StoreIndex<T extends KubeObject> {
  readonly #valuesOf: (object: T) => readonly string[];
  /** Most values have one object, beside which a set would be a tenth of all that is kept. */
  readonly #entries = new Map<string, T | Set<T>>();

  constructor(valuesOf: (object: T) => readonly string[]) {
    this.#valuesOf = valuesOf;
  }

  get(value: string): T[] {
    const entry = this.#entries.get(value);
    return entry === undefined ? [] : entry instanceof Set ? [...entry] : [entry];
  }

  /** `old` as it was added, if it was; `fresh`, unless it is gone. */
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
