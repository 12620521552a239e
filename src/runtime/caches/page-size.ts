/**
 * How many objects to ask for at once: as many as make a page of some megabytes, by what was seen last. The server holds
 * a whole page, and nobody knows before how large its objects are: somebody else may have written them.
 */
export class AdaptivePageSize {
  #limit = INITIAL_LIMIT;

  get limit(): number {
    return this.#limit;
  }

  /** A page has come. */
  recordPage(items: number, bytes = 0): void {
    const fitting = bytes === 0 ? MAX_LIMIT : Math.floor((TARGET_PAGE_BYTES * Math.max(items, 1)) / bytes);
    this.#limit = Math.max(1, Math.min(fitting, this.#limit * 2, MAX_LIMIT));
  }

  /** A page did not come in time. */
  recordTimeout(): void {
    this.#limit = Math.max(1, Math.floor(this.#limit / 2));
  }
}

const INITIAL_LIMIT = 100;
const MAX_LIMIT = 500;
const TARGET_PAGE_BYTES = 8 * 2 ** 20;
