import type { KubeObject } from '../../kube/object.ts';

/** The objects of a store by the values that they are found by. */
export class Index<T extends KubeObject> {
  readonly #valuesOf: (object: T) => readonly string[];
  /** Most values have one object, beside which a set would be a tenth of all that is kept. */
  readonly #found = new Map<string, T | Set<T>>();

  constructor(valuesOf: (object: T) => readonly string[]) {
    this.#valuesOf = valuesOf;
  }

  get(value: string): T[] {
    const found = this.#found.get(value);
    return found === undefined ? [] : found instanceof Set ? [...found] : [found];
  }

  /** `old` as it was added, if it was; `fresh`, unless it is gone. */
  replace(old: T | undefined, fresh: T | undefined): void {
    if (old !== undefined) for (const value of this.#valuesOf(old)) this.#delete(value, old);
    if (fresh !== undefined) for (const value of this.#valuesOf(fresh)) this.#add(value, fresh);
  }

  #add(value: string, object: T): void {
    const found = this.#found.get(value);
    if (found instanceof Set) found.add(object);
    else this.#found.set(value, found === undefined ? object : new Set([found, object]));
  }

  #delete(value: string, object: T): void {
    const found = this.#found.get(value);
    if (found instanceof Set) found.delete(object);
    if (found === object || (found instanceof Set && found.size === 0)) this.#found.delete(value);
  }
}
