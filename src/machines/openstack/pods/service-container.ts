import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { asset, shellCommand, pythonProgram } from '../../engine/asset.ts';
import { caFilesByMountPath } from '../tls/server-tls.ts';
import { infrequentReadiness, type ContainerMount, type ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { encodeModules } from '../patches/load.ts';
import type { RuntimePatch } from '../patches/patch.ts';

/** The Python virtual environment that contains the OpenStack service in a Kolla image. */
export const kollaVenvPath = '/var/lib/kolla/venv';

/** Returns the path of an executable in the Kolla virtual environment. */
export function kollaVenvBinary(executable: string): string {
  return `${kollaVenvPath}/bin/${executable}`;
}

const runProgramScript = pythonProgram(import.meta.url, '../service/scripts/run_program.py');

/**
 * Wraps the command of an OpenStack program, such as `nova-manage`, so that Python's garbage collector runs less often.
 * OpenStack programs are recognized by the hyphen in their name. Other commands, such as `sh`, `python3` and `uwsgi`,
 * are returned unchanged.
 *
 * @param patches The runtime patches to load before the program.
 */
export function withRelaxedPythonGc(
  command: readonly string[],
  patches: readonly RuntimePatch[] = [],
): readonly string[] {
  const [executable = ''] = command;
  if (!/-[a-z]+$/.test(executable)) return command;
  return [kollaVenvBinary('python3'), runProgramScript, encodeModules(patches), ...command];
}

/**
 * Returns mounts for the configuration files, the trusted CA certificates and a writable /tmp. Each file gets its own
 * mount, so the image's other files in that directory stay visible.
 *
 * @param files Maps a mount path to a key of the `-config` Secret.
 */
export function configFileMounts<Spec>(
  scope: RenderContext<Spec>,
  files: Readonly<Record<string, string>>,
): ContainerMount[] {
  const secret = managedResourceName(scope, 'config');
  const entries = Object.entries({ ...files, ...caFilesByMountPath(scope) });
  return [...entries.map(([path, file]): ContainerMount => ({ path, secret, file })), { path: '/tmp', empty: true }];
}

const tcpConnectedScript = asset(import.meta.url, '../service/scripts/tcp_connected.sh');

/**
 * Returns startup and readiness probes that pass while the Pod has a TCP connection to one of `ports`. Without `ports`,
 * any connection counts. There is no liveness probe, because restarting a client does not fix an unavailable server.
 *
 * The startup probe runs often, because the deployment waits for this Pod. It restarts a container that has not
 * connected within ten minutes. The readiness probe runs less often, to save CPU.
 */
export function tcpConnectedProbes(
  ...ports: readonly number[]
): Pick<ContainerOptions, 'startup' | 'readiness' | 'servesReadiness'> {
  const probe = { exec: { command: shellCommand(tcpConnectedScript, ...ports) }, timeoutSeconds: 5 };
  return {
    startup: { ...probe, periodSeconds: 2, failureThreshold: 300 },
    readiness: { ...probe, ...infrequentReadiness },
    // Without ports, the connection of an HTTP probe would count.
    servesReadiness: ports.length > 0,
  };
}
