import { describe, expect, it } from 'vitest';
import { AdaptivePageSize } from './page-size.ts';

const MiB = 2 ** 20;

describe('AdaptivePageSize', () => {
  it('doubles the limit for small objects, up to 500', () => {
    const pages = new AdaptivePageSize();
    const limits = [1, 2, 3, 4].map(() => {
      pages.recordPage(pages.limit, pages.limit * 2000);
      return pages.limit;
    });
    expect(limits).toEqual([200, 400, 500, 500]);
  });

  it('limits a page of large objects to 8 MiB, but requests at least one object', () => {
    const pages = new AdaptivePageSize();
    pages.recordPage(100, 100 * MiB);
    expect(pages.limit).toBe(8);
    pages.recordPage(1, 20 * MiB);
    expect(pages.limit).toBe(1);
  });

  it('halves the limit after a timeout', () => {
    const pages = new AdaptivePageSize();
    pages.recordTimeout();
    expect(pages.limit).toBe(50);
  });
});
