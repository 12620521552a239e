/** The log format of the services (ADR 23). */

import * as z from 'zod';
import type { RenderContext } from '../../engine/render-context.ts';

export const logFormatField = z
  .enum(['Text', 'JSON'])
  .optional()
  .describe('Format of the log records of the OpenStack services. A change restarts their Pods. Defaults to Text.');

interface LoggingSpec {
  readonly logFormat?: z.output<typeof logFormatField>;
}

/** Returns true if the spec requests JSON records. */
export function hasJsonLogs({ cr }: RenderContext<unknown>): boolean {
  return (cr.spec as LoggingSpec).logFormat === 'JSON';
}

/** Returns the options of oslo.log for the section `[DEFAULT]`. */
export function loggingOptions(scope: RenderContext<unknown>) {
  return { use_stderr: true, ...(hasJsonLogs(scope) && { use_json: true }) };
}

/** The option `default_log_levels` replaces the defaults of oslo.log, so a value must repeat those of the libraries. */
export const libraryLogLevels = [
  'amqp=WARN,iso8601=WARN,keystoneauth=WARN,keystonemiddleware=WARN,sqlalchemy=WARN,stevedore=WARN,urllib3=WARN',
  'dogpile=INFO,oslo.cache=INFO,oslo.messaging=INFO,oslo_messaging=INFO,oslo_policy=INFO',
].join(',');

/** Jobs always log text, which their scripts and the status quote. */
export function jobLoggingEnv(scope: RenderContext<unknown>): Record<string, string> {
  return hasJsonLogs(scope) ? { OS_DEFAULT__USE_JSON: 'false' } : {};
}

const jsonString = /"(?:[^"\\]|\\.)*"/g;

/** A complete text field of a record from the `JSONFormatter` of oslo.log. Version 7 writes a traceback as a list. */
const textField = new RegExp(
  `"(message|levelname|traceback|error_summary)": (${jsonString.source}|\\[(?:${jsonString.source}(?:, )?)+\\])`,
  'g',
);

/**
 * Replaces each JSON record in the tail of a log with its level, its message and its traceback. The other fields would
 * fill the space in a status. The kubelet cuts the tail anywhere, so the first line need not be valid JSON.
 */
export function condenseJsonLog(log: string): string {
  const lines = log.split('\n').flatMap((line) => {
    if (!line.endsWith('}') || !line.includes('"extra": {')) return line;
    // The first occurrence wins, because the context and the arguments can have the same keys.
    const matches = Array.from(line.matchAll(textField), ([, name, value = '']) => [
      name,
      value.match(jsonString)?.map(parseString).join('\n'),
    ]);
    const { levelname, message, traceback, error_summary: error } = Object.fromEntries(matches.toReversed());
    return [message && `${levelname} ${message}`, traceback ?? error].filter(Boolean);
  });
  return lines.join('\n').trim() === '' ? log : lines.join('\n');
}

function parseString(text: string): string {
  try {
    return JSON.parse(text) as string;
  } catch {
    // A mask can replace part of an escape sequence.
    return text.slice(1, -1);
  }
}
