import { describe, expect, it } from 'vitest';
import { AdaptivePageSize } from './page-size.ts';

const MiB = 2 ** 20;

describe('PageSize', () => {
  it('asks for more where objects are small, and for no more than 500', () => {
    const pages = new AdaptivePageSize();
    const limits = [1, 2, 3, 4].map(() => {
      pages.recordPage(pages.limit, pages.limit * 2000);
      return pages.limit;
    });
    expect(limits).toEqual([200, 400, 500, 500]);
  });

  it('asks for as many large objects as make a page of 8 MiB, for one at least', () => {
    const pages = new AdaptivePageSize();
    pages.recordPage(100, 100 * MiB);
    expect(pages.limit).toBe(8);
    pages.recordPage(1, 20 * MiB);
    expect(pages.limit).toBe(1);
  });

  it('asks for half as many where a page did not come in time', () => {
    const pages = new AdaptivePageSize();
    pages.recordTimeout();
    expect(pages.limit).toBe(50);
  });
});
