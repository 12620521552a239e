/** The terminal, signals, browser and OpenStack client files of the machine that runs the plugin. */
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { constants, homedir, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline/promises';

/** Implements `CliEnvironment.prompt`. */
export async function prompt(question: string): Promise<boolean> {
  if (!process.stdin.isTTY) return false;
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  const answer = await terminal.question(`${question} [y/N] `);
  terminal.close();
  return /^y(es)?$/i.test(answer.trim());
}

/** Implements `CliEnvironment.trapSignals`. */
export function trapSignals(): AbortSignal {
  const controller = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.once(name, () => controller.abort(128 + constants.signals[name]));
  return controller.signal;
}

/** Implements `CliEnvironment.saveClientFile`. */
export function saveClientFile(name: string, content: string): string {
  const folder = resolve(process.env['XDG_CONFIG_HOME'] || join(homedir(), '.config'), 'openstack');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

const openersByPlatform: Readonly<Record<string, string>> = { darwin: 'open', win32: 'explorer' };

/** Opens a private file that redirects to `url`, because all local users can read the command line of a browser. */
export function openBrowser(url: string): void {
  const folder = mkdtempSync(join(tmpdir(), 'web-ui-sign-in-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, 'open.html');
  writeFileSync(file, `<!doctype html><meta http-equiv="refresh" content="0; url=${url}">`, { mode: 0o600 });
  openFile(file);
}

/** Opens an HTML file with the command in `BROWSER`, or else with the default browser. */
export function openFile(file: string): void {
  const opener = process.env['BROWSER'] || (openersByPlatform[process.platform] ?? 'xdg-open');
  spawn(opener, [file], { stdio: 'ignore', detached: true })
    .on('error', ({ message }) =>
      process.stderr.write(`Cannot start a browser (${message}). Open the link manually.\n`),
    )
    .unref();
}
