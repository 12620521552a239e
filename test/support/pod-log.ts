import type { LogReader } from '../../src/kube/pod-log.ts';

/** Returns a log reader that yields the lines of the text that `read` returns. It throws a returned error. */
export function fakeLogReader(read: (...args: Parameters<LogReader>) => string | Error = () => ''): LogReader {
  return async function* (...args) {
    const log = read(...args);
    if (log instanceof Error) throw log;
    yield* log.split('\n').filter(Boolean);
  };
}
