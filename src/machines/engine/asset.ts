/** Loads the Python and shell programs that run in Pods. */
// oxlint-disable-next-line no-restricted-imports -- The files are source code, and the build inlines them.
import { readFileSync } from 'node:fs';

/**
 * Returns the text of a `.py` or `.sh` file without comments, docstrings and blank lines. Pod templates and Job inputs
 * embed this text. Without the stripping, editing a comment would restart Pods.
 *
 * Call it at module level, exactly as `asset(import.meta.url, 'scripts/name.py')`. The build replaces each such call
 * with its result (see `scripts/inline-assets.ts`).
 *
 * @throws If the file does not exist, or if a shell here-document is not terminated.
 */
export function asset(moduleUrl: string, path: `${string}.${'py' | 'sh'}`): string {
  const source = readFileSync(new URL(path, moduleUrl), 'utf8');
  return path.endsWith('.py') ? stripPython(source) : stripShell(source);
}

/**
 * Returns a self-contained Python program: the source of each module, followed by `script` without its imports of them.
 * Each import must have the form `from MODULE import NAMES`.
 */
export function withPythonModules(modules: Readonly<Record<string, string>>, script: string): string {
  const imports = new RegExp(`^from (?:pods\\.)?(${Object.keys(modules).join('|')}) import (\\([^)]*\\)|.*)\n`, 'gm');
  return Object.values(modules).join('') + script.replaceAll(imports, '');
}

/** Returns a command that runs a shell script with these positional parameters. The script exits on any error. */
export function shellCommand(script: string, ...args: readonly (string | number)[]): string[] {
  return ['sh', '-ec', script, 'sh', ...args.map(String)];
}

/**
 * Matches one token of Python source: a line end, string, line continuation, run of spaces or other character. Group 1
 * captures a line end and any comment before it.
 */
const pythonToken = /([ \t]*(?:#[^\n]*)?\n)|("""|'''|"|')(?:\\.|[^\\])*?\2|\\\n|[ \t]+|./gsy;

/**
 * Removes comments, docstrings and blank lines from Python source. It does not support f-strings that nest their own
 * quote character, which Python allows since 3.12.
 */
export function stripPython(source: string): string {
  const statements: string[] = [];
  let statement = '';
  let depth = 0;
  for (const [token, lineEnd] of `${source}\n`.matchAll(pythonToken)) {
    if ('([{'.includes(token)) depth++;
    if (')]}'.includes(token)) depth--;
    if (lineEnd === undefined) statement += token;
    else if (depth > 0) statement += statement.endsWith('\n') ? '' : '\n';
    else if (statement !== '') {
      statements.push(`${statement}\n`);
      statement = '';
    }
  }
  const withoutDocstring = (text: string, index: number): string => {
    const indent = /^( *)"""(?:(?!""").)*"""\n$/s.exec(text)?.[1];
    if (indent === undefined) return text;
    const isWholeBlock = statements[index - 1]?.endsWith(':\n') && !statements[index + 1]?.startsWith(indent);
    return isWholeBlock ? `${indent}pass\n` : '';
  };
  return statements.map(withoutDocstring).join('');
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
