import { globSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { stripShell } from './asset.ts';

describe('stripShell', () => {
  it('returns the same program after comments and blank lines are edited', () => {
    const commented = `#!/bin/sh\n# Don't "\n\na=$(\n  # (\n  b # c\n)\n\ncase $a in\n  x) y ;; # z\nesac`;
    expect(stripShell(commented)).toBe('a=$(\n  b\n)\ncase $a in\n  x) y ;;\nesac\n');
  });

  it.each([
    `echo '\n# x\n\n' "\n# y\n\n"\n`,
    'echo $# ${#a} ${a#b} ${a:- #b} a#b \\ #c\n',
    'echo "$(echo "a # b") (" "# c"\n',
    "echo $'\\' # a'\n",
    "cat <<'A' <<-B\n# it's\n\nA\n\t# y\n\tB\n",
    'cat <<<A\n',
    'a \\\n\nb\n',
  ])('keeps %j', (source) => expect(stripShell(`${source}# Comment.\n`)).toBe(source));

  it('rejects a here-document that is not terminated', () => {
    expect(() => stripShell('cat <<EOF\nx\n')).toThrow('EOF is not terminated');
  });
});

it('has no script that Kubernetes would rewrite in the command of a container', () => {
  // Kubernetes reduces $$ to $, and replaces $(NAME) with the value of that environment variable.
  const scripts = globSync('src/**/*.sh');
  expect(scripts).not.toEqual([]);
  expect(scripts.filter((path) => /\$\$|\$\([A-Z_][A-Z0-9_]*\)/.test(readFileSync(path, 'utf8')))).toEqual([]);
});
