import { omitUndefined } from '../../../../kube/object.ts';
import { isApiError } from '../../../../kube/errors.ts';
import type { LogOptions, LogSource } from '../../../../kube/pod-log.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import type { CliEnvironment } from '../../environment.ts';
import { createRequestFilter } from './request-filter.ts';

interface LogLine {
  /** The time at which the container runtime received the line, in UTC with nanoseconds, so that it sorts as text. */
  readonly time: string;
  readonly text: string;
}

/** The progress in the log of one container. */
interface Cursor {
  /** The time of the last line that was read. */
  time?: string;
  /** The exit time of the last run that was read to its end. */
  finishedAt?: string | undefined;
  isReading?: boolean;
}

const maxConcurrentReads = 8;

/** Prints the logs of several containers as one log. An unreadable log causes a warning and does not stop the others. */
export class MergedLog {
  readonly #cli: CliEnvironment;
  readonly #options: LogOptions;
  readonly #requestIDs: Set<string>;
  readonly #cursors = new Map<string, Cursor>();
  readonly #warnings = new Set<string>();

  constructor(cli: CliEnvironment, options: LogOptions, requestID: string | undefined) {
    this.#cli = cli;
    this.#options = options;
    this.#requestIDs = new Set(requestID === undefined ? [] : [requestID]);
  }

  get isComplete(): boolean {
    return this.#warnings.size === 0;
  }

  /** Prints the existing lines in the order of their time, and returns their number. */
  async printExisting(sources: readonly LogSource[]): Promise<number> {
    const knownIDs = this.#requestIDs.size;
    const lines: LogLine[] = [];
    const queue = sources.values();
    this.#cursors.clear();
    const work = async (): Promise<void> => {
      for (const source of queue) await this.#read(source, (line) => lines.push(line));
    };
    await Promise.all(Array.from({ length: maxConcurrentReads }, work));
    // A linked ID can select lines that were already dropped. Reading again avoids holding all logs in memory.
    if (this.#requestIDs.size > knownIDs) return this.printExisting(sources);
    lines.sort((a, b) => Number(a.time > b.time) - Number(a.time < b.time));
    for (const { text } of lines) this.#cli.print(text);
    return lines.length;
  }

  /** Prints new lines until the stream ends. Does nothing if the run is already followed or was read to its end. */
  async follow(source: LogSource, signal: AbortSignal): Promise<void> {
    const { isReading, finishedAt } = this.#cursors.get(nameOf(source)) ?? {};
    if (isReading || (finishedAt !== undefined && finishedAt === source.finishedAt)) return;
    await this.#read(source, ({ text }) => this.#cli.print(text), signal);
  }

  async #read(source: LogSource, emit: (line: LogLine) => void, followUntil?: AbortSignal): Promise<void> {
    const name = nameOf(source);
    const cursor: Cursor = { ...this.#cursors.get(name), isReading: true };
    this.#cursors.set(name, cursor);
    const { time: start = '' } = cursor;
    const range = followUntil ? omitUndefined({ sinceTime: cursor.time || this.#options.sinceTime }) : this.#options;
    const options = { ...range, previous: source.previous, follow: followUntil !== undefined, timestamps: true };
    const isSelected = this.#requestIDs.size === 0 ? () => true : createRequestFilter(this.#requestIDs);
    try {
      for await (const line of this.#cli.readLog(source, options, followUntil)) {
        const { time, text } = parseLine(line, cursor.time);
        // A resumed stream repeats the lines of its first second.
        const isNew = start === '' || time > start;
        if (isNew) cursor.time = time;
        if (isSelected(text) && isNew) emit({ time, text: sanitizeForTerminal(`[${name}] ${text}\n`) });
      }
      cursor.finishedAt = source.finishedAt;
    } catch (error) {
      if (!isApiError(error) || error.reason === 'Forbidden') throw error;
      if (!this.#warnings.has(name)) this.#cli.printError(sanitizeForTerminal(`Warning: Cannot ${error.message}\n`));
      this.#warnings.add(name);
    } finally {
      cursor.isReading = false;
    }
  }
}

function nameOf({ pod, container }: LogSource): string {
  return `${pod}/${container}`;
}

/** Splits off the kubelet's timestamp, which is in the time zone of the node. Text after a carriage return has none. */
function parseLine(line: string, previousTime = ''): LogLine {
  const [prefix = '', seconds, fraction = '', zone] =
    /^([\d-]{10}T[\d:]{8})(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d) /.exec(line) ?? [];
  const ms = Date.parse(`${seconds}${zone}`);
  if (Number.isNaN(ms)) return { time: previousTime, text: line };
  return {
    time: `${new Date(ms).toISOString().slice(0, 20)}${fraction.padEnd(9, '0')}Z`,
    text: line.slice(prefix.length),
  };
}
