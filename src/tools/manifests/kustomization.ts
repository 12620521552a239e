/** The part of Kustomize that the sandbox supports. */
import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { isObject } from '../../kube/difference.ts';
import { parseValue } from './documents.ts';
import { ManifestError } from './errors.ts';
import { readText } from './files.ts';

/** Replaces each directory that has a kustomization.yaml with the paths in its `resources`. */
export function expandKustomizations(paths: readonly string[], parents: readonly string[] = []): string[] {
  return paths.flatMap((path) => {
    const file = join(path, 'kustomization.yaml');
    if (!existsSync(file)) return path;
    const directory = realpathSync(path);
    if (parents.includes(directory)) throw new ManifestError(`${file}: the resources include their own directory`);
    const resources = readResources(file).map((resource) => join(path, resource));
    return expandKustomizations(resources, [...parents, directory]);
  });
}

function readResources(file: string): string[] {
  const kustomization = parseValue(readText(file), file);
  const { apiVersion: _, kind: __, resources, ...others } = isObject(kustomization) ? kustomization : {};
  const [unsupported] = Object.keys(others);
  if (unsupported !== undefined)
    throw new ManifestError(
      `${file}: the sandbox does not support the Kustomize field '${unsupported}'. Use only 'resources'`,
    );
  if (Array.isArray(resources) && resources.every((resource) => typeof resource === 'string')) return resources;
  throw new ManifestError(`${file}: resources must be a list of paths`);
}
