import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DelayHeap } from './delay-heap.ts';

describe('DelayHeap', () => {
  it('returns each key once, in order, at its earliest time and with its latest value', async () => {
    const put = fc.record({ key: fc.constantFrom(...'abcdefgh'), dueAt: fc.nat(20), value: fc.nat() });
    await fc.assert(
      fc.property(fc.array(put, { maxLength: 60 }), (puts) => {
        const heap = new DelayHeap<number>();
        const model = new Map<string, { dueAt: number; value: number }>();
        for (const { key, dueAt, value } of puts) {
          heap.put(key, dueAt, value);
          model.set(key, { dueAt: Math.min(dueAt, model.get(key)?.dueAt ?? dueAt), value });
        }
        for (let now = 0; now <= 20; now++) {
          const dueAt = [...model].filter(([, item]) => item.dueAt === now);
          expect(new Map(heap.takeDue(now))).toEqual(new Map(dueAt.map(([key, item]) => [key, item.value])));
          const later = [...model.values()].map((item) => item.dueAt).filter((time) => time > now);
          expect(heap.nextDue()).toBe(later.length === 0 ? undefined : Math.min(...later));
        }
      }),
    );
  });

  it('keeps the order of keys that are due at the same time', () => {
    const heap = new DelayHeap<string>();
    for (const key of 'hgfedcba') heap.put(key, 5, '');
    expect(heap.takeDue(4)).toEqual([]);
    expect(heap.takeDue(5).map(([key]) => key)).toEqual([...'hgfedcba']);
  });
});
