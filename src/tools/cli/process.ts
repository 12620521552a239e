import { execFile } from 'node:child_process';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { HttpKubeClient } from '../../runtime/client/client.ts';
import { loadKubeConfig } from '../../runtime/client/kubeconfig.ts';
import { createLogReader } from '../../runtime/client/pod-log.ts';
import { systemClock } from '../../runtime/system.ts';
import { ExitCode } from './command.ts';
import { openBrowser, prompt, saveClientFile, trapSignals } from './desktop.ts';
import { streamCommandOutput } from './download.ts';
import type { CliEnvironment } from './environment.ts';

/** Calls `run` with the standard streams and the kubeconfig of this process, and then closes the API client. */
export async function runInProcess<Kind extends KindOutline>(
  kinds: readonly Kind[],
  userAgent: string,
  run: (cli: CliEnvironment<Kind>) => Promise<number>,
): Promise<number> {
  // A reader such as `head` may close the pipe early. Exit silently, with the code that SIGPIPE would cause.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') process.stderr.write(`Error: Could not write the output: ${error.message}\n`);
    process.exit(error.code === 'EPIPE' ? 141 : ExitCode.error);
  });

  let client: HttpKubeClient | undefined;
  const code = await run({
    kinds,
    connect: async ({ kubeconfig, context }) => {
      const access = await loadKubeConfig({ clock: systemClock, kubeconfig, context });
      // Limit the pool to 4 connections. A command lists about 20 kinds at once, and each new connection costs a TLS
      // handshake.
      client = new HttpKubeClient(access, {
        // The history and the ownership checks must not take the writes of a user for those of the operator.
        fieldManager: userAgent,
        clock: systemClock,
        userAgent,
        connections: 4,
      });
      return { client, namespace: access.namespace ?? 'default' };
    },
    readLog: (...args) => createLogReader(client!.access)(...args),
    // Only these two need @kubernetes/client-node, which is slow to load.
    exec: async (...args) => (await import('./pod-streams.ts')).execAttached(client!.access, ...args),
    connectToPod: async (...args) => (await import('./pod-streams.ts')).connectToPod(client!.access, ...args),
    getBearerToken: async () => {
      const { headers } = await client!.access.credentials.get();
      return 'Impersonate-User' in headers ? undefined : /^Bearer (.+)$/.exec(headers['Authorization'] ?? '')?.[1];
    },
    download: (args, output = process.stdout) => streamCommandOutput('kubectl', args, output),
    captureKubectl: (args) =>
      new Promise((resolve) => {
        const options = { maxBuffer: 2 ** 28, timeout: 60_000 };
        execFile('kubectl', args, options, (error, stdout, stderr) => {
          const errors = stderr || (error === null ? '' : `${error.message}\n`);
          resolve(/[^\n]$/.test(stdout) ? `${stdout}\n${errors}` : stdout + errors);
        });
      }),
    prompt,
    openBrowser,
    saveClientFile,
    trapSignals,
    clock: systemClock,
    isTerminal: process.stdout.isTTY,
    print: (text) => void process.stdout.write(text),
    printError: (text) => void process.stderr.write(text),
  });
  await client?.close();
  return code;
}
