import { beforeAll, expect, it } from 'vitest';
import { supportedReleases } from '../../src/machines/parts/data/releases.ts';
import { multiValuedOptions, optionNamesForFile } from '../../src/machines/parts/openstack/refused-options.ts';
import { kindByConfigFile, formatOptionVerdicts, sharedOptionsFile, type ServiceOption } from '../support/options.ts';
import { type PackageOptionList, listPackageOptions, type OsloOptionName } from './listed.ts';

const packageOf = (kind: string): string => (kind === 'Placement' ? 'openstack-placement' : kind.toLowerCase());
const optionsByFile = new Map<string, PackageOptionList>();

beforeAll(async () => {
  for (const release of Object.keys(supportedReleases))
    for (const [file, kind] of Object.entries(kindByConfigFile))
      optionsByFile.set(
        file,
        mergeOptions(optionsByFile.get(file) ?? [], await listPackageOptions(release, packageOf(kind))),
      );
}, 1_200_000);

it('the list of options is that of the packages, and of what becomes of each in extraConfig', async () => {
  const namesPerFile = [...optionsByFile.values()].map((fileOptions) => new Set(fileOptions.map(qualifiedName)));
  const options = [...optionsByFile].flatMap(([file, fileOptions], index) =>
    fileOptions.flatMap((option): ServiceOption[] => {
      const [section, key] = option;
      if (!namesPerFile.every((names) => names.has(qualifiedName(option)))) return [[file, section, key]];
      return index === 0 ? [[sharedOptionsFile, section, key]] : [];
    }),
  );
  expect(options.length).toBeGreaterThan(2000);
  // After adding a release, run `TEST_TIER=nightly npm run test:integration -- options -u`. Review the allowed options.
  await expect(formatOptionVerdicts(options)).toMatchFileSnapshot('options.txt');
});

it('nothing that a service itself calls secret is admitted', () => {
  const secrets = [...optionsByFile].flatMap(([file, fileOptions]) =>
    fileOptions.flatMap(([section, key, isSecret]): ServiceOption[] => (isSecret ? [[file, section, key]] : [])),
  );
  expect(secrets.length).toBeGreaterThan(60);
  expect(formatOptionVerdicts(secrets).match(/.* admitted: .*/g)).toBeNull();
});

it('no default of what is refused is made of what is admitted, which would decide it after all', () => {
  const violations = [...optionsByFile].flatMap(([file, fileOptions]) => {
    const known = new Set(fileOptions.map(qualifiedName));
    const rejected = fileOptions.filter(
      ([section, key, , , defaultReferences]) => defaultReferences.length > 0 && !isAccepted(file, section, key),
    );
    return rejected.flatMap(([section, key, , , defaultReferences]) =>
      defaultReferences
        .filter((reference) => known.has(reference.join('/')) && isAccepted(file, ...reference))
        .map((reference) => `${file}: ${section}/${key} by ${reference.join('/')}`),
    );
  });
  expect(violations).toEqual([]);
});

it('extraConfig takes several values for those options that the services read so', () => {
  for (const [file, fileOptions] of optionsByFile) {
    const names = optionNamesForFile(file, multiValuedOptions);
    const accepted = fileOptions.filter(
      ([section, key, , isMultiValued]) => isMultiValued && isAccepted(file, section, key),
    );
    const actual = new Set(accepted.map(([section, key]) => (names.includes(key) ? key : `${section}/${key}`)));
    expect([...actual].toSorted(), file).toEqual(names.toSorted());
  }
});

const qualifiedName = ([section, key]: PackageOptionList[number]): string => `${section}/${key}`;

/** Each option once, with all that any release says of it. */
function mergeOptions(existing: PackageOptionList, additional: PackageOptionList): PackageOptionList {
  const merged = new Map(existing.map((option) => [option.slice(0, 2).join('/'), option]));
  for (const option of additional) {
    const [section, key, isSecret, isMultiValued, defaultReferences] = option;
    const known = merged.get(`${section}/${key}`);
    const newReferences = defaultReferences.filter(
      (reference) => known?.[4].some((other) => other.join('/') === reference.join('/')) !== true,
    );
    merged.set(`${section}/${key}`, [
      section,
      key,
      isSecret || known?.[2] === true,
      isMultiValued || known?.[3] === true,
      [...(known?.[4] ?? []), ...newReferences],
    ]);
  }
  return [...merged.values()];
}

function isAccepted(file: string, ...[section, key]: OsloOptionName): boolean {
  return formatOptionVerdicts([[file, section, key]]).includes(' admitted: ');
}
