/** Reads the files and directories that a user names on the command line. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { KubeObject } from '../../kube/object.ts';
import { ManifestError, parseManifests } from './parse.ts';

/** Reads the objects in files and directories, as `kubectl apply -f` does. The path `-` is standard input. */
export function readManifests(paths: readonly string[]): KubeObject[] {
  return paths.flatMap(listFiles).flatMap((file) => parseManifests(readText(file), file));
}

function listFiles(path: string): string[] {
  if (path === '-' || !statSync(path, { throwIfNoEntry: false })?.isDirectory()) return [path];
  const names = readdirSync(path).filter((name) => /\.(json|ya?ml)$/.test(name));
  return names.sort().map((name) => join(path, name));
}

export function readText(file: string): string {
  try {
    return readFileSync(file === '-' ? 0 : file, 'utf8');
  } catch (error) {
    throw new ManifestError(
      `Cannot read ${file} (${(error as NodeJS.ErrnoException).code}). Specify a file, a directory, or - for standard input.`,
    );
  }
}
