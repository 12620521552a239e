import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { stripPython, stripShell } from '../../src/machines/engine/asset.ts';
import { runSubprocess } from './subprocess.ts';

/**
 * The scripts that run in Pods are shipped without comments. These tests check with the Python and Bash parsers that
 * comment removal does not change the code.
 */

/** A script that normalizes Python source from standard input. Its output has no docstrings or `pass` statements. */
const normalizePython = `import ast, sys

class RemoveNoOps(ast.NodeTransformer):
    def visit_Expr(self, node):
        return None if isinstance(node.value, ast.Constant) else node

    def visit_Pass(self, node):
        return None

print(ast.dump(RemoveNoOps().visit(ast.parse(sys.stdin.read())), indent=1))
`;

const languages = [
  {
    extension: 'py',
    strip: stripPython,
    parse: (source: string) => runSubprocess([process.env['TEST_PYTHON'] ?? '', '-c', normalizePython], source),
  },
  {
    extension: 'sh',
    strip: stripShell,
    // Normalizes a shell script by wrapping it in a function. Bash parses the function without running it, and `declare
    // -f` prints it without comments.
    parse: (source: string) => runSubprocess(['bash'], `program() {\n${source}\n}\ndeclare -f program`),
  },
];

const programs = languages.flatMap((language) =>
  globSync(`src/**/*.${language.extension}`).map((path) => Object.assign({ path }, language)),
);

it.each(programs)('stripping $path preserves its syntax tree and removes its comments', async (program) => {
  const source = readFileSync(program.path, 'utf8');
  const original = await program.parse(source);
  expect(original).toMatchObject({ code: 0, stderr: '' });
  const stripped = program.strip(source);
  expect(await program.parse(stripped)).toEqual(original);
  expect(stripped).not.toMatch(/^\s*(#|""")/m);
});
