import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { namedCode, namesIn, refusedOptions } from '../../src/machines/parts/openstack/refused-options.ts';
import { configFiles, listOf, optionsIn } from '../support/options.ts';

/** All options of all services. `test/config-escaping/options.test.ts` compares this list with the packages. */
const path = new URL('../config-escaping/options.txt', import.meta.url);
const options = optionsIn(readFileSync(path, 'utf8'));

it('admits and refuses each option of OpenStack in extraConfig as the list says', async () => {
  // After a change of what is refused: `npx vitest run options -u`, and read what became of the list.
  await expect(listOf(options)).toMatchFileSnapshot(path.pathname);
});

it('refuses no name that no service has, and none twice', () => {
  const known = new Set(options.flatMap(([, section, key]) => [key, `${section}/${key}`]));
  const texts = [...Object.values(refusedOptions).map((of) => of.options), namedCode];
  for (const file of Object.keys(configFiles)) {
    const refused = texts.flatMap((text) => namesIn(file, text));
    expect(
      refused.filter((name) => !known.has(name)),
      file,
    ).toEqual([]);
    expect(
      refused.filter((name, at) => refused.indexOf(name) !== at),
      file,
    ).toEqual([]);
  }
});
