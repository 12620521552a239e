/** Reads the files and directories that a user names on the command line. */
import { isUtf8 } from 'node:buffer';
import { closeSync, openSync, readdirSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { KubeObject } from '../../kube/object.ts';
import { errorAt, ManifestError } from './errors.ts';
import { maxFileBytes } from './limits.ts';
import { parseManifests } from './parse.ts';

/**
 * Reads the objects in files and directories, as `kubectl apply -f` does. The path `-` is standard input.
 *
 * @throws ManifestError if a file is invalid, or if the paths contain no object.
 */
export function readManifests(paths: readonly string[]): KubeObject[] {
  const objects = paths.flatMap(listFiles).flatMap((file) => parseManifests(readText(file), nameOf(file)));
  if (objects.length > 0) return objects;
  throw new ManifestError(
    `Found no objects in ${paths.map(nameOf).join(', ') || 'the input'}. Specify a manifest, or a directory with .yaml, .yml or .json files.`,
  );
}

const nameOf = (path: string): string => (path === '-' ? 'standard input' : path);

function listFiles(path: string): string[] {
  return explainFailure(path, () => {
    if (path === '-' || !statSync(path).isDirectory()) return [path];
    return readdirSync(path, { withFileTypes: true })
      .filter((entry) => !entry.isDirectory() && /\.(?:json|ya?ml)$/.test(entry.name))
      .map(({ name }) => join(path, name))
      .sort();
  });
}

/** Reads a file in UTF-8, or in UTF-16 with a byte order mark. */
export function readText(file: string): string {
  const bytes = explainFailure(file, () => readBytes(file));
  if (bytes.length > maxFileBytes)
    throw new ManifestError(
      `${nameOf(file)} is larger than ${maxFileBytes / 2 ** 20} MiB. Split it into several files.`,
    );
  const utf16 = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)];
  const text = new TextDecoder(utf16).decode(bytes);
  if (utf16 === undefined && !isUtf8(bytes))
    throw errorAt({ file: nameOf(file), line: 1, text }, text.indexOf('\uFFFD'), 'ENCODING');
  return text;
}

/** Stops after the size limit, because a pipe has no size and may not end. */
function readBytes(file: string): Buffer {
  const descriptor = file === '-' ? 0 : openSync(file, 'r');
  try {
    const buffer = Buffer.allocUnsafe(64 * 1024);
    const chunks: Buffer[] = [];
    for (let total = 0; total <= maxFileBytes;) {
      const count = readSync(descriptor, buffer);
      if (count === 0) break;
      chunks.push(Buffer.from(buffer.subarray(0, count)));
      total += count;
    }
    return Buffer.concat(chunks);
  } finally {
    if (file !== '-') closeSync(descriptor);
  }
}

function explainFailure<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    throw new ManifestError(`Cannot read ${nameOf(path)} (${code}). Specify a file or a directory.`, { cause });
  }
}
