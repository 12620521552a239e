import { asset, shellCommand } from '../engine/asset.ts';

const launchScript = asset(import.meta.url, 'scripts/launch.sh');

/**
 * Determines the effect of SIGTERM on a program that has not installed a handler yet.
 *
 * - `interruptible`: the program runs under an init process, so it exits.
 * - `direct`: no init process is added. If the program is PID 1, the kernel discards the signal.
 */
export type LaunchMode = 'interruptible' | 'direct';

/** Wraps the command of a container to set its open-file limit, for which a Pod spec has no field (ADR 63). */
export function launchCommand(mode: LaunchMode, command: readonly string[]): string[] {
  return shellCommand(launchScript, mode, ...command);
}
