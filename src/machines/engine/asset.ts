/** Loads the Python and shell programs that run in Pods. The build replaces the calls (`scripts/inline-assets.ts`). */
/* oxlint-disable no-restricted-imports -- The files are source code, and the build inlines them. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { registerProgram, type PythonProgram } from './programs.ts';

/**
 * Returns the text of a shell script without comments and blank lines, so that editing a comment restarts no Pod. Call
 * it at module level, exactly as `asset(import.meta.url, 'scripts/name.sh')`.
 *
 * @throws If the file does not exist, or if a here-document is not terminated.
 */
export function asset(moduleUrl: string, path: `${string}.sh`): string {
  return stripShell(readFileSync(new URL(path, moduleUrl), 'utf8'));
}

/**
 * Returns the path that a Python file has in a container. Call it at module level, exactly as
 * `pythonProgram(import.meta.url, 'scripts/name.py')`.
 */
export function pythonProgram(moduleUrl: string, path: `${string}.py`): PythonProgram {
  const files = [...findProgramFiles(fileURLToPath(new URL(path, moduleUrl)))];
  return registerProgram(Object.fromEntries(files.map(([name, file]) => [name, readFileSync(file, 'utf8')])));
}

/** Returns the directory from which Python imports a file: the nearest one that is not a package. */
function findImportRoot(file: string): string {
  const folder = dirname(file);
  return existsSync(join(folder, '__init__.py')) ? findImportRoot(folder) : folder;
}

const toEntry = (file: string): [string, string] => [relative(findImportRoot(file), file), file];

const filesBySourceTree = new Map<string, ReadonlyMap<string, string>>();

/** Returns all Python files of the source tree around `folder`, by their paths in a container. */
function listSourceFiles(folder: string): ReadonlyMap<string, string> {
  if (existsSync(join(folder, 'pods/__init__.py')))
    return filesBySourceTree.getOrInsertComputed(
      folder,
      () => new Map(globSync('**/*.py', { cwd: folder }).map((file) => toEntry(join(folder, file)))),
    );
  return folder === dirname(folder) ? new Map() : listSourceFiles(dirname(folder));
}

/** Returns the paths at which the modules that a Python source imports would be, with those of their packages. */
function listImportedPaths(source: string): string[] {
  const statements = source.matchAll(/^ *(?:import ([\w.]+)|from ([\w.]+) import (\([^)]*\)|.*))/gm);
  return [...statements].flatMap(([, plain, from = plain ?? '', names = '']) => {
    const parents = from.split('.').map((_, index, parts) => parts.slice(0, index + 1).join('/'));
    const members = names.match(/\w+/g)?.map((name) => `${parents.at(-1)}/${name}`) ?? [];
    return [...parents, ...members].flatMap((module) => [`${module}.py`, `${module}/__init__.py`]);
  });
}

/** Maps paths in a container to source files: first the program, and then the modules that it needs. */
export function findProgramFiles(program: string): Map<string, string> {
  const sourceFiles = listSourceFiles(dirname(program));
  const files = new Map([toEntry(program)]);
  for (const [name, file] of files) {
    for (const path of [join(dirname(name), '__init__.py'), ...listImportedPaths(readFileSync(file, 'utf8'))]) {
      const found = sourceFiles.get(path);
      if (found !== undefined) files.set(path, found);
    }
  }
  return files;
}

/** Returns a command that runs a shell script with these positional parameters. The script exits on any error. */
export function shellCommand(script: string, ...args: readonly (string | number)[]): string[] {
  return ['sh', '-ec', script, 'sh', ...args.map(String)];
}

/**
 * Matches one token of shell code. Group 1 captures a line end and any comment before it. Group 2 captures a
 * here-document delimiter.
 */
const shellCodeToken =
  /((?:(?:(?<!\\\n)^|[ \t]+)#[^\n]*|[ \t]*)\n)|<<<|<<-? *['"\\]?([A-Z_]+)['"]?|\$'(?:\\.|[^\\'])*'|'[^']*'|\\.|\$[({]|./msy;
const shellQuotedToken = /\\.|\$[({]|./sy;
const shellClosers: Readonly<Record<string, string>> = { '"': '"', '(': ')', '$(': ')', '${': '}' };

/**
 * Removes comments and blank lines from a shell script, except inside quotes and here-documents. Here-document
 * delimiters must be in upper case.
 */
export function stripShell(source: string): string {
  const text = `${source}\n`;
  const closers: string[] = [];
  const delimiters: string[] = [];
  let output = '';
  for (let position = 0; position < text.length;) {
    const pattern = (closers.at(-1) ?? ')') === ')' ? shellCodeToken : shellQuotedToken;
    pattern.lastIndex = position;
    const [token, lineEnd, delimiter] = pattern.exec(text)!;
    position += token.length;
    if (delimiter !== undefined) delimiters.push(delimiter);
    if (token === closers.at(-1)) closers.pop();
    else if (token in shellClosers && (token !== '(' || pattern === shellCodeToken)) closers.push(shellClosers[token]!);
    if (lineEnd === undefined) output += token;
    else if (!/(?:^|(?<!\\)\n)$/.test(output.slice(-2))) output += '\n';
    for (const name of lineEnd === undefined ? [] : delimiters.splice(0)) {
      const body = new RegExp(`^(?:.*\n)*?\t*${name}\n`).exec(text.slice(position))?.[0];
      if (body === undefined) throw new Error(`here-document ${name} is not terminated`);
      output += body;
      position += body.length;
    }
  }
  return output;
}
