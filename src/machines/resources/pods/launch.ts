import type { V1Probe } from '@kubernetes/client-node';
import { asset, shellCommand, pythonProgram } from '../../engine/asset.ts';

const launchScript = asset(import.meta.url, 'scripts/launch.sh');

/**
 * Determines the effect of SIGTERM on a program that has not installed a handler yet.
 *
 * - `interruptible`: the program runs under an init process, so it exits.
 * - `direct`: no init process is added. If the program is PID 1, the kernel discards the signal.
 */
export type LaunchMode = 'interruptible' | 'direct';

/** Shell source that defines the function `wait_for_servers SECONDS HOST:PORT...`. */
export const waitForServersScript = asset(import.meta.url, 'scripts/wait_for_servers.sh');

/** How long a container waits for its servers. kube-router needs up to 2 s to allow the connections of a new Pod. */
const serverWaitSeconds = 30;

/** The port on which a container serves its readiness probe. */
export const readinessPort = 18_080;

const readinessScript = pythonProgram(import.meta.url, 'scripts/serve_readiness.py');
const startReadinessServer = `python3 -IS ${readinessScript} ${readinessPort} &\n`;

/**
 * Wraps the command of a container (ADR 22). The wrapper waits for `servers`, which are `host:port` addresses. It also
 * sets the open-file limit, for which a Pod spec has no field.
 *
 * @param servesReadiness Whether the wrapper also starts `serve_readiness.py`.
 * @param prelude Shell source that runs before the command.
 */
export function launchCommand(
  mode: LaunchMode,
  command: readonly string[],
  servers: readonly string[] = [],
  servesReadiness = false,
  prelude = '',
): string[] {
  const wait = `${waitForServersScript}wait_for_servers ${serverWaitSeconds} ${servers.join(' ')}\n`;
  const setup = (servers.length === 0 ? '' : wait) + (servesReadiness ? startReadinessServer : '');
  return shellCommand(setup + prelude + launchScript, mode, ...command);
}

/**
 * Makes an exec probe kill all of its processes at its timeout. The container runtime kills only the first process, and
 * waits for the others. That process is a shell here, so `timeout` survives and kills its process group.
 */
export function withProcessTimeout(probe: V1Probe): V1Probe {
  const { exec, timeoutSeconds = 1 } = probe;
  if (exec?.command === undefined) return probe;
  return { ...probe, exec: { command: shellCommand(`timeout -s KILL ${timeoutSeconds} "$@"; exit`, ...exec.command) } };
}
