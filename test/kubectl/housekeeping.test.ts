import { execFile } from 'node:child_process';
import { delimiter, dirname } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { readDocumentedCommands } from '../e2e/support/docs-shell.ts';
import { kubectlPath, SandboxProcess } from './sandbox.ts';

it('runs the commands of the housekeeping page', async () => {
  const sandbox = await SandboxProcess.startWithControlPlane();
  try {
    await sandbox.waitForAllReady();
    const path = [dirname(kubectlPath), process.env['PATH']].join(delimiter);
    const env = { ...process.env, PATH: path, KUBECONFIG: sandbox.kubeconfig };
    let output = '';
    for (const { text } of readDocumentedCommands('docs/operate/housekeeping.md'))
      output = (await promisify(execFile)('bash', ['-c', text], { env })).stdout;
    expect(output).toContain('T02:30:00Z');
  } finally {
    expect(await sandbox.stop()).toBe(0);
  }
});
