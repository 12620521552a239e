import { beforeAll, expect, it } from 'vitest';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import {
  isOptionAccepted,
  kindByConfigFile,
  optionNamesForFile,
  formatOptionVerdicts,
  sharedOptionsFile,
  type ServiceOption,
} from '../support/options.ts';
import { type PackageOptionList, listPackageOptions, type OsloOptionName } from '../programs/package-options.ts';

const packageOf = (kind: string): string =>
  (['Heat', 'Placement'].includes(kind) ? 'openstack-' : '') + kind.toLowerCase();
const optionsByFile = new Map<string, PackageOptionList>();

beforeAll(async () => {
  for (const release of Object.keys(supportedReleases))
    for (const [file, kind] of Object.entries(kindByConfigFile))
      optionsByFile.set(
        file,
        mergeOptions(optionsByFile.get(file) ?? [], await listPackageOptions(release, packageOf(kind))),
      );
}, 1_200_000);

it('options.txt lists every package option and whether extraConfig accepts it', async () => {
  const namesPerFile = [...optionsByFile.values()].map((fileOptions) => new Set(fileOptions.map(qualifiedName)));
  const options = [...optionsByFile].flatMap(([file, fileOptions], index) =>
    fileOptions.flatMap((option): ServiceOption[] => {
      const [section, key] = option;
      if (!namesPerFile.every((names) => names.has(qualifiedName(option)))) return [[file, section, key]];
      return index === 0 ? [[sharedOptionsFile, section, key]] : [];
    }),
  );
  expect(options.length).toBeGreaterThan(2000);
  // options.txt shows for each OpenStack option whether `extraConfig` allows it. After adding a release, update the
  // file with `TEST_TIER=nightly npm run test:integration -- options -u` and review the allowed options.
  await expect(formatOptionVerdicts(options)).toMatchFileSnapshot('options.txt');
});

it('extraConfig rejects every option that a service marks as secret', () => {
  const secrets = [...optionsByFile].flatMap(([file, fileOptions]) =>
    fileOptions.flatMap(([section, key, isSecret]): ServiceOption[] => (isSecret ? [[file, section, key]] : [])),
  );
  expect(secrets.length).toBeGreaterThan(60);
  expect(secrets.filter(isOptionAccepted)).toEqual([]);
});

it('no rejected option can be set indirectly through an accepted option that its default references', () => {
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

it('extraConfig accepts multiple values for exactly the multi-valued options', () => {
  for (const [file, fileOptions] of optionsByFile) {
    const names = optionNamesForFile(file, 'multiValued');
    const accepted = fileOptions.filter(
      ([section, key, , isMultiValued]) => isMultiValued && isAccepted(file, section, key),
    );
    const actual = new Set(accepted.map(([section, key]) => (names.includes(key) ? key : `${section}/${key}`)));
    expect([...actual].toSorted(), file).toEqual(names.toSorted());
  }
});

const qualifiedName = ([section, key]: PackageOptionList[number]): string => `${section}/${key}`;

/**
 * Merges the oslo.config option lists of two releases. If both lists contain an option, its two entries are combined.
 */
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
  return isOptionAccepted([file, section, key]);
}
