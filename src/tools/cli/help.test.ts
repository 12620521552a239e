import { beforeEach, expect, it } from 'vitest';
import {
  cliTestCluster,
  capturedStderr,
  resetCliFixture,
  capturedStdout,
  overrideCliDependencies,
  runCliCommand,
} from '../../../test/support/terminal.ts';
import { renderCliReference } from './run.ts';

beforeEach(() => resetCliFixture());

const reference = await renderCliReference();
const commands = [...reference.matchAll(/^## ([a-z].*)$/gm)].map(([, name = '']) => name);
const examples = [...reference.matchAll(/^ {2}kubectl openstack ([^>\n]+)/gm)].map(([, args = '']) => args.trim());

it('prints the list of commands if there are no arguments', async () => {
  expect(await runCliCommand()).toBe(0);
  expect(commands).toContain('status');
  for (const name of commands) expect(capturedStdout).toMatch(new RegExp(`^ {2}${name} `, 'm'));
});

it.each(commands)('%s --help prints the usage and an example of that command', async (name) => {
  expect(await runCliCommand(name, '--help')).toBe(0);
  expect(capturedStdout).toContain(`Usage: kubectl openstack ${name}`);
  expect(capturedStdout.split('Examples:')[1]).toContain(`kubectl openstack ${name}`);
});

it.each(examples)('the example "%s" has valid arguments', async (example) => {
  overrideCliDependencies({ connect: () => Promise.reject(new Error('no cluster')) });
  await runCliCommand(...example.split(' '));
  expect(capturedStderr).toMatch(/^(Error: no cluster\n|Error: Cannot read (old|cloud)\.yaml .*\n)?$/);
});

it.each([
  { words: ['re'], expected: ['retry', 'resume', 'restore', 'retained'] },
  { words: ['-n', 'default', 'hi'], expected: ['history'] },
  { words: ['status', '--w'], expected: ['--watch'] },
  { words: ['graph', '-o', ''], expected: ['mermaid', 'svg', 'json'] },
  { words: ['why', '-n', 'def'], expected: ['default'] },
  { words: ['why', ''], expected: ['keystone/main'] },
  { words: ['why', '-n', 'operator', ''], expected: [] },
  { words: ['rotate', 'keystone/main', 'db'], expected: ['db-password'] },
])('completes $words', async ({ words, expected }) => {
  await cliTestCluster.apply('Keystone', 'main');
  expect(await runCliCommand('__complete', '--', ...words)).toBe(0);
  expect(capturedStdout.trimEnd().replaceAll(/\t.*/g, '').split('\n')).toEqual([...expected, ':4']);
});
