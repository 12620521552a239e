import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { delimiter, dirname, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { readDocumentedCommands } from '../e2e/support/docs-shell.ts';
import { kubectlPath, SandboxProcess } from './sandbox.ts';

const commands = ['sandbox', 'diagnose-a-failure'].flatMap((page) =>
  readDocumentedCommands(`docs/tutorials/${page}.md`),
);

/** The expected output of `kubectl openstack why`, by tutorial section. */
const diagnoses: Readonly<Record<string, string>> = {
  'Diagnose a crashing Pod': 'Suggested action: The container keeps crashing. Check the logs of its previous run.',
  'Diagnose an invalid image': 'keystone:missing',
};

/** Runs a tutorial command in a shell that is connected to the sandbox. */
async function run(sandbox: SandboxProcess, command: string): Promise<{ code: number | null; output: string }> {
  const path = [resolve('bin'), dirname(kubectlPath), process.env['PATH']].join(delimiter);
  const child = spawn('bash', ['-c', `exec 2>&1; ${command.replace('http://127.0.0.1:6550', sandbox.url)}`], {
    env: { ...process.env, PATH: path, KUBECONFIG: sandbox.kubeconfig },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => void (output += chunk.toString()));
  await once(child, 'close');
  return { code: child.exitCode, output };
}

it('runs the commands of the sandbox and diagnosis tutorials', async () => {
  // One sandbox on a free port replaces the `npm start` commands of both tutorials.
  const sandbox = await SandboxProcess.startWithControlPlane();
  try {
    const diagnosed: string[] = [];
    for (const { heading, text } of commands.filter((command) => !command.text.startsWith('npm '))) {
      if (text.startsWith('kubectl openstack why')) {
        const expected = diagnoses[heading];
        if (expected === undefined) throw new Error(`No diagnosis is defined for the section "${heading}"`);
        await sandbox.waitFor(`why prints "${expected}"`, async () =>
          (await run(sandbox, text)).output.includes(expected),
        );
        diagnosed.push(heading);
        continue;
      }
      const { code, output } = await run(sandbox, text);
      expect(code, `${text}\n${output}`).toBe(0);
      if (text.startsWith('kubectl openstack status')) expect(output).toContain('All 10 resources are Ready.');
    }
    expect(diagnosed).toEqual(Object.keys(diagnoses));
  } finally {
    expect(await sandbox.stop()).toBe(0);
  }
});
