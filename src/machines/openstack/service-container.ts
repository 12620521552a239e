import { managedResourceName, type RenderContext } from '../engine/render-context.ts';
import { caFilesByMountPath } from '../tls/server-tls.ts';
import type { ContainerMount, ContainerOptions } from '../resources/pod-spec.ts';
import { tcpConnectionCheckCommand } from '../resources/connection-draining.ts';

/** The Python virtual environment that contains the OpenStack service in a Kolla image. */
export const kollaVenvPath = '/var/lib/kolla/venv';

/** Returns the path of an executable in the Kolla virtual environment. */
export function kollaVenvBinary(executable: string): string {
  return `${kollaVenvPath}/bin/${executable}`;
}

/**
 * Python statements that reduce garbage collection in a short-lived process. Collection otherwise takes a third of the
 * time that a service needs to load and exit. It stays enabled, because a migration may process millions of rows.
 */
export const relaxedGcPythonSnippet = 'import atexit, gc; gc.set_threshold(50_000); atexit.register(gc.freeze)';

/** Wraps a `…-manage` command so that it runs with `relaxedGcPythonSnippet`. Returns other commands unchanged. */
export function withRelaxedPythonGc(command: readonly string[]): readonly string[] {
  if (command[0]?.endsWith('-manage') !== true) return command;
  const run = 'import runpy, sys; del sys.argv[0]; runpy.run_path(sys.argv[0], run_name="__main__")';
  return [kollaVenvBinary('python3'), '-c', `${relaxedGcPythonSnippet}; ${run}`, ...command];
}

/**
 * Returns mounts for files of the `-config` Secret, for the trusted CA certificates and for a writable /tmp. Each file
 * is mounted separately, so that the image's files in the same directory stay visible.
 *
 * @param files Maps a mount path to a key of the Secret.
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
 * Returns a probe that succeeds while the Pod has an established connection to one of these ports, or to any port if
 * none is given. It requires only a shell and awk. Do not use it for liveness, because a restart does not fix an
 * unavailable server.
 */
export function tcpConnectedProbe(...ports: readonly number[]): { readonly exec: { command: string[] } } {
  return { exec: { command: ['sh', '-c', tcpConnectionCheckCommand('remote', ports)] } };
}

/**
 * Returns startup and readiness probes that use `tcpConnectedProbe`. The startup probe runs often, because other steps
 * wait for the Pod. The readiness probe runs less often, because each exec costs CPU. A container that does not connect
 * within ten minutes is restarted.
 */
export function tcpConnectedProbes(...ports: readonly number[]): Pick<ContainerOptions, 'startup' | 'readiness'> {
  const probe = { ...tcpConnectedProbe(...ports), timeoutSeconds: 5 };
  return {
    startup: { ...probe, periodSeconds: 2, failureThreshold: 300 },
    readiness: { ...probe, periodSeconds: 10 },
  };
}
