import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { gateOption, isGateFile } from '../test/support/test-tags.ts';
import { collectReferences } from './test-changed/references.ts';

const pages = globSync(['*.md', '{cluster,docs,findings,src,test}/**/*.md'], {
  exclude: (path) => path.endsWith('node_modules'),
});

/** A path from the repository root, in prose or in a command. A path with a placeholder or wildcard does not match. */
const repositoryPath =
  /(?<![\w/.-])(?:\.ci|bench|charts|cluster|config|crds|docs|findings|samples|scripts|src|test|visualizations)\/[\w./-]*[\w/](?![\w./-]*[<*{$\w-])/g;
/** A Markdown link to a relative path. The groups are the link text and the path without its fragment. */
const relativeLink = /\[([^\]]*)\]\((?![a-z]+:|\/)([^)#\s]+)[^)]*\)/g;

/**
 * Paths that the docs mention but that need not exist. A contributor creates them when following
 * docs/contributing/add-a-service.md.
 */
const examplePaths = ['src/machines/openstack/kinds/almanac/index.ts', 'samples/almanac.yaml'];

function findInPages(pattern: RegExp): { page: string; match: RegExpExecArray }[] {
  return pages.flatMap((page) => [...readFileSync(page, 'utf8').matchAll(pattern)].map((match) => ({ page, match })));
}

const links = findInPages(relativeLink).map(({ page, match: [, text = '', path = ''] }) => ({
  page,
  text,
  path: join(dirname(page), path),
}));

it('mentions only repository paths that exist', () => {
  const mentions = findInPages(repositoryPath).map(({ page, match: [path] }) => ({ page, path }));
  expect(mentions).toContainEqual({ page: 'ARCHITECTURE.md', path: 'src/machines/openstack/kinds/placement/index.ts' });
  expect(mentions.filter(({ path }) => !existsSync(path) && !examplePaths.includes(path))).toEqual([]);
});

it('links only to files that exist', () => {
  expect(links).not.toEqual([]);
  expect(links.filter(({ path }) => !existsSync(path))).toEqual([]);
});

it('links an identifier only to the source file that exports it', () => {
  const identifierLinks = links.filter(({ text, path }) => /^`\w+`$/.test(text) && path.endsWith('.ts'));
  expect(identifierLinks).not.toEqual([]);
  const stale = identifierLinks.filter(
    ({ text, path }) => !new RegExp(`^export [a-z ]+ ${text.slice(1, -1)}\\b`, 'm').test(readFileSync(path, 'utf8')),
  );
  expect(stale).toEqual([]);
});

it('shows only code in the README that the linked source files contain', () => {
  const sources = links
    .filter(({ page, path }) => page === 'README.md' && path.endsWith('.ts'))
    .map(({ path }) => readFileSync(path, 'utf8'));
  const excerpts = readFileSync('README.md', 'utf8').match(/(?<=```ts\n)[^`]+/g) ?? [];
  expect(excerpts).not.toEqual([]);
  expect(excerpts.filter((excerpt) => !sources.some((source) => source.includes(excerpt)))).toEqual([]);
});

describe('the page of guarantees', () => {
  const page = readFileSync('docs/overview/guarantees.md', 'utf8');
  const listGuarantees = (text: string) => text.match(/^- .*/gm) ?? [];
  const guarantees = listGuarantees(page);
  const listCitations = (text: string) => [...text.matchAll(/\[([^\]]+)\]\(\.\.\/\.\.\/([^)]+\.ts)\)/g)];

  /** Returns true if the file reports the invariant, such as `I8`, or has a string that contains the title. */
  function isEnforcedBy(title: string, path: string): boolean {
    const code = readFileSync(path, 'utf8').replaceAll(/^\s*(\/\/|\/?\*).*/gm, '');
    if (/^I\d+$/.test(title)) return new RegExp(`reportViolation\\(\\s*'${title}'`).test(code);
    const strings = code.match(/'[^'\n]*'|"[^"\n]*"|`[^`\n]*`/g) ?? [];
    return /^test\/|\.test\.ts$/.test(path) && strings.some((text) => text.includes(title));
  }

  /** The test files of the gate, and their helpers. */
  const gateFiles = new Set(
    globSync('{src,test}/**/*.test.ts')
      .filter(isGateFile)
      .flatMap((test) => [...collectReferences(test)].filter((path) => path === test || !path.endsWith('.test.ts'))),
  );

  /** Returns true if the gate runs the file, and no condition skips the test or a `describe` block around it. */
  function isRunByGate(title: string, path: string): boolean {
    const code = readFileSync(path, 'utf8');
    const afterTitle = code.slice(code.indexOf(title)).replace(/^[^']*',\s*/, '');
    if (!gateFiles.has(path) && !afterTitle.startsWith(gateOption)) return false;
    const calls = [...code.slice(0, code.indexOf(title)).matchAll(/^( *)(?:it|describe)\w*\s*(\.\w+)?/gm)];
    let depth = Infinity;
    return calls.toReversed().every(([, indent = '', modifier = '']) => {
      if (indent.length >= depth) return true;
      depth = indent.length;
      return !/skip|runIf|todo/.test(modifier);
    });
  }

  it('cites a test for each guarantee', () => {
    expect(guarantees.length).toBeGreaterThan(50);
    expect(guarantees.filter((guarantee) => listCitations(guarantee).length === 0)).toEqual([]);
  });

  it('cites only tests and invariants that exist', () => {
    const stale = guarantees.flatMap(listCitations).filter(([, title = '', path = '']) => !isEnforcedBy(title, path));
    expect(stale.map(([link]) => link)).toEqual([]);
  });

  it.each([
    'Migrations and upgrades',
    'Mistakes in a spec',
    'Data',
    'Deletion',
    'Backups and restores',
    'Copies of a cloud',
    'Compute hosts',
    'Running instances',
  ])('cites a test of the gate for each guarantee under "%s"', (heading) => {
    const section = listGuarantees(page.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? '');
    expect(section).not.toEqual([]);
    const hasGateTest = (text: string) =>
      listCitations(text).some(([, title = '', path = '']) => isRunByGate(title, path));
    expect(section.filter((guarantee) => !hasGateTest(guarantee))).toEqual([]);
  });
});
