import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { forbiddenOptionMessages } from '../../src/machines/openstack/config/forbidden-options.ts';
import { kindByConfigFile, formatOptionVerdicts, optionNamesForFile, parseOptionList } from '../support/options.ts';

/**
 * The file that lists every configuration option of every OpenStack service. `test/configuration/options.test.ts`
 * checks the list against the installed OpenStack packages.
 */
const path = new URL('../configuration/options.txt', import.meta.url);
const options = parseOptionList(readFileSync(path, 'utf8'));

it('accepts or rejects each OpenStack option in extraConfig as the snapshot lists', async () => {
  // The snapshot records which options the CRDs accept or reject. After you change those rules, run `npx vitest run
  // options -u` and review the diff.
  await expect(formatOptionVerdicts(options)).toMatchFileSnapshot(path.pathname);
});

it('has no unknown or duplicate name among the rejected options', () => {
  const known = new Set(options.flatMap(([, section, key]) => [key, `${section}/${key}`]));
  const groups = [...Object.keys(forbiddenOptionMessages), 'pluginNames'];
  for (const file of Object.keys(kindByConfigFile)) {
    const refused = groups.flatMap((group) => optionNamesForFile(file, group));
    expect(
      refused.filter((name) => !known.has(name)),
      file,
    ).toEqual([]);
    expect(
      refused.filter((name, index) => refused.indexOf(name) !== index),
      file,
    ).toEqual([]);
  }
});
