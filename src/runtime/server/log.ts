import pino, { type DestinationStream, type Logger } from 'pino';
import type { Clock } from '../../kube/clock.ts';
import { formatLogLineAsText } from './log-text.ts';

/**
 * Creates a logger that writes JSON lines, or text for a terminal. Lines are limited to 4 KB.
 *
 * Secret data fields, passwords, tokens and URL credentials are redacted. The logger does not search for Secret values,
 * because the operator keeps none to compare with. Output from Pods and Jobs is redacted earlier, in
 * src/runtime/controller/log-redactor.ts.
 */
export function createLogger(options: LogOptions): Logger {
  const { clock, destination = process.stdout } = options;
  const format = options.format === 'text' ? formatLogLineAsText : (line: string) => line;
  return pino(
    {
      level: options.level ?? 'info',
      base: null,
      timestamp: () => `,"time":"${new Date(clock.now()).toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
      redact: { paths: REDACTED_PATHS, censor: CENSORED },
    },
    { write: (line) => void destination.write(format(truncateLine(redactUrlCredentials(line)))) },
  );
}

export interface LogOptions {
  readonly clock: Clock;
  readonly level?: string;
  /** Defaults to `json`. */
  readonly format?: 'json' | 'text';
  /** Defaults to standard output. */
  readonly destination?: DestinationStream;
}

const CENSORED = '***';

/** Redacts the credentials of URLs such as `scheme://user:password@one,user:password@two` in a JSON line. */
function redactUrlCredentials(line: string): string {
  return line
    .replaceAll(/:\/\/[^\s/"'@]+@/g, `://${CENSORED}@`)
    .replaceAll(/,[^\s/@,:"']+:[^\s/@,"']+@/g, `,${CENSORED}@`);
}

const maxLineLength = 4096;

/**
 * Truncates the strings in a JSON line until it fits. Call it after redaction, because a truncated credential is no
 * longer recognized.
 */
function truncateLine(line: string): string {
  if (line.length <= maxLineLength) return line;
  const truncateStringsTo = (maxLength: number): string =>
    `${JSON.stringify(JSON.parse(line, (_, value: unknown) => (typeof value === 'string' ? truncate(value, maxLength) : value)))}\n`;
  const found = [2048, 512, 64].map(truncateStringsTo).find(({ length }) => length <= maxLineLength);
  if (found !== undefined) return found;
  const { level, time, msg = '' } = JSON.parse(line) as { level: string; time: string; msg?: string };
  return `${JSON.stringify({ level, time, msg: truncate(msg, 512) })}\n`;
}

const truncate = (text: string, maxLength: number): string =>
  text.length <= maxLength ? text : `${text.slice(0, maxLength)}…`;

const REDACTED_KEYS = ['data', 'stringData', 'password', 'token', 'authorization', 'Authorization'];

/**
 * The paths of the log fields to redact. Each sensitive key matches at the top level and up to three levels down.
 * Examples are `{ secret: { data } }` and `{ request: { headers: { authorization } } }`.
 */
const REDACTED_PATHS = REDACTED_KEYS.flatMap((key) => [key, `*.${key}`, `*.*.${key}`, `*.*.*.${key}`]);
