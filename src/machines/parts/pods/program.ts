import { childName, type Scope } from '../../engine/scope.ts';
import { authorityPaths } from '../data/encryption.ts';
import type { Mount, Program } from './pod-spec.ts';

/** Where the Python programs of an OpenStack service are in Kolla's images. */
export const venv = '/var/lib/kolla/venv';

/** The path of such a program. */
export function bin(program: string): string {
  return `${venv}/bin/${program}`;
}

/**
 * Python, first in a program that runs once. A third of the time in which a service loads and ends is a search for garbage
 * where there is none. It is still collected, for a migration may go through millions of rows.
 */
export const seldomCollecting = 'import atexit, gc; gc.set_threshold(50_000); atexit.register(gc.freeze)';

/** The command of a Job, so: where it is the `…-manage` of a service; any other as it is. */
export function collectingSeldom(command: readonly string[]): readonly string[] {
  if (command[0]?.endsWith('-manage') !== true) return command;
  const run = 'import runpy, sys; del sys.argv[0]; runpy.run_path(sys.argv[0], run_name="__main__")';
  return [bin('python3'), '-c', `${seldomCollecting}; ${run}`, ...command];
}

/**
 * Files of the resource's Secret `-config`, each by itself, so that what the image has in the same directory stays to
 * be seen; and a writable /tmp. `files` is path → key of the Secret. With them comes whom the program trusts.
 */
export function configMounts<Spec>(scope: Scope<Spec>, files: Readonly<Record<string, string>>): Mount[] {
  const secret = childName(scope, 'config');
  const all = Object.entries({ ...files, ...authorityPaths(scope) });
  // mutation-site: tmp-not-writable
  return [...all.map(([at, file]): Mount => ({ at, secret, file })), { at: '/tmp', empty: true }];
}

/**
 * Succeeds while the process has an open connection to one of these ports, or to anything where none is named. It needs
 * nothing of the image but a shell and awk. For readiness only: to restart a program does not bring its peer back.
 */
export function connectedProbe(...ports: readonly number[]): { readonly exec: { command: string[] } } {
  return { exec: { command: ['sh', '-c', hasConnection('remote', ports)] } };
}

/** Shell that succeeds while a connection is open with one of these ports at that end, also one that nobody has accepted yet. */
export function hasConnection(end: 'local' | 'remote', ports: readonly number[]): string {
  const hex = ports.map((port) => port.toString(16).toUpperCase().padStart(4, '0')).join('|');
  const to = hex === '' ? '' : ` && ${end === 'local' ? '$2' : '$3'} ~ /:(${hex})$/`;
  return `cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk '$4 == "01"${to} { found = 1 } END { exit !found }'`;
}

/**
 * Ready while it is connected so. Asked often while it starts, for others wait for it, and seldom afterwards: to begin a
 * process in a Pod costs more than the question. One that came to no connection in ten minutes is started anew.
 */
export function connectedProbes(...ports: readonly number[]): Pick<Program, 'startup' | 'readiness'> {
  const probe = { ...connectedProbe(...ports), timeoutSeconds: 5 };
  return {
    startup: { ...probe, periodSeconds: 2, failureThreshold: 300 },
    readiness: { ...probe, periodSeconds: 10 },
  };
}
