import { join } from 'node:path';
import { expect } from 'vitest';
import { readDocumentedCommands } from '../e2e/support/docs-shell.ts';
import { startCommand } from './command.ts';
import { SandboxProcess } from './sandbox.ts';

/** The expected output of `kubectl openstack why`, by tutorial section. */
const diagnoses: Readonly<Record<string, string>> = {
  'Diagnose a crashing Pod':
    'Suggested action: The container keeps crashing. Check the logs of its previous run. Kubernetes waits up to five minutes before each restart.',
  'Diagnose an invalid image': 'keystone:missing',
};

/** Runs the commands of the sandbox and diagnosis tutorials of a source tree, with the samples of that tree. */
export async function followSandboxTutorials(tree: string): Promise<void> {
  const commands = ['sandbox', 'diagnose-a-failure'].flatMap((page) =>
    readDocumentedCommands(join(tree, `docs/tutorials/${page}.md`)),
  );
  // One sandbox on a free port replaces the `npm start` commands of both tutorials, and gets all of their options.
  const options = commands.flatMap(({ text }) => text.replace('6550', '0').split('npm start -- ')[1]?.split(' ') ?? []);
  const sandbox = await SandboxProcess.startWithControlPlane(...options, '--file', join(tree, 'samples'));
  const run = (command: string) =>
    startCommand(command.replace('http://127.0.0.1:6550', sandbox.url), sandbox, tree).result;
  try {
    const diagnosed: string[] = [];
    for (const { heading, text } of commands.filter((command) => !command.text.startsWith('npm '))) {
      if (text.startsWith('kubectl openstack why')) {
        const expected = diagnoses[heading];
        if (expected === undefined) throw new Error(`No diagnosis is defined for the section "${heading}"`);
        await sandbox.waitFor(`why prints "${expected}"`, async () => (await run(text)).output.includes(expected));
        diagnosed.push(heading);
        continue;
      }
      const { code, output } = await run(text);
      expect(code, `${text}\n${output}`).toBe(0);
      if (text.startsWith('kubectl openstack status')) expect(output).toContain('All 10 resources are Ready.');
    }
    expect(diagnosed).toEqual(Object.keys(diagnoses));
  } finally {
    expect(await sandbox.stop()).toBe(0);
  }
}
