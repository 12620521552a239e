/**
 * Chooses the `limit` of list requests so that each page is about 8 MiB, because the API server holds a whole page in
 * memory. Object sizes are unknown in advance, so they are estimated from the previous page.
 */
export class AdaptivePageSize {
  #limit = INITIAL_LIMIT;

  get limit(): number {
    return this.#limit;
  }

  /**
   * Adjusts the limit of the next list request to the size of a received page. One call can at most double the limit.
   */
  recordPage(items: number, bytes = 0): void {
    const fitting = bytes === 0 ? MAX_LIMIT : Math.floor((TARGET_PAGE_BYTES * Math.max(items, 1)) / bytes);
    this.#limit = Math.max(1, Math.min(fitting, this.#limit * 2, MAX_LIMIT));
  }

  /** Halves the limit after a request has timed out. */
  recordTimeout(): void {
    this.#limit = Math.max(1, Math.floor(this.#limit / 2));
  }
}

const INITIAL_LIMIT = 100;
const MAX_LIMIT = 500;
const TARGET_PAGE_BYTES = 8 * 2 ** 20;
