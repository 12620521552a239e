import { sanitizeForTerminal } from '../../kube/sanitize.ts';

/**
 * Formats a JSON log line for a terminal. The stack of an error follows on separate lines. For example:
 *
 * `12:34:56.789 WARN Guestbook default/book: waiting for Database attempt=3 after="5 s"`
 */
export function formatLogLineAsText(json: string): string {
  const { time, level, msg, err, ...fields } = JSON.parse(json) as LogLine;
  const details = Object.entries(fields).map(([name, value]) => `${name}=${formatValue(value)}`);
  const head = [time?.slice(11, 23), level?.toUpperCase().padEnd(5), [msg, ...details].filter(Boolean).join('  ')];
  const stack = err === undefined ? '' : `${(err.stack ?? err.message ?? '').replaceAll(/^/gm, '    ')}\n`;
  return sanitizeForTerminal(`${head.join(' ')}\n${stack}`);
}

interface LogLine {
  time?: string;
  level?: string;
  msg?: string;
  err?: { message?: string; stack?: string };
  [field: string]: unknown;
}

function formatValue(value: unknown): string {
  if (typeof value === 'string' && /^[^\s"=]+$/.test(value)) return value;
  return JSON.stringify(value);
}
