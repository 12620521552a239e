import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';

const root = 'config';

/** Files that users apply directly, without a kustomization. */
const standaloneManifests = ['namespace.yaml', 'namespaced/reader.yaml', 'argocd/health.yaml', 'monitoring/rules.yaml'];

interface Kustomization {
  readonly resources?: readonly string[];
  readonly configurations?: readonly string[];
}

const files = readdirSync(root, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.yaml'));

/** Every file that a kustomization lists, relative to `config/`. */
const listed = files
  .filter((file) => file.endsWith('kustomization.yaml'))
  .flatMap((file) => {
    const { resources = [], configurations = [] } = parse(readFileSync(join(root, file), 'utf8')) as Kustomization;
    return [...resources, ...configurations].map((resource) => relative('.', join(file, '..', resource)));
  });

describe('config/', () => {
  it('lists every manifest in a kustomization, except the standalone ones', () => {
    const manifests = files.filter(
      (file) => !file.endsWith('kustomization.yaml') && !standaloneManifests.includes(file),
    );
    expect(manifests.filter((file) => !listed.includes(file))).toEqual([]);
  });
});
