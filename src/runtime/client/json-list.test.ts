import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readJsonList } from './json-list.ts';

async function* toChunks(text: string, size: number): AsyncGenerator<Uint8Array, void> {
  const bytes = new TextEncoder().encode(text);
  for (let from = 0; from < bytes.length; from += size) yield await Promise.resolve(bytes.subarray(from, from + size));
}

async function read(text: string, size: number): Promise<{ items: unknown[]; envelope: unknown; bytes: number }> {
  const items: unknown[] = [];
  const { envelope, bytes } = await readJsonList(toChunks(text, size), (item) => items.push(item));
  return { items, envelope, bytes };
}

describe('readJsonList', () => {
  it('matches JSON.parse for any chunk size and any fields before or after the items', async () => {
    const item = fc.dictionary(fc.string(), fc.jsonValue());
    const list = fc.record({
      metadata: item,
      items: fc.array(item),
      first: fc.boolean(),
      size: fc.integer({ min: 1, max: 99 }),
    });
    await fc.assert(
      fc.property(list, async ({ metadata, items, first, size }) => {
        const text = JSON.stringify(first ? { items, metadata } : { kind: 'SecretList', metadata, items });
        const parsed = JSON.parse(text) as { items: unknown[] };
        expect(await read(text, size)).toEqual({
          items: parsed.items,
          envelope: { ...parsed, items: [] },
          bytes: Buffer.byteLength(text),
        });
      }),
    );
  });

  it.each(['', '{"items":[{"a":1}', '{"items":[{a}]}', 'no JSON'])('throws a SyntaxError for %j', async (text) => {
    await expect(read(text, 4)).rejects.toThrow(SyntaxError);
  });
});
