import type { KubeObject, Pod } from './object.ts';

export interface ContainerRef {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
}

/** The query parameters of `pods/log`. */
export interface LogOptions {
  readonly follow?: boolean;
  readonly previous?: boolean;
  readonly timestamps?: boolean;
  /** Must be positive. */
  readonly tailLines?: number;
  readonly limitBytes?: number;
  /** An RFC 3339 time. The API server ignores fractions of a second. */
  readonly sinceTime?: string;
}

/** Yields the lines of a container's log, without line breaks. Ends when `signal` aborts. Fails only with `ApiError`. */
export type LogReader = (source: ContainerRef, options: LogOptions, signal?: AbortSignal) => AsyncIterable<string>;

/** One run of a container. */
export interface LogSource extends ContainerRef {
  /** The value of the option `previous` that selects this run. */
  readonly previous: boolean;
  /** The exit time of the run. Undefined while it is running. */
  readonly finishedAt: string | undefined;
}

/**
 * Returns the latest or the previous run of each container that has such a run, with the init containers last. For a
 * container that is waiting to restart, both are the run that has exited.
 */
export function listLogSources(
  { metadata: { namespace = '', name: pod }, status }: KubeObject & Pick<Pod, 'status'>,
  run: 'latest' | 'previous' = 'latest',
): LogSource[] {
  return [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])].flatMap(
    ({ name: container, state, lastState }) => {
      const previous = run === 'previous' || state?.waiting !== undefined;
      const { running, terminated } = (previous ? lastState : state) ?? {};
      return running || terminated ? [{ namespace, pod, container, previous, finishedAt: terminated?.finishedAt }] : [];
    },
  );
}
