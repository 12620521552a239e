/** Declares the tests that exercise the names in the library reference of version 0.3.0. */
import { globSync, readFileSync } from 'node:fs';
import * as main from 'openstack-operator';
import * as testing from 'openstack-operator/testing';
import { expect, it } from 'vitest';

const entryPoints = { ...main, ...testing };
const calledFunctions = new Set<string>();

/** The exports of both entry points. It records the calls of their functions. */
export const library = Object.fromEntries(
  Object.entries<unknown>(entryPoints).map(([name, value]) => [
    name,
    typeof value === 'function' ? (...args: unknown[]) => (calledFunctions.add(name), value(...args)) : value,
  ]),
) as typeof entryPoints;

/** The names of all declared exercises. */
export const exercisedNames = new Set<string>();

/** The source of each exercise, from its title to its end. `String(test)` would lack the types. */
const sources = globSync(`${import.meta.dirname}/*.ts`).flatMap((file) =>
  readFileSync(file, 'utf8')
    .replaceAll(/^ *(\/\/|\/?\*).*/gm, '')
    .split(/^exercise\(/m),
);

/**
 * Declares a test of some names, as they are written in the reference. It fails unless it calls each function among
 * them, and its code contains each word of the other names.
 */
export function exercise(names: readonly string[], title: string, test: () => unknown): void {
  for (const name of names) exercisedNames.add(name);
  it(title, async () => {
    calledFunctions.clear();
    await test();
    const words = new Set(sources.flatMap((source) => source.split(`'${title}',`)[1]?.match(/\w+/g) ?? []));
    const isUsed = (word: string): boolean =>
      typeof Reflect.get(entryPoints, word) === 'function' ? calledFunctions.has(word) : words.has(word);
    expect(
      names.filter((name) => !name.match(/\w+/g)?.every(isUsed)),
      'names that the test does not use',
    ).toEqual([]);
  });
}
