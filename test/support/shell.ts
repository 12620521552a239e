import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Runs a Pod's shell script, unmodified, in a temporary directory. Stubs replace commands and record their arguments.
 */
export class ShellScriptRunner {
  readonly folder = mkdtempSync(join(tmpdir(), 'shell-'));

  /**
   * `stubs` maps each command name to shell code. A stub records its call and then runs that code. `$STATE` holds the
   * path of the temporary directory.
   */
  constructor(stubs: Readonly<Record<string, string>>) {
    for (const [name, body] of Object.entries(stubs)) this.addStub(name, body);
  }

  addStub(name: string, body: string): void {
    const path = this.path(name);
    writeFileSync(path, `#!/bin/sh\nset -eu\necho "${name} $*" >>"$STATE/calls"\n${body}\n`);
    chmodSync(path, 0o755);
  }

  /**
   * Runs a script and returns its exit status and standard output. `pathMap` maps container paths to names in the
   * temporary directory.
   */
  run(script: string, pathMap: Readonly<Record<string, string>> = {}, env: Readonly<Record<string, string>> = {}) {
    return this.runCommand(['sh', '-ec', script], pathMap, env);
  }

  /**
   * Runs the whole command of a container or a probe, given as `[SHELL, OPTIONS, SCRIPT, ...ARGUMENTS]`. Returns its
   * exit status and standard output.
   */
  runCommand(
    command: readonly string[] = [],
    pathMap: Readonly<Record<string, string>> = {},
    env: Readonly<Record<string, string>> = {},
  ) {
    const [shell = '', options = '', script = '', ...args] = command;
    let text = script;
    for (const [containerPath, localName] of Object.entries(pathMap))
      text = text.replaceAll(containerPath, this.path(localName));
    const { status, stdout } = spawnSync(shell, [options, text, ...args], {
      env: { PATH: `${this.folder}:${process.env['PATH']}`, STATE: this.folder, ...env },
      encoding: 'utf8',
    });
    return { status, stdout };
  }

  /** Returns the recorded stub calls and clears the record. */
  calls(): string[] {
    const calls = this.lines('calls');
    rmSync(this.path('calls'), { force: true });
    return calls.map((call) => call.replaceAll(`${this.folder}/`, ''));
  }

  path(name: string): string {
    return `${this.folder}/${name}`;
  }

  write(name: string, ...lines: readonly string[]): void {
    writeFileSync(this.path(name), lines.map((line) => `${line}\n`).join(''));
  }

  read(name: string): string {
    return existsSync(this.path(name)) ? readFileSync(this.path(name), 'utf8') : '';
  }

  lines(name: string): string[] {
    return this.read(name).split('\n').slice(0, -1);
  }

  dispose(): void {
    rmSync(this.folder, { recursive: true });
  }
}
