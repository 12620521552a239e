import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readManifests } from './files.ts';
import { expandKustomizations } from './kustomization.ts';
import { maxFileBytes } from './limits.ts';

const object = (name: string) => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name } });
const json = (name: string): string => JSON.stringify(object(name));
const yaml = (name: string): string => `apiVersion: v1\nkind: Secret\nmetadata:\n  name: ${name}\n`;
const list = (...items: object[]) => ({ apiVersion: 'v1', kind: 'List', items });

/** Returns a temporary directory with the files. */
function save(files: Record<string, string | Buffer>): string {
  const directory = mkdtempSync(join(tmpdir(), 'manifests-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), content);
  }
  return directory;
}

it('reads the YAML and JSON files of a directory by name, without its subdirectories', () => {
  const files = { 'b.yml': yaml('b'), 'a.json': json('a'), 'Z.yaml': yaml('z'), 'empty.yaml': '' };
  const directory = save({ ...files, 'README.md': 'text', 'c.YAML': yaml('c'), 'd.yaml/d.yaml': yaml('d') });
  expect(readManifests([directory])).toEqual(['z', 'a', 'b'].map(object));
});

it.each([
  ['UTF-8', (text: string) => Buffer.from(text)],
  ['UTF-16LE', (text: string) => Buffer.from(text, 'utf16le')],
  ['UTF-16BE', (text: string) => Buffer.from(text, 'utf16le').swap16()],
])('reads %s with a byte order mark', (_, encode) => {
  const directory = save({ 'a.yaml': encode(`\uFEFF${yaml('ü')}`), 'b.json': encode(`\uFEFF${json('😀')}`) });
  expect(readManifests([directory])).toEqual(['ü', '😀'].map(object));
});

it('expands Lists, and omits a hook with a generated name', () => {
  const hook = { ...object(''), metadata: { generateName: 'a-', annotations: { 'helm.sh/hook': 'test' } } };
  const response = { ...list({ metadata: { name: 'c' } }), kind: 'SecretList' };
  const documents = [list(object('a'), hook, object('b')), response, { ...list(), items: null }];
  const directory = save({ 'a.json': documents.map((each) => JSON.stringify(each)).join('\n') });
  expect(readManifests([directory])).toEqual(['a', 'b', 'c'].map(object));
});

it.each<[string, string | Buffer, RegExp]>([
  ['an empty file', '', /^Found no objects in /],
  ['only comments', '# a\n---\n# b\n', /^Found no objects in /],
  ['an empty List', JSON.stringify(list()), /^Found no objects in /],
  ['an object without a name', `${yaml('a')}---\n${yaml('')}`, /a\.yaml:6: .*metadata\.name/],
  ['an item without a name', JSON.stringify(list(object('a'), object(''))), /a\.yaml:1: items\[1\]: /],
  ['a List in a List', JSON.stringify(list(list(object('a')))), /a\.yaml:1: items\[0\]: .*List in a List/],
  [
    'many errors, and reports ten',
    'a: 1\n---\nb: *c\n---\n'.repeat(50),
    /^(?:.*a\.yaml:\d+: .*\n){9}.*a\.yaml:19: .*$/,
  ],
  ['an array', `[${json('a')}]`, /a\.yaml:1: /],
  ['a Secret with items', `${yaml('a')}items: []`, /a\.yaml:1: .*List/],
  ['a Kustomization', 'kind: Kustomization', /a\.yaml:1: .*kubectl kustomize/],
  ['Latin-1', Buffer.from(yaml('ü'), 'latin1'), /a\.yaml:4: .*UTF-8/],
  ['UTF-16 without a byte order mark', Buffer.from(yaml('a'), 'utf16le'), /a\.yaml:1: .*UTF-8/],
])('refuses %s', (_, content, message) => {
  expect(() => readManifests([save({ 'a.yaml': content })])).toThrow(message);
});

it('refuses a file that is missing or too large', () => {
  const directory = save({ 'a.yaml': yaml('a') });
  truncateSync(join(directory, 'a.yaml'), maxFileBytes + 1);
  expect(() => readManifests([directory])).toThrow(/a\.yaml is larger than 16 MiB/);
  expect(() => readManifests([join(directory, 'b.yaml')])).toThrow(/b\.yaml \(ENOENT\)/);
});

it('follows the resources of a kustomization.yaml', () => {
  const files = { 'a.yaml': yaml('a'), 'b.yaml': yaml('b'), 'base/c.json': json('c') };
  const directory = save({ ...files, 'kustomization.yaml': 'kind: Kustomization\nresources: [base, a.yaml]' });
  expect(readManifests(expandKustomizations([directory]))).toEqual(['c', 'a'].map(object));
});

it.each([
  ['namespace: a', /field 'namespace'/],
  ['resources: a.yaml', /list of paths/],
  ['resources: [.]', /own directory/],
])('refuses the kustomization.yaml %j', (text, message) => {
  expect(() => expandKustomizations([save({ 'kustomization.yaml': text })])).toThrow(message);
});
