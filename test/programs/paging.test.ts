// @module-tag gate
import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

it('finds no script that takes a list directly from a response', () => {
  // A GET request whose result is indexed with a plural, such as `get("/ports")["ports"]` or `[kind + "s"]`.
  const listCall = /(?:"GET"|\bget\().*\)\[\s*(?:f?"[^"]+s"|\w+ \+ "s"|collection)\s*\]/g;
  const found = globSync('src/**/*.py').flatMap((path) => readFileSync(path, 'utf8').match(listCall) ?? []);
  // These fields belong to a single object, or are maps that Placement never pages.
  expect(
    found.filter((call) => !/\["(inventories|usages|status|allocations|provider_summaries)"\]$/.test(call)),
  ).toEqual([]);
});
