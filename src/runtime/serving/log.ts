import pino, { type DestinationStream, type Logger } from 'pino';
import { qualifiedResourceName, type ObjectRef, type ResourceType } from '../../kube/object.ts';
import type { Clock } from '../../kube/ports.ts';
import { formatLogLineAsText } from './log-text.ts';

/**
 * A log of JSON lines, or of text for a terminal. No line leaves with the data of a Secret, a password, a token or the
 * credentials of a URL in it. Values of Secrets are not looked for: the operator keeps none that it could compare with,
 * and what Pods and Jobs say is cleaned before anybody has it (`redact.ts`). No line has more than 4 KB.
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

/** The log of one resource: every line names it. */
export function resourceLogger(log: Logger, type: ResourceType, ref: ObjectRef): Logger {
  return log.child({ resource: qualifiedResourceName(type), ...ref });
}

export interface LogOptions {
  readonly clock: Clock;
  readonly level?: string;
  /** `json` unless said otherwise. */
  readonly format?: 'json' | 'text';
  /** Standard output unless said otherwise. */
  readonly destination?: DestinationStream;
}

const CENSORED = '***';

/** `scheme://user:password@one,user:password@two`, in a line of JSON. */
function redactUrlCredentials(line: string): string {
  return line
    .replaceAll(/:\/\/[^\s/"'@]+@/g, `://${CENSORED}@`)
    .replaceAll(/,[^\s/@,:"']+:[^\s/@,"']+@/g, `,${CENSORED}@`);
}

const maxLineLength = 4096;

/** The same with its texts cut, as much as it takes; after the credentials are out, for half of one is not known as such. */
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

/** At the top and up to three levels down: `{ secret: { data } }`, `{ request: { headers: { authorization } } }`. */
const REDACTED_PATHS = REDACTED_KEYS.flatMap((key) => [key, `*.${key}`, `*.*.${key}`, `*.*.*.${key}`]);
