import { execFile } from 'node:child_process';
import { createLogReader } from '../runtime/client/pod-log.ts';
import { kinds } from '../machines/index.ts';
import { HttpKubeClient } from '../runtime/client/client.ts';
import { loadKubeConfig } from '../runtime/client/kubeconfig.ts';
import { systemClock, tuneForShortRun } from '../runtime/system.ts';
import { ExitCode } from './command.ts';
import { openBrowser, prompt, trapSignals } from './desktop.ts';
import { connectToPod, execAttached } from './pod-streams.ts';
import { streamCommandOutput } from './download.ts';
import { runCli } from './run.ts';
import { MANAGED_BY } from '../machines/openstack/operator.ts';

// A reader such as `head` may close the pipe early. Exit silently, with the code that SIGPIPE would cause.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') process.stderr.write(`Error: Could not write the output: ${error.message}\n`);
  process.exit(error.code === 'EPIPE' ? 141 : ExitCode.error);
});

// V8 rejects a code cache that was written with other flags. `scripts/launch-plugin.ts` writes the cache right after the
// top-level code, and also at exit if it has set this variable.
if (process.env['WRITE_CODE_CACHE'] !== 'true') queueMicrotask(tuneForShortRun);

/** The client that `connect` creates. It is closed after the command finishes. */
let client: HttpKubeClient | undefined;
void runCli(process.argv.slice(2), {
  kinds,
  connect: async ({ kubeconfig, context }) => {
    const access = await loadKubeConfig({ clock: systemClock, kubeconfig, context });
    // Limit the pool to 4 connections. A command lists about 20 kinds at once, and each new connection costs a TLS
    // handshake.
    client = new HttpKubeClient(access, {
      fieldManager: MANAGED_BY,
      clock: systemClock,
      userAgent: 'kubectl-openstack',
      connections: 4,
    });
    return { client, namespace: access.namespace ?? 'default' };
  },
  readLog: (...args) => createLogReader(client!.access)(...args),
  exec: (...args) => execAttached(client!.access, ...args),
  connectToPod: (...args) => connectToPod(client!.access, ...args),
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
  trapSignals,
  clock: systemClock,
  isTerminal: process.stdout.isTTY,
  print: (text) => void process.stdout.write(text),
  printError: (text) => void process.stderr.write(text),
}).then((code) => {
  process.exitCode = code;
  return client?.close();
});
