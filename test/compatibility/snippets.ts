import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Saves each code block of a tutorial that follows the words "Save the following … as `FILE`". Returns the file names. */
export function saveTutorialFiles(page: string, folder: string): string[] {
  const blocks = readFileSync(page, 'utf8').matchAll(
    /save the following \w+ as `([^`]+)`.*\n\n( *)```\w+\n([^]*?)^\2```/gim,
  );
  return [...blocks].map(([, file = '', indent = '', code = '']) => {
    writeFileSync(join(folder, file), code.replaceAll(new RegExp(`^${indent}`, 'gm'), ''));
    return file;
  });
}
