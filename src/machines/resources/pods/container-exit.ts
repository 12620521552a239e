/** Classifies and describes the exit of a container. */

import * as z from 'zod';
import { escapeControlCharacters } from '../../../kube/sanitize.ts';
import type { Termination } from '../../engine/termination.ts';

/**
 * Returns true for a container that stopped together with its node. After the restart, containerd reports `Unknown` with
 * the exit code 255. If the runtime has lost the container, the kubelet reports `ContainerStatusUnknown` with 137.
 */
export function isStoppedWithNode(exit: Termination | undefined): boolean {
  return exit?.reason === 'Unknown' || exit?.reason === 'ContainerStatusUnknown';
}

/** The result with which a server records an error while it runs. `at` is in seconds since the epoch. */
const recordedError = z.object({ code: z.enum(['fatalError', 'recentError']), params: z.object({ at: z.number() }) });

/** A server renews the record of an error that repeats, and then may need some minutes to stop. */
const recordLifetimeMs = 10 * 60_000;

/** Returns true if the server has survived the error in its termination message, for example with a new worker. */
function hasOutdatedRecord({ result, finishedAt = '' }: Termination): boolean {
  const record = result && recordedError.safeParse(result).data;
  return record !== undefined && record.params.at * 1000 + recordLifetimeMs < Date.parse(finishedAt);
}

/** Returns true for an exit with an error. Some servers exit with the code 0 after a fatal error. */
export function isCrash(exit: Termination | undefined): boolean {
  if (exit === undefined || isStoppedWithNode(exit)) return false;
  return (exit.exitCode ?? 0) !== 0 || (exit.result?.code === 'fatalError' && !hasOutdatedRecord(exit));
}

/** Returns the reason of a crash, such as `OOMKilled`. It is `Error` if the runtime reports nothing more specific. */
export function getCrashReason({ reason = 'Error' }: Termination): string {
  return reason === 'Completed' ? 'Error' : reason;
}

/** Completes a sentence whose subject is the container or its Pod. */
export function describeExit(exit: Termination): string {
  if (isStoppedWithNode(exit)) return 'stopped when its node restarted';
  const reason = getCrashReason(exit);
  const summary = `exited with code ${exit.exitCode ?? 'unknown'}${reason === 'Error' ? '' : ` (${reason})`}`;
  const text = hasOutdatedRecord(exit) ? '' : (exit.message?.trim() ?? '');
  return text === '' ? summary : `${summary}: ${exit.isWithheld === true ? text : quoteLog(text)}`;
}

/** The size of a quoted log in a stored status. It leaves room for the rest of a message. */
const maxQuoteBytes = 800;

/** Quotes a log as a JSON string, so that no part of it reads as the operator's text. A long log loses its first lines. */
function quoteLog(log: string): string {
  const quoted = escapeControlCharacters(JSON.stringify(log));
  const secondLine = log.indexOf('\n') + 1;
  const fits = new TextEncoder().encode(JSON.stringify(quoted)).length <= maxQuoteBytes;
  return fits || secondLine === 0 ? quoted : quoteLog(log.slice(secondLine));
}
