/** The time and the process ID. oslo.log repeats them on each line of a traceback, but omits the request ID there. */
const recordPrefix = /^\d{4}-\d\d-\d\d [\d:.]{8,15} \d+ /;
/** The start of the default `logging_context_format_string` of oslo.log, up to the global and the local request ID. */
const linkedIDs = /^\S+ \S+ \d+ [A-Z]+ \S+ \[(req-[\da-f-]{36}) (req-[\da-f-]{36}) /;
/** The same IDs in the context of a JSON record, which has its traceback on the same line. */
const linkedJsonIDs = /"request_id": "(req-[\da-f-]{36})", "global_request_id": "(req-[\da-f-]{36})"/;
const anyContext = /^\S+ \S+ \d+ [A-Z]+ \S+ \[(-\]|None |req-)/;
/** A line of a Python traceback that is part of a message, and therefore has no prefix. */
const tracebackLine = /^(\s|Traceback |During handling |[\w.]+: )/;

/**
 * Returns a predicate that selects the records of a request, including their tracebacks. Call it with the lines of one
 * container in order.
 *
 * A service that handles a call from another service logs two IDs: the global ID, which is the ID of the original
 * request, and its own local ID. If `ids` contains one of them, the predicate adds the other.
 */
export function createRequestFilter(ids: Set<string>): (line: string) => boolean {
  let selectedPrefix: string | undefined;
  return (line) => {
    const pair = (linkedIDs.exec(line) ?? linkedJsonIDs.exec(line))?.slice(1) ?? [];
    if (pair.some((id) => ids.has(id))) for (const id of pair) ids.add(id);
    const hasID = line.match(/req-[\da-f-]{36}/g)?.some((id) => ids.has(id)) === true;
    const prefix = recordPrefix.exec(line)?.[0];
    if (prefix === undefined) return hasID || (selectedPrefix !== undefined && tracebackLine.test(line));
    selectedPrefix = hasID || (prefix === selectedPrefix && !anyContext.test(line)) ? prefix : undefined;
    return selectedPrefix !== undefined;
  };
}
