import { managedResourceName, type RenderContext } from '../../engine/scope.ts';
import { caFilesByMountPath } from '../data/encryption.ts';
import type { ContainerMount, ContainerOptions } from './pod-spec.ts';

/** Where the Python programs of an OpenStack service are in Kolla's images. */
export const kollaVenvPath = '/var/lib/kolla/venv';

/** The path of such a program. */
export function kollaVenvBinary(executable: string): string {
  return `${kollaVenvPath}/bin/${executable}`;
}

/**
 * Python, first in a program that runs once. A third of the time in which a service loads and ends is a search for garbage
 * where there is none. It is still collected, for a migration may go through millions of rows.
 */
export const relaxedGcPythonSnippet = 'import atexit, gc; gc.set_threshold(50_000); atexit.register(gc.freeze)';

/** The command of a Job, so: where it is the `…-manage` of a service; any other as it is. */
export function withRelaxedPythonGc(command: readonly string[]): readonly string[] {
  if (command[0]?.endsWith('-manage') !== true) return command;
  const run = 'import runpy, sys; del sys.argv[0]; runpy.run_path(sys.argv[0], run_name="__main__")';
  return [kollaVenvBinary('python3'), '-c', `${relaxedGcPythonSnippet}; ${run}`, ...command];
}

/**
 * Files of the resource's Secret `-config`, each by itself, so that what the image has in the same directory stays to
 * be seen; and a writable /tmp. `files` is path → key of the Secret. With them comes whom the program trusts.
 */
export function configFileMounts<Spec>(
  scope: RenderContext<Spec>,
  files: Readonly<Record<string, string>>,
): ContainerMount[] {
  const secret = managedResourceName(scope, 'config');
  const entries = Object.entries({ ...files, ...caFilesByMountPath(scope) });
  // mutation-site: tmp-not-writable
  return [...entries.map(([path, file]): ContainerMount => ({ path, secret, file })), { path: '/tmp', empty: true }];
}

/**
 * Succeeds while the process has an open connection to one of these ports, or to anything where none is named. It needs
 * nothing of the image but a shell and awk. For readiness only: to restart a program does not bring its peer back.
 */
export function tcpConnectedProbe(...ports: readonly number[]): { readonly exec: { command: string[] } } {
  return { exec: { command: ['sh', '-c', tcpConnectionCheckCommand('remote', ports)] } };
}

/** Shell that succeeds while a connection is open with one of these ports at that end, also one that nobody has accepted yet. */
export function tcpConnectionCheckCommand(side: 'local' | 'remote', ports: readonly number[]): string {
  const hex = ports.map((port) => port.toString(16).toUpperCase().padStart(4, '0')).join('|');
  const portFilter = hex === '' ? '' : ` && ${side === 'local' ? '$2' : '$3'} ~ /:(${hex})$/`;
  return `cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk '$4 == "01"${portFilter} { found = 1 } END { exit !found }'`;
}

/**
 * Ready while it is connected so. Asked often while it starts, for others wait for it, and seldom afterwards: to begin a
 * process in a Pod costs more than the question. One that came to no connection in ten minutes is started anew.
 */
export function tcpConnectedProbes(...ports: readonly number[]): Pick<ContainerOptions, 'startup' | 'readiness'> {
  const probe = { ...tcpConnectedProbe(...ports), timeoutSeconds: 5 };
  return {
    startup: { ...probe, periodSeconds: 2, failureThreshold: 300 },
    readiness: { ...probe, periodSeconds: 10 },
  };
}
