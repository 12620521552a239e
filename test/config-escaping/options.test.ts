import { beforeAll, expect, it } from 'vitest';
import { releases } from '../../src/machines/parts/data/releases.ts';
import { manifold, namesIn } from '../../src/machines/parts/openstack/refused-options.ts';
import { configFiles, listOf, shared, type Option } from '../support/options.ts';
import { type Listed, optionsOf, type Place } from './listed.ts';

const packageOf = (kind: string): string => (kind === 'Placement' ? 'openstack-placement' : kind.toLowerCase());
const listed = new Map<string, Listed>();

beforeAll(async () => {
  for (const release of Object.keys(releases))
    for (const [file, kind] of Object.entries(configFiles))
      listed.set(file, together(listed.get(file) ?? [], await optionsOf(release, packageOf(kind))));
}, 1_200_000);

it('the list of options is that of the packages, and of what becomes of each in extraConfig', async () => {
  const places = [...listed.values()].map((all) => new Set(all.map(placeOf)));
  const options = [...listed].flatMap(([file, all], index) =>
    all.flatMap((option): Option[] => {
      const [section, key] = option;
      if (!places.every((of) => of.has(placeOf(option)))) return [[file, section, key]];
      return index === 0 ? [[shared, section, key]] : [];
    }),
  );
  expect(options.length).toBeGreaterThan(2000);
  // After adding a release, run `TEST_TIER=nightly npm run test:integration -- options -u`. Review the allowed options.
  await expect(listOf(options)).toMatchFileSnapshot('options.txt');
});

it('nothing that a service itself calls secret is admitted', () => {
  const secrets = [...listed].flatMap(([file, all]) =>
    all.flatMap(([section, key, isSecret]): Option[] => (isSecret ? [[file, section, key]] : [])),
  );
  expect(secrets.length).toBeGreaterThan(60);
  expect(listOf(secrets).match(/.* admitted: .*/g)).toBeNull();
});

it('no default of what is refused is made of what is admitted, which would decide it after all', () => {
  const found = [...listed].flatMap(([file, all]) => {
    const known = new Set(all.map(placeOf));
    const refused = all.filter(([section, key, , , madeOf]) => madeOf.length > 0 && !isAdmitted(file, section, key));
    return refused.flatMap(([section, key, , , madeOf]) =>
      madeOf
        .filter((of) => known.has(of.join('/')) && isAdmitted(file, ...of))
        .map((of) => `${file}: ${section}/${key} by ${of.join('/')}`),
    );
  });
  expect(found).toEqual([]);
});

it('extraConfig takes several values for those options that the services read so', () => {
  for (const [file, all] of listed) {
    const names = namesIn(file, manifold);
    const admitted = all.filter(([section, key, , isManifold]) => isManifold && isAdmitted(file, section, key));
    const found = new Set(admitted.map(([section, key]) => (names.includes(key) ? key : `${section}/${key}`)));
    expect([...found].toSorted(), file).toEqual(names.toSorted());
  }
});

const placeOf = ([section, key]: Listed[number]): string => `${section}/${key}`;

/** Each option once, with all that any release says of it. */
function together(some: Listed, more: Listed): Listed {
  const all = new Map(some.map((option) => [option.slice(0, 2).join('/'), option]));
  for (const option of more) {
    const [section, key, isSecret, isManifold, madeOf] = option;
    const known = all.get(`${section}/${key}`);
    const besides = madeOf.filter((of) => known?.[4].some((other) => other.join('/') === of.join('/')) !== true);
    all.set(`${section}/${key}`, [
      section,
      key,
      isSecret || known?.[2] === true,
      isManifold || known?.[3] === true,
      [...(known?.[4] ?? []), ...besides],
    ]);
  }
  return [...all.values()];
}

function isAdmitted(file: string, ...[section, key]: Place): boolean {
  return listOf([[file, section, key]]).includes(' admitted: ');
}
