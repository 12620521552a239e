// @module-tag gate
/** Compares the reader and the writer of manifests with the real kubectl. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import type { KubeObject } from '../../src/kube/object.ts';
import { ManifestError, ManifestSyntaxError } from '../../src/tools/manifests/errors.ts';
import { readManifests } from '../../src/tools/manifests/files.ts';
import { formatYaml } from '../../src/tools/manifests/format.ts';
import { byTier, firstSeed } from '../support/tier.ts';
import { toolCacheDir } from '../support/tools.ts';
import { awkwardText, generateCases } from './manifest-cases.ts';

const count = byTier({ gate: 1_000, nightly: 5_000, onDemand: 30_000 });

function createDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'manifest-reader-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** kubectl continues with the next file after an error, so one call reads all cases. */
function readWithKubectl(directory: string): { objects: KubeObject[]; errors: string } {
  const args = ['patch', '--local', '--type=merge', '--patch={}', '--output=json', '--filename', directory];
  const env = { ...process.env, KUBECONFIG: join(directory, 'none') };
  const options = { env, encoding: 'utf8', maxBuffer: 2 ** 28 } as const;
  const { stdout, stderr, error } = spawnSync(join(toolCacheDir, 'bin', 'kubectl'), args, options);
  if (error) throw error;
  return { objects: JSON.parse(`[${stdout.replaceAll('\n}\n{', '\n},{')}]`) as KubeObject[], errors: stderr };
}

/** Returns the objects as a request would contain them, or the refusal. */
function read(path: string): unknown {
  try {
    return JSON.parse(JSON.stringify(readManifests([path])));
  } catch (error) {
    if (error instanceof ManifestError && /^\S+\.yaml:\d+: /.test(error.message)) return error;
    throw error;
  }
}

it('reads the objects that kubectl reads, or names the cause and the line', async () => {
  const directory = createDirectory();
  const cases = await generateCases(count, firstSeed);
  const pathOf = (index: number): string => join(directory, `${index}.yaml`);
  cases.forEach(({ bytes }, index) => writeFileSync(pathOf(index), bytes));
  const { objects, errors } = readWithKubectl(directory);
  const objectsByCase = Map.groupBy(objects, ({ metadata }) => metadata.name.split('.')[0]);
  const rejected = new Set(errors.match(/\d+(?=\.yaml)/g)?.map(Number));
  const results = cases.map(({ text }, index) => {
    const actual = read(pathOf(index));
    const expected = rejected.has(index) ? 'an error' : objectsByCase.get(`case-${index}`);
    if (actual instanceof ManifestError) {
      const code = actual instanceof ManifestSyntaxError ? actual.code : 'in several documents';
      return { outcome: rejected.has(index) ? 'both refuse' : `refusal ${code}` };
    }
    return { outcome: isDeepStrictEqual(actual, expected) ? 'same objects' : 'disagreement', text, actual, expected };
  });
  const groups = Object.groupBy(results, ({ outcome }) => outcome);
  const totals = Object.entries(groups).map(([outcome, group]) => `${outcome}: ${group?.length}`);
  console.info(`${count} files, seed ${firstSeed}\n${totals.sort().join('\n')}`);
  expect(groups['disagreement']?.slice(0, 3)).toBeUndefined();
  // The documentation lists these forms, which kubectl accepts.
  const documented = [
    'BAD_INDENT',
    'BLANK_LINE',
    'CARRIAGE_RETURN',
    'CHARACTER',
    'FLOW_VALUE',
    'NON_STRING_KEY',
    'NUMBER',
  ];
  expect([
    'same objects',
    'both refuse',
    'refusal in several documents',
    ...documented.map((code) => `refusal ${code}`),
  ]).toEqual(expect.arrayContaining(Object.keys(groups)));
  expect(groups['same objects']?.length).toBeGreaterThan(count * 0.7);
});

it('reads the files of a directory in the order of kubectl', () => {
  const directory = createDirectory();
  for (const name of ['b.yml', 'a.json', 'a-b.yaml', 'Z.yaml', '10.yaml', '9.yaml', '.hidden.yaml', 'c.YAML', 'd.txt'])
    writeFileSync(join(directory, name), JSON.stringify({ apiVersion: 'v1', kind: 'Case', metadata: { name } }));
  expect(readWithKubectl(directory)).toEqual({ objects: readManifests([directory]), errors: '' });
});

it('writes YAML that kubectl and the reader read back with the same values', async () => {
  const directory = createDirectory();
  const samples = await fc.sample(fc.tuple(awkwardText, awkwardText, awkwardText), { numRuns: count, seed: firstSeed });
  const objects = samples.map(([key, value, item], index) => ({
    apiVersion: 'example.org/v1',
    kind: 'Case',
    metadata: { name: `case-${index}` },
    spec: { [key]: value, list: [item, 1e21, 1e-7, 0.5, true] },
  }));
  writeFileSync(join(directory, 'all.yaml'), objects.map((object) => formatYaml(object)).join('---\n'));
  expect(readWithKubectl(directory)).toEqual({ objects, errors: '' });
  expect(readManifests([directory])).toEqual(objects);
});
