/** The part of Kustomize that the sandbox supports. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { readText } from './files.ts';
import { ManifestError } from './parse.ts';

/** Replaces each directory that has a kustomization.yaml with the paths in its `resources`. */
export function expandKustomizations(paths: readonly string[]): string[] {
  return paths.flatMap((path) => {
    const file = join(path, 'kustomization.yaml');
    if (!existsSync(file)) return path;
    const { apiVersion: _, kind: __, resources = [], ...others } = parse(readText(file)) as Kustomization;
    const [unsupported] = Object.keys(others);
    if (unsupported !== undefined)
      throw new ManifestError(
        `${file}: the sandbox does not support the Kustomize field '${unsupported}'. Use only 'resources'`,
      );
    return expandKustomizations(resources.map((resource) => join(path, resource)));
  });
}

interface Kustomization {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly resources?: readonly string[];
}
