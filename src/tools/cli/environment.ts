import type { Duplex, Writable } from 'node:stream';
import type { ContainerRef, LogReader } from '../../kube/pod-log.ts';
import type { KubeClient } from '../../kube/client.ts';
import type { Clock } from '../../kube/clock.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';

/** The external dependencies of the kubectl plugin: cluster access, kubectl, the terminal and the clock. */
export interface CliEnvironment<Kind extends KindOutline = KindDefinition> {
  readonly kinds: readonly Kind[];
  readonly connect: (options: {
    kubeconfig?: string | undefined;
    context?: string | undefined;
  }) => Promise<{ client: KubeClient; namespace: string }>;
  /** Reads a log in the cluster of `connect`. */
  readonly readLog: LogReader;
  /**
   * Runs a command in a container with the standard streams of this process, and with a TTY if they are a terminal.
   * Resolves to its exit code. Rejects if `signal` aborts or the connection closes before the command exits.
   */
  readonly exec: (target: ContainerRef, command: readonly string[], signal: AbortSignal) => Promise<number>;
  /** Opens a connection to a port of a Pod through the API server. */
  readonly connectToPod: (target: Omit<ContainerRef, 'container'>, port: number) => Promise<Duplex>;
  /** Resolves to the current token of the kubeconfig's user, or to undefined if no token identifies that user. */
  readonly getBearerToken: () => Promise<string | undefined>;
  /**
   * Runs kubectl and copies its standard output to `output`, which defaults to this process's standard output. Resolves
   * to the exit code and the last kilobyte of the output. Rejects if the output cannot be written.
   */
  readonly download: (
    args: readonly string[],
    output?: Writable & { readonly fd: number },
  ) => Promise<{ code: number; tail: string }>;
  /** Runs kubectl and resolves to its standard output followed by its standard error. */
  readonly captureKubectl: (args: readonly string[]) => Promise<string>;
  /** Prompts for confirmation. Resolves to false if the user declines or standard input is not a terminal. */
  readonly prompt: (question: string) => Promise<boolean>;
  readonly openBrowser: (url: string) => void;
  /** Writes a file to the configuration directory of the OpenStack clients, and returns its absolute path. */
  readonly saveClientFile: (name: string, content: string) => string;
  /**
   * Makes the first SIGINT, SIGTERM or SIGHUP abort the returned signal instead of terminating the process. The abort
   * reason is the conventional exit code, such as 130.
   */
  readonly trapSignals: () => AbortSignal;
  readonly clock: Clock;
  readonly print: (text: string) => void;
  /** True if standard output is a terminal, and false if it is redirected to a file or a pipe. */
  readonly isTerminal: boolean;
  readonly printError: (text: string) => void;
}
